/** Which of the due rollouts may start now. A pure function. */
import { type Judgement, type Progress, STUCK_AFTER_MS } from './evaluate.ts';
import type { Owner } from './rollout-pod.ts';
import { takeTurns } from './round-robin.ts';
import { type Change, marksOf, WAS_UNREADY } from './versions-annotation.ts';
import type { WorkloadFacts } from './workloads-api.ts';

export interface Judged {
  readonly owner: Owner;
  readonly workload: WorkloadFacts | undefined;
  readonly judgement: Judgement;
}

/** The limits hold for each version of each secret, so a tenant's own secrets never wait for those of another. */
export const ROLLING_AT_ONCE = 5;
export const ROLLING_IN_A_NAMESPACE = 3;
/** A version that has left workloads stuck in this many namespaces is probably wrong. */
export const NAMESPACES_THAT_HALT = 3;
const STARTS_A_SECOND = 5;

/** The rollouts of one version. */
class Wave {
  rolling = 0;
  /** Those that roll or are stuck. */
  readonly byNamespace = new Map<string, number>();
  readonly stuckIn = new Set<string>();

  add(namespace: string, takesCommonPlace: boolean): void {
    this.byNamespace.set(namespace, (this.byNamespace.get(namespace) ?? 0) + 1);
    if (takesCommonPlace) this.rolling += 1;
  }

  isHalted(): boolean {
    return this.stuckIn.size >= NAMESPACES_THAT_HALT;
  }

  hasRoomFor(namespace: string): boolean {
    const isFull = (this.byNamespace.get(namespace) ?? 0) >= ROLLING_IN_A_NAMESPACE;
    return this.rolling < ROLLING_AT_ONCE && !isFull && !this.isHalted();
  }
}

/**
 * Says for each due workload why it has to wait, or that it is still `due` and may start.
 * @param now milliseconds since the Unix epoch
 */
export function pace<One extends Judged>(all: readonly One[], now: number): Map<One, Progress> {
  const waves = new Map<string, Wave>();
  const waveOf = (mark: string): Wave =>
    waves.get(mark) ?? waves.set(mark, new Wave()).get(mark) ?? new Wave();
  for (const one of all) countUnderWay(one, waveOf, now);

  const due = all.filter(({ judgement }) => judgement.progress.state === 'due');
  // The new version may be the repair of a workload that is not ready.
  due.sort((a, b) => Number(a.judgement.isReady) - Number(b.judgement.isReady));
  const decisions = new Map<One, Progress>();
  let started = 0;
  for (const one of takeTurns(due, ({ owner }) => owner.namespace)) {
    const { namespace } = one.owner;
    const { changes, stamp } = one.judgement;
    const reasons = changes.filter(({ mark, isSettled }) => isSettled && !stamp.includes(mark));
    // A certificate that waited for others could expire.
    const mayStart = ({ kind, mark }: Change) =>
      kind === 'certificate' || waveOf(mark).hasRoomFor(namespace);
    if (started < STARTS_A_SECOND && reasons.some(mayStart)) {
      started += 1;
      for (const { mark } of changes) waveOf(mark).add(namespace, true);
      decisions.set(one, { state: 'due' });
    } else if (reasons.every(({ mark }) => waveOf(mark).isHalted())) {
      decisions.set(one, { state: 'outdated', reason: 'halted' });
    } else decisions.set(one, { state: 'waiting', reason: 'turn' });
  }
  return decisions;
}

/** A rollout that is stuck or slow keeps its place only in its own namespace. */
function countUnderWay(
  { owner: { namespace }, workload, judgement: { progress, stamp } }: Judged,
  waveOf: (mark: string) => Wave,
  now: number,
): void {
  if (progress.state === 'rolling') {
    const isSlow = (workload?.stampedAt ?? now) + STUCK_AFTER_MS <= now;
    for (const mark of marksOf(stamp)) waveOf(mark).add(namespace, !isSlow);
  }
  if (progress.state !== 'stuck' || marksOf(stamp).includes(WAS_UNREADY)) return;
  for (const wave of marksOf(stamp).map(waveOf)) {
    wave.add(namespace, false);
    wave.stuckIn.add(namespace);
  }
}
