import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const SIGNALS = ['SIGINT', 'SIGQUIT', 'SIGTERM', 'SIGHUP'] as const;

/** A private folder for Helm. It can hold decrypted values, so it is also removed if a signal ends the program. */
export class TemporaryFolder implements Disposable {
  readonly path: string = mkdtempSync(join(tmpdir(), 'kubernetes-vault-check-'));
  readonly #users = new DisposableStack();

  constructor() {
    for (const signal of SIGNALS) process.on(signal, this.#onSignal);
  }

  beforeRemoval(stop: () => void): void {
    this.#users.defer(stop);
  }

  [Symbol.dispose](): void {
    this.#users.dispose();
    // After a signal, Helm may still be writing to its cache.
    rmSync(this.path, { recursive: true, force: true, maxRetries: 3 });
    for (const signal of SIGNALS) process.off(signal, this.#onSignal);
  }

  readonly #onSignal = (signal: NodeJS.Signals): void => {
    this[Symbol.dispose]();
    process.kill(process.pid, signal);
  };
}
