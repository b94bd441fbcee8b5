import type { Clock } from '../../../src/shared/base/clock.ts';
import type { Writer } from '../../../src/shared/kube/writer-access.ts';
import type { SecretChange, SecretChanges } from '../../../src/shared/wire/secret-changes.ts';
import type { KubeObject } from '../chart/rendered-chart.ts';

const WRITER = { namespace: 'platform', serviceAccount: 'writer' };

/** Real Secrets, and the one writer that may write them. The keys are `NAMESPACE/NAME`. */
export class ModelSecrets {
  readonly values = new Map<string, string>();
  readonly changes = new Map<string, SecretChange>();
  /** What other pods claim, before the writer answers. */
  readonly claims: [Writer, SecretChanges][] = [];
  /** The namespaces in which the writer has lost its Role. */
  readonly withoutRole = new Set<string>();
  /** False: the leader can't reach the writer. */
  isReporting = true;
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  write(secret: string, value: string): void {
    const isNew = !this.values.has(secret);
    this.changes.set(secret, { changedAt: this.#clock.wallClock(), isNew });
    this.values.set(secret, value);
  }

  reports(): [Writer, SecretChanges][] {
    return this.isReporting ? [...this.claims, [WRITER, new Map(this.changes)]] : this.claims;
  }

  allows({ user, resourceAttributes }: KubeObject): boolean {
    if (this.withoutRole.has(resourceAttributes.namespace)) return false;
    return user === `system:serviceaccount:${WRITER.namespace}:${WRITER.serviceAccount}`;
  }
}
