/** The pods that neither wait nor have a problem with their secrets, as the status shows them. */

import type { Clock } from '../../../shared/base/clock.ts';
import { forEachInSlices } from '../../../shared/base/time-slices.ts';
import type { StoredPod } from '../../pods/stored-pod.ts';
import { type OtherPods, POD_STATES, type PodFilter, type PodGroups } from '../status.ts';
import { PodGrouper } from './groups.ts';

const MAX_PODS = 10;

const SHOWN_AS = {
  waiting: 'starting',
  crashing: 'starting',
  started: 'unchecked',
  failed: 'failed',
  succeeded: 'ended',
  terminating: 'terminating',
} as const;

/** @param listed the UIDs of the pods that the status already shows */
export async function listOtherPods(
  all: Iterable<StoredPod>,
  filter: PodFilter,
  listed: ReadonlySet<string>,
  { clock, isChecked }: { readonly clock: Clock; isChecked(uid: string): boolean },
): Promise<{ failed: PodGroups; otherPods: OtherPods }> {
  const failed = new PodGrouper();
  const counts = { starting: 0, unchecked: 0, healthy: 0, failed: 0, terminating: 0, ended: 0 };
  const pods: OtherPods['pods'][number][] = [];
  await forEachInSlices(clock, all, (pod) => {
    const { uid, namespace, name, role, state, failure } = pod;
    // A pod with only real Secrets is stored for its rollouts, and doesn't use Vault itself.
    if (listed.has(uid) || pod.replica?.hasOnlyRealSecrets || !filter(pod)) return;
    if (failure && state.kind === 'failed')
      return failed.add({ ...failure, subject: { namespace, name, role }, since: state.at });
    const shown = state.kind === 'started' && isChecked(uid) ? 'healthy' : SHOWN_AS[state.kind];
    counts[shown] += 1;
    if (counts[shown] <= MAX_PODS) pods.push({ namespace, name, role, state: shown });
  });
  pods.sort((a, b) => POD_STATES.indexOf(a.state) - POD_STATES.indexOf(b.state));
  return { failed: failed.result(), otherPods: { counts, pods: pods.slice(0, MAX_PODS) } };
}
