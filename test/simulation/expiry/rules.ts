/** What must hold in a storm. These functions look only at the model, so that the product can't excuse itself. */
import type { ModelWorkload } from '../../support/rollouts/model-workload.ts';
import {
  endOf,
  hasWrongValue,
  LAST_CALL_MS,
  looksRevoked,
  type Pod,
  readyPods,
  type Side,
  workingPods,
} from './side.ts';

/** The same release or value reaches the two worlds up to an interval apart, so their leases end that far apart too. */
const SKEW_MS = 90_000;
/** How long after a revocation or an outage the pods may take to be replaced, and the leader to report a dead lease. */
const [RECOVERY_SECONDS, REPORT_SECONDS] = [420, 180];

/** Compares a workload, once a second, with its twin in a world without controllers. */
export class HarmMeter {
  #working: Pod[] = [];
  #expired: Pod[] = [];
  #deletions = 0;
  /** The workload has no working pod, because the last one was stopped while its secret still had time. */
  #hasLostLastPod = false;
  /** How many pods were stopped while their probes failed or after their leases had expired, since the workload was last complete. */
  #stoppedUnready = 0;

  /** Call this after a trouble, whose changes to the pods are not the leader's. */
  note(ours: Side): void {
    this.#working = workingPods(ours);
  }

  /** Returns the harm, if there is any. */
  measure(ours: Side, twin: Side): string | undefined {
    const { world, web } = ours;
    const now = world.clock.wallClock();
    const working = workingPods(ours);
    const ofTwin = workingPods(twin).filter((pod) => now + SKEW_MS < endOf(twin, pod)).length;
    const stopped = this.#working.filter((pod) => !web.pods.includes(pod));
    const deleted = world.deleted.slice(this.#deletions);
    [this.#working, this.#deletions] = [working, world.deleted.length];

    const hasTime = (pod: Pod) => now < endOf(ours, pod) - LAST_CALL_MS;
    const isEarly = (pod: Pod) => !pod.missed && pod.state === 'ready' && hasTime(pod);
    // No controller can keep a trouble from hitting the last working pod while another one is being replaced.
    const isOurDoing = deleted.length > 0 || isRotating(web);
    this.#hasLostLastPod =
      working.length === 0 && (this.#hasLostLastPod || (isOurDoing && stopped.some(isEarly)));
    if (this.#hasLostLastPod && ofTwin > 0) return 'its last working pod was stopped';
    // A release can give the twin later leases than ours. A pod that was left to expire is a case for `LeaseWatch`.
    const leftAlone = web.pods.filter((pod) => endOf(ours, pod) <= now && pod.state !== 'crashing');
    // A pod that isn't ready may go at once, as in any release. But not for a replacement that is seen to fail.
    const failsToo = (pod: Pod) => pod.template === web.template && pod.state === 'crashing';
    const isUnfounded = (pod: Pod) =>
      deleted.includes(pod) &&
      hasTime(pod) &&
      web.spec.kind !== 'Deployment' &&
      web.pods.some(failsToo);
    if (working.length >= web.spec.replicas) this.#stoppedUnready = 0;
    this.#stoppedUnready += stopped.filter(
      (pod) => pod.state !== 'ready' && !isUnfounded(pod),
    ).length;
    this.#stoppedUnready += this.#expired.filter((pod) => !web.pods.includes(pod)).length;
    this.#expired = leftAlone;
    if (
      working.length + leftAlone.length + this.#stoppedUnready <
      ofTwin - Math.max(1, web.spec.maxUnavailable ?? 0)
    )
      return `${working.length} pods work, and ${ofTwin} of its twin`;

    const isProtected = (pod: Pod) => pod.state === 'ready' && now < endOf(ours, pod);
    const isOverBudget = readyPods(ours).length < web.spec.replicas - (web.budget ?? Infinity);
    return isOverBudget && deleted.some(isProtected) ? 'its budget was overridden' : undefined;
  }
}

function isRotating({ template }: ModelWorkload): boolean {
  return /^lease due at [^\n]*(\nsome pods.*)?$/.test(template.versionsAnnotation ?? '');
}

/** Finds a pod that has a dead lease for too long, or without a report. */
export class LeaseWatch {
  readonly #side: Side;
  /** The last second at which a pod could not be replaced, the leader could not see, and no dead lease was unexplained. */
  #excusedAt = -Infinity;
  #blindAt = -Infinity;
  #explainedAt = 0;
  #lastPodExplainedAt = 0;
  #unreported = new Set<Pod>();

  constructor(side: Side) {
    this.#side = side;
  }

  note(trouble: string, second: number): void {
    if (/revocation/.test(trouble)) this.#excusedAt = second;
    if (/revocation|restore|engine|leader|term|missed/.test(trouble)) this.#blindAt = second;
  }

  /** Call this once a second. Returns what is wrong, if anything is. */
  check(second: number): string | undefined {
    const { world, web } = this.#side;
    const { kv } = world;
    const leased = web.pods.filter(({ init }) => init);
    const dead = leased.filter(({ name }) => !kv.hasLease(name));
    if (kv.isDown || kv.isStalled) this.#blindAt = second;
    const isKept = leased.some((pod) => needsPerson(this.#side, pod));
    const isUnseen = kv.isStalled && dead.length > 0;
    const isExcused = isUnseen || (isKept && (dead.length > 0 || web.disruptionsAllowed() === 0));
    if (isExcused || !this.#side.heals || !wouldStart(this.#side)) this.#excusedAt = second;
    return second % 10 === 0 ? this.#checkPods(dead, second) : undefined;
  }

  #checkPods(dead: readonly Pod[], second: number): string | undefined {
    const { world, web } = this.#side;
    const ready = readyPods(this.#side);
    const lastPod = ready.find((pod) => ready.length === 1 && looksRevoked(this.#side, pod));
    if (!lastPod || world.problemOf(web, lastPod)?.obstacle) this.#lastPodExplainedAt = second;
    else if (second > Math.max(this.#lastPodExplainedAt, this.#blindAt) + RECOVERY_SECONDS)
      return `${lastPod.name} is the last pod, its lease looks revoked, and no alert says why it stays`;

    const problems = new Map(dead.map((pod) => [pod, world.problemOf(web, pod)]));
    const running = dead.filter(({ state }) => state !== 'crashing');
    if (running.length === 0 || running.some((pod) => problems.get(pod)?.obstacle))
      this.#explainedAt = second;
    // The leader keeps a pod's last warning for the moment in which it fetches the workload again.
    const earlier = this.#unreported;
    this.#unreported = new Set(dead.filter((pod) => problems.get(pod)?.impact !== 'broken'));
    const [unreported] = this.#unreported.intersection(earlier);

    const describe = (pod: Pod, what: string) =>
      `${pod.name} has a dead lease, and ${what}. Its warning: ${String(problems.get(pod)?.remedy)}`;
    if (unreported && second > this.#blindAt + REPORT_SECONDS)
      return describe(unreported, 'is not reported');
    if (running[0] && second > this.#excusedAt + RECOVERY_SECONDS)
      return describe(running[0], 'could be replaced');
    if (running[0] && second > Math.max(this.#explainedAt, this.#blindAt) + RECOVERY_SECONDS)
      return describe(running[0], 'no alert says why it stays');
    return undefined;
  }
}

/** Whether a pod that was deleted now would get a working replacement. */
function wouldStart({ world: { kv, installation }, web }: Side): boolean {
  const has = (state: Pod['state']) => web.pods.some((pod) => pod.state === state);
  const hasFailingPod = has('crashing') || web.pods.some(hasWrongValue);
  const lacksSecrets =
    kv.isDown || kv.isDatabaseDown || (web.spec.hasSpareLease && !kv.spareLeases);
  // A failing pod may take the node of the deleted one.
  const isCrowdedOut = has('pending') && hasFailingPod;
  // Only a Deployment recreates a pod with its own template, rather than one that differs or fails.
  // Under OnDelete, nothing shows whether another template is another release.
  const differs = ({ template }: Pod) =>
    web.spec.spec
      ? web.hashOf(template) !== web.hashOf(web.template)
      : template.release !== web.template.release;
  const wouldDiffer = web.spec.kind !== 'Deployment' && (hasFailingPod || web.pods.some(differs));
  const isKeptOut =
    web.isRefused || web.isOverQuota || web.hasBrokenConfig || !installation.works();
  return !(lacksSecrets || isCrowdedOut || wouldDiffer || isKeptOut);
}

/**
 * From outside, a ready pod with a revoked lease looks like one that has lost it in a restore, and still works. So it
 * may not be stopped against its budget, or if it is the last one. A person has to decide that.
 */
function needsPerson(side: Side, pod: Pod): boolean {
  const { world, web } = side;
  const left = endOf(side, pod) - world.clock.wallClock();
  if (pod.state !== 'ready' || left <= 0) return false;
  return web.disruptionsAllowed() === 0 || (readyPods(side).length === 1 && left > LAST_CALL_MS);
}
