/** The reasons for which a rollout waits, is stuck, or cannot start. */
import { advise, forApp, forPlatform, runnable } from '../../../base/advice.ts';
import type { Explanation } from '../../../base/explanation.ts';
import { ANNOTATION } from '../../annotations.ts';
import { AWAIT_RESTORE, describeRestore } from '../../volume-restore.ts';
import { APP, LEAK_PAGE, NAME_ANOTHER_VERSION, PLATFORM, row, USE_RESTART_REMEDY } from './row.ts';

type Pod = { pod: string };
/** The pod, PodDisruptionBudget or ResourceQuota that is in the way. */
type Held = { subject: string };
type Halt = { secrets: string; namespaces: number };

const POD_DOWN = { owner: 'app-unless-outage' } as const;

export const FINISH_UPGRADE =
  "if the upgrade's controllers don't become ready, correct the address or roll the kubernetes-vault chart back (docs/how-to/upgrading.md#roll-back)";

export const UNTRUSTED_TOKENS = "Vault can't verify the service account tokens of new pods";
export const TRUST_TOKENS =
  "if the cluster's signing key has changed, give Vault the new one (docs/how-to/vault-connection.md#rotate-the-clusters-signing-keys), and then start any pod that gets secrets, unless one is waiting";

export function describeOtherAddress(address: string): string {
  return `an unfinished upgrade of kubernetes-vault gives new pods a different Vault address, ${address}`;
}

const MEMBER_DOWN = row(POD_DOWN, () => [
  'a rollout would stop a member of the StatefulSet while another one is down',
  forApp`find out why that pod is missing or not ready`,
]);

export const WAITING = {
  'more-writes': row(APP, () => ['the rollout waits until the writes have stopped', forApp`wait`]),
  turn: row(APP, ({ limit, perNamespace }: { limit: number; perNamespace: number }) => [
    `the rollout waits for its turn, at a pace of ${limit} at once`,
    forApp`wait; the pace can grow up to rollouts.maxConcurrent, but a namespace gets only ${perNamespace} rollouts at once, including its stuck ones`,
  ]),
  trial: row(APP, ({ secrets }: { secrets: string }, { restart }) => [
    `the rollout waits for the workloads that have failed with ${secrets} to work with its latest version`,
    forApp`wait for up to 10 minutes; to go ahead now, run ${restart}`,
  ]),
  'vault-away': row(PLATFORM, ({ error }: { error: string }) => [
    `the rollout waits for Vault, because new pods could not start (${error})`,
    forPlatform`check Vault`,
  ]),
  'stale-watch': row(PLATFORM, () => [
    "a rollout would stop a pod first, so it waits until the leader's watch of pods has caught up",
    forPlatform`if that takes more than a minute, check the API servers and their connections to etcd`,
  ]),
  release: row(APP, () => [
    'the rollout waits until the current release has replaced the old pods',
    forApp`wait`,
  ]),
  promotion: row(APP, (_, { follow }) => [
    'the Rollout keeps its old pods until its pauses, analyses and delays are over',
    forApp`to see what it waits for, run ${follow}`,
  ]),
  'last-call': row(APP, ({ time }: { time: string }) => [
    `a rollout might stop the last pod that works, so it waits until ${time}`,
    forApp`to have no outage, run more replicas than a rollout stops at once`,
  ]),
  'member-down': MEMBER_DOWN,
  'shared-budget': row(APP, ({ subject }: Held) => [
    `the rollout waits until the controllers have replaced the pods of another workload with the same PodDisruptionBudget, ${subject}`,
    forApp`wait, or repair that workload's rollout if it is stuck`,
  ]),
};

export const ROLLING = {
  rolling: row(APP, (_, { follow }) => [
    'the pods are being replaced',
    forApp`follow it with ${follow}`,
  ]),
};

export const STUCK = {
  'pod-unready': row(APP, ({ pod }: Pod) => [
    `the new pod ${pod} keeps crashing or does not become ready`,
    forApp`read the pod's log`,
  ]),
  // A pod that waits for a secret has an alert of its own.
  'pod-not-running': row(PLATFORM, ({ pod }: Pod) => [
    `the app in the new pod ${pod} is not running`,
    forApp`read the pod's Events to see whether it is waiting for a node, an image, a secret or access to Vault`,
  ]),
  'pod-to-delete': row(POD_DOWN, ({ pods }: { pods: readonly string[] }, { deletePods }) => [
    `the StatefulSet does not replace the pod ${pods[0]} while it is not ready`,
    forApp`if it is still not ready, run ${deletePods(pods)}`,
  ]),
  'no-new-pod': row(APP, () => [
    'no pod has been replaced for 10 minutes',
    forPlatform`look for a quota, an admission policy or a pod that does not terminate`,
  ]),
  unpromoted: row(APP, (_, { promote }) => [
    'the Rollout has not been promoted, and a lease or certificate of its old pods is about to expire',
    forApp`run ${promote}`,
  ]),
};

/** These apply whichever secret changes, so a workload that is up to date gets them as warnings. */
export const BLOCKERS = {
  exempt: row(APP, () => [
    `the workload has the annotation ${ANNOTATION.keepPods}`,
    forApp`remove that annotation when its pods may be replaced again`,
  ]),
  paused: row(APP, (_, { resume }) => [
    'the workload is paused',
    forApp`${resume}; to keep its pods even when a lease expires, annotate the workload with ${ANNOTATION.keepPods}: "true"`,
  ]),
  recreate: row(APP, (_, { restart }) => [
    'the Recreate strategy would stop all pods at once',
    forApp`use the RollingUpdate strategy if old and new pods can run together, or ${USE_RESTART_REMEDY}; to accept the outage, run ${restart}`,
  ]),
  'on-delete': row(APP, () => [
    'the OnDelete strategy does not replace pods',
    forApp`use the RollingUpdate strategy`,
  ]),
  partition: row(APP, () => [
    "the StatefulSet's partition would exclude some pods",
    forApp`set the partition to 0 once its release may reach all pods`,
  ]),
  'not-asked': row(APP, () => [
    'the pod template does not have the annotation vault-on-change: rollout',
    forApp`add it to the template, or wait until the pods with the annotation are replaced`,
  ]),
  'workload-ref': row(APP, () => [
    'a Rollout with workloadRef is not supported',
    forApp`move the pod template into the Rollout, or ${USE_RESTART_REMEDY}`,
  ]),
  'no-workload': row(APP, () => [
    'the pod belongs to no Deployment, StatefulSet, DaemonSet or Argo Rollout',
    forApp`${USE_RESTART_REMEDY}, or remove the annotation`,
  ]),
  job: row(APP, () => [
    'the pods of a Job are never replaced',
    forApp`remove the annotation vault-on-change, since each new Job reads the latest versions anyway`,
  ]),
  refused: row(PLATFORM, ({ refusal }: { refusal: Explanation }, { restart }) => [
    `the API server rejects the controllers' request (${refusal.message})`,
    forPlatform`${refusal.remedy}; until then, after each change, run ${restart}`,
  ]),
};

/** The rules of controller/workloads/decide/disruption/ give these for a rollout that would stop a pod first. */
export const HOLDS = {
  'over-quota': row(APP, ({ subject }: Held) => [
    `a rollout would stop a pod that could not be recreated, because the namespace exceeds its ResourceQuota ${subject}`,
    forPlatform`raise the quota, or reduce the namespace's usage`,
  ]),
  'pod-refused': row(APP, () => [
    "a rollout would stop a pod that could not be recreated, because the API server rejects the workload's new pods",
    forPlatform`find the cause in the namespace's Events with the reason FailedCreate`,
  ]),
  'no-policy': row(PLATFORM, () => [
    'a rollout would stop a pod that would be recreated without its secrets, because the admission policy is not in effect',
    forPlatform`upgrade the chart to restore the policy`,
  ]),
  'no-init-image': row(PLATFORM, ({ subject }: Held, { describePod }) => [
    `a rollout would stop a pod whose replacement might not start, because the pod ${subject} could not run the init image of kubernetes-vault`,
    forPlatform`to see why, run ${describePod(subject)}; the rollout starts once the installation is corrected, or a newer pod has run that image`,
  ]),
  'no-login': row(PLATFORM, () => [
    `a rollout would stop a pod whose replacement could not log in, because ${UNTRUSTED_TOKENS}`,
    forPlatform`${TRUST_TOKENS}; the rollout starts once a new pod has logged in`,
  ]),
  budget: row(POD_DOWN, ({ subject }: Held) => [
    `a rollout would stop more pods than the PodDisruptionBudget ${subject} allows, and they may still work`,
    forApp`follow the advice in the pods' Events`,
  ]),
  restoring: row(APP, ({ subject }: Held) => [describeRestore(subject), AWAIT_RESTORE]),
};

export const OUTDATED = {
  'member-down': MEMBER_DOWN,
  'pods-kept': row(APP, ({ rule }: { rule: string }) => [
    `a rollout would stop a pod that the rule ${rule} keeps`,
    forPlatform`look that rule up in docs/reference/healing.md#when-a-pod-is-kept`,
  ]),
  'no-permission': row(PLATFORM, ({ rules }: { rules: readonly string[] }) => [
    "a rollout would stop a pod first, and the controllers don't have permission to check the namespace's quotas and disruption budgets",
    forPlatform`add the RBAC rule ${rules.join(' and the rule ')} to a Role or ClusterRole of the controllers' service account that covers this namespace; the rollout then starts by itself`,
  ]),
  'other-address': row(PLATFORM, ({ address }: { address: string }) => [
    `no rollout starts, because ${describeOtherAddress(address)}`,
    forPlatform`${FINISH_UPGRADE}; the rollout then starts by itself`,
  ]),
  unguarded: row(PLATFORM, () => [
    'no rollout starts without the guard, the admission policy that limits what the controllers can change',
    forPlatform`install the guard (docs/how-to/rollouts.md#install-the-guard), and run ${runnable('kubernetes-vault doctor')}`,
  ]),
  'held-back': row(
    APP,
    ({ lostPath }: { lostPath: string | undefined }, { restart, fixSecret }) => [
      `its rollout failed and was undone, ${lostPath ? `and Vault no longer has the earlier version of ${lostPath}` : 'so the workload keeps the earlier value'}`,
      forApp`${fixSecret}; to try the latest version again, run ${restart}`,
    ],
  ),
  aborted: row(APP, (_, { retry, fixSecret }) => [
    'its rollout was aborted, so the old pods stay',
    forApp`${fixSecret}; to try the latest version again, run ${retry}`,
  ]),
  'failing-release': row(
    POD_DOWN,
    (_, { goBack, restart, thenDeleteKeptPods, hasOnlyRotations }) => {
      const cause = 'the latest release is failing, so no rollout starts';
      const repair = forApp`fix the release${goBack ? advise` or, to go back, ${goBack}` : ''}${thenDeleteKeptPods}`;
      return hasOnlyRotations
        ? [cause, repair]
        : [
            `${cause}, even if the old value has leaked (${LEAK_PAGE})`,
            forApp`if the release needs the new version, run ${restart}; otherwise ${repair}`,
          ];
    },
  ),
  undone: row(APP, (_, { fixSecret }) => [
    'its rollout was reverted by an undo or by kubectl replace before any pod had failed, so it starts again within 10 minutes',
    forPlatform`${fixSecret}; to see how to undo a release instead, run ${runnable('kubernetes-vault status')}`,
  ]),
  'secret-undone': row(APP, () => [
    "its rollout was reverted, which doesn't restore the Secret, so it starts again within 10 minutes",
    forApp`if the value is wrong, correct it in Vault`,
  ]),
  owned: row(APP, ({ owner }: { owner: string }) => [
    `the workload's owner, ${owner}, has reverted the rollout`,
    forApp`have that owner replace the pods so that they read the new version, and ${USE_RESTART_REMEDY} for later changes`,
  ]),
  'too-often': row(APP, (_, { restart }) => [
    'the workload has had so many rollouts that it now gets only one every 10 minutes',
    forApp`find out what keeps writing the secret; to roll this version out now, run ${restart}`,
  ]),
  // The secret may be another team's.
  halted: row(PLATFORM, ({ secrets, namespaces }: Halt, { restart, fixSecret, changeCount }) => [
    changeCount > 1
      ? `any rollout would bring the latest version of ${secrets}, which has left workloads stuck in ${namespaces} namespaces or more`
      : `this version has left workloads stuck in ${namespaces} namespaces or more, so it starts no more rollouts`,
    forApp`${fixSecret}; to roll this version out anyway, run ${restart}`,
  ]),
  'needs-deleted': row(APP, ({ path }: { path: string }, { restoreSecret }) => [
    `new pods could not start, because ${path} is deleted`,
    forApp`${restoreSecret(path)}`,
  ]),
  'needs-version': row(APP, ({ version }: { version: string }) => [
    `new pods could not start, because Vault no longer has ${version}`,
    NAME_ANOTHER_VERSION,
  ]),
  'read-again': row(PLATFORM, (_, { restart }) => [
    'the new pods have read another version',
    forPlatform`check that pods and controllers use the same Vault, and run ${restart}`,
  ]),
};
