import assert from 'node:assert/strict';
import { decodePodWithTokenClaim } from '../../src/controller/pods/token-claim.ts';
import type { Accessors } from '../../src/controller/tokens/accessors.ts';
import { KeepAlive } from '../../src/controller/tokens/keep-alive.ts';
import { type Clock, pause } from '../../src/shared/base/clock.ts';
import { createMetrics } from '../../src/shared/telemetry/metrics/metrics.ts';
import { RetryableVaultError } from '../../src/shared/vault/client/vault-error.ts';
import { encodeToken } from '../../src/shared/wire/termination.ts';
import { aPod, type PodBuilder } from './kube/pods.ts';
import { seededRandom } from './seeded-random.ts';
import { recordedLog } from './telemetry/recorded-log.ts';

export const DAY = 86_400_000;
const USAGE = { residentBytes: () => 0, cpuSeconds: () => 0, openFiles: () => 0, startedAt: 0 };

/** Tokens with a period of a day, in memory. Each accessor is the name of its pod. */
export class TokenWorld implements Accessors {
  readonly #clock: Clock;
  readonly #expiry = new Map<string | undefined, number>();
  readonly requests: { verb: string; name: string; at: number }[] = [];
  isDown = false;
  hasRoomForChecks = true;
  /** Whether the node that answers knows none of the tokens yet. */
  lags = false;
  isAlive = async () => false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** A running pod that has just logged in. */
  pod(name: string, accessor = name, use?: 'none'): PodBuilder {
    this.#expiry.set(accessor, this.#clock.now() + DAY);
    const message = encodeToken({ accessor, ttlSeconds: DAY / 1_000, use });
    return aPod({ name }).annotated('web').withInitRunning().withInitEnded(0, message).running();
  }

  /** Someone else revokes the token, or a restore of Vault leaves it less time. */
  lose(accessor: string, inMs = 0): void {
    this.#expiry.set(accessor, this.#clock.now() + inMs);
  }

  left(accessor: string | undefined): number {
    return Math.max(0, (this.#expiry.get(accessor) ?? 0) - this.#clock.now());
  }

  /** A standby that knows these pods. `access` can lead to a real Vault instead. */
  controller(
    pods: readonly PodBuilder[],
    access = { vault: this as Accessors, upToDateVault: () => this.upToDate() },
  ) {
    const [clock, random] = [this.#clock, seededRandom(1)];
    const { logger, lines } = recordedLog(clock);
    const metrics = createMetrics({ version: '', runtime: '' }, USAGE);
    const isAlive = () => this.isAlive();
    const mayCheck = () => this.hasRoomForChecks;
    const tokens = new KeepAlive({ clock, random, logger, metrics, isAlive, mayCheck, ...access });
    const see = (pod: PodBuilder) => {
      const facts = decodePodWithTokenClaim(JSON.parse(JSON.stringify(pod.build())));
      tokens.take({ kind: 'pod', facts: facts ?? assert.fail() });
    };
    const miss = (pod: PodBuilder) => tokens.take({ kind: 'gone', uid: pod.build().metadata.uid });
    const lead = () => {
      const term = new AbortController();
      tokens.lead({ signal: term.signal, isValid: () => !term.signal.aborted });
      return term;
    };
    pods.forEach(see);
    return { tokens, metrics, lines, see, miss, lead };
  }

  /** Like `upToDateClient`, it fails after 3 s if the node lags, and its lookups fail instead of missing a token. */
  async upToDate(): Promise<Accessors> {
    this.#request('write', '');
    const refuseIfLagging = () => {
      if (this.lags) throw new RetryableVaultError('unavailable', 'lookup', 'the node lags');
    };
    await pause(this.#clock, this.lags ? 3_000 : 250);
    refuseIfLagging();
    const lookUp: Accessors['lookUp'] = async (claim) => {
      refuseIfLagging();
      return await this.lookUp(claim);
    };
    return { lookUp, timeLeft: this.timeLeft, renew: this.renew, revoke: this.revoke };
  }

  lookUp: Accessors['lookUp'] = async ({ name, accessor }) => {
    this.#request('lookup', name);
    const leftMs = this.left(accessor);
    if (leftMs === 0 || this.lags) return { isOwn: false, risk: 'gone' };
    return { isOwn: true, risk: undefined, ttlMs: DAY, leftMs };
  };

  timeLeft: Accessors['timeLeft'] = async (accessor) => {
    this.#request('check', accessor);
    return this.lags ? undefined : this.left(accessor) || undefined;
  };

  renew: Accessors['renew'] = async ({ name, accessor }) => {
    this.#request('renew', name);
    this.#expiry.set(accessor, this.#clock.now() + DAY);
    return DAY;
  };

  revoke: Accessors['revoke'] = async ({ name, accessor }) => {
    this.#request('revoke', name);
    this.#expiry.delete(accessor);
  };

  #request(verb: string, name: string): void {
    this.requests.push({ verb, name, at: this.#clock.now() });
    if (this.isDown) throw new RetryableVaultError('unavailable', verb, 'Vault is sealed');
  }
}
