#!/usr/bin/env node
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describeCredential, NoCredentialError } from '../pod/sample/describe-credential.ts';
import { codeOf, messageOf } from '../shared/base/errors.ts';
import { cleanText } from '../shared/base/user-text.ts';
import { version } from '../shared/base/version.ts';
import { DEFAULT_CREDENTIALS_PATH } from '../shared/wire/credentials-path.ts';

const USAGE = `kubernetes-vault-sample-app: prints the credential it was given (shortened), then waits for SIGTERM

Usage: kubernetes-vault-sample-app [version | --help]

Environment:
  CREDENTIALS_PATH   directory of the credential files (/var/run/secrets/boostport.com)
`;
const MAX_TIMER_MS = 2 ** 31 - 1;

function readIn(directory: string, name: string): string | undefined {
  try {
    return readFileSync(join(directory, name), 'utf8');
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return undefined;
    throw new NoCredentialError(`${name}: ${messageOf(error)}`);
  }
}

function namesIn(directory: string): string[] {
  try {
    return readdirSync(directory);
  } catch {
    return [];
  }
}

function showAndWait(): void {
  // Comes first: the first process of a container ignores signals without a handler.
  for (const signal of ['SIGTERM', 'SIGINT'] as const) process.once(signal, () => process.exit(0));
  const directory = cleanText(process.env['CREDENTIALS_PATH'] ?? '') || DEFAULT_CREDENTIALS_PATH;
  try {
    console.log(
      describeCredential((name) => readIn(directory, name), namesIn(directory), process.env),
    );
  } catch (error) {
    if (!(error instanceof NoCredentialError)) throw error;
    console.error(`No credential in ${directory}: ${error.message}`);
    process.exit(1);
  }
  setInterval(() => {}, MAX_TIMER_MS);
}

const [command, ...rest] = process.argv.slice(2);
if (command === undefined) showAndWait();
else if (rest.length === 0 && ['version', '--version', '-version'].includes(command)) {
  console.log(version());
} else if (rest.length === 0 && ['help', '--help', '-help', '-h'].includes(command)) {
  console.log(USAGE);
} else {
  console.error(`unknown arguments: ${[command, ...rest].join(' ')}\n\n${USAGE}`);
  process.exitCode = 2;
}
