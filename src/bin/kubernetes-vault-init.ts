#!/usr/bin/env node
import { writeSync } from 'node:fs';
import { version } from '../base/version.ts';
import { asksForSecrets } from '../init/settings.ts';
import { EXIT, USAGE } from '../init/usage.ts';
import { runInit, writeLine } from './init/run-init.ts';

const [command, ...rest] = process.argv.slice(2);
if (command === undefined && !asksForSecrets(process.env)) await runInit(undefined);
else if (command === undefined || (rest.length === 0 && command === 'check')) {
  // The build puts this into a program of its own, so that pods without secrets do not load it.
  const { checkInit, runInitWithSecrets } = await import('./init/with-secrets.ts');
  await (command === undefined ? runInitWithSecrets() : checkInit());
} else if (rest.length === 0 && ['version', '--version', '-version'].includes(command)) {
  writeLine(`${version()}\n`);
} else if (rest.length === 0 && ['help', '--help', '-help', '-h'].includes(command)) {
  writeLine(USAGE);
} else {
  writeSync(2, `unknown arguments: ${[command, ...rest].join(' ')}\n\n${USAGE}`);
  process.exitCode = EXIT.badSettings;
}
