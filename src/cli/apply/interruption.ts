/** Lets a run clean up after Ctrl-C, as it does after an error. */

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/**
 * Runs `work`, and disposes of what it has put on the stack. After a signal, that happens at once, and the process then
 * ends by that signal. A second signal doesn't wait for the cleanup.
 */
export async function withCleanup<T>(
  work: (cleanup: AsyncDisposableStack) => Promise<T>,
  onInterruption: () => void,
): Promise<T> {
  const interruption = Promise.withResolvers<never>();
  let received: NodeJS.Signals | undefined;
  const stopListening = () => {
    for (const signal of SIGNALS) process.off(signal, onSignal);
  };
  const onSignal = (signal: NodeJS.Signals) => {
    // A terminal that closes can send SIGHUP twice, through the shell and through the kernel.
    if (received !== undefined && signal !== 'SIGHUP') return endBy(signal);
    // After SIGHUP, there is no terminal left to write to.
    if (signal !== 'SIGHUP') onInterruption();
    received ??= signal;
    interruption.reject(new Error(`interrupted by ${signal}`));
  };
  const endBy = (signal: NodeJS.Signals) => {
    stopListening();
    process.kill(process.pid, signal);
  };
  for (const signal of SIGNALS) process.on(signal, onSignal);
  try {
    await using cleanup = new AsyncDisposableStack();
    return await Promise.race([work(cleanup), interruption.promise]);
  } finally {
    stopListening();
    if (received !== undefined) endBy(received);
  }
}
