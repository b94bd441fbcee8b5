/** Finds the workloads and real Secrets that a run would take a path from. Their next pod wouldn't start. */
import { isDeepStrictEqual } from 'node:util';
import { withoutDataSegment } from '../../pod/secrets/read/denial.ts';
import type { SecretRequest } from '../../pod/secrets/read/request.ts';
import type { KubeClient } from '../../shared/kube/api/kube-client.ts';
import { asKubeError, isKubeError } from '../../shared/kube/api/kube-error.ts';
import { ANNOTATION } from '../../shared/wire/annotations.ts';
import { prefixCovers } from '../../shared/wire/grant.ts';
import { NAMESPACE_PLACEHOLDER, namespaceFolder } from '../../shared/wire/namespace-folder.ts';
import { isAssignedRole, ownerOfRole } from '../../shared/wire/role-name.ts';
import { VAULT_SECRET } from '../../shared/wire/vault-secret.ts';
import { DERIVED_MARKS, FORMER_ACCOUNT_MARK } from '../common/access/marks.ts';
import { ANY_NAME } from '../common/access/policy-matching.ts';
import type { AdminSession } from '../common/caller/admin-session.ts';
import type { PolicyChange } from '../common/configure/change.ts';
import { includesNamespace } from '../common/configure/namespace-scope.ts';
import type { Planned } from '../common/configure/plan-changes.ts';
import { rulesAboveMarker, rulesBetween } from '../common/configure/policy-text.ts';
import { listed, type Objection } from '../common/configure/refusal.ts';
import type { Situation } from '../common/configure/situation.ts';
import { ourContainer } from '../common/model/our-container.ts';
import { annotationsOf, serviceAccountOf } from '../common/model/workloads.ts';
import { type Cluster, readCluster } from '../common/readers/cluster.ts';
import { isClusterWriter } from '../common/readers/cluster-writer.ts';
import {
  asksAgent,
  settingOf,
  templateConfigMapsOf,
  UNKNOWN_VALUE,
} from '../common/readers/plan-app.ts';
import { findReads, type Read, type Reader } from '../common/readers/reads.ts';
import { findWriterChange, frozenSecrets, homeOf, type Loss, mayFreeze } from './frozen-secrets.ts';
import {
  type Client,
  type Effect,
  effectOf,
  losesRule,
  type PodAccess,
  withOwnPolicies,
} from './pod-access.ts';

export interface LostAccess {
  readonly objections: readonly Objection[];
  /** For a run that goes on. */
  readonly warnings: readonly string[];
}

/** Stands for the folder in a path that was written with `./`, whose meaning the run may change. */
const OWN_FOLDER = `OWN-FOLDER/${NAMESPACE_PLACEHOLDER}`;

interface User {
  readonly reader: Reader;
  readonly client: Client;
  /** The requests that it sends itself, rather than through a real Secret. */
  readonly reads: readonly Read[];
  /** Whether it may send others, as with a template that computes a path. */
  readonly mayReadMore: boolean;
}

/** Reads the cluster only if the run takes something away. */
export async function findLostAccess(
  client: KubeClient,
  session: AdminSession,
  planned: Planned,
): Promise<LostAccess> {
  const planning = effectOf(planned);
  const writer = await findWriterChange(client, planned.situation);
  if (!takesAway(planned, planning) && !(writer && mayFreeze(writer)))
    return { objections: [], warnings: [] };
  const cluster = await readCluster(client, undefined, templateConfigMapsOf).catch(asKubeError);
  if (isKubeError(cluster)) return report([], [], cluster.message);

  const users = usersIn(cluster, planned.situation);
  const roles = users.flatMap((user) =>
    [planning.before, planning.after].flatMap((side) => side.loginOf(user.client).role ?? []),
  );
  const effect = await withOwnPolicies(session, planned, [...new Set(roles)]);
  const isOurs = servesObjects(planned.situation);
  const isServed = (side: PodAccess, namespace: string) =>
    isOurs(namespace) && side.loginOf({ namespace }).role !== undefined;
  const frozen = writer ? frozenSecrets(writer, cluster, effect, isServed) : [];
  const { forbidden } = cluster;
  return report(
    [...users.flatMap((user) => lossesOf(user, effect)), ...frozen],
    doubtsAbout(users, effect),
    forbidden.length > 0 ? `you may not list ${forbidden.join(', ')} in all namespaces` : undefined,
  );
}

function takesAway({ situation: { names, vault }, steps }: Planned, effect: Effect): boolean {
  if (!vault.mounts.has(names.pods)) return false;
  const { before, after } = effect;
  const dropsNamespace = before.served.some(
    (one) => !after.served.some((pattern) => prefixCovers(pattern, one)),
  );
  const [groups, nextGroups] = [before, after].map(
    ({ access }) =>
      new Set(
        access.groups.flatMap(({ name, folder, namespaces }) =>
          namespaces.map((one) => `${name} ${folder} ${one}`),
        ),
      ),
  );
  const changed = steps
    .flat()
    .flatMap((one) => (one.kind === 'change-policy' && followsFile(one) ? one.name : []));
  const holders = [...vault.policies.keys(), ...changed]
    .filter((name) => name.startsWith(names.grantsPrefix))
    .filter((name) => changed.includes(name) || changed.includes(names.ownFolder))
    .map((name) => name.slice(names.grantsPrefix.length));
  return (
    dropsNamespace ||
    !isDeepStrictEqual(groups, nextGroups) ||
    [ANY_NAME, ...new Set(holders)].some((role) => losesRule(effect, role))
  );
}

/**
 * An unchanged file can change a policy too: a run copies the user's own rules to the roles of groups and service accounts,
 * and deletes a role that no pod has any more. Neither is a reason to refuse that file.
 */
function followsFile({ before, after }: PolicyChange): boolean {
  const fromFile = (policy: string | undefined) =>
    new Set(rulesAboveMarker(policy)).difference(new Set(rulesBetween(DERIVED_MARKS, policy)));
  const isLeftover = after === undefined && before?.includes(FORMER_ACCOUNT_MARK);
  return !isLeftover && !isDeepStrictEqual(fromFile(before), fromFile(after));
}

function usersIn(cluster: Cluster, situation: Situation): User[] {
  const unresolved = new Set<Reader>();
  const all = findReads({
    cluster,
    homeOf: () => ({ layout: OWN_FOLDER }),
    unresolved: (app) => unresolved.add(app),
  });
  const clientOf = clientsOf(situation);
  const hasWriter = cluster.apps.some(({ pod }) => isClusterWriter(pod));
  const isOurs = servesObjects(situation);
  return all.flatMap(([reader, found]) => {
    // Nothing reads from Vault for a Secret whose writer is gone, and a terminating pod is replaced from its template.
    if (reader.owner.kind === 'Secret' || reader.pod.metadata?.deletionTimestamp) return [];
    const { kind, namespace } = reader.owner;
    if (kind === VAULT_SECRET.kind && !(hasWriter && isOurs(namespace))) return [];
    const reads = found.filter(({ as, secret }) => as === 'writer' || secret === undefined);
    const mayReadMore =
      unresolved.has(reader) ||
      reads.some(({ request }) => request === undefined || request.path.includes(UNKNOWN_VALUE));
    const client = reads.length > 0 || mayReadMore ? clientOf(reader) : undefined;
    return client ? [{ reader, client, reads, mayReadMore }] : [];
  });
}

/** The function returns undefined for a pod that doesn't log in with a role of this installation's namespaces. */
function clientsOf(situation: Situation): (reader: Reader) => Client | undefined {
  const { names } = situation;
  const isWatched = watchedBy(situation);
  return ({ pod, owner: { namespace, kind }, isTemplate }) => {
    // The cluster's writer reads the access file's `secrets` with a role of its own, and a VaultSecret as its namespace.
    if (isClusterWriter(pod)) return undefined;
    const serviceAccount = kind === VAULT_SECRET.kind ? undefined : serviceAccountOf(pod);
    const identity = { namespace, serviceAccount };
    const annotations = annotationsOf(pod);
    const named = annotations[ANNOTATION.approle]?.toLowerCase();
    const container = ourContainer(pod);
    if (container) {
      if (settingOf(container, 'VAULT_APPROLE_MOUNT') !== names.pods) return undefined;
      // The admission policy chooses again for the next pod, but `inject` has written its choice into the template.
      const role = isTemplate ? settingOf(container, 'VAULT_APPROLE') : named;
      return { ...identity, role: role && !isAssignedRole(role) ? role : undefined };
    }
    const hasOtherLogin =
      named === undefined
        ? ANNOTATION.role in annotations || asksAgent(pod)
        : ownerOfRole(named).namespace !== namespace;
    if (hasOtherLogin) return undefined;
    return isWatched(namespace) ? { ...identity, role: named } : undefined;
  };
}

function watchedBy({ files }: Situation): (namespace: string) => boolean {
  return includesNamespace(files.own?.values['watchNamespace'] ?? '*');
}

/** Whether the cluster's writer serves a namespace, provided that it has a role. */
function servesObjects(situation: Situation): (namespace: string) => boolean {
  const isWatched = watchedBy(situation);
  return (namespace) => namespace !== homeOf(situation) && isWatched(namespace);
}

function lossesOf({ reader, client, reads }: User, { before, after }: Effect): Loss[] {
  const [now, next] = [before.loginOf(client), after.loginOf(client)];
  const placeholder = namespaceFolder(OWN_FOLDER, client.namespace);
  const inFolder = (request: SecretRequest, folder: string) => ({
    ...request,
    path: request.path.replace(placeholder, () => folder),
  });
  return reads.flatMap(({ request: written, secret }): Loss[] => {
    if (written === undefined) return [];
    const request = inFolder(written, now.folder);
    if (!before.allows(now.role, request)) return [];
    const who = secret ? `Secret ${secret}` : titleOf(reader);
    const path = withoutDataSegment(request.path).replaceAll(UNKNOWN_VALUE, '*');
    // A new layout has a consent of its own, and keeps the earlier folders open.
    const isMoved = (now.isInGroup || next.isInGroup) && now.folder !== next.folder;
    if (isMoved && written.path.startsWith(placeholder) && next.role !== undefined)
      return [{ who, what: `${path} (./ would mean ${next.folder}/)` }];
    return after.allows(next.role, request) ? [] : [{ who, what: path }];
  });
}

/** The workloads whose paths aren't all known, and whose role loses something. */
function doubtsAbout(users: readonly User[], effect: Effect): string[] {
  const known = new Map<string, boolean>();
  const loses = ({ client }: User) => {
    const [{ role }, { role: next }] = [
      effect.before.loginOf(client),
      effect.after.loginOf(client),
    ];
    if (role === undefined || next === undefined) return role !== next;
    return known.getOrInsertComputed(`${role} ${next}`, () => losesRule(effect, role, next));
  };
  const doubtful = users.filter((user) => user.mayReadMore && loses(user));
  return [...new Set(doubtful.map(({ reader }) => titleOf(reader)))].toSorted();
}

function titleOf({ owner: { kind, namespace, name } }: Reader): string {
  return `${kind} ${namespace}/${name}`;
}

/** @param gap why some workloads are unknown */
function report(losses: readonly Loss[], doubts: readonly string[], gap?: string): LostAccess {
  const byUser = [...Map.groupBy(losses, ({ who }) => who)].map(
    ([who, some]) =>
      `  ${who}: ${[...new Set(some.map(({ what }) => what))].toSorted().join(', ')}`,
  );
  const findings = (label: string) => [
    ...(byUser.length > 0 ? [label + LOSING, ...byUser.toSorted()] : []),
    ...(doubts.length > 0 ? [label + MAY_LOSE, ...listed(doubts)] : []),
    ...(gap === undefined ? [] : [`${label}${CANNOT_TELL}: ${gap}`]),
  ];
  const isRefused = byUser.length > 0 || gap !== undefined;
  return {
    objections: isRefused ? [{ risk: 'access', lines: [...findings(''), REMEDY] }] : [],
    warnings: findings('Warning: '),
  };
}

const LOSING =
  "These workloads and Secrets would lose paths that they use. Their new pods wouldn't get those secrets, and the Secrets wouldn't be updated:";
const MAY_LOSE =
  'These workloads would lose some access, and may use it, because they have a Vault token or compute a path:';
const CANNOT_TELL = "This run takes access away, and can't tell which workloads would lose it";
const REMEDY =
  'Check that your access file is the latest one, and change these workloads before you take their access away.';
