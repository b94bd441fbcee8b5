import { sanitize } from '../base/sanitize.ts';
import type { Term } from '../base/term.ts';
import { roleOf } from '../kube/pod-facts.ts';
import { PodKeeper } from '../kube/pod-keeper.ts';
import type { FollowedPod } from './evaluate.ts';
import { type GrantSettings, grantedVersions } from './granted-paths.ts';
import { Roller, type RollerParts } from './reconciler.ts';
import type { PodInRollouts } from './rollout-pod.ts';
import type { TrackedWorkload } from './tracked-workload.ts';

interface RolloutsParts extends RollerParts {
  readonly settings: GrantSettings;
}

/** Every controller keeps track of the pods that ask for rollouts. Only the leader asks Vault, and patches. */
export class RolloutController extends PodKeeper<FollowedPod, Roller> {
  readonly #parts: RolloutsParts;

  constructor(parts: RolloutsParts) {
    super();
    this.#parts = parts;
  }

  /** Undefined unless this controller leads, and has listed all pods. */
  workloads(): readonly TrackedWorkload[] | undefined {
    return this.work?.all();
  }

  protected startWork(term: Term): Roller {
    return new Roller(this.#parts, this.pods, term);
  }

  protected see(facts: PodInRollouts): void {
    const { uid, namespace, rolled } = facts;
    if (rolled === undefined) return this.forget(uid);
    const { settings, clock } = this.#parts;
    const before = this.pods.get(uid);
    this.work?.podsHaveChanged();
    this.pods.set(uid, {
      ...rolled,
      role: sanitize(roleOf(facts) ?? ''),
      granted: rolled.report ? grantedVersions(settings, namespace, rolled.report) : [],
      // The init container runs again when the pod's node restarts.
      seenAt: before && before.servedAt === rolled.servedAt ? before.seenAt : clock.now(),
    });
  }

  protected forget(uid: string): void {
    if (this.pods.delete(uid)) this.work?.podsHaveChanged();
  }
}
