/** An error that a person has to fix first. The message says in one line what to do. */
export class Failure extends Error {
  override readonly name = 'Failure';
}

/** Runs a tool. A Failure is printed in one line, and a signal lets the handlers of `exit` clean up. */
export async function runTool(name: string, work: () => Promise<void>): Promise<void> {
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));
  try {
    await work();
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    console.error(`${name}: ${error.message}`);
    process.exitCode = 1;
  }
}
