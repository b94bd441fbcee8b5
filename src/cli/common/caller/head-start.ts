/** Lets requests that only read travel to Vault while a command works on its input. */
import { type Clock, pause } from '../../../shared/base/clock.ts';
import type { VaultClient } from '../../../shared/vault/client/vault-client.ts';

/** An older answer may be outdated, or be a timeout that the command's own work has caused. */
export const MAX_HEAD_START_MS = 1_000;

/** Holds back every answer and failure until the command needs Vault, so that none has any effect before that. */
export class HeadStart implements Disposable {
  readonly #clock: Clock;
  readonly #neededAt = Promise.withResolvers<number>();
  readonly #unneeded = new AbortController();
  #isNeeded = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Never settles if the command ends without Vault. */
  get needed(): Promise<unknown> {
    return this.#neededAt.promise;
  }

  holding(vault: VaultClient): VaultClient {
    this.#unneeded.signal.addEventListener('abort', () => vault.close());
    const send: VaultClient['send'] = async (request, options) => {
      if (this.#isNeeded) return await vault.send(request, options);
      const sentAt = this.#clock.now();
      const answer = vault.send(request, { ...options, signal: this.#unneeded.signal });
      answer.catch(() => {});
      const isRecent = (await this.#neededAt.promise) - sentAt <= MAX_HEAD_START_MS;
      return await (isRecent ? answer : vault.send(request, options));
    };
    return { send, close: () => vault.close() };
  }

  /** Call this before each long computation. Connecting and sending advance only while the event loop runs. */
  async advance(): Promise<void> {
    // Only the second is sure to follow a poll for I/O.
    await pause(this.#clock, 0);
    await pause(this.#clock, 0);
  }

  release(): void {
    this.#isNeeded = true;
    this.#neededAt.resolve(this.#clock.now());
  }

  [Symbol.dispose](): void {
    if (!this.#isNeeded) this.#unneeded.abort();
  }
}
