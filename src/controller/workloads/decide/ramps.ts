/**
 * Lets a change update more workloads at once as it proves itself, up to `rollouts.maxConcurrent`. Only this leader's own
 * observations count, so a new leader begins at five again.
 */

import type { Owner } from '../../../shared/kube/owner.ts';
import type { Change } from '../versions-annotation.ts';
import { annotationLines } from '../versions-annotation.ts';
import type { EvaluatedWorkload } from './pacing.ts';
import type { Progress, WorkloadStatus } from './workload-status.ts';

const INITIAL_LIMIT = 5;
/** One tenant's workloads may not even use the value. */
const MIN_HEALTHY_NAMESPACES = 3;
/** An app without a readiness probe is ready until it crashes, so a rollout must have been complete for this long. */
const HEALTHY_AFTER_MS = 30_000;
const TAKEN_BACK: readonly Extract<Progress, { state: 'outdated' }>['reason'][] = [
  'held-back',
  'aborted',
  'undone',
  'secret-undone',
];

interface Ramp {
  /** The rollouts that have started since the last failure, and when each became complete (ms, monotonic). */
  readonly trials: Map<Owner, number | undefined>;
  /** A lasting failure counts only once, so that one broken app can't slow down all the others for good. */
  readonly failing: Set<Owner>;
}

export class Ramps {
  readonly #max: number;
  /** By the ID of a change. */
  readonly #ramps = new Map<string, Ramp>();

  constructor(maxConcurrent: number) {
    this.#max = maxConcurrent;
  }

  noteStart(owner: Owner, changes: readonly Change[]): void {
    for (const { id } of changes) {
      const ramp: Ramp = this.#ramps.get(id) ?? { trials: new Map(), failing: new Set() };
      ramp.trials.set(owner, undefined);
      this.#ramps.set(id, ramp);
    }
  }

  /**
   * Returns how many workloads each change may now update at once.
   * @param workloads at least those that lack a change, or whose pods have changed
   */
  update(workloads: readonly EvaluatedWorkload[], now: number): (changeId: string) => number {
    const lacking = new Set(workloads.flatMap(({ status }) => status.changes.map(({ id }) => id)));
    for (const id of this.#ramps.keys()) if (!lacking.has(id)) this.#ramps.delete(id);
    for (const workload of workloads) {
      const { versionsAnnotation, changes } = workload.status;
      for (const id of [...annotationLines(versionsAnnotation), ...changes.map((one) => one.id)]) {
        const ramp = this.#ramps.get(id);
        if (ramp) observe(ramp, workload, id, now);
      }
    }
    return (id) => Math.min(this.#max, INITIAL_LIMIT + countHealthy(this.#ramps.get(id), now));
  }
}

function observe(
  { trials, failing }: Ramp,
  { owner, status }: EvaluatedWorkload,
  changeId: string,
  now: number,
): void {
  if (failsWith(status, changeId)) {
    if (!failing.has(owner)) trials.clear();
    failing.add(owner);
  } else if (status.isComplete && status.progress.state === 'current') {
    failing.delete(owner);
    if (trials.has(owner)) trials.set(owner, trials.get(owner) ?? now);
  }
}

function failsWith(
  { progress, isFailing, versionsAnnotation }: WorkloadStatus,
  changeId: string,
): boolean {
  const isTakenBack = progress.state === 'outdated' && TAKEN_BACK.includes(progress.reason);
  const hasChange = annotationLines(versionsAnnotation).includes(changeId);
  return isTakenBack || (hasChange && (isFailing || progress.state === 'stuck'));
}

/** Each healthy rollout makes room for one more, so the pace doubles from round to round. */
function countHealthy(ramp: Ramp | undefined, now: number): number {
  const healthy = [...(ramp?.trials ?? [])].filter(
    ([, at]) => at !== undefined && at + HEALTHY_AFTER_MS <= now,
  );
  const namespaces = new Set(healthy.map(([{ namespace }]) => namespace));
  return namespaces.size >= MIN_HEALTHY_NAMESPACES ? healthy.length : 0;
}
