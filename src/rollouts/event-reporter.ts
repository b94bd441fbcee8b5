import type { Logger } from '../base/logger.ts';
import { sanitize } from '../base/sanitize.ts';
import type { PodNotice } from '../kube/events/events-api.ts';
import { type Condition, conditionsOf, describeChanges } from './conditions.ts';
import { takeTurns } from './round-robin.ts';
import type { TrackedWorkload } from './tracked-workload.ts';
import type { Change } from './versions-annotation.ts';

export interface HeraldParts {
  readonly logger: Logger;
  readonly write: (notice: PodNotice) => void;
}

/** Leaves the recorder room for waiting pods and stale secrets. */
const WARNINGS_A_SECOND = 3;
/** Kubernetes deletes an Event after an hour. */
const REPEAT_MS = 30 * 60_000;

const EVENT_OF: Readonly<Partial<Record<Condition['state'], string>>> = {
  stuck: 'VaultRolloutStuck',
  outdated: 'VaultRolloutBlocked',
  unfollowed: 'VaultSecretNotFollowed',
};

/** Tells of rollouts in Events on the workloads, and in the log. */
export class Herald {
  readonly #parts: HeraldParts;
  /** When each warning that still holds had its last Event (ms, monotonic), by its state and reason. */
  readonly #said = new WeakMap<TrackedWorkload, Map<string, number>>();

  constructor(parts: HeraldParts) {
    this.#parts = parts;
  }

  started(one: TrackedWorkload, changes: readonly Change[]): void {
    const why = describeChanges(changes);
    this.#parts.logger.info(about(one), `started a rollout, because ${why}`);
    const topic = changes.map(({ mark }) => mark).join();
    this.#write(one, 'Normal', 'VaultRolloutStarted', topic, `Started a rollout, because ${why}`);
  }

  finished(one: TrackedWorkload): void {
    const message = 'The rollout is complete: all pods are replaced and ready';
    this.#parts.logger.info(about(one), 'the rollout is complete');
    this.#write(one, 'Normal', 'VaultRolloutComplete', one.judgement.stamp, message);
  }

  /** Writes the warnings of one second. */
  warn(all: readonly TrackedWorkload[], now: number): void {
    const due = all.flatMap((one) => this.#unsaid(one, now).map((remark) => ({ one, remark })));
    const chosen = takeTurns(due, ({ one }) => one.owner.namespace, WARNINGS_A_SECOND);
    for (const { one, remark } of chosen) {
      const { state, reason, message, remedy } = remark;
      const said = this.#said.get(one) ?? new Map<string, number>();
      if (!said.has(keyOf(remark))) {
        this.#parts.logger.warn({ ...about(one), state, reason, remedy }, message);
      }
      this.#said.set(one, said.set(keyOf(remark), now));
      const event = reason === 'deleted' ? 'VaultSecretDeleted' : (EVENT_OF[state] ?? '');
      // A path keeps its case.
      const sentence = message.replace(
        /^[a-z]+ /,
        (word) => word[0]?.toUpperCase() + word.slice(1),
      );
      this.#write(one, 'Warning', event, reason, `${sentence}: ${remedy}`);
    }
  }

  #unsaid(one: TrackedWorkload, now: number): Condition[] {
    const warnings = conditionsOf(one).filter(({ state }) => EVENT_OF[state]);
    const said = this.#said.get(one);
    for (const key of said?.keys() ?? []) if (!warnings.map(keyOf).includes(key)) said?.delete(key);
    return warnings.filter((remark) => (said?.get(keyOf(remark)) ?? -Infinity) + REPEAT_MS <= now);
  }

  /** With the `sharedId`, a new leader updates the Event of the last one instead of adding its own. */
  #write(
    { owner, workload, pods: [first] }: TrackedWorkload,
    type: PodNotice['type'],
    reason: string,
    topic: string,
    message: string,
  ): void {
    const ofPod = first && { uid: first.uid, namespace: first.namespace, name: first.name };
    const pod = workload ? { ...owner, uid: workload.uid } : ofPod;
    if (pod === undefined) return;
    const sharedId = `${reason} ${topic}`;
    this.#parts.write({ pod, type, reason, topic, sharedId, message, urgency: 'usual' });
  }
}

function keyOf({ state, reason }: Condition): string {
  return `${state} ${reason}`;
}

function about({ owner: { namespace, kind, name } }: TrackedWorkload) {
  return { workload: sanitize(`${namespace}/${name}`), kind: sanitize(kind) };
}
