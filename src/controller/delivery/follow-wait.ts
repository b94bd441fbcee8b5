import { backoffDelay } from '../../shared/base/backoff.ts';
import { pause } from '../../shared/base/clock.ts';
import type { SharedDeliveryDeps } from './deliver.ts';
import type { Delivery } from './delivery.ts';
import { type EligibilityOptions, type PushTarget, pushTargetOf } from './eligibility.ts';
import type { KnownPod } from './known-pod.ts';

/** A healthy pod has started before the first question. */
const ASK_BACKOFF = { baseMs: 6_000, capMs: 15_000 };
/** With many waiting pods, each is asked less often, so that the leader asks about ten a second. */
const MS_PER_POD = 100;
/** This many questions take about half a minute. */
const ROUNDS_BEFORE_REPORT = 4;

/**
 * Keeps the warning of a pod with WAIT_FOR_SECRETS true until the pod has started or is gone. Its container doesn't exit,
 * so the pod's status says nothing, and the leader has to ask.
 * @param pods the pods that have not started, by UID
 */
export async function followWait(
  pod: KnownPod<Delivery>,
  pods: ReadonlyMap<string, KnownPod<Delivery>>,
  deps: SharedDeliveryDeps,
): Promise<void> {
  const { clock, random, pusher, reports } = deps;
  const { uid } = pod.facts;
  let roundsWithoutReason = 0;
  let roundsWithoutAnswer = 0;
  let hasAnswered = false;
  for (let round = 1; ; round += 1) {
    const spreadMs = pods.size * MS_PER_POD * (0.5 + random());
    await pause(clock, Math.max(backoffDelay(ASK_BACKOFF, round, random()), spreadMs));
    if (pods.get(uid) !== pod) return;
    reports.repeatIfDue(pod);
    const target = deps.confirmLead() && addressToAsk(pod, deps);
    if (!target) {
      roundsWithoutAnswer = 0;
      continue;
    }
    const answer = await pusher.askWhyWaiting(target, uid);
    if (pods.get(uid) !== pod || !addressToAsk(pod, deps)) continue;
    const isAnswered = answer !== 'unanswered';
    const failure = isAnswered ? answer : undefined;
    roundsWithoutReason = failure ? 0 : roundsWithoutReason + 1;
    roundsWithoutAnswer = isAnswered ? 0 : roundsWithoutAnswer + 1;
    // A pod with a delivery is asked only after it has answered a push.
    hasAnswered ||= isAnswered || pod.delivery !== undefined;

    // The kubelet doesn't restart a container that hangs before it has started, so its last reason would stay for good.
    const hasStoppedAnswering = hasAnswered && roundsWithoutAnswer >= ROUNDS_BEFORE_REPORT;
    // A pod that has never answered may just be closed to the controllers, and any earlier reason says more than that.
    const isUnexplained =
      roundsWithoutReason >= ROUNDS_BEFORE_REPORT && !pod.warning && !pod.facts.failure;
    if (hasStoppedAnswering) reports.initWaiting(pod, { reason: 'silent', hasStoppedAnswering });
    else if (failure || isUnexplained) reports.initWaiting(pod, failure);
  }
}

/** Returns undefined while the pod waits for the controllers, who then know the reason themselves. */
function addressToAsk(
  { facts, delivery, ineligible }: KnownPod<Delivery>,
  options: EligibilityOptions,
): PushTarget | undefined {
  if (delivery?.step.kind === 'given-up') return delivery.target;
  if (ineligible?.reason !== 'own-login' || facts.initState.kind !== 'running') return undefined;
  const target = pushTargetOf(facts, facts.initState, options);
  return 'reason' in target ? undefined : target;
}
