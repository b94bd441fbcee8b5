import type { PodEvent } from '../../kube/pod-events.ts';
import {
  type ContainerStart,
  isStartedSidecar,
  type PodFacts,
  sameStart,
} from '../../kube/pod-facts.ts';
import { checkEligibility, type Eligibility, type EligiblePod } from '../eligibility.ts';
import {
  cleanUpAfterList,
  cleanUpAfterPod,
  cleanUpAfterStarts,
  destroyUnlessUsed,
  onSuccess,
} from './cleanup.ts';
import {
  type Delivery,
  type DeliveryState,
  isSent,
  type KnownPod,
  newDelivery,
  podRef,
  report,
  subjectOf,
} from './state.ts';
import { backOff, endDelivery, enqueue } from './transitions.ts';

export function onPodEvent(state: DeliveryState, event: PodEvent): void {
  switch (event.kind) {
    case 'sync-started':
      state.sync += 1;
      return;
    case 'sync-finished':
      return dropUnreported(state);
    case 'pod':
      return onPod(state, event.facts);
    case 'gone':
      state.mints.forget(event.uid);
      drop(state, event.uid);
      return cleanUpAfterPod(state, event.uid);
    case 'pending-listed':
      return;
  }
}

export function onPod(state: DeliveryState, seen: PodFacts): void {
  const delivery = state.pods.get(seen.uid)?.delivery;
  const facts = delivery === undefined ? seen : withAnswer(state, delivery, seen);
  const succeeded = successfulStart(facts);
  const isTokenKnown = succeeded !== undefined && usesKnownToken(delivery, succeeded);
  const hadGivenUp = delivery?.stage.kind === 'given-up';
  if (delivery !== undefined) checkContainerEnd(state, delivery, facts);
  recheck(state, facts);
  const pod = state.pods.get(facts.uid);
  if (pod !== undefined) reportFailure(state, pod, hadGivenUp);
  // Last, because the steps before may have aborted a push whose secret_id is decided here.
  if (succeeded !== undefined) onSuccess(state, facts.uid, succeeded, isTokenKnown);
  cleanUpAfterStarts(state, facts);
}

/**
 * The kubelet can call a sidecar started that still waits. While this controller delivers, only the sidecar's own
 * answer shows that it has its credential.
 */
function withAnswer(
  { leading }: DeliveryState,
  { stage, target }: Delivery,
  facts: PodFacts,
): PodFacts {
  const { container } = facts;
  if (container.kind !== 'running' || !container.sidecarStarted) return facts;
  if (!sameStart(target.start, container.start)) return facts;
  const isStartDoubtful = stage.kind !== 'confirming' && (leading || container.isStartDoubtful);
  return { ...facts, container: { ...container, isStartDoubtful } };
}

/**
 * Reports once why the init container has failed.
 * @param isReported whether its answer to a push has said why
 */
export function reportFailure(state: DeliveryState, pod: KnownPod, isReported: boolean): void {
  const { failure } = pod.facts;
  if (failure === undefined || !state.leading) return;
  if (pod.failure?.containerId === failure.containerId) return;
  pod.failure = failure;
  const { reason, message: detail } = failure;
  report(state, { kind: 'init-failed', pod: podRef(pod.facts), reason, detail, isReported });
}

/** Starts, continues or ends the delivery, by what the pod looks like now. */
function recheck(state: DeliveryState, facts: PodFacts): void {
  const eligibility = checkEligibility(facts, state.options);
  if (eligibility.kind === 'not-needed') return drop(state, facts.uid);
  const pod = state.pods.get(facts.uid) ?? add(state, facts);
  pod.facts = facts;
  pod.sync = state.sync;
  if (eligibility.kind === 'ineligible') markIneligible(state, pod, eligibility);
  else serve(state, pod, eligibility.pod);
}

function add(state: DeliveryState, facts: PodFacts): KnownPod {
  const pod = { facts, sync: state.sync, delivery: undefined, ineligible: undefined };
  state.pods.set(facts.uid, pod);
  return pod;
}

function markIneligible(
  state: DeliveryState,
  pod: KnownPod,
  ineligible: Extract<Eligibility, { kind: 'ineligible' }>,
): void {
  const { reason, detail } = ineligible;
  const { delivery, ineligible: before } = pod;
  if (delivery !== undefined) endDelivery(state, delivery);
  pod.delivery = undefined;
  pod.ineligible = ineligible;
  if (!state.leading || (before?.reason === reason && before.detail === detail)) return;
  report(state, { ...ineligible, pod: podRef(pod.facts) });
}

/** Continues the delivery, or starts one to another start of the init container. */
function serve(state: DeliveryState, pod: KnownPod, target: EligiblePod): void {
  const { delivery } = pod;
  if (delivery !== undefined && isSameTarget(delivery.target, target)) {
    delivery.target = target;
    // A queued delivery is in the queue for its next step already.
    if (delivery.stage.kind !== 'queued') delivery.mustProbe ||= target.mayHaveCredential;
    return;
  }
  if (delivery !== undefined) endDelivery(state, delivery);
  pod.ineligible = undefined;
  pod.delivery = newDelivery(pod, target, state.now);
  enqueue(state, pod.delivery);
}

function isSameTarget(a: EligiblePod, b: EligiblePod): boolean {
  return sameStart(a.start, b.start) && a.role === b.role && a.ip === b.ip && a.port === b.port;
}

function drop(state: DeliveryState, uid: string): void {
  const delivery = state.pods.get(uid)?.delivery;
  if (delivery !== undefined) endDelivery(state, delivery);
  state.pods.delete(uid);
}

/** Pods that are missing from a complete list are gone, even if no event said so. */
function dropUnreported(state: DeliveryState): void {
  for (const [uid, { sync }] of state.pods) {
    if (sync === state.sync) continue;
    drop(state, uid);
    cleanUpAfterPod(state, uid);
  }
  cleanUpAfterList(state);
}

/** Exit code 0 is what proves a delivery. */
function checkContainerEnd(state: DeliveryState, delivery: Delivery, facts: PodFacts): void {
  const { stage, target } = delivery;
  const exitCode = exitCodeOf(target.start, facts);
  if (exitCode === 0) return delivered(state, delivery);
  if (exitCode === undefined) return;
  // While another controller leads, most containers were served by that one.
  if (state.leading || stage.kind === 'confirming' || stage.kind === 'pushing') {
    // `reportFailure` reports a failure that the init container explains.
    const isExplained = facts.failure?.containerId === target.start.containerId;
    if (!isExplained) report(state, { kind: 'not-finished', ...subjectOf(delivery), exitCode });
    reportInterception(state, delivery);
  }
  // After the answer `done` the secret_id was destroyed already.
  if (stage.kind !== 'confirming' || stage.answer === 'done') return;
  destroyUnlessUsed(state, delivery, stage.token);
}

/**
 * Whether that start of the init container answered that it has the token which the delivery knows.
 */
function usesKnownToken(delivery: Delivery | undefined, start: ContainerStart): boolean {
  if (delivery?.stage.kind !== 'confirming' || delivery.stage.answer === 'done') return false;
  return sameStart(delivery.target.start, start);
}

export function delivered(state: DeliveryState, delivery: Delivery): void {
  const accessor = accessorInUse(state, delivery);
  endDelivery(state, delivery, true);
  state.pods.delete(delivery.pod.facts.uid);
  const { seen, minted, pushed, answered } = delivery.times;
  if (pushed === undefined) return;
  const since = (time: number | undefined) => (time === undefined ? undefined : time - seen);
  report(state, {
    kind: 'delivered',
    ...subjectOf(delivery),
    accessor,
    containerStartedAt: delivery.target.startedAt,
    times: {
      minted: since(minted),
      pushed: since(pushed),
      answered: since(answered),
      delivered: state.now - seen,
    },
  });
}

/**
 * The accessor of the secret_id that the init container most likely used; undefined if another
 * controller pushed it.
 */
function accessorInUse(state: DeliveryState, delivery: Delivery): string | undefined {
  const { stage, unknownAccessor } = delivery;
  if (stage.kind === 'confirming' && stage.answer !== 'done') return stage.token.accessor;
  const attempt = stage.kind === 'pushing' ? state.attempts.get(stage.attempt) : undefined;
  const sent = attempt !== undefined && isSent(attempt) ? attempt.token : undefined;
  return sent === undefined ? unknownAccessor : sent.accessor;
}

/** The init container said that it has its credential, but did not succeed in time. */
export function onNotConfirmed(state: DeliveryState, delivery: Delivery): void {
  report(state, { kind: 'not-finished', ...subjectOf(delivery), exitCode: undefined });
  reportInterception(state, delivery);
  backOff(state, delivery, { kind: 'not-finished' });
}

/**
 * If the init container said that it had exchanged the token and then failed, someone else may have
 * exchanged it.
 */
function reportInterception(state: DeliveryState, delivery: Delivery): void {
  const { stage } = delivery;
  if (stage.kind !== 'confirming' || stage.answer !== 'exchanged') return;
  const { accessor } = stage.token;
  const certainty = 'delivered-but-not-seen-to-finish';
  report(state, { kind: 'interception', certainty, ...subjectOf(delivery), accessor });
}

/**
 * The exit code of that start of the init container; undefined while it runs, or if it is unknown.
 * A native sidecar that has certainly started counts as 0.
 */
function exitCodeOf(start: ContainerStart, { container }: PodFacts): number | undefined {
  if (container.kind === 'ended') {
    return sameStart(container.start, start) ? container.exitCode : undefined;
  }
  if (container.kind !== 'running') return undefined;
  if (sameStart(container.start, start)) return isStartedSidecar(container) ? 0 : undefined;
  const { previous } = container;
  return previous?.containerId === start.containerId ? previous?.exitCode : undefined;
}

/** The latest start of the init container that is known to have succeeded. */
function successfulStart({ container }: PodFacts): ContainerStart | undefined {
  if (container.kind === 'ended') return container.exitCode === 0 ? container.start : undefined;
  if (container.kind !== 'running') return undefined;
  if (isStartedSidecar(container)) return container.start;
  const { previous, start } = container;
  if (previous?.exitCode !== 0) return undefined;
  const { containerId } = previous;
  return { containerId, restartCount: start.restartCount - 1, startedAt: '' };
}
