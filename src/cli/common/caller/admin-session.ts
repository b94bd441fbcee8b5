/** Sends thousands of requests to Vault with an administrator's token, gets current answers, and reports the progress. */
import { elements, type Fields, fields } from '../../../shared/base/json.ts';
import { patience } from '../../../shared/base/patience.ts';
import {
  type CallOptions,
  parseFields,
  type VaultClient,
  type VaultRequest,
} from '../../../shared/vault/client/vault-client.ts';
import { vaultFailure } from '../../../shared/vault/client/vault-error.ts';
import { forwardingClient } from '../../../shared/vault/up-to-date.ts';
import type { Caller } from './login.ts';
import { mapInPool } from './pool.ts';

/** Vault returns a list in one piece, and by default gives up on a request after 90 s. */
const LIMITS = { deadlineMs: 95_000, maxAnswerMiB: 256 };
const PROGRESS_EVERY_MS = 5_000;

interface List {
  readonly keys: string[];
  /** Some lists have details for each key. */
  readonly keyInfo: Fields;
}

export class AdminSession implements AsyncDisposable {
  readonly server: Caller['server'];
  readonly #caller: Caller;
  readonly #progress: (line: string) => void;
  #client: Promise<VaultClient & AsyncDisposable> | undefined;

  constructor(caller: Caller, progress: (line: string) => void) {
    this.server = caller.server;
    this.#caller = caller;
    this.#progress = progress;
  }

  /** Later answers reflect everything that Vault has stored by now, even if they come through a standby that lags. */
  catchUp(): Promise<void> {
    // The next request opens a new client.
    return this.#closeClient();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#closeClient();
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

  /** Under a policy's `pagination_limit`, OpenBao returns one page, with no sign that there are more. */
  async list(path: string): Promise<List> {
    const keys = new Set<string>();
    const keyInfo: Fields = {};
    for (let query = 'list=true'; ;) {
      const page = await this.read(path, query);
      const names = elements(page?.['keys']).map(String);
      // A list without pages ignores `after`, and repeats its keys.
      const isRepeated = names.some((name) => keys.has(name));
      for (const name of names) keys.add(name);
      Object.assign(keyInfo, fields(page?.['key_info']));
      const last = names.at(-1);
      if (last === undefined || isRepeated) return { keys: [...keys], keyInfo };
      query = `list=true&after=${encodeURIComponent(last)}`;
    }
  }

  async write(path: string, body: Fields, options?: CallOptions): Promise<Fields> {
    const answer = await this.#send({ name: path, method: 'POST', path, body }, options);
    return answer === '' ? {} : fields(parseFields(path, answer).values['data']);
  }

  /** Has Vault wrap the answer, which it then stores for a second. Nobody gets the wrapping token. */
  async storeAnswerBriefly(path: string, body: Fields): Promise<undefined> {
    await this.#send({ name: path, method: 'POST', path, body, wrappingTtlSeconds: 1 });
  }

  async delete(path: string, options?: CallOptions): Promise<void> {
    await this.#send({ name: `delete ${path}`, method: 'DELETE', path }, options);
  }

  /** Works on the items as `mapInPool` does, and reports the progress. */
  async forEach<T>(
    activity: string,
    items: readonly T[],
    work: (item: T) => Promise<unknown>,
    concurrency?: number,
  ): Promise<void> {
    const { clock } = this.#caller;
    let done = 0;
    const reportLater = () =>
      clock.callAt(clock.now() + PROGRESS_EVERY_MS, () => {
        this.#progress(`${activity}: ${done} of ${items.length}`);
        cancelReport = reportLater();
      });
    let cancelReport = reportLater();
    const workAndCount = async (item: T) => {
      await work(item);
      done += 1;
    };
    await mapInPool(items, workAndCount, concurrency).finally(() => cancelReport());
  }

  async #closeClient(): Promise<void> {
    // The request that has opened the client has reported its failure.
    const client = await this.#client?.catch(() => undefined);
    this.#client = undefined;
    await client?.[Symbol.asyncDispose]();
  }

  async #send(request: VaultRequest, options?: CallOptions): Promise<string> {
    this.#client ??= forwardingClient(patientClient(this.#caller), this.#caller.clock);
    return await (await this.#client).send(request, options);
  }
}

function patientClient({ access, clock }: Caller): VaultClient {
  return {
    send(request, options) {
      const withToken = { token: access.login.token, ...request };
      // Each request has its own patience, because a large run waits for a rate limit for many minutes in all.
      const patiently = patience('Vault', clock, () => {});
      return patiently(() => access.vault.send(withToken, { ...LIMITS, ...options }));
    },
    // The connections belong to the caller.
    close() {},
  };
}
