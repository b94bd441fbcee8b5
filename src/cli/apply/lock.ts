/** Keeps two runs on one cluster apart, with a Lease that exists only while a run holds it. */
import { randomUUID } from 'node:crypto';
import { hostname } from 'node:os';
import { type Clock, every, pause } from '../../shared/base/clock.ts';
import { formatDuration } from '../../shared/base/duration.ts';
import type { KubeClient } from '../../shared/kube/api/kube-client.ts';
import { asKubeError, FinalKubeError, isKubeError } from '../../shared/kube/api/kube-error.ts';
import { microTime } from '../../shared/kube/lease-api.ts';
import type { Lease } from '../../shared/wire/kubernetes.ts';
import { Refusal, Stop } from '../common/configure/refusal.ts';

/** Unlike the controllers' namespace, this one exists before the first installation. Some providers lock kube-system. */
const LEASES = '/apis/coordination.k8s.io/v1/namespaces/default/leases';
const NAME = 'kubernetes-vault-apply';

const RENEW_EVERY_MS = 3_000;
/** A Lease that stays unchanged for this long belongs to a run that was killed. The clocks of two laptops are not compared. */
const ABANDONED_AFTER_MS = 15_000;
const LOOK_EVERY_MS = 500;
const MAX_WAIT_MS = 600_000;

interface LockDeps {
  readonly client: KubeClient;
  readonly clock: Clock;
  readonly progress: (line: string) => void;
}

export class RunLock implements AsyncDisposable {
  readonly #deps: LockDeps;
  readonly #identity = `${hostname()}_${randomUUID().slice(0, 8)}`;
  #renewals: Disposable | undefined;

  constructor(deps: LockDeps) {
    this.#deps = deps;
  }

  /** False in a dry run, and for a user who may not write the Lease. */
  get isHeld(): boolean {
    return this.#renewals !== undefined;
  }

  /**
   * Waits until no other run holds the Lease.
   * @throws Refusal
   */
  async acquire(): Promise<void> {
    const { clock, progress } = this.#deps;
    try {
      await this.#takeInTurn();
      await this.#renew();
    } catch (error) {
      // RBAC or an admission policy may keep this user out of that namespace.
      if (!isDenial(error)) throw error;
      progress(`warning: another run could interfere with this one: ${error.message}`);
      return;
    }
    this.#renewals = every(clock, RENEW_EVERY_MS, () => void this.#renew().catch(asKubeError));
  }

  /**
   * Another run takes the Lease over if this one was suspended, as in a laptop that was closed while the question waited.
   * @throws Stop
   */
  async requireHeld(): Promise<void> {
    if (!this.isHeld) return;
    const result = await this.#renew().catch(asKubeError);
    if (!isKubeError(result)) return;
    if (!isDenial(result)) throw result;
    throw new Stop(
      'This run was suspended or cut off from the cluster, and another run has started since. Run the same command again.',
    );
  }

  /** If this fails, the next run takes the Lease over. */
  async [Symbol.asyncDispose](): Promise<void> {
    if (!this.isHeld) return;
    this.#renewals?.[Symbol.dispose]();
    const lease = await this.#renew().catch(asKubeError);
    if (isKubeError(lease)) return;
    await this.#send('DELETE', { preconditions: { uid: lease.metadata?.uid } }).catch(asKubeError);
  }

  async #takeInTurn(): Promise<void> {
    const { clock, progress } = this.#deps;
    const start = clock.now();
    let seen: { lease: Lease; at: number } | undefined;
    for (;;) {
      const lease = await this.#createOrRead();
      if (lease === undefined) continue;
      const { metadata, spec } = lease;
      if (spec?.holderIdentity === this.#identity) return;
      const other = `the run on ${spec?.holderIdentity?.replace(/_\w+$/, '')}`;
      if (seen?.lease.spec?.holderIdentity !== spec?.holderIdentity) {
        progress(
          `waiting for ${other} to end. If it was killed, this takes ${formatDuration(ABANDONED_AFTER_MS)}`,
        );
      }
      if (seen === undefined || seen.lease.metadata?.resourceVersion !== metadata?.resourceVersion)
        seen = { lease, at: clock.now() };
      if (clock.now() - seen.at >= ABANDONED_AFTER_MS) {
        const { uid, resourceVersion } = metadata ?? {};
        await this.#send('DELETE', { preconditions: { uid, resourceVersion } }).catch(ignoreRace);
      }
      if (clock.now() - start >= MAX_WAIT_MS) {
        throw new Refusal(
          `After ${formatDuration(MAX_WAIT_MS)}, ${other} is still changing this cluster, or waiting for an answer to its question. Try again when it has ended.`,
        );
      }
      await pause(clock, LOOK_EVERY_MS);
    }
  }

  /** Returns undefined if another run has just deleted the Lease. */
  async #createOrRead(): Promise<Lease | undefined> {
    const spec = {
      holderIdentity: this.#identity,
      leaseDurationSeconds: ABANDONED_AFTER_MS / 1_000,
      renewTime: microTime(this.#deps.clock.wallClock()),
    };
    const lease = {
      apiVersion: 'coordination.k8s.io/v1',
      kind: 'Lease',
      metadata: { name: NAME },
      spec,
    };
    return await this.#send('POST', lease).catch((error: unknown) => {
      if (asKubeError(error).kind !== 'conflict') throw error;
      return this.#send('GET').catch(ignoreRace);
    });
  }

  #renew(): Promise<Lease> {
    return this.#send('PATCH', [
      { op: 'test', path: '/spec/holderIdentity', value: this.#identity },
      { op: 'replace', path: '/spec/renewTime', value: microTime(this.#deps.clock.wallClock()) },
    ]);
  }

  #send(method: 'GET' | 'POST' | 'PATCH' | 'DELETE', value?: object): Promise<Lease> {
    const contentType = method === 'PATCH' ? 'application/json-patch+json' : 'application/json';
    return this.#deps.client.json<Lease>({
      name: `lock the Lease default/${NAME}`,
      method,
      path: method === 'POST' ? LEASES : `${LEASES}/${NAME}`,
      ...(value && { body: { contentType, value } }),
    });
  }
}

function isDenial(error: unknown): error is FinalKubeError {
  return error instanceof FinalKubeError && error.kind !== 'unauthorized';
}

function ignoreRace(error: unknown): undefined {
  if (!['conflict', 'notFound'].includes(asKubeError(error).kind)) throw error;
  return undefined;
}
