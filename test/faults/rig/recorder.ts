import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { existsSync, readFileSync, statSync } from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Cluster } from './cluster.ts';
import { leaseWrites, loginsIn, mints, type NameOf } from './read-audit.ts';
import { type Entry, type Happening, inOrder } from './record.ts';

/** Node's own channels: https://nodejs.org/api/diagnostics_channel.html#http */
const REQUEST = 'http.server.request.start';
const ANSWERED = 'http.server.response.finish';
const POD_ADDRESSES = '10.214.';

interface Exchanged {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
}

/**
 * Records the acts of controllers as seen by the API server, Vault, and the init containers of this process.
 * The record contains no secrets.
 */
export class Recorder implements Disposable {
  readonly #nameOf: NameOf;
  readonly #kube: () => string;
  readonly #vault: () => string;
  readonly #seen: Entry[] = [];
  readonly #pushes = new WeakMap<IncomingMessage, { readonly by: string; readonly pod: string }>();
  readonly #startedAt = now();

  constructor({ plane, vault }: Cluster, nameOf: NameOf) {
    this.#nameOf = nameOf;
    this.#kube = tail(plane.auditFile);
    this.#vault = tail(vault.auditFile);
    subscribe(REQUEST, this.#pushed);
    subscribe(ANSWERED, this.#answered);
  }

  /** Adds an event with the current time. */
  add(happening: Happening): void {
    this.#seen.push({ at: now() - this.#startedAt, ...happening });
  }

  /** All events so far, in the order of time, in milliseconds since the recorder started. */
  record(): Entry[] {
    const toMs = (time: string) => Date.parse(time) - this.#startedAt;
    const writes = leaseWrites(this.#kube(), this.#nameOf, toMs);
    return inOrder([...this.#seen, ...writes, ...mints(this.#vault(), this.#nameOf, toMs)]);
  }

  /** The number of credentials from Vault since the recorder started. */
  logins(): number {
    return loginsIn(this.#vault());
  }

  [Symbol.dispose](): void {
    unsubscribe(REQUEST, this.#pushed);
    unsubscribe(ANSWERED, this.#answered);
  }

  readonly #pushed = (message: unknown): void => {
    const { request } = message as Exchanged;
    const { localAddress: pod = '', remoteAddress = '' } = request.socket;
    if (!pod.startsWith(POD_ADDRESSES)) return;
    const push = { by: this.#nameOf(remoteAddress), pod };
    this.#pushes.set(request, push);
    this.add({ kind: 'push', ...push });
  };

  readonly #answered = (message: unknown): void => {
    const { request, response } = message as Exchanged;
    const push = this.#pushes.get(request);
    if (push !== undefined) this.add({ kind: 'answer', ...push, status: response.statusCode });
  };
}

/** The same milliseconds as in the audit logs, but independent of changes of the clock. */
function now(): number {
  return performance.timeOrigin + performance.now();
}

/** Returns a function that reads what has been appended to the file since now. */
function tail(path: string): () => string {
  const from = statSync(path, { throwIfNoEntry: false })?.size ?? 0;
  return () => (existsSync(path) ? readFileSync(path).toString('utf8', from) : '');
}
