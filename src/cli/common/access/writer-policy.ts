/** The policy of the cluster's writer. It holds both keys of a namespace's role, and reads the access file's `secrets`. */
import { pathsToRead } from '../../../pod/secrets/read/engine.ts';
import { TRIAL_ROLE } from '../../../shared/wire/role-name.ts';
import { rule, splitKvPath } from './grant-policies.ts';
import { CLOSED_ROLES_MARKS, WRITER_MARK } from './marks.ts';
import { namesInVault } from './plan.ts';
import type { Access } from './policy-matching.ts';
import type { KnownToVault, PolicyPlan } from './policy-plan.ts';
import { creationRule } from './role-creation.ts';
import { pathsOfSecrets } from './secret-sources.ts';

export function writerPolicy(plan: PolicyPlan, known: KnownToVault): string {
  const { pods, ownFolder } = namesInVault(plan.cluster.name);
  const roles = `auth/${pods}/role`;
  const reads = pathsOfSecrets(plan.secrets).flatMap((path) => pathsInVault(plan, known, path));
  return [
    WRITER_MARK,
    ...rightsOnRoles(pods).map(({ path, capabilities }) => rule(path, ...capabilities)),
    "# Create a missing role, in the controllers' shape. The writer can't change a role.",
    creationRule(`${roles}/+`, '"create"', ownFolder),
    CLOSED_ROLES_MARKS.begin,
    ...closedRoles(plan).map((pattern) => rule(`${roles}/${pattern}`, 'deny')),
    CLOSED_ROLES_MARKS.end,
    ...(reads.length > 0 ? ['# Read what "secrets" in the access file names.'] : []),
    ...new Set(reads.map((path) => rule(path, 'read'))),
  ].join('\n');
}

/** What the writer needs to log in with a role, and to notice that the role has got another policy. */
export function rightsOnRoles(mount: string): Access[] {
  return [
    { path: `auth/${mount}/role/+/role-id`, capabilities: ['read'] },
    { path: `auth/${mount}/role/+/secret-id`, capabilities: ['update'] },
    { path: `auth/${mount}/role/+/policies`, capabilities: ['read'] },
  ];
}

/** Patterns for the roles that the writer must neither use nor create. */
export function closedRoles(plan: Pick<PolicyPlan, 'namespace' | 'formerNamespaces'>): string[] {
  const namespaces = ['kube-system', plan.namespace, ...(plan.formerNamespaces ?? [])];
  const patterns = [
    ...namespaces.flatMap((name) => [name, `${name}/*`, `${name}.*`, ...withCapital(name)]),
    'sa_*',
    ...withCapital('sa_'),
    `${TRIAL_ROLE[0]}*`,
  ];
  return [...new Set(patterns)];
}

/**
 * AppRole ignores the case of a role's name, but a policy doesn't: Vault 2.0.1 allows `SA_pay_ledger` although `sa_*` is
 * denied. These patterns cover every other spelling by its first capital letter, as in `S*` and `sA*`. No namespace or
 * group has a capital letter.
 */
function withCapital(name: string): string[] {
  return [...name.matchAll(/[a-z]/g)].map(
    ({ 0: letter, index }) => `${name.slice(0, index)}${letter.toUpperCase()}*`,
  );
}

/** The paths that the writer sends for a path as it is written. */
function pathsInVault(plan: PolicyPlan, { dataPrefix }: KnownToVault, path: string): string[] {
  const { mount } = splitKvPath(plan, path) ?? {};
  if (mount === undefined) return [path];
  const ofFolders = dataPrefix === plan.kv ? 1 : 2;
  const kvVersion = mount === plan.kv ? ofFolders : plan.engines?.[mount];
  const engine = { type: 'kv', namespace: '', mount: `${mount}/`, kvVersion };
  return pathsToRead(path, engine).filter((one) => one !== undefined);
}

/** Returns a source's path as a grant has it, without the `data/` of KV version 2. */
export function shortPath(plan: Pick<PolicyPlan, 'kv' | 'engines'>, path: string): string {
  const inKv = splitKvPath(plan, path);
  if (inKv === undefined || plan.engines?.[inKv.mount] === 1) return path;
  return `${inKv.mount}/${inKv.name.replace(/^data\//, '')}`;
}
