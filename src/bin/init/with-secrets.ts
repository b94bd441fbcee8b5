import { writeSync } from 'node:fs';
import { EXIT } from '../../init/usage.ts';
import { checkSecrets } from '../../secrets/check.ts';
import { planPodSecrets } from '../../secrets/secret-files.ts';
import { runInit } from './run-init.ts';

export function runInitWithSecrets(): Promise<never> {
  return runInit(planPodSecrets);
}

/** `kubernetes-vault-init check` */
export function checkInit(): void {
  const { text, isGood } = checkSecrets(process.env);
  writeSync(isGood ? 1 : 2, text);
  process.exitCode = isGood ? 0 : EXIT.badSettings;
}
