/** Pastes every shell block into an interactive bash and zsh, and compares the arguments that the programs would get. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { pathOfInstalled } from '../../tools/servers/cache.ts';
import { RELEASE_ARCHIVE, shellBlocks } from '../support/docs/shell-blocks.ts';

/** No program is in the PATH, so each command ends up here. Its output has two words, to show whether a shell splits them. */
// bash writes each line by itself, so a record has only one, or the records of a pipeline would mix.
const RECORDER = `record() { local line; printf -v line '<%s>' "$@"; printf '%s\\0' "\${line//$'\\n'/ }" >&3; echo 'two words'; }
command_not_found_handle() { record "$@"; }
command_not_found_handler() { record "$@"; }
kill() { record kill "$@"; }
cd() { record cd "$@"; }
eval() { record eval "$@"; }
`;

const INPUT_FILE = /(?<= < )\w[\w./-]*/g;
const OPTIONS = { bash: ['--norc', '--noediting', '-i'], zsh: ['-f', '+Z', '-i'] };

function commandsRunBy(shell: keyof typeof OPTIONS, commands: string): string[] {
  const program = pathOfInstalled(shell, process.env);
  if (program === undefined)
    throw new Error(`there is no ${shell}: run \`apt-get install ${shell}\``);
  using home = mkdtempDisposableSync(join(tmpdir(), 'paste-'));
  for (const name of [
    ...(commands.match(INPUT_FILE) ?? []),
    ...(commands.match(RELEASE_ARCHIVE) ?? []),
  ]) {
    const file = join(home.path, name.replace('*', '1.0.0'));
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, '');
  }
  // An absolute path must not lead to a program or file of this machine.
  const input = `${RECORDER}${commands.replace(/(?<=^|[\s>])\/(?!dev\/null)(?=\w)/g, './')}`;
  const { output, error } = spawnSync(program, OPTIONS[shell], {
    input,
    cwd: home.path,
    env: { PATH: home.path, HOME: home.path },
    stdio: ['pipe', 'ignore', 'ignore', 'pipe'],
    // Without a terminal, the shell can't take over that of the test.
    ...{ detached: true },
    timeout: 20_000,
    killSignal: 'SIGKILL',
  });
  if (error !== undefined) throw error;
  // The commands of a pipeline run in any order.
  return String(output[3]).replaceAll(home.path, '~').split('\0').toSorted();
}

test('a comment is a difference', () => {
  assert.deepEqual(commandsRunBy('bash', 'make push # now\n'), ['', '<make><push>']);
  assert.deepEqual(commandsRunBy('zsh', 'make push # now\n'), ['', '<make><push><#><now>']);
});

for (const { place, commands } of shellBlocks()) {
  test(`the block at ${place} runs the same commands in bash and zsh`, () => {
    assert.deepEqual(commandsRunBy('zsh', commands), commandsRunBy('bash', commands));
  });
}
