import { readlinkSync } from 'node:fs';
import { execute } from '../execute.ts';

/** The namespace in which tools/in-own-network was called. */
const OUTER = 'KUBERNETES_VAULT_OUTER_NETWORK';

/**
 * Makes sure that only a network that was created for this process is changed.
 * @throws Error in one line that says what to run instead
 */
export function requireOwnNetwork(): void {
  const outer = process.env[OUTER];
  if (outer !== undefined && outer !== '' && readlinkSync('/proc/self/ns/net') !== outer) return;
  throw new Error('this needs a network of its own: run it by tools/in-own-network');
}

/**
 * Runs a system program, and waits for its end.
 * @throws Error with its output, if it does not exit with 0
 */
export async function command(program: string, ...args: readonly string[]): Promise<string> {
  return (await execute(program, args)).stdout;
}

/** Like `command`, with the arguments as a command line. */
export function ip(line: string): Promise<string> {
  return command('ip', ...line.split(' '));
}
