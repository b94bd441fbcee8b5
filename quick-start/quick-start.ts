import { createInterface } from 'node:readline/promises';
import { systemClock } from '../src/shared/base/clock.ts';
import { messageOf } from '../src/shared/base/errors.ts';
import { version } from '../src/shared/base/version.ts';
import { HELP, readCommandLine } from './command-line.ts';
import { spawnKubectl } from './kubectl.ts';
import { perform } from './perform.ts';

function readOrExplain() {
  try {
    return readCommandLine(process.argv.slice(2), process.env);
  } catch (error) {
    console.error(`${messageOf(error)}\n\n${HELP}`);
    return 'mistake';
  }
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
const request = readOrExplain();
if (request === 'mistake') process.exitCode = 2;
else if (request === 'help') console.log(HELP.trimEnd());
else if (request === 'version') console.log(version());
else {
  process.exitCode = await perform(request, {
    kubectl: spawnKubectl(request.kubectl, request.context),
    clock: systemClock,
    say: (text) => process.stdout.write(`${text}\n`),
    agree: process.stdin.isTTY ? agree : undefined,
  });
}
