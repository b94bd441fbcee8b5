import { fork } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import type { PushReceived, ReceiverMessage } from './receiver-process.ts';

/** The process that plays all init containers. */
export interface Receiver extends AsyncDisposable {
  /** Rejects at the first malformed push, or when the process ends. */
  readonly died: Promise<never>;
  /** Who is told of every push, until the next one takes over. */
  listen(listener: (push: PushReceived) => void): void;
}

const PROGRAM = fileURLToPath(new URL('receiver-process.ts', import.meta.url));

/**
 * Starts the receiver on `port` of all addresses of this machine. It takes pushes from addresses that
 * begin with `network` alone.
 * @throws when it cannot listen there
 */
export async function startReceiver(port: number, network = '127.'): Promise<Receiver> {
  const child = fork(PROGRAM, [String(port), network], {
    stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
  });
  const ended = once(child, 'exit');
  const { promise: died, reject } = Promise.withResolvers<never>();
  const listening = Promise.withResolvers<void>();
  let listener: ((push: PushReceived) => void) | undefined;
  child.on('exit', (code, signal) =>
    reject(new Error(`the receiver ended with ${signal ?? code}`)),
  );
  child.on('message', (message: ReceiverMessage) => {
    if (message.kind === 'listening') listening.resolve();
    else if (message.kind === 'failed') reject(new Error(message.reason));
    else for (const push of message.pushes) listener?.(push);
  });
  const stop = async () => {
    if (child.connected) child.disconnect();
    await ended;
  };
  void died.catch(stop);
  await Promise.race([listening.promise, died]);
  return {
    died,
    listen(next) {
      listener = next;
    },
    [Symbol.asyncDispose]: stop,
  };
}
