#!/usr/bin/env node
import { writeSync } from 'node:fs';
import { asksForSecrets } from '../pod/settings.ts';
import { EXIT, USAGE } from '../pod/usage.ts';
import { version } from '../shared/base/version.ts';
import { runInit } from './init/run-init.ts';

const [command, ...rest] = process.argv.slice(2);
if (command === undefined) {
  const secrets = asksForSecrets(process.env) ? await import('./init/with-secrets.ts') : undefined;
  await runInit(secrets?.planPodSecrets);
} else if (rest.length === 0 && command === 'check') {
  const { checkSecrets } = await import('./init/with-secrets.ts');
  const { text, isGood } = checkSecrets(process.env);
  writeSync(isGood ? 1 : 2, text);
  process.exitCode = isGood ? 0 : EXIT.badSettings;
} else if (rest.length === 0 && ['version', '--version', '-version'].includes(command)) {
  console.log(version());
} else if (rest.length === 0 && ['help', '--help', '-help', '-h'].includes(command)) {
  console.log(USAGE.trimEnd());
} else {
  writeSync(2, `unknown arguments: ${[command, ...rest].join(' ')}\n\n${USAGE}`);
  process.exitCode = EXIT.badSettings;
}
