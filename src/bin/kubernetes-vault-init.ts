#!/usr/bin/env node
import { writeSync } from 'node:fs';
import { version } from '../base/version.ts';
import { asksForSecrets } from '../init/settings.ts';
import { EXIT, USAGE } from '../init/usage.ts';
import { loadScript } from './init/scripts.ts';

const [command, ...rest] = process.argv.slice(2);
if (command === undefined || (rest.length === 0 && command === 'check')) {
  const needsSecrets = command === 'check' || asksForSecrets(process.env);
  loadScript(import.meta.dirname, needsSecrets ? 'with-secrets' : 'token-only').runInThisContext();
} else if (rest.length === 0 && ['version', '--version', '-version'].includes(command)) {
  console.log(version());
} else if (rest.length === 0 && ['help', '--help', '-help', '-h'].includes(command)) {
  console.log(USAGE.trimEnd());
} else {
  writeSync(2, `unknown arguments: ${[command, ...rest].join(' ')}\n\n${USAGE}`);
  process.exitCode = EXIT.badSettings;
}
