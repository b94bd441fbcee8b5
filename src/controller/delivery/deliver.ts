import { type Backoff, backoffDelay } from '../../shared/base/backoff.ts';
import { pause } from '../../shared/base/clock.ts';
import type { KubeletVersionOf } from '../../shared/kube/kubelet-versions.ts';
import { reasonOfAnswer } from '../../shared/vault/client/vault-reason.ts';
import type { ConnectionFailure } from '../../shared/wire/problems/starting/delays.ts';
import type { Symptom } from '../../shared/wire/problems/starting-pods.ts';
import type { Reply, Result } from '../../shared/wire/push-answer.ts';
import { isSafelyWithinTtl, toVaultFailure, type WrappingToken } from './credential-source.ts';
import type { Delivery, LeadershipGuard, PositiveAnswer } from './delivery.ts';
import type { EligibilityOptions } from './eligibility.ts';
import type { Pusher } from './pusher.ts';
import type { Backlog } from './queue/backlog.ts';
import type { PodMintLimit } from './queue/limits.ts';
import type { QueueDeps } from './queue/mint-queue.ts';
import type { Turn, WorkQueue } from './queue/work-queue.ts';
import type { PodReports } from './reporters/pod-reports.ts';
import type { SecretIds } from './secret-ids.ts';

/** The delay after the pod has answered with an error, or has not answered. */
const POD_BACKOFF: Backoff = { baseMs: 1_000, capMs: 60_000 };
/**
 * The delay while the init container is not listening yet. Most listen within milliseconds, but on a busy node it takes
 * seconds.
 */
const LISTEN_BACKOFF: Backoff = { baseMs: 20, capMs: 2_000 };
/** The delay while another hostNetwork pod is being served at the same address. */
const ADDRESS_RETRY_MS = 1_000;
/** How long the pod's status may take to show success after the init container has answered. */
const CONFIRMATION_TIMEOUT_MS = 30_000;
/**
 * A Job's pod can have both an init container, which logs in and can fail the pod, and a sidecar, which then keeps the
 * secrets fresh. The sidecar normally takes over the init container's Vault token and needs no push, so the controller
 * gives it this long before probing it.
 */
const INHERITED_TOKEN_WAIT_MS = 10_000;
/**
 * These failures can occur after the init container has unwrapped the token, so a used token is no sign of
 * interception.
 */
const FAILURES_AFTER_UNWRAP: readonly Result[] = [
  'login-refused',
  'vault-unreachable',
  'write-failed',
];

export interface DeliveryDeps extends QueueDeps, EligibilityOptions {
  readonly pusher: Pusher;
  readonly kubeletVersionOf: KubeletVersionOf;
}

/** The dependencies and state that all deliveries of one controller share. */
export interface SharedDeliveryDeps extends DeliveryDeps, LeadershipGuard {
  readonly backlog: Backlog;
  readonly queue: WorkQueue;
  readonly mintLimit: PodMintLimit;
  readonly secretIds: SecretIds;
  readonly reports: PodReports;
  /** Ends the delivery, because the init container has its credential. */
  readonly succeeded: (delivery: Delivery) => void;
  /** Ends the delivery if the pod's last known status already shows success. */
  readonly recheck: (delivery: Delivery) => void;
}

/** How long the pod must wait before the next attempt, and why. Undefined means that there is no wait. */
type Wait = { readonly ms: number; readonly symptom: Symptom } | undefined;

/**
 * Delivers a credential to one start of a pod's init container, and retries until the delivery succeeds or is
 * cancelled. During any `await`, the pod can change or disappear, and this controller can lose its leadership.
 */
export async function deliver(delivery: Delivery, deps: SharedDeliveryDeps): Promise<void> {
  if (delivery.target.inheritsToken) await delivery.pause(deps.clock, INHERITED_TOKEN_WAIT_MS);
  const { variables } = delivery.pod.facts;
  // This goes into each push, so that the init container can keep the app from starting with empty variables.
  const kubeletVersion = variables && (await deps.kubeletVersionOf(variables.node));
  while (delivery.outcome === undefined) {
    delivery.beginAttempt();
    const wait = await attempt(delivery, kubeletVersion, deps);
    if (wait !== undefined && !delivery.isInterrupted && delivery.outcome === undefined) {
      delivery.enter({
        kind: wait.ms === Infinity ? 'given-up' : 'waiting',
        symptom: wait.symptom,
      });
      deps.backlog.remove(delivery);
      deps.reports.waiting(delivery, wait.symptom);
      await waitForRetry(delivery, wait, deps);
    }
    if (delivery.isInterrupted) discardUnsent(delivery, deps);
  }
}

/** A pod that could not be reached ends the wait by opening a reverse connection. */
async function waitForRetry(
  delivery: Delivery,
  { ms, symptom }: NonNullable<Wait>,
  { clock, pusher }: SharedDeliveryDeps,
): Promise<void> {
  const { connectsFrom } = delivery.target;
  if (symptom.reason !== 'not-listening' || !connectsFrom) return await delivery.pause(clock, ms);
  const waiting = new AbortController();
  await Promise.race([delivery.pause(clock, ms), pusher.arrival(connectsFrom, waiting.signal)]);
  waiting.abort();
}

/**
 * Waits for the pod's turn, gets a wrapped secret_id from Vault (`mint`), sends it to the init container (`push`), and
 * waits until the pod's status confirms the delivery.
 */
async function attempt(
  delivery: Delivery,
  kubeletVersion: string | undefined,
  deps: SharedDeliveryDeps,
): Promise<Wait> {
  const { queue, reports, clock } = deps;
  const { next, address } = delivery;
  const limitMs = next.kind === 'mint' ? mintLimitDelayMs(delivery, deps) : 0;
  const after = delivery.pod.lastFailedPush;
  if (limitMs > 0)
    return { ms: limitMs, symptom: { reason: 'mint-limit', ...(after && { after }) } };

  const turnOrReason = await queue.waitForTurn(delivery, (problem) =>
    reports.waiting(delivery, problem),
  );
  if (turnOrReason === 'interrupted') return undefined;
  if (turnOrReason === 'address-shared') {
    return { ms: ADDRESS_RETRY_MS, symptom: { reason: 'address-shared', address } };
  }
  using turn = turnOrReason;
  deps.backlog.remove(delivery);

  if (next.kind === 'probe') return await probe(delivery, deps);
  if (next.kind === 'push' && !isSafelyWithinTtl(next.token, clock.now())) {
    return handleExpiry(delivery, deps);
  }
  const token = next.kind === 'push' ? next.token : await mint(delivery, turn, deps);
  if (token === undefined) return undefined;
  delivery.keepUnsent(token);
  if (!deps.confirmLead() || delivery.isInterrupted) return discardUnsent(delivery, deps);
  return await push(delivery, { token, kubeletVersion }, turn, deps);
}

/**
 * Returns how long the pod must wait for a new secret_id, because of its rate limit or because Vault rejected its
 * recent logins.
 */
function mintLimitDelayMs({ pod }: Delivery, { mintLimit, clock }: SharedDeliveryDeps): number {
  const now = clock.now();
  const at = Math.max(mintLimit.mayMintAt(pod.facts.uid, now), pod.mayLogInAt(now));
  return at - now;
}

/** Returns undefined if the request to Vault failed. The queue then decides when the pod may try again. */
async function mint(
  delivery: Delivery,
  turn: Turn,
  deps: SharedDeliveryDeps,
): Promise<WrappingToken | undefined> {
  const { queue, mintLimit, vault, report, clock } = deps;
  const { pod, role } = delivery.podAndRole;
  const requestedAt = clock.now();
  delivery.enter({ kind: 'minting' });
  mintLimit.record(pod.uid, requestedAt);
  const minted = await vault.mint(role, pod).catch(toVaultFailure);
  turn.release('minting');
  if ('secret' in minted) {
    queue.mints.succeeded(turn.ticket);
    delivery.recordTime('minted', clock.now());
    report({ kind: 'minted', pod, role, accessor: minted.accessor });
    return minted;
  }
  // A pod can name any role, so a role appears in the metrics only once Vault has accepted it.
  const acceptedRole = queue.mints.wasAccepted(role) ? role : undefined;
  const problem = queue.mints.refusalIn(minted, role);
  report({ kind: 'mint-failed', pod, role: acceptedRole, problem, detail: minted.detail });
  mintLimit.undoRecord(pod.uid, requestedAt);
  queue.mints.failed(turn.ticket, minted);
  return undefined;
}

async function push(
  delivery: Delivery,
  { token, kubeletVersion }: { token: WrappingToken; kubeletVersion: string | undefined },
  turn: Turn,
  deps: SharedDeliveryDeps,
): Promise<Wait> {
  const { pusher, secretIds, report, reports, clock } = deps;
  const { target, podAndRole, accessor: previousAccessor } = delivery;
  const onConnected = () => {
    // If this process was paused, it may have lost the leadership meanwhile. Stepping down then aborts the push.
    deps.confirmLead();
    if (delivery.isInterrupted) return;
    turn.release('connecting');
    secretIds.track(token, podAndRole.pod.uid, target.start);
    delivery.markSent(token, clock.now());
  };
  delivery.enter({ kind: 'connecting' });
  const outcome = await pusher.push({ ...target, kubeletVersion }, token, {
    signal: delivery.newSignal(),
    onConnected,
  });
  turn.release('connecting', 'answering');
  if (outcome.kind === 'unsent') return handleUnsent(delivery, outcome, deps);
  if (outcome.kind === 'unanswered') return handleUnanswered(delivery, token, outcome, deps);

  delivery.recordTime('answered', clock.now());
  const { reply } = outcome;
  // `exchanged` means that the init container has exchanged the pushed token for its credential. `taken` means that the
  // token was only received: the init container of the original Boostport/kubernetes-vault sends a bare 2xx, and logs
  // in afterwards.
  if (reply.kind === 'taken' || (reply.kind === 'answered' && reply.result === 'exchanged')) {
    report({ kind: 'pushed', ...podAndRole });
    reports.answerContradicted(delivery);
    if (reply.kind === 'answered') delivery.replaceUnconfirmed(token);
    return await confirm(delivery, token, reply.kind === 'taken' ? 'taken' : 'exchanged', deps);
  }

  // The push has not given the pod a credential, so the secret_id is no longer needed.
  delivery.restoreAccessor(previousAccessor);
  secretIds.forget(token, podAndRole.pod.uid);
  void secretIds.destroy(token);
  const isUsedByPod =
    reply.kind === 'answered' && reply.tokenUsed && FAILURES_AFTER_UNWRAP.includes(reply.result);
  if (isUsedByPod) reports.answerContradicted(delivery);
  else void checkForInterception(delivery, token, 'suspected', deps);
  const symptom = toSymptom(reply);
  report({ kind: 'push-failed', ...podAndRole, symptom });
  // `done` means that the init container already has a credential from an earlier push.
  if (reply.kind === 'answered' && reply.result === 'done') {
    return await confirm(delivery, token, 'done', deps);
  }
  return handleErrorAnswer(delivery, symptom, deps);
}

/**
 * Waits for the pod's status to show success, which ends the delivery and interrupts this wait. The answer to the push
 * is no proof, because any process at the pod's address could have sent it.
 */
async function confirm(
  delivery: Delivery,
  token: WrappingToken,
  answer: PositiveAnswer,
  deps: SharedDeliveryDeps,
): Promise<Wait> {
  const { pusher, reports, secretIds, clock } = deps;
  if (delivery.outcome !== undefined) return undefined;
  delivery.markAnswered(token, answer);
  deps.recheck(delivery);
  for (;;) {
    await delivery.pause(clock, CONFIRMATION_TIMEOUT_MS);
    if (delivery.isInterrupted) return undefined;
    // A sidecar can have its credential while the status shows no success: the kubelet is slow, its probe is blocked, or
    // the user has left off `restartPolicy: Always`. Another secret_id would not help, so report that and keep waiting.
    const { kind } = await pusher.probe(delivery.target, delivery.newSignal());
    if (delivery.isInterrupted) return undefined;
    if (kind !== 'ready' || answer === 'taken') break;
    const { initState } = delivery.pod.facts;
    const isNativeSidecar = initState.kind === 'running' && initState.isNativeSidecar === true;
    reports.waiting(delivery, { reason: 'keeps-running', isNativeSidecar });
  }
  reports.notFinished(delivery);
  secretIds.forget(token, delivery.pod.facts.uid);
  return backOff(delivery, { reason: 'not-finished' }, deps);
}

/**
 * The connection failed before the token left the controller, so the leader can push the same token again until it
 * expires.
 */
function handleUnsent(
  delivery: Delivery,
  failure: ConnectionFailure,
  deps: SharedDeliveryDeps,
): Wait {
  const wait = handleNotListening(delivery, failure, deps);
  deps.report({ kind: 'push-failed', ...delivery.podAndRole, symptom: wait.symptom });
  return deps.confirmLead() ? wait : discardUnsent(delivery, deps);
}

/**
 * The token was sent, but no answer came. The init container or someone else may be using the token, so it is never
 * pushed again.
 */
function handleUnanswered(
  delivery: Delivery,
  token: WrappingToken,
  { detail, timeout }: ConnectionFailure,
  deps: SharedDeliveryDeps,
): Wait {
  if (delivery.outcome === 'succeeded') return undefined;
  const symptom = { detail, timeout, reason: 'no-answer', address: delivery.address } as const;
  deps.report({ kind: 'push-failed', ...delivery.podAndRole, symptom });
  deps.secretIds.markUnanswered(token, delivery.pod.facts.uid);
  void checkForInterception(delivery, token, 'possible', deps);
  return backOff(delivery, symptom, deps);
}

function handleErrorAnswer(delivery: Delivery, symptom: Symptom, deps: SharedDeliveryDeps): Wait {
  if (!('text' in symptom)) return backOff(delivery, symptom, deps);
  // The pod passes on Vault's words for its refusal.
  if (reasonOfAnswer(400, symptom.text) === 'secret-id-rejected') {
    delivery.pod.recordRejectedLogin(deps.clock.now());
  }
  // A new token would not help: the init container waits for a secret, or has to restart first.
  if (symptom.reason === 'write-failed') {
    delivery.pod.recordFailedPush(symptom);
    return { ms: Infinity, symptom };
  }
  if (symptom.reason !== 'busy') return backOff(delivery, symptom, deps);
  return { ms: backoffDelay(POD_BACKOFF, delivery.countBusyAnswer(), 1), symptom };
}

/**
 * The token expired before it could be sent. To avoid wasting more tokens, a probe must first show that the init
 * container is listening.
 */
function handleExpiry(delivery: Delivery, deps: SharedDeliveryDeps): Wait {
  deps.report({ kind: 'undelivered', ...delivery.podAndRole });
  delivery.requireProbe();
  return discardUnsent(delivery, deps);
}

async function probe(delivery: Delivery, deps: SharedDeliveryDeps): Promise<Wait> {
  delivery.enter({ kind: 'probing' });
  const outcome = await deps.pusher.probe(delivery.target, delivery.newSignal());
  if (delivery.isInterrupted) return undefined;
  if (outcome.kind === 'unreachable') return handleNotListening(delivery, outcome, deps);
  // A sidecar may have its credential from an earlier start or from a Job's init container. If it is ready, it has.
  if (outcome.kind === 'ready' && delivery.target.mayAlreadyHaveCredential)
    deps.succeeded(delivery);
  delivery.markListening();
  return undefined;
}

function handleNotListening(
  delivery: Delivery,
  failure: ConnectionFailure,
  { random, clock }: SharedDeliveryDeps,
): NonNullable<Wait> {
  const { count, stall } = delivery.countFailedConnection(failure, clock.now());
  const { address, target } = delivery;
  const bothWays = target.connectsFrom && !stall && { isBothWays: true };
  const { detail, timeout, isRefused } = stall ?? failure;
  const symptom = {
    detail,
    ...(timeout && { timeout }),
    ...(isRefused && { isRefused }),
    reason: 'not-listening',
    address,
    ...bothWays,
  } as const;
  return { ms: backoffDelay(LISTEN_BACKOFF, count, random()), symptom };
}

/**
 * Counts a failure of the pod itself, and returns the growing delay before the next attempt, which needs a new token.
 */
function backOff(delivery: Delivery, symptom: Symptom, { random }: SharedDeliveryDeps): Wait {
  return { ms: backoffDelay(POD_BACKOFF, delivery.countFailure(symptom), random()), symptom };
}

function discardUnsent(delivery: Delivery, { secretIds }: SharedDeliveryDeps): undefined {
  const token = delivery.takeUnsent();
  if (token !== undefined) void secretIds.destroy(token);
}

/** A container that is killed drops its connection at once, but the kubelet takes a few seconds to say why. */
const KILL_SHOWS_WITHIN_MS = 10_000;

/**
 * Reports a possible interception if a token was used although the init container did not say that it used it. The
 * answer alone proves nothing, because any process in the pod can send one, so this asks Vault. If the token is gone
 * before it has expired, someone has used it.
 * @param certainty `suspected` is the stronger sign: the pod answered, and its answer does not account for the token.
 *   `possible` means that no answer came, so the init container itself may have used the token.
 */
async function checkForInterception(
  delivery: Delivery,
  token: WrappingToken,
  certainty: 'suspected' | 'possible',
  { vault, clock, report }: SharedDeliveryDeps,
): Promise<void> {
  if (!isSafelyWithinTtl(token, clock.now())) return;
  const isGone = await vault.isGone(token);
  if (!isGone || !isSafelyWithinTtl(token, clock.now())) return;
  if (certainty === 'possible') {
    await pause(clock, KILL_SHOWS_WITHIN_MS);
    if (delivery.wasKilledOrDeleted) return;
  }
  report({ kind: 'interception', certainty, ...delivery.podAndRole, accessor: token.accessor });
}

/** The texts in the reply come from the pod. The pusher has already sanitised them and removed the token from them. */
function toSymptom(reply: Exclude<Reply, { kind: 'taken' }>): Symptom {
  if (reply.kind === 'answered')
    return { reason: reply.result, tokenUsed: reply.tokenUsed, ...reply.diagnosis };
  // The response is not in the init container's format, so another program is probably listening on that port.
  return { reason: 'foreign-answer', status: reply.status, detail: reply.text };
}
