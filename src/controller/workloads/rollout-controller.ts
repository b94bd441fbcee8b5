import { compact, interned } from '../../shared/base/compact.ts';
import type { Term } from '../../shared/base/term.ts';
import { type Owner, ownerKey } from '../../shared/kube/owner.ts';
import type { PodFacts } from '../../shared/kube/pod-facts.ts';
import { PodKeeper } from '../../shared/kube/pod-keeper.ts';
import type { Writer } from '../../shared/kube/writer-access.ts';
import type { OldestChecks } from '../../shared/telemetry/metrics/oldest-checks.ts';
import type { SecretChanges } from '../../shared/wire/secret-changes.ts';
import { grantedLeases, grantedNamedVersions, grantedVersions } from '../pods/granted-paths.ts';
import type { DecodedRolloutPod, RolloutPod } from '../pods/rollout-pod.ts';
import type { Share } from './act/budget-account.ts';
import type { Limits } from './act/limits.ts';
import type { Deadline } from './decide/deadlines.ts';
import type { Correction } from './decide/workload-status.ts';
import type { KnownWorkload } from './known-workload.ts';
import { RealSecrets } from './observe/real-secrets.ts';
import { Schedule } from './observe/schedule.ts';
import { type Memory, Reconciler, type ReconcilerDeps } from './reconciler.ts';

/**
 * Stores the pods whose workloads should be rolled out when a secret changes. Every controller does this, so that a new
 * leader can start at once. Only the leader runs a Reconciler (`this.work`), which polls Vault and patches workloads.
 */
export class RolloutController extends PodKeeper<RolloutPod, Reconciler> {
  readonly #deps: ReconcilerDeps;
  readonly #memory: Memory;
  readonly #byNamespace = new Map<string, Map<string, RolloutPod>>();
  /** The pod of each workload that was seen last. The next one shares its labels and versions, if they are equal. */
  readonly #latest = new Map<string, RolloutPod>();

  constructor(deps: ReconcilerDeps) {
    super();
    this.#deps = deps;
    this.#memory = { schedule: new Schedule(deps), realSecrets: new RealSecrets(deps) };
  }

  /** Returns undefined unless this controller is the leader and has listed all pods. */
  workloads(): readonly KnownWorkload[] | undefined {
    return this.work?.workloads();
  }

  /** Unlike `workloads`, this includes those that have no pod. */
  workloadsWithOutage(): readonly KnownWorkload[] {
    return this.work?.workloadsWithOutage() ?? [];
  }

  /** Until this is true, a workload that has a problem may not show it yet. */
  hasCheckedAll(): boolean {
    return this.work?.hasCheckedAll() ?? false;
  }

  /** Undefined on a standby. */
  oldestChecks(): OldestChecks | undefined {
    return this.work && this.#memory.schedule.oldestChecks();
  }

  /** The pods whose lease or certificate is due for rotation, by UID. Undefined on a standby, and at the start of a term. */
  deadlines(): ReadonlyMap<string, Deadline> | undefined {
    return this.work?.deadlines;
  }

  /** The pods that have to be deleted to get a corrected value, by UID. Undefined on a standby. */
  corrections(): ReadonlyMap<string, Correction> | undefined {
    return this.work?.corrections;
  }

  /** Asks Vault whether it still has the versions that this pod's replacement would name with `?version=`. */
  async checkNamedVersions(uid: string, signal: AbortSignal): Promise<Limits['namedVersions']> {
    const pod = this.pods.get(uid);
    if (pod === undefined) return 'readable';
    // A pod that was missed, or whose init container fails, has no report. The other pods of its workload may have one.
    const neighbours = this.#byNamespace.get(pod.owner.namespace)?.values() ?? [];
    const pods = pod.held
      ? [pod]
      : [...neighbours].filter(({ owner }) => ownerKey(owner) === ownerKey(pod.owner));
    return (await this.work?.checkNamedVersions(pods, signal)) ?? 'unknown';
  }

  /** What the namespace's rollouts take from its PodDisruptionBudgets. */
  sharesIn(namespace: string): readonly Share[] {
    return this.work?.sharesIn(namespace) ?? [];
  }

  /** Workloads are not watched, so this is how the leader learns of a change before its next interval. */
  refetch(workload: Owner): void {
    this.work?.refetch(workload);
  }

  /** Takes what a writer has said about its real Secrets. */
  takeChanges(writer: Writer, changes: SecretChanges): void {
    this.work?.takeChanges(writer, changes);
  }

  protected startWork(term: Term): Reconciler {
    return new Reconciler(this.#deps, this.#byNamespace, this.#memory, term);
  }

  protected see(facts: PodFacts & { rollout?: DecodedRolloutPod | undefined }): void {
    const { uid, namespace, rollout: pod } = facts;
    if (pod === undefined) return this.forget(uid);
    const { settings, clock } = this.#deps;
    const { held } = pod;
    const previous = this.pods.get(uid);
    // The init container's report lists the secret versions that the pod has. After a restart of the pod's node, the
    // init container runs again and writes a new report.
    const isSameReport = previous !== undefined && previous.held?.deliveredAt === held?.deliveredAt;
    const namedVersions = held?.report && grantedNamedVersions(settings, namespace, held.report);
    // Healing keeps the same object, so a copy would double the memory.
    const stored = Object.assign(pod, {
      grantedVersions: held?.report ? grantedVersions(settings, namespace, held.report) : [],
      grantedLeases: held ? grantedLeases(settings, namespace, held) : [],
      reportSeenAt: isSameReport ? previous.reportSeenAt : clock.now(),
      // Few pods have these, and even an undefined field would cost memory in all the others.
      ...(namedVersions && { namedVersions }),
    });
    const key = interned(ownerKey(pod.owner));
    compact(stored, this.#latest.get(key) ?? previous);
    this.#dropAsLatest(previous);
    this.#latest.set(key, stored);
    this.pods.set(uid, stored);
    const neighbours = this.#byNamespace.get(namespace) ?? new Map<string, RolloutPod>();
    this.#byNamespace.set(namespace, neighbours.set(uid, stored));
    this.work?.markPodsChanged(namespace);
    // Only a change is a request. A new pod has just read its secrets, and a new leader polls all paths anyway.
    if (previous && pod.refreshRequest && pod.refreshRequest !== previous.refreshRequest)
      this.work?.requestCheck(uid);
  }

  #dropAsLatest(pod: RolloutPod | undefined): void {
    if (pod && this.#latest.get(ownerKey(pod.owner)) === pod)
      this.#latest.delete(ownerKey(pod.owner));
  }

  protected forget(uid: string): void {
    const pod = this.pods.get(uid);
    if (pod === undefined) return;
    const { namespace } = pod.owner;
    this.#dropAsLatest(pod);
    this.pods.delete(uid);
    const neighbours = this.#byNamespace.get(namespace);
    neighbours?.delete(uid);
    if (neighbours?.size === 0) this.#byNamespace.delete(namespace);
    this.work?.markPodsChanged(namespace);
  }
}
