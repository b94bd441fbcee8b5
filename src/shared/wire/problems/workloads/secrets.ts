/** The reasons for which a workload's secrets need attention, whatever the state of its rollout. */
import { advise, forApp, forPlatform, type Remedy, runnable } from '../../../base/advice.ts';
import { formatDuration } from '../../../base/duration.ts';
import type { Explanation } from '../../../base/explanation.ts';
import { RECORD_CONFIG_MAP } from '../../revision-record.ts';
import { type KnownSetup, setUpAgain } from '../../setup-remedy.ts';
import { AVOID_DELETION } from '../reported-by-pods.ts';
import { APP, LEAK_PAGE, NAME_ANOTHER_VERSION, PLATFORM, row, USE_RESTART_REMEDY } from './row.ts';

type Paths = { paths: readonly string[] };
type ShortLease = Paths & { minLifetimeMs: number };
type Unreadable = { path: string; error: string };
type Versions = { versions: string };
type Refused = { refusal: Explanation };

const VERSION_LOST = { ...APP, event: 'VaultVersionLost' } as const;
const NOT_RECORDED = { ...PLATFORM, event: 'VaultVersionsNotRecorded' } as const;

const LEASES_PAGE = 'docs/reference/events.md#which-leases-the-leader-watches';
const UNNOTICED = 'a revoked lease would go unnoticed';
const NOT_PINNED = 'a replaced pod would read the latest version of each secret, even a wrong one';

export const WARNINGS = {
  'version-lost': row(VERSION_LOST, ({ versions, pods }: Versions & { pods: string }) => [
    `Vault no longer has ${versions}, still in use by ${pods}, so any new pod reads the latest version`,
    forApp`if the latest value is wrong, write a correct one before a pod is replaced, and if the old one has leaked, delete those pods (${LEAK_PAGE})`,
  ]),
  'named-version-lost': row(VERSION_LOST, ({ versions }: Versions) => [
    `Vault no longer has ${versions}, which the pods request with ?version=, so their replacements could not start`,
    forApp`don't delete the running pods; ${NAME_ANOTHER_VERSION}`,
  ]),
  'wrong-version': row(
    { ...APP, event: 'VaultRolloutStuck' },
    (it: { pod: string }, { deletePods }) => [
      `the pod ${it.pod} is crashing with different versions of its secrets from those recorded for its revision`,
      forApp`if it is still crashing, run ${deletePods([it.pod])}`,
    ],
  ),
  deleted: row(
    { ...APP, event: 'VaultSecretDeleted' },
    (it: { path: string }, { restoreSecret }) => [
      `the latest version of ${it.path} is deleted or destroyed, and the running pods keep the value that they have`,
      forApp`before a new pod needs the secret, ${restoreSecret(it.path)}`,
    ],
  ),
  'deletion-scheduled': row({ ...PLATFORM, event: 'VaultDeletionScheduled' }, (it: Versions) => [
    `Vault will delete ${it.versions} because of delete_version_after, and new pods can't read a deleted version`,
    forPlatform`${AVOID_DELETION}`,
  ]),
  'short-lease': row(PLATFORM, (lease: ShortLease, { restart }) => [
    `the lease of ${describeShort(lease)}, which is too short for rollouts`,
    forPlatform`raise the max_ttl of its role in Vault, and that of the pod's token if it has one, and then run ${restart}; or ${USE_RESTART_REMEDY}`,
  ]),
  'short-token': row(PLATFORM, (lease: ShortLease, { restart }) => [
    `nothing renews the pod's token, so the lease of ${describeShort(lease)}, which is too short for rollouts`,
    forPlatform`raise the token_ttl of the pod's role, or set tokens.keepAlive if that is an AppRole, and then run ${restart}; or ${USE_RESTART_REMEDY}`,
  ]),
  'lease-unreported': row(APP, () => [
    `${UNNOTICED}, because the pod's init container has not reported where Vault lists it, as with a token or a lease in another Vault namespace`,
    forApp`${USE_RESTART_REMEDY}`,
  ]),
  // The pod already has the lease, so a grant would only open its path to other pods.
  'lease-not-granted': row(PLATFORM, () => [
    `${UNNOTICED}, because the controllers do not watch its path for this namespace, or the pod uses another Vault`,
    forPlatform`add the path to rollouts.paths in the chart's values, and let the controllers list its leases, which gives no pod any access (${LEASES_PAGE})`,
  ]),
  'lease-unreadable': row(PLATFORM, ({ path, error }: Unreadable, { setup }) => [
    `${UNNOTICED}, because the controllers cannot list ${path} (${error})`,
    forPlatform`if the response is too large, give the app a role with fewer than 30,000 leases; if Vault denies the request, ${applyOr(setup)}add this rule to the controllers' Vault policy: path "${path}" { capabilities = ["list", "sudo"] }`,
  ]),
  'no-writer': row(PLATFORM, () => [
    'a change starts no rollout, because no writer has reported any of the Secrets that the pods use',
    forPlatform`check their VaultSecrets or their release of the chart vault-secrets, and the writer with ${runnable('kubernetes-vault status')}; if no writer manages these Secrets, remove the annotation vault-on-change`,
  ]),
  'writer-unverified': row(PLATFORM, ({ refusal }: Refused) => [
    `a changed Secret starts no rollout, because the controllers cannot check who has write access to it (${refusal.message})`,
    forPlatform`${refusal.remedy}`,
  ]),
  lease: row(PLATFORM, ({ paths }: Paths) => [
    `no rollout replaces the lease of ${paths.join(', ')}, because the pod's init container is too old to report when it ends`,
    forPlatform`update its image and replace the pods, or ${USE_RESTART_REMEDY}`,
  ]),
  'static-role': row(APP, ({ paths }: Paths) => [
    `the password of ${paths.join(', ')} stops working before a rollout could replace it`,
    USE_RESTART_REMEDY,
  ]),
  'short-lived': row(APP, ({ paths }: Paths) => [
    `${paths.join(', ')} lasts less than an hour, which is too short for rollouts`,
    forApp`request a longer ttl, and check that the CA isn't about to expire; or ${USE_RESTART_REMEDY}`,
  ]),
  unversioned: row(PLATFORM, ({ paths }: Paths) => [
    `a change of ${paths.join(', ')} starts no rollout, because only KV version 2 has versions`,
    forPlatform`move it to KV version 2 if it isn't there yet, and restart the workload; or ${USE_RESTART_REMEDY}`,
  ]),
  'no-report': row(PLATFORM, () => [
    'a changed secret would start no rollout, because the init container has not reported which versions it read',
    forPlatform`update its image, and set REPORT_VERSIONS to "true" if you declare that container yourself`,
  ]),
  'report-cut': row(APP, () => [
    'changes to some secrets start no rollout, because the pod has more paths than its init container can report',
    forApp`put the values into fewer secrets, or ${USE_RESTART_REMEDY}`,
  ]),
  // This message names no path. The paths come from the pod, and the controllers do not repeat such untrusted text
  // unless the path is allowed for the pod's namespace. The pod has read them, so a grant would only open them to others.
  'not-granted': row(PLATFORM, (_, { setup }) => [
    'changes to some secrets start no rollout, because the controllers do not watch their paths for this namespace',
    forPlatform`add them to rollouts.paths in the chart's values, and let the controllers read their metadata, which gives no pod any access (docs/how-to/named-approles.md#${setup ? 'rollouts-for-an-app-with-its-own-role' : 'enable-rollouts'})`,
  ]),
  'too-many': row(APP, ({ limit }: { limit: number }) => [
    `changes to some secrets start no rollout, because the namespace has more than ${limit} paths`,
    forApp`put the values into fewer secrets, or ${USE_RESTART_REMEDY}`,
  ]),
  unreadable: row(PLATFORM, ({ path, error }: Unreadable, { setup }) => [
    `changes to a secret start no rollout, because the controllers cannot read ${path} (${error})`,
    forPlatform`${applyOr(setup)}allow read access to the path in the controllers' Vault policy`,
  ]),
  'not-recorded': row(NOT_RECORDED, ({ refusal }: Refused) => [
    `${NOT_PINNED}, because the controllers cannot write the ConfigMap ${RECORD_CONFIG_MAP} (${refusal.message})`,
    forApp`${refusal.remedy}`,
  ]),
  'record-full': row(NOT_RECORDED, () => [
    `${NOT_PINNED}, because the ConfigMap ${RECORD_CONFIG_MAP} is full`,
    forPlatform`move some workloads to another namespace, or put the values into fewer secrets`,
  ]),
};

export const UNCHECKED = {
  'not-checked-yet': row({ ...PLATFORM, severity: 'notice' }, () => [
    "the leader has yet to check some of the workload's secrets",
    forApp`wait`,
  ]),
  'check-overdue': row(PLATFORM, () => [
    "a check of the workload's secrets or leases is overdue, so a change or revocation may have gone unnoticed",
    forPlatform`look for errors or a quota of Vault in the leader's log; if there are none, raise rollouts.maxChecksPerSecond`,
  ]),
  'writer-silent': row(APP, () => [
    "no writer has reported one of the workload's real Secrets for 5 minutes, so a change may have gone unnoticed",
    forApp`check that its VaultSecret or its entry still exists, and that its writer runs`,
  ]),
};

function describeShort({ paths, minLifetimeMs }: ShortLease): string {
  return `${paths.join(', ')} expires in less than ${formatDuration(minLifetimeMs)}`;
}

/** Precedes the advice to edit the controllers' policy by hand, which a path from the access file doesn't need. */
function applyOr(setup: KnownSetup | undefined): Remedy {
  return setup ? advise`${setUpAgain(setup)}, or, if the path is not from access.yaml, ` : '';
}
