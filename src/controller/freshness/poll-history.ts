import type { Timing } from '../../shared/base/clock.ts';
import type { PodIdentity } from '../pods/running-pod.ts';
import { runningOf, type StoredPod } from '../pods/stored-pod.ts';
import { PollSchedule } from './poll-schedule.ts';
import type { SidecarAnswer } from './problems.ts';

/** After a longer time without a term, another leader has probably had newer answers. */
const MAX_LAPSE_MS = 60_000;

/**
 * Which sidecars this controller has polled, and what they said, by pod UID. It outlives a term, because a round of
 * thousands of sidecars can take longer than a term lasts while etcd is slow.
 */
export class PollHistory {
  readonly schedule = new PollSchedule();
  /** An answer is kept while the sidecar restarts or is unresponsive, because neither of those solves its problems. */
  readonly lastAnswers = new Map<string, SidecarAnswer>();
  /** The sidecars that did not answer their latest poll, including those that may be silent on purpose. */
  readonly silent = new Set<string>();
  /** Those of them that should have answered. */
  readonly unchecked = new Set<string>();
  #termEndedAt: number | undefined;

  startTerm(sidecars: readonly PodIdentity[], { clock, random }: Timing): void {
    const now = clock.now();
    if (this.#termEndedAt !== undefined && now - this.#termEndedAt <= MAX_LAPSE_MS) return;
    for (const results of [this.lastAnswers, this.silent, this.unchecked]) results.clear();
    const uids = sidecars.map(({ uid }) => uid);
    // All controllers list the pods in the same order. Leaders that keep restarting would never reach the last ones.
    const start = Math.floor(random() * uids.length);
    this.schedule.startFirstRound([...uids.slice(start), ...uids.slice(0, start)], now);
  }

  endTerm(now: number): void {
    this.#termEndedAt = now;
  }

  changed(pod: StoredPod, previous: StoredPod | undefined): void {
    if (previous && runningOf(pod)?.kind !== 'sidecar') this.removed(previous);
  }

  removed(stored: StoredPod): void {
    const pod = runningOf(stored);
    if (pod?.kind !== 'sidecar') return;
    this.schedule.remove(pod);
    for (const results of [this.lastAnswers, this.silent, this.unchecked]) results.delete(pod.uid);
  }
}
