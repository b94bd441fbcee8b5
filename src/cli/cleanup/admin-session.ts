/** Sends thousands of requests to Vault with an administrator's token, and reports the progress. */
import { type Fields, fields } from '../../shared/base/json.ts';
import { patience } from '../../shared/base/patience.ts';
import { parseFields, type VaultRequest } from '../../shared/vault/client/vault-client.ts';
import { vaultFailure } from '../../shared/vault/client/vault-error.ts';
import type { Caller } from '../common/caller/login.ts';

/** Vault returns a list in one piece, and by default gives up on a request after 90 s. */
const LIMITS = { deadlineMs: 95_000, maxAnswerMiB: 256 };
const CONCURRENCY = 8;
const PROGRESS_EVERY_MS = 5_000;

export class AdminSession {
  readonly #caller: Caller;
  readonly #progress: (line: string) => void;

  constructor(caller: Caller, progress: (line: string) => void) {
    this.#caller = caller;
    this.#progress = progress;
  }

  /** Returns the `data` at a path, or undefined if there is none, as for an empty list. */
  async read(path: string, query = ''): Promise<Fields | undefined> {
    const name = `read ${path}`;
    try {
      const answer = await this.#send({ name, method: 'GET', path, query });
      return parseFields(name, answer).object('data').values;
    } catch (error) {
      if (vaultFailure(error).kind === 'missing') return undefined;
      throw error;
    }
  }

  async list(path: string): Promise<Fields> {
    return (await this.read(path, 'list=true')) ?? {};
  }

  async write(path: string, body: Fields): Promise<Fields> {
    const answer = await this.#send({ name: path, method: 'POST', path, body });
    return answer === '' ? {} : fields(parseFields(path, answer).values['data']);
  }

  async delete(path: string): Promise<void> {
    await this.#send({ name: `delete ${path}`, method: 'DELETE', path });
  }

  /** Works on several items at once. After a failure, it starts no more, waits for the others, and throws. */
  async forEach<T>(
    activity: string,
    items: readonly T[],
    work: (item: T) => Promise<unknown>,
    concurrency = CONCURRENCY,
  ): Promise<void> {
    const { clock } = this.#caller;
    const remaining = items.values();
    const errors: unknown[] = [];
    let done = 0;
    const reportLater = () =>
      clock.callAt(clock.now() + PROGRESS_EVERY_MS, () => {
        this.#progress(`${activity}: ${done} of ${items.length}`);
        cancelReport = reportLater();
      });
    let cancelReport = reportLater();
    const worker = async () => {
      for (const item of remaining) {
        if (errors.length > 0) return;
        await work(item).catch((error: unknown) => errors.push(error));
        done += 1;
      }
    };
    await Promise.all(Array.from({ length: concurrency }, worker));
    cancelReport();
    if (errors.length > 0) throw errors[0];
  }

  #send(request: VaultRequest): Promise<string> {
    const { access, clock } = this.#caller;
    const { token } = access.login;
    // Each request has its own patience, because a large run waits for a rate limit for many minutes in all.
    const patiently = patience('Vault', clock, () => {});
    return patiently(() => access.vault.send({ ...request, token, upToDate: true }, LIMITS));
  }
}
