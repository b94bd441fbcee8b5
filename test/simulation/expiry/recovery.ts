/** What must happen once nothing is in the way: a broken workload recovers, a good value arrives, and a missed pod is healed. */
import { areWorking, MAX_BACK_OFF_MS } from '../../support/rollouts/model-workload.ts';
import { RECREATE } from './leased-workload.ts';
import {
  HOUR_MS,
  hasWrongValue,
  isEstablished,
  latestValues,
  looksRevoked,
  type Pod,
  readyPods,
  type Side,
} from './side.ts';

/** From the correction in Vault until the failed pod is gone. */
const RECOVERY_SECONDS = 180;
/** From the operator's command until the app serves. */
const COMMAND_SECONDS = 30;
/** An app that doesn't crash has failed after at most ten minutes, and the leader needs a moment to notice. */
const SLOWEST_START_MS = 630_000;
/** Until all pods have been replaced. */
export const SETTLE_SECONDS = 420;

export class RecoveryWatch {
  readonly #side: Side;
  readonly #story: string[];
  /** The last second with a trouble, a write to Vault, or something that keeps a new pod from working. */
  #disturbedAt = 0;
  #values = '';
  #patches = 0;
  /** When the leader wrote each template that it has rolled out. */
  readonly #rollouts = new Map<Pod['template'], number>();
  /** An undo may hold back the latest versions, until the next write. */
  #isUndone = false;
  /** Vault's latest version is not newer than what the pods have read. */
  #isTakenBack = false;
  /** The pods in the last Event that advised `kubectl delete pod`. */
  #advised: readonly string[] = [];
  #isRestartAdvised = false;
  #lastServedRelease = '';
  /** The leader keeps no record under OnDelete, so nothing shows afterwards that its rollout created an earlier pod. */
  #pausedAt = 0;
  /** After a missed pod or a failed probe, no pod may show how long the app takes to start. */
  #isStartTimeUnknown = false;
  #commandAt: number | undefined;
  /** The last second at which no pod was waiting for a good value, or for healing, without a reason. */
  #settledAt = 0;

  constructor(side: Side, story: string[]) {
    [this.#side, this.#story] = [side, story];
  }

  note(trouble: string, second: number): void {
    this.#disturbedAt = second;
    if (/value|password/.test(trouble)) [this.#isUndone, this.#isTakenBack] = [false, false];
    if (/pause/.test(trouble)) this.#pausedAt = this.#side.world.clock.wallClock();
    this.#isStartTimeUnknown ||= /missed|probe/.test(trouble);
    this.#isUndone ||= /undo/.test(trouble);
    this.#isTakenBack ||= /takes a version back/.test(trouble);
  }

  /** Call this once a second, with that second's Events. Returns what is wrong, if anything is. */
  async check(second: number, events: readonly string[]): Promise<string | undefined> {
    const { world, web } = this.#side;
    if (world.patches.slice(this.#patches).includes('shop/web'))
      this.#rollouts.set(web.template, world.clock.wallClock());
    this.#patches = world.patches.length;
    for (const event of events) this.#advised = podsToDelete(event) ?? this.#advised;
    this.#isRestartAdvised ||= events.some((event) =>
      /Blocked .*kubectl rollout restart/.test(event),
    );
    this.#lastServedRelease =
      readyPods(this.#side).at(-1)?.template.release ?? this.#lastServedRelease;

    const values = latestValues(this.#side);
    if (values.join() !== this.#values || !areWorking(values) || isObstructed(this.#side))
      this.#disturbedAt = second;
    this.#values = values.join();
    if (this.#disturbedAt === second) this.#commandAt = undefined;
    return this.#checkProgress(second) ?? (await this.#checkRecovery(second));
  }

  async #checkRecovery(second: number): Promise<string | undefined> {
    const { world, web } = this.#side;
    if (second <= this.#disturbedAt + RECOVERY_SECONDS) return undefined;
    const stuck = web.pods.find((pod) => web.hasBrokenInit(pod));
    if (stuck)
      return `the installation is correct, but ${stuck.name} keeps its broken init container`;
    const broken = web.pods.find((pod) => hasWrongValue(pod) && this.#rollouts.has(pod.template));
    const isDown = readyPods(this.#side).length === 0;
    if (this.#commandAt !== undefined) {
      if (second < this.#commandAt + COMMAND_SECONDS) return undefined;
      this.#commandAt = undefined;
      return broken || isDown ? 'the advised command has not helped' : undefined;
    }
    if (broken === undefined) return undefined;
    // A failed init container reads the correction when the kubelet next starts it.
    if (!broken.init && second <= this.#disturbedAt + MAX_BACK_OFF_MS / 1_000 + 1) return undefined;
    const mayBeSlow = this.#isStartTimeUnknown && broken.state === 'starting';
    if (mayBeSlow && world.clock.wallClock() < (broken.init?.at ?? 0) + SLOWEST_START_MS)
      return undefined;

    const problem = `Vault is correct, but ${broken.name} still fails with the value that our rollout gave it`;
    // Under Recreate, only a lease starts a rollout. That reads the latest values, and their correction needs a person.
    if (web.spec.spec === RECREATE.spec && this.#isRestartAdvised) {
      this.#story.push(`${second}: kubectl rollout restart`);
      web.restart();
      [this.#commandAt, this.#isRestartAdvised] = [second, false];
      return undefined;
    }
    if (!this.#mayNeedPerson(broken)) return problem;
    // The Event is enough while other pods serve, or if a release has taken the workload down.
    const needsAlert = isDown && broken.template.release === this.#lastServedRelease;
    const advised = needsAlert ? podsToDelete(await this.#alert()) : this.#advised;
    if (!advised?.includes(broken.name))
      return `${problem}, and no ${needsAlert ? 'critical alert' : 'Event'} has the command`;
    this.#story.push(`${second}: kubectl delete pod ${advised.join(' ')}`);
    for (const pod of web.pods) if (advised.includes(pod.name)) web.delete(pod);
    this.#commandAt = second;
    return undefined;
  }

  async #alert(): Promise<string | undefined> {
    return (await this.#side.world.samples()).find((one) => /^rollout_outages\{.*"shop"/.test(one));
  }

  /** Only a StatefulSet keeps a failed pod. These are the cases in which the leader may not delete it. */
  #mayNeedPerson({ template, stateSince, init }: Pod): boolean {
    const { web, heals } = this.#side;
    const rolledOutAt = this.#rollouts.get(template) ?? 0;
    const hasFailedLate = (init?.at ?? stateSince) > rolledOutAt + HOUR_MS;
    const isOtherRelease = template.release !== web.template.release;
    const isForgotten = rolledOutAt <= this.#pausedAt;
    const isInDoubt =
      isForgotten || hasFailedLate || isOtherRelease || this.#isUndone || this.#isTakenBack;
    return web.spec.kind === 'StatefulSet' && (!heals || isInDoubt);
  }

  #checkProgress(second: number): string | undefined {
    const waiting = this.#side.web.pods.find((pod) =>
      pod.missed ? this.#canHeal(pod) : this.#canUpdate(pod),
    );
    if (waiting === undefined) this.#settledAt = second;
    if (!waiting || second <= Math.max(this.#settledAt, this.#disturbedAt) + SETTLE_SECONDS)
      return undefined;
    return `${waiting.name} ${waiting.missed ? 'was missed' : 'lacks a good value'}, and could be replaced`;
  }

  /** Neither a budget nor being the last pod keeps a good value away. */
  #canUpdate({ init }: Pod): boolean {
    const { pods, spec } = this.#side.web;
    if (init?.values === this.#values || this.#isUndone || spec.spec === RECREATE.spec)
      return false;
    return pods.every((pod) => pod.state === 'ready' && !looksRevoked(this.#side, pod));
  }

  #canHeal({ missed, template }: Pod): boolean {
    const { web, heals } = this.#side;
    const { spec, pods } = web;
    const isAnotherDown = pods.some((pod) => !pod.missed && pod.state !== 'ready');
    if (!heals || isAnotherDown || template.release !== web.template.release) return false;
    if (missed === 'stuck') return true;
    const isKept = spec.spec === RECREATE.spec || isEstablished(this.#side, pods);
    return web.disruptionsAllowed() > 0 && !(spec.replicas === 1 && isKept);
  }
}

/** The deletion that follows a change of the template is no advice by itself. */
function podsToDelete(advice = ''): string[] | undefined {
  return /kubectl(?<!template has changed.*) delete pod ([\w -]+?) -n shop/
    .exec(advice)?.[1]
    ?.split(' ');
}

/** Something other than a value keeps new pods from working, or the leader from seeing. */
function isObstructed({ world: { kv, clock, installation }, web }: Side): boolean {
  const { spec, template, pods } = web;
  const lacksLeases = spec.leaseSeconds !== undefined && (kv.isDatabaseDown || !kv.spareLeases);
  const isPaused = spec.spec !== undefined && spec.spec !== RECREATE.spec;
  const isKeptOut =
    web.isRefused || web.isOverQuota || pods.some(({ state }) => state === 'pending');
  const crashes =
    web.hasBrokenConfig || template.release.startsWith('broken') || !installation.works();
  const failsProbes = pods.some((pod) => clock.wallClock() < (pod.probeFailsUntil ?? 0));
  return (
    kv.isDown || kv.isStalled || lacksLeases || isPaused || isKeptOut || crashes || failsProbes
  );
}
