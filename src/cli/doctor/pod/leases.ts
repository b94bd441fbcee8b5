/** Whether Vault still has the leases of a pod with rollouts, and whether the leader would notice their revocation. */

import {
  type GrantedLease,
  type GrantSettings,
  grantedLeases,
  mountOfOwnRole,
  vaultNamespaceOfLeases,
} from '../../../controller/pods/granted-paths.ts';
import type { HeldSecrets } from '../../../controller/pods/held-secrets.ts';
import { listLeases } from '../../../controller/workloads/observe/lease-list.ts';
import { type Advice, advise, type Remedy, runnable } from '../../../shared/base/advice.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import { hasEnded } from '../../../shared/kube/pod-facts.ts';
import type { VaultClient } from '../../../shared/vault/client/vault-client.ts';
import { isVaultError, vaultFailure } from '../../../shared/vault/client/vault-error.ts';
import { reachOf } from '../../../shared/wire/access.ts';
import { includesGrant } from '../../../shared/wire/grant.ts';
import { fitNames } from '../../../shared/wire/secret-problem.ts';
import { restoreDatabaseRoles, setUpAgain } from '../../../shared/wire/setup-remedy.ts';
import {
  type LeaseMark,
  leaseListPath,
  OWN_TOKEN_PATH,
  type VersionReport,
} from '../../../shared/wire/versions.ts';
import { about, type Finding } from '../finding.ts';
import { allowLeaseList } from '../vault/metadata-rights.ts';
import { GAVE_UP, GaveUpError, givenUp } from '../vault/pace.ts';
import { withSetupCommand } from '../vault/vault-settings.ts';
import type { FoundPod } from './pod-steps.ts';

const CHECK = 'pod.leases';

/** A pod can report anything, and an administrator will paste the advice. So only such a path gets into a rule. */
const PLAIN_PATH = /^[\w@-][\w@.-]*(?:\/[\w@-][\w@.-]*)*$/;

interface Deps {
  readonly settings: GrantSettings;
  /** Is called only for a lease that the leader would list. */
  readonly connect: () => Promise<VaultClient | undefined>;
}

type Pod = Pick<FoundPod, 'pod' | 'json'>;

/** Has a finding for each lease that has ended or isn't watched, and none for a pod without rollouts or leases. */
export async function examinePodLeases(deps: Deps, found: Pod): Promise<Finding[]> {
  const { held } = found.pod;
  if (hasEnded(found.pod) || held?.report === undefined) return [];
  const { report } = held;
  if (!report.leases?.paths.some((path) => path !== OWN_TOKEN_PATH)) return [];
  const cause =
    "the pod doesn't say where Vault lists it, as with a token, or a path in a child Vault namespace";
  const findings = unmarkedPaths(report).map((path) => unwatched(path, cause, byHand(found)));
  for (const mark of report.leaseMarks ?? []) {
    const problem = await examineLease(deps, found, held, mark);
    if (problem) findings.push(problem);
  }
  if (findings.length > 0) return findings;
  return [
    about(CHECK).ok(
      'Vault still has its leases; whether the database or service accepts them is not checked',
    ),
  ];
}

/** The paths of the leases without a mark. The report shortens its list of paths, and then ends it with a count. */
function unmarkedPaths({ leases, leaseMarks = [] }: VersionReport): string[] {
  const marked = leaseMarks.flatMap(({ path }) => fitNames([path], Infinity));
  const paths = (leases?.paths ?? []).filter((path) => path !== OWN_TOKEN_PATH);
  const unmarked = paths.filter((path) => path.includes('/') && !marked.includes(path));
  return marked.length === 0 ? paths : unmarked;
}

/** Returns undefined if the leader watches the lease, and Vault still has it. */
async function examineLease(
  deps: Deps,
  found: Pod,
  held: HeldSecrets,
  mark: LeaseMark,
): Promise<Finding | undefined> {
  const { settings, connect } = deps;
  const { pod } = found;
  const { path } = mark;
  if (!settings.rollouts.enabled)
    return unwatched(path, 'rollouts are off', "set rollouts.enabled in the chart's values");
  const prefix = vaultNamespaceOfLeases(settings, held);
  if (prefix === undefined) {
    const cause = 'the pod uses another Vault address or Vault namespace than the controllers';
    return unwatched(path, cause, byHand(found));
  }
  const ifPlain = (remedy: Remedy) => (PLAIN_PATH.test(prefix + path) ? remedy : byHand(found));
  const lease = grantedLeases(settings, pod.namespace, held).find((one) => one.path === path);
  if (lease === undefined) {
    const cause = 'no grant or setting names its path for this namespace';
    return unwatched(path, cause, ifPlain(howToWatch(settings, pod.namespace, prefix, path)));
  }

  const it = about(CHECK, sanitize(path));
  const vault = await connect();
  if (vault === undefined) return it.skipped('cannot query Vault');
  const listed = await listLeases(vault, lease.listPath).catch(vaultFailure).catch(givenUp);
  if (listed instanceof GaveUpError) return it.skipped(GAVE_UP);
  if (isVaultError(listed)) {
    const remedy =
      listed.kind === 'denied'
        ? ifPlain(await howToAllowList(vault, settings, pod.namespace, prefix + path, lease))
        : 'check that Vault is healthy, and that the role has at most 30,000 leases';
    return unwatched(path, `the controllers can't list it (${listed.detail})`, remedy);
  }
  if (listed.has(mark.digest)) return undefined;
  const remedy = 'keep the pod, which may still work, and follow its Event VaultSecretStale';
  return it.failed('this lease has expired or was revoked', remedy);
}

/** `apply` writes the rule for a path that the access file has. No advice adds a path there, which would open it to pods. */
async function howToAllowList(
  vault: VaultClient,
  { namespaceRoles, rollouts }: GrantSettings,
  namespace: string,
  path: string,
  { listPath }: GrantedLease,
): Promise<Remedy> {
  const ownRule = allowLeaseList(listPath);
  if (namespaceRoles === undefined) return ownRule;
  const remembered = await withSetupCommand(vault, namespaceRoles).catch(givenUp);
  const setup = remembered instanceof GaveUpError ? namespaceRoles : remembered;
  if (includesGrant(reachOf(namespaceRoles, namespace), { read: [path], write: [] }))
    return setUpAgain(setup);
  const mount = rollouts.leaseMounts.find((one) => one === mountOfOwnRole(namespace, path));
  return mount === undefined ? ownRule : restoreDatabaseRoles(mount, setup, ownRule);
}

/** @param prefix the pod's Vault namespace, relative to that of the controllers */
function howToWatch(
  { namespaceRoles }: GrantSettings,
  namespace: string,
  prefix: string,
  path: string,
): string {
  // With namespace roles, `rollouts.leaseMounts` belongs to the access file's `database-roles`.
  const mount = prefix === '' && !namespaceRoles ? mountOfOwnRole(namespace, path) : undefined;
  if (mount !== undefined)
    return `add ${mount} to rollouts.leaseMounts in the chart's values, and ${allowLeaseList(leaseListPath(`${mount}/creds/*`))}`;
  const entry = `{namespaces: [${namespace}], prefixes: [${prefix}${path}]}`;
  return `add ${entry} to rollouts.paths in the chart's values, and ${allowLeaseList(prefix + leaseListPath(path))}`;
}

function unwatched(path: string, cause: string, remedy: Remedy): Finding {
  const reason = `the leader would not notice if this lease were revoked, because ${cause}`;
  return about(CHECK, sanitize(path)).warning(reason, remedy);
}

function byHand({ pod }: Pod): Advice {
  const deletion = runnable(`kubectl -n ${pod.namespace} delete pod ${pod.name}`);
  return advise`whenever you revoke the lease, check that Vault can issue a new one, and then run: ${deletion}`;
}
