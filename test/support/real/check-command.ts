import { Command } from 'commander';
import { addCheck } from '../../../src/bin/command-line/check-flags.ts';
import { type CheckCommand, runCheck } from '../../../src/cli/check/run-check.ts';
import { systemClock } from '../../../src/shared/base/clock.ts';
import { type Files, RENDERERS_PATH, repositoryWith } from './repository.ts';

/** Runs `check` in a new repository, and returns the exit code, followed by the output. */
export async function check(
  files: Files,
  words: string,
  showsProgress = false,
  PATH = RENDERERS_PATH,
): Promise<string> {
  process.chdir(repositoryWith(files));
  const program = new Command();
  const { promise, resolve } = Promise.withResolvers<CheckCommand>();
  addCheck(program, resolve);
  program.parse(['check', '-n', 'shop', ...words.split(' ')], { from: 'user' });
  let output = '';
  const print = (text: string | Buffer) => {
    output += text.toString();
  };
  const variables = { PATH, HOME: `${process.cwd()}/..` };
  const code = await runCheck(await promise, {
    variables,
    print,
    complain: print,
    clock: systemClock,
    readFile: () => '',
    showsProgress,
  });
  return `${code} ${output}`;
}
