/** The rules for the access file's `secrets`. The writer reads such an entry once for all namespaces, with its own token. */
import {
  isRelative,
  looksLikeAction,
  needsArguments,
  requestFor,
} from '../../../../pod/secrets/read/request.ts';
import { type ConfigPath, type Flaw, safeToQuote } from '../../../../shared/config/problem.ts';
import { accessOf, allPaths, groupOf } from '../../../../shared/wire/access.ts';
import { covers, isGrantable, prefixCovers } from '../../../../shared/wire/grant.ts';
import { partForNamespace } from '../../../../shared/wire/namespace-folder.ts';
import {
  type ClusterSecret,
  type EntrySpec,
  writesTo,
} from '../../../../shared/wire/vault-secret.ts';
import { splitKvPath } from '../grant-policies.ts';
import { accessIn, SHARED_FOLDER } from '../plan.ts';
import { pathsOfEntry, readsOfEntry, type SourceRead } from '../secret-sources.ts';
import { shortPath } from '../writer-policy.ts';
import { isVaultsOwn } from './names.ts';
import type { Contradiction, SetupOptions } from './options.ts';

type Served = Pick<SetupOptions, 'namespace' | 'namespaces' | 'groups'>;

const NAME = /^[a-z0-9](?:[a-z0-9-]*[a-z0-9])?(?:\.[a-z0-9](?:[a-z0-9-]*[a-z0-9])?)*$/;
const DATA_KEY = /^(?!\.\.|\.$)[\w.-]{1,253}$/;
const KEY_SECTIONS = ['keys', 'binaryKeys', 'constants'] as const;
/** The writer's guard denies these. */
export const TOKEN_TYPES = ['kubernetes.io/service-account-token', 'bootstrap.kubernetes.io/token'];

export function* secretProblems(options: SetupOptions): Iterable<Contradiction> {
  const entries = Object.entries(options.secrets ?? {});
  if (entries.length > 0 && !options.realSecrets) {
    const remedy = 'add `real-secrets: true`, or remove `secrets`';
    yield { path: ['secrets'], message: "needs the cluster's writer", remedy };
  }
  const byName = new Map<string, typeof entries>();
  for (const [key, secret] of entries) {
    const at = ['secrets', key];
    const name = secret.name ?? key;
    yield* shapeProblems(key, secret, at);
    yield* sourceProblems(options, key, secret, at);
    for (const [index, pattern] of secret.namespaces.entries()) {
      const flaw = targetFlaw(options, pattern) ?? clash(options, name, pattern, byName.get(name));
      if (flaw) yield { path: [...at, 'namespaces', index], ...flaw };
    }
    byName.getOrInsert(name, []).push([key, secret]);
  }
}

/** `check` applies these to a VaultSecret too. */
export function* shapeProblems(
  key: string,
  secret: EntrySpec,
  at: ConfigPath,
): Iterable<Contradiction> {
  const ofKey = nameFlaw(key);
  if (ofKey) yield { path: at, ...ofKey };
  const ofName = secret.name === undefined ? undefined : nameFlaw(secret.name);
  if (ofName) yield { path: [...at, 'name'], ...ofName };
  if (TOKEN_TYPES.includes(secret.type ?? '')) {
    const message = "is a type for Kubernetes' own tokens, which the writer may not write";
    yield { path: [...at, 'type'], message, remedy: 'remove the type' };
  }
  const keys = KEY_SECTIONS.flatMap((section) =>
    Object.keys(secret[section] ?? {}).map((name) => ({ section, name })),
  );
  if (keys.length === 0 && secret.from === undefined) {
    const remedy = 'add `from: secret/shared/NAME`, or `keys`';
    yield { path: at, message: 'gives the Secret no key', remedy };
  }
  for (const { section, name } of keys.filter((one) => !DATA_KEY.test(one.name))) {
    const remedy = 'write at most 253 letters, digits and _ . -';
    yield { path: [...at, section, name], message: "can't be the key of a Secret", remedy };
  }
}

function nameFlaw(name: string): Flaw | undefined {
  if (name.startsWith('from-vault.'))
    return {
      message: 'is a name under which pods ignore a real Secret',
      remedy: 'leave out from-vault.',
    };
  if (NAME.test(name) && name.length <= 253) return undefined;
  return {
    message: "can't be the name of a Secret",
    remedy: 'write at most 253 lower-case letters, digits, and inner hyphens and dots',
  };
}

function* sourceProblems(
  options: SetupOptions,
  key: string,
  secret: ClusterSecret,
  at: ConfigPath,
): Iterable<Contradiction> {
  const reads = readsOfEntry(key, secret);
  if (reads instanceof Error) {
    const remedy = 'write a path such as secret/shared/mail, PATH#FIELD, or a template';
    yield { path: at, message: `has a mistake in ${reads.message}`, remedy };
    return;
  }
  for (const read of reads) {
    const flaw = readFlaw(options, read);
    if (flaw === undefined) continue;
    const section = Object.hasOwn(secret.keys ?? {}, read.key ?? '') ? 'keys' : 'binaryKeys';
    yield { path: [...at, ...(read.key === undefined ? ['from'] : [section, read.key])], ...flaw };
  }
}

function readFlaw(options: SetupOptions, { path, hasArguments }: SourceRead): Flaw | undefined {
  if (path === undefined) {
    return {
      message: "computes a path, and the writer's policy needs each path itself",
      remedy: 'write the path as text, as in `secret "secret/shared/mail"`',
    };
  }
  const quoted = `"${safeToQuote(path)}"`;
  if (isRelative(path)) {
    return {
      message: `${quoted} is in a namespace's own folder, but this entry is read once for all its namespaces`,
      remedy: 'write the full path, or give each namespace a VaultSecret',
    };
  }
  if (isVaultsOwn(path)) {
    const remedy = 'name a secret in a secrets engine';
    return { message: `${quoted} is a path of Vault itself`, remedy };
  }
  if (hasArguments || (!splitKvPath(options, path) && needsArguments(requestFor(path)))) {
    return {
      message: `${quoted} takes arguments, as for issuing a certificate, and the writer only reads for this entry`,
      remedy: 'give each namespace a VaultSecret, and grant it that path under `write`',
    };
  }
  if (!splitKvPath(options, path) && !path.includes('/data/') && looksLikeAction(path)) {
    return {
      message: `${quoted} creates a credential with a lease, which a Secret would outlast`,
      remedy: 'use a static role, or store the value in a KV secret',
    };
  }
  if (isGrantable(path)) return undefined;
  return {
    message: `${quoted} is not the path of one secret`,
    remedy: 'write the mount and the name, with letters, digits and _ . @ - between the slashes',
  };
}

function servedPatterns({ namespaces = ['*'], groups = [] }: Served): string[] {
  return [...namespaces, ...groups.flatMap((group) => group.namespaces)];
}

function isServed(options: Served, namespace: string): boolean {
  return namespace !== options.namespace && covers(servedPatterns(options), namespace);
}

function meet(one: string, other: string): boolean {
  return prefixCovers(one, other) || prefixCovers(other, one);
}

function targetFlaw(options: Served, pattern: string): Flaw | undefined {
  const mayBeNamed = pattern === 'kube-system' || pattern === options.namespace;
  if (mayBeNamed || servedPatterns(options).some((one) => meet(one, pattern))) return undefined;
  return {
    message: `"${pattern}" ${pattern.endsWith('*') ? 'matches none of' : 'is not among'} the namespaces that are served`,
    remedy: 'correct it, or add it to `namespaces` at the top of the file',
  };
}

/** @param earlier the entries before this one whose Secrets have the same name */
function clash(
  options: Served,
  name: string,
  pattern: string,
  earlier: readonly (readonly [string, ClusterSecret])[] = [],
): Flaw | undefined {
  const reaches = (from: string, namespace: string) =>
    writesTo({ namespaces: [from] }, namespace, isServed(options, namespace));
  const overlaps = (other: string) => {
    if (!pattern.endsWith('*')) return reaches(other, pattern);
    return other.endsWith('*') ? meet(other, pattern) : reaches(pattern, other);
  };
  const [key, other] = earlier.find(([, one]) => one.namespaces.some(overlaps)) ?? [];
  return (
    other && {
      message: `"${pattern}" overlaps "${other.namespaces.find(overlaps)}" of the entry ${safeToQuote(key ?? '')}, which also writes the Secret ${safeToQuote(name)}`,
      remedy: 'remove one of the entries, or change its name or namespaces',
    }
  );
}

/** Like a grant, an entry may hand one team's secret to others. Its author may not know whose secret that is. */
export function secretWarnings(options: SetupOptions): string[] {
  return Object.entries(options.secrets ?? {}).flatMap(([key, secret]) =>
    pathsOfEntry(key, secret).flatMap((written) => {
      const path = shortPath(options, written);
      const others = secret.namespaces.filter((one) => !canRead(options, one, path));
      const owner = others.length > 0 ? ownerOf(options, path) : undefined;
      return owner === undefined
        ? []
        : `secrets.${key} copies ${path} to ${others.join(', ')}, but that secret is ${owner}. Get its owners' consent, or store a secret for everyone in ${options.kv}/${SHARED_FOLDER}/`;
    }),
  );
}

/** Whether all pods of a namespace, or of the namespaces that a pattern matches, may read the path anyway. */
function canRead(options: SetupOptions, namespace: string, path: string): boolean {
  const { folder, read, write } = accessOf(accessIn(options), { namespace });
  return `${path}/`.startsWith(`${folder}/`) || covers([...read, ...write], path);
}

function ownerOf(options: SetupOptions, path: string): string | undefined {
  const access = accessIn(options);
  const grants = access.grants.filter((one) => covers(Object.values(allPaths([one])).flat(), path));
  if (grants.length > 0 && grants.every(({ serviceAccounts }) => serviceAccounts))
    return 'granted only to service accounts';
  const group = access.groups.find(({ folder }) => path.startsWith(`${folder}/`));
  if (group) return `in the folder of the group ${group.name}`;
  const namespace = partForNamespace(access.folder, path) ?? '';
  const isTeam =
    namespace !== SHARED_FOLDER &&
    isServed(options, namespace) &&
    !groupOf(access.groups, namespace);
  const isInFolder = path.startsWith(`${accessOf(access, { namespace }).folder}/`);
  return isTeam && isInFolder ? `in the folder of the namespace ${namespace}` : undefined;
}
