import { basename } from 'node:path';
import type { Clock } from '../shared/base/clock.ts';
import type { ConfigMap } from '../shared/wire/kubernetes.ts';
import { type Api, accepted } from './api.ts';

/** How old an answer can be if the caller accepts a `recent` one. */
const RECENT_MS = 1_000;

export type Freshness = 'current' | 'recent';

/** A list as the writer has read it from its file, which is named after its key in the chart's ConfigMap. */
interface List {
  readonly file: string;
  readonly text: string;
}

/**
 * Asks the API server whether an upgrade or a rollback has replaced a list. The kubelet takes a minute to update the
 * file, and a node that is cut off never does. The ConfigMap can have 1 MiB, so each of its versions is fetched once.
 */
export class ListCheck {
  readonly #api: Api;
  readonly #clock: Clock;
  readonly #path: string;
  readonly #list: List;
  #last: { readonly at: number; readonly answer: Promise<boolean> } | undefined;
  #compared:
    | { readonly version: string | undefined; readonly answer: Promise<boolean> }
    | undefined;

  /** @param configMap `NAMESPACE/NAME` */
  constructor(deps: { readonly api: Api; readonly clock: Clock }, configMap: string, list: List) {
    this.#api = deps.api;
    this.#clock = deps.clock;
    this.#path = configMap.replace('/', '/configmaps/');
    this.#list = list;
  }

  /** @throws UnavailableError, or an Error with the API server's reason */
  isReplaced(freshness: Freshness): Promise<boolean> {
    const at = this.#clock.now();
    if (freshness === 'current' || !this.#last || at >= this.#last.at + RECENT_MS)
      this.#last = { at, answer: this.#ask() };
    return this.#last.answer;
  }

  async #ask(): Promise<boolean> {
    const answer = await this.#api(this.#path, undefined, 'metadata');
    // A tool has renamed the ConfigMap or left out the right to read it. That must not stop the writer for good.
    if (answer.status === 403 || answer.status === 404) return false;
    const version = accepted<ConfigMap>(answer).metadata?.resourceVersion;
    if (version === undefined || version !== this.#compared?.version)
      this.#compared = { version, answer: this.#compare() };
    return await this.#compared.answer;
  }

  async #compare(): Promise<boolean> {
    try {
      const { data } = accepted<ConfigMap>(await this.#api(this.#path));
      return data?.[basename(this.#list.file)] !== this.#list.text;
    } catch (error) {
      this.#compared = undefined;
      throw error;
    }
  }
}
