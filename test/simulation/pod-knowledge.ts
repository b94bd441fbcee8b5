import assert from 'node:assert/strict';
import type { PodEvent, PodFacts } from '../../src/shared/kube/pod-facts.ts';

/** The existing pods: for each UID the number of the latest write, without pods that have ended. */
export type Truth = ReadonlyMap<string, { readonly write: number; readonly phase: string }>;

/** An annotation of each pod has the number of its latest write. */
export function writeOf(facts: PodFacts): number {
  return Number(facts.approle?.replace('write-', ''));
}

/** A consumer of pod events that remembers the latest write of each UID, and fails on wrong events. */
export function podKnowledge(truth: Truth) {
  const known = new Map<string, number>();
  const latest = new Map<string, number>();
  const dead = new Set<string>();
  let reported: Set<string> | undefined;
  let pendingAtStart: string[] = [];
  const syncs = { started: 0, finished: 0 };

  const pod = (facts: PodFacts) => {
    const write = writeOf(facts);
    assert.ok(!dead.has(facts.uid), 'a deleted pod is reported again');
    assert.ok(write >= (latest.get(facts.uid) ?? 0), 'an old state follows a newer one');
    latest.set(facts.uid, write);
    reported?.add(facts.uid);
    if (facts.phase === 'Succeeded') known.delete(facts.uid);
    else known.set(facts.uid, write);
  };
  const sweep = () => {
    for (const uid of known.keys()) {
      if (reported?.has(uid)) continue;
      assert.ok(!truth.has(uid), 'an existing pod is missing in a sync');
      known.delete(uid);
    }
    reported = undefined;
  };
  const checkPending = () => {
    for (const uid of pendingAtStart) {
      const isPending = truth.get(uid)?.phase === 'Pending';
      assert.ok(!isPending || reported?.has(uid), 'a pending pod is missing before pending-listed');
    }
  };
  return {
    take: (event: PodEvent) => {
      if (event.kind === 'sync-started') {
        syncs.started++;
        reported = new Set();
        pendingAtStart = [...truth]
          .filter(([, { phase }]) => phase === 'Pending')
          .map(([uid]) => uid);
      } else if (event.kind === 'pod') pod(event.facts);
      else if (event.kind === 'gone') {
        dead.add(event.uid);
        known.delete(event.uid);
      } else if (event.kind === 'pending-listed') checkPending();
      else {
        syncs.finished++;
        sweep();
      }
    },
    pods: known,
    syncs,
  };
}
