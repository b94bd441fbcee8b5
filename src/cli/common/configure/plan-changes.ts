/** Reads, plans and refuses. Whatever stops a run here does so before its first change. */
import { namesInVault, type SetupPlan } from '../access/plan.ts';
import type { AdminSession } from '../caller/admin-session.ts';
import type { Change, Step } from './change.ts';
import { refuseHiddenValues } from './decided-values.ts';
import { destinationObjections, movedPodsNotes } from './destination.ts';
import { cannotFetch, fetchesKeys } from './discovery.ts';
import { type Engines, engineOf, hasVersions, withEngines } from './engines.ts';
import { folderWarnings, refuseFolderInUse, refuseNewOverlap } from './folders.ts';
import { refuseLostLimits } from './inheritance.ts';
import { type KeysPlan, planKeys } from './keys.ts';
import {
  describeMounts,
  disableLockout,
  enableMount,
  mountObjections,
  mountsToRetune,
} from './mounts.ts';
import { refuseNewGrants } from './new-grants.ts';
import { changesVault, oldScriptObjections, recordedTime } from './old-script.ts';
import { omissionObjections } from './omissions.ts';
import {
  formerReleaseNotes,
  refuseSharedNamespaces,
  sharedNamespaceWarnings,
} from './other-installations.ts';
import { planPolicies, refuseUnmarkedPolicies } from './policies.ts';
import { type Objection, requireConsent } from './refusal.ts';
import {
  podsOfUnwantedRoles,
  refuseRolesOfFormerControllers,
  roleDeletions,
  roleNotes,
  roleObjections,
  withFormerServiceAccounts,
} from './role-changes.ts';
import { planRoles, refuseUnlistedRoles } from './roles.ts';
import type { Run, Situation } from './situation.ts';
import { refuseTooLarge } from './size-limits.ts';
import { requireStored } from './stored-secrets.ts';
import { planValues, refuseOtherClustersValues, type ValuesPlan } from './values.ts';
import { readValuesFiles, requireWritable } from './values-files.ts';
import { ignoreDenial, readVault, requirePermissions } from './vault-state.ts';
import { writerRemoval } from './writer.ts';

export interface Planned {
  readonly situation: Situation;
  readonly steps: readonly Step[];
  readonly values: ValuesPlan;
  /** The caller asks for consent to these, together with its own. */
  readonly objections: readonly Objection[];
  /** For the end of a run that has made the changes. */
  readonly notes: readonly string[];
  /** For the end of any run. */
  readonly warnings: readonly string[];
  /** One of the warnings says that an entry of `secrets` can't be read. */
  readonly lacksSecret: boolean;
}

/**
 * @param directory where the values files are
 * @throws Stop
 */
export async function planChanges(
  session: AdminSession,
  given: SetupPlan,
  run: Run,
  directory: string,
): Promise<Planned> {
  const isDryRun = run.dryRun ?? false;
  const names = namesInVault(given.cluster.name);
  const files = readValuesFiles(directory);
  const vault = await readVault(session, given, isDryRun);
  refuseSharedNamespaces(given, files);
  // In the wrong Vault or cluster, the advice of all later checks would mislead.
  const first = { plan: given, names, vault, files, run };
  const objections = [...destinationObjections(first), ...mountObjections(first)];
  refuseUnmarkedPolicies(first);
  if (objections.length === 0) refuseOtherClustersValues(first);
  requireConsent([...objections, ...omissionObjections(first)], run);
  refuseOtherClustersValues(first);

  const pods = await podsOfUnwantedRoles(first, run.client);
  const plan = withEngines(
    await withFormerServiceAccounts(first, pods),
    vault.engines,
    run.vaultCli,
  );
  const situation = { ...first, plan };
  refuseRolesOfFormerControllers(situation);
  await refuseLostLimits(situation, session);
  refuseNewOverlap(situation);
  await refuseFolderInUse(situation, (folder) => listFolder(session, vault.engines, folder));
  refuseUnlistedRoles(situation);
  refuseHiddenValues(situation);
  const keys = planKeys(situation);
  // A new time alone is no reason to change Vault.
  const madeAt = recordedTime(situation);
  let planned = stepsFor({ ...situation, plan: { ...plan, madeAt } }, keys);
  if (changesVault(planned.steps)) {
    if (run.isScript) requireConsent(oldScriptObjections(situation), run);
    refuseNewGrants(situation);
    if (given.madeAt !== undefined) planned = stepsFor(situation, keys);
  }

  const absent = await requireStored(situation, session);
  const tuned = mountsToRetune(situation).map(
    (one) => [`sys/auth/${one}/tune`, 'update', 'sudo'] as const,
  );
  await requirePermissions(session, isDryRun, tuned);
  await refuseTooLarge(session, planned.steps);
  for (const change of isDryRun ? [] : planned.values.changes) {
    if ('file' in change) requireWritable(directory, change.file, change.kind === 'delete-file');
  }
  // An issuer's outage may be brief, and must not keep anyone from revoking a grant.
  if (keys.reliesOnDiscovery && !(await fetchesKeys(session, names.accounts, vault.keyConfig)))
    planned = { ...planned, warnings: [...planned.warnings, ...cannotFetch(given.cluster.issuer)] };
  const warnings = [...planned.warnings, ...absent];
  return {
    ...planned,
    warnings,
    lacksSecret: absent.length > 0,
    objections: roleObjections(situation, pods),
  };
}

function stepsFor(
  situation: Situation,
  { change: keys, notes: notesOnKeys }: KeysPlan,
): Omit<Planned, 'objections' | 'lacksSecret'> {
  const { plan, names, vault } = situation;
  const values = planValues(situation);
  const roles = planRoles(situation);
  const policies = planPolicies(situation);
  const login = `auth/${names.accounts}/role/role-id`;
  const createsLogin = (change: Change) =>
    'path' in change && change.path === login && !vault.roles.has(login);
  const steps = [
    // Discovery can fail, so only what the attempt needs comes before it.
    enableMount(situation, names.accounts, 'jwt'),
    roles.changes.filter(createsLogin),
    keys?.kind === 'discover-keys' ? [keys] : [],
    enableMount(situation, names.pods, 'approle'),
    describeMounts(situation),
    disableLockout(situation),
    // The roles come before the policies, so that a shorter list of namespaces is in force before a new folder is.
    [...roles.changes.filter((change) => !createsLogin(change)), ...roleDeletions(situation)],
    policies.changes,
    keys?.kind === 'write' ? [keys] : [],
    ...writerRemoval(situation),
    ...values.changes.map((change) => [change]),
  ];
  const noteOnVersion = `${plan.kv}/ is a KV engine of version 1. Rollouts need version 2, and stay off.`;
  return {
    situation,
    steps: steps.filter((step) => step.length > 0),
    values,
    notes: [
      ...(hasVersions(vault.engines, plan) ? [] : [noteOnVersion]),
      ...roles.notes,
      ...roleNotes(situation),
      ...notesOnKeys,
      ...movedPodsNotes(plan),
      ...formerReleaseNotes(plan),
    ],
    warnings: [
      ...values.warnings,
      ...folderWarnings(situation, policies.folderPolicy),
      ...sharedNamespaceWarnings(plan, situation.files),
    ],
  };
}

/** Returns undefined if the token may not list the folder. */
async function listFolder(
  session: AdminSession,
  engines: Engines,
  folder: string,
): Promise<string[] | undefined> {
  const { mount = '', kvVersion } = engineOf(engines, folder) ?? {};
  const path = kvVersion === 2 ? `${mount}/metadata${folder.slice(mount.length)}` : folder;
  return (await session.list(path).catch(ignoreDenial))?.keys;
}
