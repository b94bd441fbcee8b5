import { type Handler, type Responder, sendJson } from '../../test/embedded/exchange.ts';
import { until } from '../../test/support/until.ts';
import { monotonicMs } from '../rig/monotonic.ts';
import { type Workload, workloadIn } from './objects.ts';
import type { Servers } from './servers.ts';

/** What the leader checks in Vault, and how the paths of those requests begin. */
const CHECKS = { leases: '/v1/sys/leases/lookup/', secrets: '/v1/secret/metadata/' } as const;
export type Check = keyof typeof CHECKS;

const EXPIRED = { type: 'ERROR', object: { kind: 'Status', code: 410, reason: 'Expired' } };

/** Stands between the controllers and their servers, to see their requests and to force a relist. */
export class ObservingProxy {
  /** How long each check waits before Vault gets it. */
  checkDelayMs = 0;
  /** Requests to either server whose URL matches get status 503. */
  unavailable: RegExp | undefined;
  readonly #servers: Servers;
  readonly #vaultRequests: { readonly url: string; readonly at: number }[] = [];
  /** When each workload's first rollout was started, by its name. */
  readonly #patchedAt = new Map<string, number>();
  readonly #podWatches = new Set<Responder>();
  /** Each runs once, before Vault gets the next check of its kind. */
  readonly #beforeCheck = new Map<Check, (url: string) => Promise<void>>();

  constructor(servers: Servers) {
    this.#servers = servers;
  }

  readonly kube: Handler = (request, responder) => {
    const { method, url } = request;
    if (this.unavailable?.test(url)) return sendJson(responder, 503, {});
    if (method === 'PATCH' && url.includes('/deployments/') && !url.includes('dryRun')) {
      const { name } = workloadIn(url);
      if (!this.#patchedAt.has(name)) this.#patchedAt.set(name, monotonicMs());
    }
    const isPodWatch = url.startsWith('/api/v1/pods') && url.includes('watch=true');
    this.#servers.kube(request, isPodWatch ? this.#expirable(responder) : responder);
  };

  readonly vault: Handler = (request, responder) => {
    const { url } = request;
    if (this.unavailable?.test(url)) return sendJson(responder, 503, {});
    this.#vaultRequests.push({ url, at: monotonicMs() });
    const forward = () => this.#servers.vault(request, responder);
    for (const [check, change] of this.#beforeCheck) {
      // The secret is changed in a workload without a lease, so that each change gets a rollout of its own.
      if (!url.startsWith(CHECKS[check]) || (check === 'secrets' && workloadIn(url).leasePath))
        continue;
      this.#beforeCheck.delete(check);
      return void change(url).then(forward);
    }
    const isCheck = Object.values(CHECKS).some((start) => url.startsWith(start));
    if (isCheck && this.checkDelayMs > 0) setTimeout(forward, this.checkDelayMs);
    else forward();
  };

  /** Passes on whole lines, so that an error can follow at any time. */
  #expirable(responder: Responder): Responder {
    let unsent = Buffer.alloc(0);
    this.#podWatches.add(responder);
    responder.onGone(() => this.#podWatches.delete(responder));
    const write = (bytes: Buffer) => {
      const all = Buffer.concat([unsent, bytes]);
      const end = all.lastIndexOf('\n') + 1;
      unsent = all.subarray(end);
      if (this.#podWatches.has(responder)) responder.write(all.subarray(0, end));
    };
    return { ...responder, write };
  }

  /** Makes the controllers list all pods again. */
  async expireWatches(): Promise<void> {
    await until('a controller watches the pods', () => this.#podWatches.size > 0);
    for (const watch of this.#podWatches) {
      watch.write(Buffer.from(`${JSON.stringify(EXPIRED)}\n`));
      watch.end();
    }
    this.#podWatches.clear();
  }

  /**
   * Revokes a lease, or changes a secret, just before the leader's next check of one.
   * @returns a function for the seconds from that check until the rollout, which are NaN while there is none
   */
  changeAtNext(check: Check): () => number {
    let changed: { readonly workload: Workload; readonly at: number } | undefined;
    this.#beforeCheck.set(check, (url) => {
      changed = { workload: workloadIn(url), at: monotonicMs() };
      return check === 'leases'
        ? this.#servers.revokeLease(changed.workload)
        : this.#servers.changeSecret(url.slice(CHECKS.secrets.length));
    });
    return () => {
      const patchedAt = changed && this.#patchedAt.get(changed.workload.name);
      return changed && patchedAt ? (patchedAt - changed.at) / 1_000 : Number.NaN;
    };
  }

  requestsSince(since: number): number {
    return this.#vaultRequests.filter(({ at }) => at >= since).length;
  }

  /** The times of the checks of each path. */
  checksSince(since: number, check: Check): number[][] {
    const checks = this.#vaultRequests.filter(
      ({ url, at }) => at >= since && url.startsWith(CHECKS[check]),
    );
    const byPath = Map.groupBy(checks, ({ url }) => url);
    return Array.from(byPath.values(), (requests) => requests.map(({ at }) => at));
  }
}
