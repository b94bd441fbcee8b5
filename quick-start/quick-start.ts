import { createInterface } from 'node:readline/promises';
import { systemClock } from '../src/base/clock.ts';
import { version } from '../src/base/version.ts';
import { HELP, readCommandLine, UsageError } from './command-line.ts';
import { spawnKubectl } from './kubectl.ts';
import { perform } from './perform.ts';

async function main(): Promise<void> {
  const request = readCommandLine(process.argv.slice(2), process.env);
  if (request === 'help') return console.log(HELP.trimEnd());
  if (request === 'version') return console.log(version());
  process.exitCode = await perform(request, {
    kubectl: spawnKubectl(request.kubectl, request.context),
    clock: systemClock,
    say: (text) => process.stdout.write(`${text}\n`),
    agree: process.stdin.isTTY ? agree : undefined,
  });
}

async function agree(question: string): Promise<boolean> {
  const lines = createInterface({ input: process.stdin, output: process.stdout });
  try {
    return /^y(es)?$/i.test((await lines.question(`${question} [y/N] `)).trim());
  } finally {
    lines.close();
  }
}

// A reader that closes the pipe early (`| head`) is no error. The program can be run again to continue.
process.stdout.once('error', () => process.exit(1));
try {
  await main();
} catch (error) {
  if (!(error instanceof UsageError)) throw error;
  console.error(`${error.message}\n\n${HELP}`);
  process.exitCode = 2;
}
