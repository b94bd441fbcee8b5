/** The rules that concern several options at once. Each value but the registry is already valid by itself. */
import { PLACEHOLDER } from '../../../../shared/base/placeholder.ts';
import { type ConfigPath, type Flaw, safeToQuote } from '../../../../shared/config/problem.ts';
import {
  EVERY_NAMESPACE,
  type Grant,
  groupOf,
  isForEveryNamespace,
  type Paths,
} from '../../../../shared/wire/access.ts';
import { prefixCovers } from '../../../../shared/wire/grant.ts';
import { hasPlaceholder, namespaceFolder } from '../../../../shared/wire/namespace-folder.ts';
import { splitKvPath } from '../grant-policies.ts';
import { groupProblems } from './group-rules.ts';
import { FORMS, isVaultsOwn } from './names.ts';
import type { Contradiction, SetupOptions } from './options.ts';
import { secretProblems, secretWarnings } from './secret-rules.ts';

/** What decides how a granted path is read. */
type PathOptions = Pick<
  SetupOptions,
  'kv' | 'folder' | 'namespaces' | 'engines' | 'grants' | 'groups'
>;

/** Only grants may add more names and paths than this, as long as all fit into `MAX_KILOBYTES`. */
const MAX_ENTRIES = 2_000;
/** Names and paths are copied into the controllers' ConfigMap and policy. Kubernetes and Vault's Raft storage take 1 MiB. */
const MAX_KILOBYTES = 900;
/** The rest of a path's rule in that policy. */
const BYTES_AROUND_ENTRY = 55;
/** A grant becomes one rule for each of its namespaces and paths. */
const MAX_RULES = 10_000;
/** The admission policies hold these, and the API server accepts no expression of over 100,000 characters. */
const MAX_GROUP_PATTERNS = 200;
const MAX_SERVICE_ACCOUNTS = 1_000;

export function contradictions(options: SetupOptions): Contradiction[] {
  const tooMany = sizeProblem(options);
  if (tooMany !== undefined) return [tooMany];
  return [
    ...registryProblems(options),
    ...folderProblems(options),
    ...engineProblems(options),
    ...databaseProblems(options),
    ...(options.grants ?? []).flatMap((grant, index) => [
      ...grantProblems(options, grant, ['grants', index]),
    ]),
    ...(options.groups ?? []).flatMap((group, index) => [
      ...groupProblems(options, group, index),
      ...pathProblems(options, group, ['groups', index]),
    ]),
    ...secretProblems(options),
  ];
}

function sizeProblem(options: SetupOptions): Contradiction | undefined {
  const { namespaces = [], engines = {}, grants = [], groups = [] } = options;
  let entries = namespaces.length + Object.keys(engines).length;
  let bytes = bytesOf(namespaces);
  let rules = 0;
  const tooLarge = (path: ConfigPath, message: string) => ({
    path,
    message,
    remedy:
      'use patterns in `namespaces`, and grant a folder with /* if its namespaces should have read access to all of it',
  });
  const tooManyEntries = `brings the names and paths to more than ${MAX_ENTRIES}`;
  if (entries > MAX_ENTRIES) {
    return tooLarge(
      [namespaces.length > MAX_ENTRIES / 2 ? 'namespaces' : 'engines'],
      tooManyEntries,
    );
  }
  const patterns = groups.flatMap(({ namespaces }) => namespaces).length;
  const accounts = grants.reduce(
    (sum, { namespaces, serviceAccounts = [] }) => sum + namespaces.length * serviceAccounts.length,
    0,
  );
  if (patterns > MAX_GROUP_PATTERNS) {
    return tooLarge(['groups'], `has more than ${MAX_GROUP_PATTERNS} names and patterns`);
  }
  if (accounts > MAX_SERVICE_ACCOUNTS) {
    return tooLarge(['grants'], `names more than ${MAX_SERVICE_ACCOUNTS} service accounts`);
  }
  const all = [
    ...grants.map((one, index) => ({
      ...one,
      key: 'grants',
      index,
      policies: one.namespaces.length * (one.serviceAccounts?.length ?? 1),
    })),
    ...groups.map((one, index) => ({ ...one, key: 'groups', index, policies: 1 })),
  ];
  for (const { namespaces, read, write, key, index, policies } of all) {
    const paths = read.length + write.length;
    entries += namespaces.length + paths;
    rules += policies * paths;
    bytes += bytesOf([...namespaces, ...read, ...write]);
    if (entries > MAX_ENTRIES && bytes > MAX_KILOBYTES * 1_000) {
      return tooLarge([key, index], `brings the grants to more than ${MAX_KILOBYTES} kB`);
    }
    if (rules > MAX_RULES) {
      return tooLarge([key, index], `brings the policies to more than ${MAX_RULES} rules`);
    }
  }
  return undefined;
}

function bytesOf(entries: readonly string[]): number {
  return entries.reduce((sum, entry) => sum + entry.length + BYTES_AROUND_ENTRY, 0);
}

function* registryProblems({ registry }: SetupOptions): Iterable<Contradiction> {
  if (!registry || FORMS.registry.test(registry)) return;
  // The password of a login can look like a placeholder.
  if (PLACEHOLDER.test(registry) && !registry.includes('@')) return;
  yield {
    path: ['registry'],
    message: "cannot begin an image's name",
    remedy:
      'write a host and a lower-case path, without a login or a tag, such as registry.example/team',
  };
}

function* folderProblems({ kv, folder, namespaces }: SetupOptions): Iterable<Contradiction> {
  if (!hasPlaceholder(folder) || namespaces !== undefined) return;
  yield {
    path: ['folder'],
    message: `has a placeholder, so anyone who creates a namespace "prod" could read ${kv}/${namespaceFolder(folder, 'prod')}`,
    remedy:
      'list the namespaces that get a role, with --namespaces shop,billing or, in the file, `namespaces: [shop, billing]`',
  };
}

function* engineProblems({ kv, engines = {} }: SetupOptions): Iterable<Contradiction> {
  const earlier = [kv];
  for (const mount of Object.keys(engines)) {
    const path = ['engines', mount];
    const other = earlier.find((one) => isBelow(mount, one) || isBelow(one, mount));
    if (!FORMS.mount.test(mount) || isVaultsOwn(mount)) {
      const remedy = 'write the mount without slashes at its ends, as in `teams/kv: 2`';
      yield { path, message: 'is not the mount of a KV engine', remedy };
    } else if (other !== undefined) {
      const message = `overlaps the engine ${other}, and Vault has no mount inside another`;
      yield {
        path,
        message,
        remedy: 'write the mounts as `vault secrets list` shows them, also in `kv`',
      };
    } else earlier.push(mount);
  }
}

/** In a KV engine, the rules for `creds/NAMESPACE.*` would open stored secrets. Only Vault knows the unlisted engines. */
function* databaseProblems(options: SetupOptions): Iterable<Contradiction> {
  const { kv, engines = {}, databaseRoles = [] } = options;
  const remedy =
    'write the mount of a database secrets engine as `vault secrets list` shows it, such as `database`';
  for (const [index, mount] of databaseRoles.entries()) {
    const path = ['database-roles', index];
    const kvEngine = [kv, ...Object.keys(engines)].find(
      (one) => one === mount || isBelow(mount, one) || isBelow(one, mount),
    );
    if (isVaultsOwn(mount)) {
      yield { path, message: `"${mount}" is a path of Vault itself`, remedy };
    } else if (kvEngine !== undefined) {
      const relation = kvEngine === mount ? 'is a KV engine' : `overlaps the KV engine ${kvEngine}`;
      yield { path, message: `"${mount}" ${relation}`, remedy };
    }
  }
}

function isBelow(path: string, folder: string): boolean {
  return path.startsWith(`${folder}/`);
}

function* grantProblems(
  options: SetupOptions,
  grant: Grant,
  at: ConfigPath,
): Iterable<Contradiction> {
  if (grant.read.length + grant.write.length === 0) {
    const remedy = 'add `read: [secret/shared/mail]`, or remove the grant';
    yield { path: at, message: 'grants no path', remedy };
  }
  for (const [index, name] of grant.namespaces.entries()) {
    const flaw = name === EVERY_NAMESPACE ? undefined : namespaceFlaw(options, name);
    if (flaw !== undefined) yield { path: [...at, 'namespaces', index], ...flaw };
  }
  if (isForEveryNamespace(grant) && grant.serviceAccounts) {
    yield {
      path: [...at, 'service-accounts'],
      message: "can't be combined with '*', because each service account gets a role of its own",
      remedy: 'list the namespaces of these service accounts',
    };
  } else if (isForEveryNamespace(grant) && grant.namespaces.length > 1) {
    yield {
      path: [...at, 'namespaces'],
      message: "has names beside '*', which already includes them",
      remedy: "keep either the names or '*'",
    };
  }
  yield* pathProblems(options, grant, at);
}

function* pathProblems(
  options: SetupOptions,
  paths: Paths,
  at: ConfigPath,
): Iterable<Contradiction> {
  for (const access of ['read', 'write'] as const) {
    for (const [index, path] of paths[access].entries()) {
      const flaw = pathFlaw(options, path, access);
      if (flaw === undefined) continue;
      const message = `"${safeToQuote(path)}" ${flaw.message}`;
      yield { path: [...at, access, index], message, remedy: flaw.remedy };
    }
  }
}

export function namespaceFlaw(
  {
    namespace,
    namespaces = ['*'],
    groups = [],
  }: Pick<SetupOptions, 'namespace' | 'namespaces' | 'groups'>,
  name: string,
): Flaw | undefined {
  if (name === namespace) {
    return {
      message: `"${name}" is the controllers' namespace, which gets no role`,
      remedy: 'run the app in another namespace',
    };
  }
  const group = groupOf(groups, name);
  if (group !== undefined) {
    return {
      message: `"${name}" belongs to the group ${group.name}, whose namespaces all share one role`,
      remedy: `add the paths to that group if all of its namespaces may use them, or else take ${name} out of the group`,
    };
  }
  if (namespaces.some((one) => prefixCovers(one, name))) return undefined;
  return {
    message: `"${name}" is not among the namespaces that get a role`,
    remedy:
      'add it to `namespaces` at the top of the file, or to --namespaces if you pass that flag',
  };
}

export function pathFlaw(
  options: PathOptions,
  path: string,
  access: 'read' | 'write',
): Flaw | undefined {
  const { kv, engines = {} } = options;
  const covered = [kv, ...Object.keys(engines)].find(
    (mount) => mount === path || (path.endsWith('/*') && isBelow(mount, path.slice(0, -2))),
  );
  if (covered !== undefined) {
    const message =
      covered === path ? 'is a KV engine, not a secret' : `has a wildcard in the mount ${covered}`;
    return { message, remedy: `write \`${covered}/NAME\`, or \`${covered}/FOLDER/*\`` };
  }
  const inKv = splitKvPath(options, path);
  // Only Vault knows the other engines. `apply` asks it, and the Terraform file stops if this one is a KV engine.
  if (inKv === undefined) return undefined;
  const { mount, name } = inKv;
  if (access === 'write') {
    return {
      message: `is in the KV engine ${mount}, where pods may only read`,
      remedy: 'move it to `read`',
    };
  }
  const [, prefix, rest] = /^(data|metadata)\/(.+)/.exec(name) ?? [];
  // In version 1, these are ordinary folders.
  if (prefix === undefined || engines[mount] === 1) return undefined;
  if (FULL_NAME.test(name) || isInListedFolder(options, path)) return undefined;
  return {
    message: `has ${prefix}/ after the mount, which setup adds by itself`,
    remedy: `write \`${safeToQuote(`${mount}/${rest}`)}\`, or \`${safeToQuote(`${mount}/data/${name}`)}\` if the folder is really called ${prefix}`,
  };
}

function isInListedFolder({ kv, folder, namespaces = [] }: PathOptions, path: string): boolean {
  return namespaces.some((name) => isBelow(path, `${kv}/${namespaceFolder(folder, name)}`));
}

/** A folder that is called `data` or `metadata` can be written as a pod writes it, after the `data/` of KV version 2. */
const FULL_NAME = /^data\/(?=(?:data|metadata)\/)/;

/** Rewrites such paths into the form of all others, which is that of `vault kv get`. */
export function withShortPaths<Options extends PathOptions>(options: Options): Options {
  const shorten = (path: string) => {
    const inKv = splitKvPath(options, path);
    if (inKv === undefined || options.engines?.[inKv.mount] === 1) return path;
    return `${inKv.mount}/${inKv.name.replace(FULL_NAME, '')}`;
  };
  const shortened = <Entry extends Paths>(one: Entry) => ({ ...one, read: one.read.map(shorten) });
  const [grants, groups] = [options.grants?.map(shortened), options.groups?.map(shortened)];
  return { ...options, ...(grants && { grants }), ...(groups && { groups }) };
}

/** Options that are valid, and probably not what was meant. */
export function optionWarnings(options: SetupOptions): string[] {
  const { kv, folder, namespaces = [] } = options;
  const result = `so the namespace shop will read ${kv}/${namespaceFolder(folder, 'shop')}/, as vault kv get writes it`;
  const prefix = [kv, 'data'].find((one) => isBelow(`${folder}/`, one));
  const isOpen = hasPlaceholder(folder) && namespaces.includes('*');
  return [
    prefix !== undefined &&
      `the folder begins with ${prefix}/, ${result}. If you don't mean that, leave ${prefix}/ out`,
    folder.split('/').includes('NAMESPACE') &&
      `NAMESPACE is not a placeholder, ${result}. If you don't mean that, write {namespace}`,
    isOpen &&
      `every namespace gets a role, so anyone who creates a namespace "prod" can read ${kv}/${namespaceFolder(folder, 'prod')}. List the namespaces instead of *`,
    ...secretWarnings(options),
  ].filter((warning) => warning !== false);
}
