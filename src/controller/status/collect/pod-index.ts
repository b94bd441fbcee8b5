import type { Clock } from '../../../shared/base/clock.ts';
import { forEachInSlices } from '../../../shared/base/time-slices.ts';
import {
  hasEnded,
  isServed,
  type PodEvent,
  type PodFacts,
  roleOf,
} from '../../../shared/kube/pod-facts.ts';
import { Relist } from '../../../shared/kube/relist.ts';
import type { Subject } from '../../../shared/wire/problems/problem.ts';
import { subjectOf } from '../../delivery/classify.ts';
import { type OtherPods, POD_STATES, type PodFilter } from '../status.ts';

const MAX_PODS = 10;

export type Phase = 'starting' | 'started' | 'ended';

/** The name and phase of every pod that uses Vault. The other parts of the controller keep only the pods that they work on. */
export class PodIndex {
  readonly #pods = new Map<string, Subject & { readonly phase: Phase }>();
  readonly #relist = new Relist(this.#pods);

  take(event: PodEvent): void {
    if (event.kind === 'pod') this.#see(event.facts);
    for (const uid of this.#relist.take(event)) this.#pods.delete(uid);
  }

  #see(facts: PodFacts): void {
    const usesVault = (roleOf(facts) ?? facts.initContainer ?? facts.unserved) !== undefined;
    if (!usesVault) return void this.#pods.delete(facts.uid);
    const { namespace, name, role } = subjectOf(facts);
    const isOver = facts.deleting || hasEnded(facts);
    const phase = isOver ? 'ended' : isServed(facts) ? 'started' : 'starting';
    this.#pods.set(facts.uid, { namespace, name, role, phase });
  }

  phaseOf(uid: string): Phase {
    return this.#pods.get(uid)?.phase ?? 'ended';
  }

  /** @param listed the UIDs of the pods that the status already shows */
  async others(
    filter: PodFilter,
    listed: ReadonlySet<string>,
    { clock, isChecked }: { readonly clock: Clock; isChecked(uid: string): boolean },
  ): Promise<OtherPods> {
    const counts = { starting: 0, unchecked: 0, healthy: 0, ended: 0 };
    const pods: OtherPods['pods'][number][] = [];
    await forEachInSlices(clock, this.#pods.entries(), ([uid, pod]) => {
      if (listed.has(uid) || !filter(pod)) return;
      const { namespace, name, role, phase } = pod;
      const state = phase !== 'started' ? phase : isChecked(uid) ? 'healthy' : 'unchecked';
      counts[state] += 1;
      if (counts[state] <= MAX_PODS) pods.push({ namespace, name, role, state });
    });
    pods.sort((a, b) => POD_STATES.indexOf(a.state) - POD_STATES.indexOf(b.state));
    return { counts, pods: pods.slice(0, MAX_PODS) };
  }
}
