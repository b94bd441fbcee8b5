/** The table of reasons for a workload that asks for rollouts. test/messages.md shows the words of its Events. */
import { BLOCKERS, HOLDS, OUTDATED, ROLLING, STUCK, WAITING } from './workloads/rollouts.ts';
import type { WorkloadRow } from './workloads/row.ts';
import { UNCHECKED, WARNINGS } from './workloads/secrets.ts';

/** By the state, which is also a metric label. A state without an `event` gets no Warning Event. */
const TABLE = {
  /** A rollout is needed, and will start without anyone's help. Or an Argo Rollout pauses on purpose. */
  waiting: { severity: 'notice', rows: WAITING },
  /** Kubernetes is replacing the pods. */
  rolling: { severity: 'notice', rows: ROLLING },
  /** A rollout has started but makes no progress, so someone has to act. */
  stuck: { severity: 'problem', event: 'VaultRolloutStuck', rows: STUCK },
  /** A rollout is needed but cannot start, so someone has to act. */
  outdated: {
    severity: 'problem',
    event: 'VaultRolloutBlocked',
    rows: { ...BLOCKERS, ...HOLDS, ...OUTDATED },
  },
  /** A change would start no rollout, a secret is deleted, or a pod has or would get a version that it should not. */
  unfollowed: {
    severity: 'warning',
    event: 'VaultSecretNotFollowed',
    rows: { ...BLOCKERS, ...WARNINGS },
  },
  /** The leader knows of no change, but a check is missing or overdue. */
  unchecked: { severity: 'warning', rows: UNCHECKED },
} as const;

export type WorkloadState = keyof typeof TABLE;
export const WORKLOAD_STATES = Object.keys(TABLE) as WorkloadState[];

type SymptomIn<Rows> = {
  [Reason in keyof Rows]: Rows[Reason] extends WorkloadRow<infer Details, unknown>
    ? { readonly reason: Reason } & Readonly<Details>
    : never;
}[keyof Rows];

/** What the leader has seen of a problem: a reason, with the details that its row needs. */
export type Symptom<State extends WorkloadState> = SymptomIn<(typeof TABLE)[State]['rows']>;

export type SymptomWithState<State extends WorkloadState = WorkloadState> = {
  [One in State]: { readonly state: One } & Symptom<One>;
}[State];

/** Why no rollout of a workload can start, whichever secret changes. */
export type Blocker = SymptomIn<typeof BLOCKERS>;

/** Whether a rollout shows this reason of a rule in controller/workloads/decide/disruption/ under the same name. */
export function isRolloutHold(reason: string): reason is keyof typeof HOLDS {
  return reason in HOLDS;
}

type EventIn<Parts> = Extract<Parts[keyof Parts], { event?: unknown }>['event'];
type Event = NonNullable<EventIn<typeof TABLE> | EventIn<typeof WARNINGS>>;

export function rowOf({ state, reason }: SymptomWithState) {
  const { rows, ...ofState } = TABLE[state];
  const own = rows[reason as keyof typeof rows] as WorkloadRow<SymptomWithState, Event>;
  return { ...ofState, ...own };
}
