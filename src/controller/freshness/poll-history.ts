import type { Timing } from '../../shared/base/clock.ts';
import type { PodIdentity, RunningPod } from '../pods/running-pod.ts';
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
  /** The pods that could not be checked, with or without a sidecar. */
  readonly unchecked = new Set<string>();
  #termEndedAt: number | undefined;

  startTerm(pods: Iterable<RunningPod | 'unknown'>, { clock, random }: Timing): void {
    const now = clock.now();
    if (this.#termEndedAt !== undefined && now - this.#termEndedAt <= MAX_LAPSE_MS) return;
    for (const results of [this.lastAnswers, this.silent, this.unchecked]) results.clear();
    const uids = [...pods].flatMap((pod) =>
      pod !== 'unknown' && pod.kind === 'sidecar' ? pod.uid : [],
    );
    // All controllers list the pods in the same order. Leaders that keep restarting would never reach the last ones.
    const start = Math.floor(random() * uids.length);
    this.schedule.startFirstRound([...uids.slice(start), ...uids.slice(0, start)], now);
  }

  endTerm(now: number): void {
    this.#termEndedAt = now;
  }

  forget(pod: PodIdentity): void {
    this.schedule.remove(pod);
    for (const results of [this.lastAnswers, this.silent, this.unchecked]) results.delete(pod.uid);
  }
}
