import type { Result } from '../../wire/answer.ts';
import type { IneligibleReason } from '../eligibility.ts';
import type { Reason, RoleProblem, VaultProblem } from '../report.ts';
import { type Delivery, type DeliveryState, report, subjectOf } from './state.ts';

/** About 5 s: on a busy node a container takes seconds until it listens. */
const REFUSALS_BEFORE_REPORT = 9;

/**
 * Reports why the pod waits, once for each kind of reason, start of its init container, and leader.
 */
export function reportWaiting(state: DeliveryState, delivery: Delivery, reason: Reason): void {
  if (!state.leading) return;
  if (reason.kind === 'not-listening' && delivery.refusals < REFUSALS_BEFORE_REPORT) return;
  const topic = reason.kind === 'answered' ? `answered ${reason.result}` : reason.kind;
  if (delivery.reported.has(topic)) return;
  delivery.reported.add(topic);
  report(state, { kind: 'waiting', ...subjectOf(delivery), reason });
}

export function reportMintBlocker(state: DeliveryState, delivery: Delivery): void {
  const problem = mintBlocker(state, delivery, state.now);
  if (problem !== undefined) reportWaiting(state, delivery, problem);
}

/** Why no secret_id can be minted now; undefined if one can. */
function mintBlocker(
  { roles, vault }: DeliveryState,
  { pod, target }: Delivery,
  now: number,
): RoleProblem | VaultProblem | undefined {
  const role = roles.stateOf(target.role);
  return role.kind === 'refused' ? role.problem : vault.problemFor(pod.facts.namespace, now);
}

/** What a pod waits for. These are the values of the metrics' label `reason`. */
type WaitReason =
  | 'queued'
  | 'in-progress'
  | 'confirmation'
  | Exclude<Reason['kind'], 'answered'>
  | Result;

/** A pod that asks for a credential and has none yet. */
export type WaitingPod =
  /** `sinceMs`: when the controller saw the init container run (monotonic). */
  | { readonly kind: 'waiting'; readonly reason: WaitReason; readonly sinceMs: number }
  | { readonly kind: 'ineligible'; readonly reason: IneligibleReason };

/** Empty unless this controller is the leader: only the leader knows what the pods wait for. */
export function* waitingPods(state: DeliveryState, now: number): Generator<WaitingPod> {
  if (!state.leading) return;
  for (const { ineligible, delivery } of state.pods.values()) {
    if (ineligible !== undefined) yield { kind: 'ineligible', reason: ineligible.reason };
    if (delivery !== undefined) {
      const reason = reasonFor(state, delivery, now);
      yield { kind: 'waiting', reason, sinceMs: delivery.times.seen };
    }
  }
}

function reasonFor(state: DeliveryState, delivery: Delivery, now: number): WaitReason {
  const { stage } = delivery;
  switch (stage.kind) {
    case 'queued':
      if (stage.token !== undefined) return 'queued';
      return mintBlocker(state, delivery, now)?.kind ?? 'queued';
    case 'confirming':
      return 'confirmation';
    case 'waiting':
    case 'given-up':
      return stage.reason.kind === 'answered' ? stage.reason.result : stage.reason.kind;
    default:
      return 'in-progress';
  }
}
