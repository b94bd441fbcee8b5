import type { Clock } from '../../../shared/base/clock.ts';
import { forEachInSlices } from '../../../shared/base/time-slices.ts';
import { RecentMap } from '../../../shared/kube/events/event-queue.ts';
import { type PodEvent, type PodFacts, roleOf } from '../../../shared/kube/pod-facts.ts';
import { Relist } from '../../../shared/kube/relist.ts';
import type { Subject } from '../../../shared/wire/problems/problem.ts';
import type { Circumstances } from '../../../shared/wire/problems/starting/row.ts';
import type { Symptom } from '../../../shared/wire/problems/starting-pods.ts';
import { failureProblem, subjectOf } from '../../delivery/classify.ts';
import { decodePodState, type PodState } from '../../pods/pod-state.ts';
import { type OtherPods, POD_STATES, type PodFilter, type PodGroups } from '../status.ts';
import { PodGrouper } from './groups.ts';

const MAX_PODS = 10;
const MAX_SHARED_CAUSES = 1_000;

type Installation = Pick<Circumstances, 'setup'>;
type IndexedPod = Subject & { readonly state: PodState };

const SHOWN_AS = {
  waiting: 'starting',
  crashing: 'starting',
  started: 'unchecked',
  failed: 'failed',
  succeeded: 'ended',
  terminating: 'terminating',
} as const;

/** The name and state of every pod that uses Vault. The other parts of the controller keep only the pods that they work on. */
export class PodIndex {
  readonly #pods = new Map<string, IndexedPod>();
  readonly #relist = new Relist(this.#pods);
  /** A CronJob can leave thousands of pods with one cause, so they share it, and it is put into words only once. */
  readonly #causes = new RecentMap<Symptom>(MAX_SHARED_CAUSES);
  readonly #problems = new WeakMap<Symptom, ReturnType<typeof failureProblem>>();
  readonly #installation: Installation;

  constructor(installation: Installation = {}) {
    this.#installation = installation;
  }

  take(taken: PodEvent): void {
    const event = taken.kind === 'failed-earlier' ? { ...taken, kind: 'pod' as const } : taken;
    if (event.kind === 'pod') this.#see(event.facts);
    for (const uid of this.#relist.take(event)) this.#pods.delete(uid);
  }

  #see(facts: PodFacts): void {
    const usesVault = (roleOf(facts) ?? facts.initContainer ?? facts.unserved) !== undefined;
    if (!usesVault) return void this.#pods.delete(facts.uid);
    const { namespace, name, role } = subjectOf(facts);
    let state = decodePodState(facts);
    if (state.kind === 'failed' && state.cause)
      state = { kind: 'failed', at: state.at, cause: this.#shared(state.cause, facts) };
    this.#pods.set(facts.uid, { namespace, name, role, state });
  }

  #shared(cause: Symptom, facts: PodFacts): Symptom {
    const { namespace, approle, vaultRole, usesNamespaceRole = false } = facts;
    const pod = { namespace, approle, usesNamespaceRole, ...(vaultRole && { vaultRole }) };
    const key = JSON.stringify([cause, pod]);
    const shared = this.#causes.get(key) ?? cause;
    this.#causes.set(key, shared);
    this.#problems.getOrInsertComputed(shared, () =>
      failureProblem(shared, { ...this.#installation, pod }),
    );
    return shared;
  }

  /** Undefined if the pod is gone. */
  stateOf(uid: string): PodState['kind'] | undefined {
    return this.#pods.get(uid)?.state.kind;
  }

  /** @param listed the UIDs of the pods that the status already shows */
  async list(
    filter: PodFilter,
    listed: ReadonlySet<string>,
    { clock, isChecked }: { readonly clock: Clock; isChecked(uid: string): boolean },
  ): Promise<{ failed: PodGroups; otherPods: OtherPods }> {
    const failed = new PodGrouper();
    const counts = { starting: 0, unchecked: 0, healthy: 0, failed: 0, terminating: 0, ended: 0 };
    const pods: OtherPods['pods'][number][] = [];
    await forEachInSlices(clock, this.#pods.entries(), ([uid, pod]) => {
      if (listed.has(uid) || !filter(pod)) return;
      const { namespace, name, role, state } = pod;
      const problem = state.kind === 'failed' && state.cause && this.#problems.get(state.cause);
      if (problem) return failed.add({ ...problem, subject: pod, since: state.at });
      const shown = state.kind === 'started' && isChecked(uid) ? 'healthy' : SHOWN_AS[state.kind];
      counts[shown] += 1;
      if (counts[shown] <= MAX_PODS) pods.push({ namespace, name, role, state: shown });
    });
    pods.sort((a, b) => POD_STATES.indexOf(a.state) - POD_STATES.indexOf(b.state));
    return { failed: failed.result(), otherPods: { counts, pods: pods.slice(0, MAX_PODS) } };
  }
}
