/** The script for a pod that asks for secrets, and for `kubernetes-vault-init check`. */
import { writeSync } from 'node:fs';
import { EXIT } from '../../init/usage.ts';
import { checkSecrets } from '../../secrets/check.ts';
import { planPodSecrets } from '../../secrets/secret-files.ts';
import { runInit } from './run-init.ts';

if (process.argv[2] === 'check') {
  const { text, isGood } = checkSecrets(process.env);
  writeSync(isGood ? 1 : 2, text);
  process.exitCode = isGood ? 0 : EXIT.badSettings;
} else {
  void runInit(planPodSecrets);
}
