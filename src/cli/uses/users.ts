/** Selects the reads of one path, and groups them by workload. */
import { withoutDataSegment } from '../../pod/secrets/read/denial.ts';
import { isRelative, namesVersion, type SecretRequest } from '../../pod/secrets/read/request.ts';
import type { Owner } from '../../shared/kube/owner.ts';
import { FROM_VAULT_PREFIX } from '../../shared/wire/from-vault.ts';
import type { Pod } from '../../shared/wire/kubernetes.ts';
import { parseVersions } from '../../shared/wire/versions.ts';
import type { Cluster } from '../common/readers/cluster.ts';
import { folderAt, UNKNOWN_VALUE } from '../common/readers/plan-app.ts';
import { findReads, type Read, type Reader } from '../common/readers/reads.ts';
import { type FolderSources, homesOf, UNKNOWN_FOLDER } from './folders.ts';

/** The pods of one workload that use one version of a secret in the same way. */
export interface User extends Owner, Omit<Read, 'request' | 'problem' | 'secretName'> {
  readonly path: string;
  readonly version: number | undefined;
  readonly pods: readonly string[];
  /** When the oldest of the pods started. */
  readonly since: string | undefined;
}

export interface Found {
  readonly users: readonly User[];
  /** The workloads that may use the path too. */
  readonly unresolved: readonly (Owner & { readonly why: string })[];
  /** If pods use a Secret whose name is the wanted path, the paths in Vault that it comes from. */
  readonly pathsOfSecret: readonly string[];
}

interface Match {
  readonly app: Reader;
  readonly use: Omit<User, 'pods' | 'since'>;
}

const NO_FOLDER =
  "no pod shows the namespace's folder in Vault: name it, as in --folder secret/apps. In a group's namespace, start a pod, or get permission to list mutatingadmissionpolicies";

/** @param wanted a path in Vault, or `from-vault.NAME` */
export function findUsers(cluster: Cluster, wanted: string, sources: FolderSources): Found {
  const gaps = new Map<string, Found['unresolved'][number]>();
  const unresolved = ({ owner }: Reader, why: string): never[] => {
    gaps.set(JSON.stringify([owner, why]), { ...owner, why });
    return [];
  };
  const homeOf = homesOf(cluster.apps, sources);
  const isName = wanted.startsWith(FROM_VAULT_PREFIX) && !wanted.includes('/');
  const asPath = isName ? wanted.replace(FROM_VAULT_PREFIX, './') : wanted;
  const match = (app: Reader, { request, problem, secretName, ...how }: Read): Match[] => {
    if (request === undefined) return unresolved(app, problem ?? 'a template computes a path');
    const { path } = request;
    const target = isRelative(asPath)
      ? folderAt(homeOf(app), app.owner.namespace) + asPath.slice(1)
      : asPath;
    if ([path, target].some((one) => one.startsWith(UNKNOWN_FOLDER)))
      return unresolved(app, NO_FOLDER);
    if (path.includes(UNKNOWN_VALUE))
      return unresolved(
        app,
        `the path ${path.replaceAll(UNKNOWN_VALUE, '*')} depends on a variable`,
      );
    // A name stands for one secret, never for a folder. A pod's vault-as-secret can give the name another path.
    const isWanted = isName
      ? secretName === wanted || isSame(path, target)
      : isWithin(path, target);
    if (!isWanted) return [];
    if (problem !== undefined) return unresolved(app, problem);
    return [
      {
        app,
        use: { ...app.owner, path, ...how, version: versionOf(request, app.pod, how.secret) },
      },
    ];
  };
  const all = findReads({ cluster, homeOf, unresolved });
  const matches = all.flatMap(([app, reads]) => reads.flatMap((read) => match(app, read)));
  const pathsOfSecret = all
    .flatMap(([, reads]) => reads.filter(({ secretName }) => secretName === wanted))
    .flatMap(({ request }) => request?.path ?? [])
    .filter((path) => !(path.startsWith(UNKNOWN_FOLDER) || path.includes(UNKNOWN_VALUE)));
  return {
    users: grouped(matches).sort(byOwner),
    unresolved: [...gaps.values()].sort(byOwner),
    pathsOfSecret: [...new Set(pathsOfSecret)].sort(),
  };
}

/** Only Vault knows where a mount ends, so each path counts with and without its first `data/` or `metadata/`. */
function spellings(path: string): string[] {
  const bare = path.replace(/\/$/, '');
  return [
    bare,
    bare.replace(/\/metadata\//, '/'),
    withoutDataSegment(bare).replace(/^([^/]+)\/data$/, '$1'),
  ];
}

function isSame(path: string, other: string): boolean {
  return spellings(path).some((one) => spellings(other).includes(one));
}

function isWithin(path: string, folder: string): boolean {
  return spellings(path).some((one) =>
    spellings(folder).some((outer) => `${one}/`.startsWith(`${outer}/`)),
  );
}

function versionOf(
  request: SecretRequest,
  { status }: Pod,
  realSecret: string | undefined,
): number | undefined {
  if (namesVersion(request)) return Number(new URLSearchParams(request.query).get('version'));
  if (realSecret !== undefined) return undefined;
  return status?.initContainerStatuses
    ?.flatMap(({ state }) => parseVersions(state?.terminated?.message ?? '')?.versions ?? [])
    .find(({ mount, name }) => [mount + name, `${mount}data/${name}`].includes(request.path))
    ?.version;
}

/** A template gets a row only for a use that none of its pods has. */
function grouped(matches: readonly Match[]): User[] {
  // A template shows neither a recorded version nor for certain a sidecar, but it does show a pinned version.
  const asWritten = ({ use: { change, version, ...rest } }: Match) =>
    JSON.stringify([rest, change === 'never' && version]);
  const inPods = new Set(matches.filter(({ app }) => !app.isTemplate).map(asWritten));
  const shown = matches.filter((one) => !(one.app.isTemplate && inPods.has(asWritten(one))));
  return [...Map.groupBy(shown, ({ use }) => JSON.stringify(use)).values()].flatMap((group) => {
    const pods = [...new Set(group.flatMap(({ app }) => (app.isTemplate ? [] : app.pod)))];
    const [since] = pods
      .flatMap(({ status, metadata }) => status?.startTime ?? metadata?.creationTimestamp ?? [])
      .sort();
    const names = pods.flatMap(({ metadata }) => metadata?.name ?? []);
    return group[0] ? { ...group[0].use, pods: names, since } : [];
  });
}

function byOwner(a: Owner, b: Owner): number {
  return a.namespace.localeCompare(b.namespace) || a.name.localeCompare(b.name);
}
