/** Turns a workload's status into messages and remedies for Events, the log and the status page. */
import type { Explanation } from '../delivery/reporters/explain.ts';
import type { Progress, SecretWarning } from './evaluate.ts';
import {
  HALT_AFTER_STUCK_NAMESPACES,
  MAX_CONCURRENT_ROLLOUTS,
  MAX_ROLLOUTS_PER_NAMESPACE,
} from './pacing.ts';
import type { TrackedWorkload } from './tracked-workload.ts';
import { MAX_PATHS_PER_NAMESPACE } from './version-poller.ts';
import type { Change } from './versions-annotation.ts';
import { WORKLOADS_RBAC_RULE } from './workloads-api.ts';

export interface Condition extends Explanation {
  /**
   * `unfollowed` is a warning: a change to one of the workload's secrets would not start a rollout, or a secret has
   * been deleted. evaluate.ts describes the other states.
   */
  readonly state: Exclude<Progress['state'], 'current' | 'due'> | 'unfollowed';
  readonly reason: string;
}

type Reason = Extract<Progress, { reason: string }>['reason'] | SecretWarning['reason'];
type MessageTemplate = (detail: string) => readonly [message: string, remedy: string];

const USE_RESTART_REMEDY = 'use vault-on-change: restart';
const ROLL_BACK_SECRET_REMEDY = 'if the value is wrong, write a good one or run vault kv rollback';

const MESSAGES: Readonly<Record<Reason, MessageTemplate>> = {
  'more-writes': () => ['the rollout waits until the writes have stopped', 'wait'],
  turn: () => [
    'the rollout waits for its turn',
    `wait; one secret rolls ${MAX_CONCURRENT_ROLLOUTS} workloads at a time, and ${MAX_ROLLOUTS_PER_NAMESPACE} in a namespace, where those that are stuck count too`,
  ],
  'vault-away': (error) => [
    `the rollout waits for Vault, because new pods could not start (${error})`,
    'check Vault',
  ],
  'pod-unready': (pod) => [
    `the new pod ${pod} does not become ready`,
    `read its log; ${ROLL_BACK_SECRET_REMEDY}`,
  ],
  'pod-to-delete': (pod) => [
    `the StatefulSet does not replace the pod ${pod}, because it is not ready`,
    `run kubectl delete pod ${pod}`,
  ],
  'no-new-pod': () => [
    'no pod has been replaced for 10 minutes',
    'look for a quota, an admission policy or a pod that does not terminate',
  ],
  paused: () => [
    'the Deployment is paused',
    `run kubectl rollout resume, or ${USE_RESTART_REMEDY}`,
  ],
  recreate: () => [
    'the strategy Recreate would stop all pods at once',
    `use the strategy RollingUpdate, or ${USE_RESTART_REMEDY}`,
  ],
  'on-delete': () => [
    'the strategy OnDelete replaces no pod',
    `use the strategy RollingUpdate, or ${USE_RESTART_REMEDY}`,
  ],
  partition: () => [
    "the StatefulSet's partition would leave pods out",
    `set the partition to 0, or ${USE_RESTART_REMEDY}`,
  ],
  'not-asked': () => [
    'the pod template does not have the annotation vault-on-change: rollout',
    'set it there, or wait until the pods with the annotation are replaced',
  ],
  'no-workload': () => [
    'the pod belongs to no Deployment, StatefulSet or DaemonSet',
    `${USE_RESTART_REMEDY}, or remove the annotation`,
  ],
  refused: (error) => [
    `the API server refuses the controllers (${error})`,
    `run kubernetes-vault doctor; the controllers need the rule ${WORKLOADS_RBAC_RULE}, and no webhook may add to their patch`,
  ],
  unguarded: () => [
    'the controllers patch nothing while no admission policy limits them to one annotation',
    'install the guard (docs/guide/rollouts.md), and run kubernetes-vault doctor',
  ],
  undone: () => [
    'something has removed the annotation vault-versions, which will be set again in 10 minutes',
    `deploy with apply rather than replace; ${ROLL_BACK_SECRET_REMEDY}`,
  ],
  'too-often': () => [
    'the workload has rolled so often that it now gets only one rollout in 10 minutes',
    'find out what keeps writing the secret; to take this version at once, run kubectl rollout restart',
  ],
  halted: () => [
    `this version has left workloads stuck in ${HALT_AFTER_STUCK_NAMESPACES} namespaces or more, so no other starts`,
    `${ROLL_BACK_SECRET_REMEDY}; to take it anyway, run kubectl rollout restart`,
  ],
  'needs-deleted': (path) => [
    `new pods could not start, because ${path} is deleted`,
    'write it again, or run vault kv undelete',
  ],
  'read-again': () => [
    'the new pods have read another version',
    'check that pods and controllers use the same Vault, and run kubectl rollout restart',
  ],
  deleted: (path) => [
    `the latest version of ${path} is deleted or destroyed, and the pods keep the value that they have`,
    'write it again or run vault kv undelete, before a new pod needs it',
  ],
  lease: (paths) => [`nothing renews the lease of ${paths}`, USE_RESTART_REMEDY],
  'static-role': (paths) => [
    `the password of ${paths} stops working before a rollout could replace it`,
    USE_RESTART_REMEDY,
  ],
  'short-lived': (paths) => [
    `${paths} lasts less than an hour, which is too short for rollouts`,
    `ask for a longer ttl, or ${USE_RESTART_REMEDY}`,
  ],
  unversioned: (paths) => [
    `a change of ${paths} starts no rollout, because only KV version 2 has versions`,
    `move it to KV version 2, or ${USE_RESTART_REMEDY}`,
  ],
  'no-report': () => [
    'the init container has not said which versions it read',
    'update its image; in your own init container, set REPORT_VERSIONS to "true"',
  ],
  'report-cut': () => [
    "some secrets start no rollout, because their paths do not fit into the init container's termination message",
    `put the values into fewer secrets, or ${USE_RESTART_REMEDY}`,
  ],
  // This message names no path. The paths come from the pod, and the controllers do not repeat such untrusted text
  // unless the path is allowed for the pod's namespace.
  'not-granted': () => [
    'some secrets start no rollout, because the controllers do not follow their paths for this namespace',
    `with a namespace role, list them under grants in access.yaml, and upgrade the chart with the values that kubernetes-vault setup gives; with another role, add a prefix to rollouts.paths; or ${USE_RESTART_REMEDY}`,
  ],
  'too-many': () => [
    `some secrets start no rollout, because the namespace has more than ${MAX_PATHS_PER_NAMESPACE} paths`,
    `put the values into fewer secrets, or ${USE_RESTART_REMEDY}`,
  ],
  unreadable: (pathAndError) => [
    `a secret starts no rollout, because the controllers cannot read ${pathAndError}`,
    "for a namespace's folder or a grant, run kubernetes-vault setup again and apply its output to Vault; for rollouts.paths, allow read on that path in the controllers' policy",
  ],
};

const MAX_CHANGES_IN_MESSAGE = 3;

/** Returns a phrase such as `secret/shop/api has version 3`. */
export function describeChanges(changes: readonly Change[]): string {
  const shown = changes.slice(0, MAX_CHANGES_IN_MESSAGE).map(({ description }) => description);
  return `${shown.join(', ')}${changes.length > MAX_CHANGES_IN_MESSAGE ? ', and more' : ''}`;
}

/**
 * Returns the state of the workload's rollout first, and then the warnings about its secrets. The list is empty if
 * the workload is up to date and a change of any of its secrets would start a rollout.
 */
export function conditionsOf({ status, blocker }: TrackedWorkload): Condition[] {
  const { progress } = status;
  const changes = describeChanges(status.changes);
  const warnings = status.warnings.map((warning) => toCondition('unfollowed', warning));
  if ('reason' in progress) {
    const prefix =
      progress.state === 'stuck'
        ? `the rollout is stuck${changes && ` (${changes})`}, because `
        : `${changes}, but `;
    return [toCondition(progress.state, progress, prefix), ...warnings];
  }
  if (progress.state !== 'current') {
    const message = `the pods are being replaced${changes && `, because ${changes}`}`;
    const remedy = 'follow it with kubectl rollout status';
    return [{ state: 'rolling', reason: 'rolling', message, remedy }, ...warnings];
  }
  if (blocker === undefined) return warnings;
  const prefix = 'a changed secret would start no rollout, because ';
  return [toCondition('unfollowed', blocker, prefix), ...warnings];
}

function toCondition(
  state: Condition['state'],
  { reason, detail = '' }: { readonly reason: Reason; readonly detail?: string },
  messagePrefix = '',
): Condition {
  const [message, remedy] = MESSAGES[reason](detail);
  return { state, reason, message: messagePrefix + message, remedy };
}
