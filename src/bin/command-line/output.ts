/** What the commands print. The controller's log takes another way: src/shared/telemetry/standard-output.ts. */
import { fstatSync, writeFileSync } from 'node:fs';
import { Socket } from 'node:net';
import { codeOf, messageOf } from '../../shared/base/errors.ts';

export const EXIT = { stopped: 0, failed: 1, badConfiguration: 2 } as const;

/** Writes to the standard output, and ends the program if the text is lost. */
export function print(text: string | Buffer): void {
  const { stdout } = process;
  const { fd } = stdout;
  if (stdout instanceof Socket) {
    stdout.off('error', onLostOutput).on('error', onLostOutput).write(text);
    return;
  }
  try {
    // Node's own stream for a file doesn't notice when the disk has room for only a part of the text.
    writeFileSync(fd, text);
  } catch (error) {
    onLostOutput(error);
  }
}

/** Writes to the standard error. A failure there can't be reported, and must not change the exit code. */
export function complain(text: string): void {
  const { stderr } = process;
  if (stderr.listenerCount('error') === 0) stderr.on('error', () => {});
  stderr.write(text);
}

/**
 * With `setup > FILE`, the shell has emptied the file already. Terraform would plan to destroy everything for an empty
 * file, and an empty script would succeed. Both fail on this text.
 */
export function markFailedSetup(): void {
  if (!fstatSync(process.stdout.fd).isFile()) return;
  print('echo "kubernetes-vault setup failed. Print this file again." >&2\nexit 1\n');
}

function onLostOutput(error: unknown): void {
  // A reader such as `head` has had enough. The command goes on, because its exit code may be a verdict.
  if (codeOf(error) === 'EPIPE') return;
  complain(`kubernetes-vault: the output is incomplete: ${messageOf(error)}\n`);
  process.exit(1);
}
