/** The two policies that all namespaces share: whether they give each namespace what is its own, and nothing more. */

import { advise, type Remedy } from '../../../shared/base/advice.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import { EVERY_NAMESPACE, isForEveryNamespace } from '../../../shared/wire/access.ts';
import { restoreDatabaseRoles, setUpAgain } from '../../../shared/wire/setup-remedy.ts';
import {
  type GrantedPath,
  ownFolderPaths,
  withCapabilities,
} from '../../common/access/grant-policies.ts';
import { EARLIER_MARK, EARLIER_RULES } from '../../common/access/marks.ts';
import {
  type Access,
  ANY_NAME,
  type Client,
  foreignAccessor,
  isTemplated,
  permits,
  rulesFor,
} from '../../common/access/policy-matching.ts';
import { parsePolicy } from '../../common/access/policy-parser.ts';
import { about, type Finding } from '../finding.ts';
import { asRules, deniedPaths, permittedBy } from './coverage.ts';
import {
  describeEngine,
  type Engines,
  engineOf,
  policyPathsOf,
  whyNoEngineServes,
} from './engines.ts';
import { firstOf, type NamespaceRoleSettings } from './vault-settings.ts';

export interface SharedPolicy {
  /** Sanitized. */
  readonly name: string;
  /** The policy's text, with its comments. */
  readonly source: string;
  readonly rules: readonly Access[];
  /** The template for a client's name, with the accessor that its mount has today. */
  readonly placeholder: string;
  /** What the policy should give, for messages. */
  readonly purpose: string;
}

/** The policy with which a service account token fetches a role_id. */
export function checkRoleIdPolicy(
  policy: SharedPolicy,
  roles: NamespaceRoleSettings,
  engines: Engines,
): Finding[] {
  const ownPaths = (name: string) => [[`auth/${roles.mount}/role/${name}/role-id`]];
  const advice = () => 'remove the rule: a service account token alone is enough to use it';
  const isOwn = (rule: Access) =>
    isTemplated(rule) && rule.path.startsWith(`auth/${roles.mount}/role/`);
  return check(policy, roles, engines, { ownPaths, isOwn, advice, remedy: setUpAgain(roles) });
}

/**
 * The policy of every namespace's role.
 * @param databaseMounts `rollouts.leaseMounts`, which the access file's `database-roles` sets
 */
export function checkFolderPolicy(
  policy: SharedPolicy,
  roles: NamespaceRoleSettings,
  engines: Engines,
  databaseMounts: readonly string[],
): Finding[] {
  const { folder } = roles;
  const engine = engineOf(engines, folder);
  const cause = describeEngine(engines, folder);
  if (engine === undefined && engines.isComplete) {
    const reason = `it has no rule that gives ${policy.purpose}: ${cause}`;
    const remedy = advise`correct namespaceRoles.folder, or enable a KV engine there and ${setUpAgain(roles)}`;
    return [about('namespace-roles.policy', policy.name).failed(reason, remedy)];
  }
  const ownPaths = (name: string) =>
    ownFolderPaths(folder, name).map((path) => policyPathsOf(engines, path));
  const advice = (rule: Access) => adviseGrant(rule, roles, engines);
  const kv = sanitize(engine?.mount.slice(0, -1) ?? '');
  const version = roles.managedBy === 'terraform' ? `, engines: {${kv}: ${engine?.kvVersion}}` : '';
  const settings = `kv: ${kv}, folder: '${folder.slice(engine?.mount.length)}'${version}`;
  const remedy = cause
    ? advise`${setUpAgain(roles, { needsFile: true })}. The access file needs ${settings}`
    : setUpAgain(roles);
  // These rules have a check of their own, with a better remedy for a missing engine.
  const ofDatabases = databaseMounts.flatMap((mount) =>
    databasePaths(mount, `${policy.placeholder}.*`),
  );
  const others = {
    ...policy,
    rules: policy.rules.filter(({ path }) => !ofDatabases.includes(path)),
  };
  const forEveryone = withCapabilities(roles.grants.filter(isForEveryNamespace), []);
  const isForEveryone = permittedBy(asRules(engines, forEveryone));
  const isOwn = (rule: Access) => isTemplated(rule) || isForEveryone(rule);
  return [
    ...check(others, roles, engines, { ownPaths, isOwn, advice, cause, remedy }),
    ...checkGrantsOfEveryNamespace(policy, roles, engines, forEveryone),
    ...checkEarlierFolders(policy, engines, ownPaths),
    ...databaseMounts.map((mount) => checkDatabaseRoles(policy, roles, engines, mount)),
  ];
}

function checkGrantsOfEveryNamespace(
  { name, rules, placeholder }: SharedPolicy,
  roles: NamespaceRoleSettings,
  engines: Engines,
  granted: readonly GrantedPath[],
): Finding[] {
  if (granted.length === 0) return [];
  const it = about('namespace-roles.grants', EVERY_NAMESPACE);
  const denied = deniedPaths(engines, granted, rulesFor({ placeholder, name: 'NAMESPACE' }, rules));
  if (denied.length === 0) return [it.ok(`the policy ${name} has the grants of every namespace`)];
  const reason = `the policy ${name} doesn't allow ${firstOf(denied)}, which every namespace is granted`;
  return [it.failed(reason, setUpAgain(roles))];
}

function databasePaths(mount: string, role: string): string[] {
  return ['creds', 'static-creds'].map((kind) => `${mount}/${kind}/${role}`);
}

function checkDatabaseRoles(
  { name, rules, placeholder }: SharedPolicy,
  roles: NamespaceRoleSettings,
  engines: Engines,
  mount: string,
): Finding {
  const it = about('namespace-roles.database-roles', mount);
  if (whyNoEngineServes(engines, `${mount}/creds/*`) !== undefined) {
    const remedy = advise`enable a database secrets engine there, or correct database-roles in access.yaml and ${setUpAgain(roles, { needsFile: true })}`;
    return it.warning('Vault has no database secrets engine at this path', remedy);
  }
  const resolved = rulesFor({ placeholder, name: 'NAMESPACE' }, rules);
  const denied = databasePaths(mount, 'NAMESPACE.APP').filter(
    (path) => !permits(resolved, { path, capabilities: ['read'] }),
  );
  if (denied.length === 0) return it.ok("the pods' policy has rules for the roles NAMESPACE.*");
  // This is no failure, because an installation may list the mount only for its roles for one app.
  const reason = `the policy ${name} has no rule that lets a namespace read ${denied.join(' or ')}`;
  return it.warning(
    reason,
    restoreDatabaseRoles(mount, roles, 'replace rollouts.leaseMounts with rollouts.paths'),
  );
}

/** After a change of the folder, the policy keeps the old rules for running pods, each below a comment. */
function checkEarlierFolders(
  { name, source, rules, placeholder }: SharedPolicy,
  engines: Engines,
  ownPaths: Expectation['ownPaths'],
): Finding[] {
  const client = { placeholder, name: 'NAMESPACE' };
  const [, ...afterMarks] = source.split(`\n${EARLIER_MARK}`);
  const kept = afterMarks.flatMap((rest) => parsePolicy(`#${rest}`).slice(0, 1));
  const current = ownPaths(client.name).flat();
  const open = rulesFor(client, kept.filter(isTemplated))
    .map(({ path }) => path)
    .filter((path) => !current.includes(path) && !whyNoEngineServes(engines, path))
    .filter((path) => permits(rulesFor(client, rules), { path, capabilities: ['read'] }));
  if (open.length === 0) return [];
  return [
    about('namespace-roles.earlier-folder', name).warning(
      `each namespace can still read an earlier folder, which another cluster may use: ${firstOf(open.map((path) => sanitize(path)))}`,
      `when no pod needs it any more, close it: vault policy read ${name} | sed -E '${EARLIER_RULES}d' | vault policy write ${name} -`,
    ),
  ];
}

interface Expectation {
  /** The paths that a client must be able to read, each in all the forms that it may have in a policy. */
  readonly ownPaths: (name: string) => string[][];
  /** Whether a rule belongs in this policy: it gives each namespace something of its own, or what all are granted. */
  readonly isOwn: (rule: Access) => boolean;
  /** What to do about any other rule. */
  readonly advice: (rule: Access) => Remedy;
  /** A fact that may explain a missing rule. */
  readonly cause?: string | undefined;
  /** What to do about a missing rule. */
  readonly remedy: Remedy;
}

function check(
  policy: SharedPolicy,
  roles: NamespaceRoleSettings,
  engines: Engines,
  { ownPaths, isOwn, advice, cause, remedy }: Expectation,
): Finding[] {
  const { name, rules, placeholder, purpose } = policy;
  const it = about('namespace-roles.policy', name);
  const shared = about('namespace-roles.shared', name);
  const client = { placeholder, name: 'one-namespace' };
  const resolved = rulesFor(client, rules);
  const canRead = (forms: string[]) =>
    forms.some((path) => permits(resolved, { path, capabilities: ['read'] }));
  const deadRules = describeDeadRules(rules, client, engines);
  const findings = rules
    .filter((rule) => givesAccess(rule) && !isOwn(rule) && !whyNoEngineServes(engines, rule.path))
    .map((rule) => shared.warning(`every namespace gets ${describeRule(rule)}`, advice(rule)));
  const [reached] = [`${client.name}-eu`, ANY_NAME].flatMap(ownPaths).filter(canRead);
  if (findings.length === 0 && reached !== undefined) {
    const reason = `the namespace ${client.name} could read ${sanitize(reached[0] ?? '')}, which belongs to another namespace`;
    findings.push(shared.warning(reason, 'put a slash or a dot between each template and the *'));
  }
  if (!ownPaths(client.name).every(canRead)) {
    const causes = [cause, deadRules].filter(Boolean).join('; ');
    const reason = `it has no rule that gives ${purpose}${causes && `: ${causes}`}`;
    return [it.failed(reason, remedy), ...findings];
  }
  if (deadRules !== undefined) {
    const byHand = advise`correct or remove each rule that you have added, and for the others, ${setUpAgain(roles)}`;
    findings.push(about('namespace-roles.rules', name).warning(deadRules, byHand));
  }
  return [it.ok(`it has the rules that give ${purpose}`), ...findings];
}

/** Names the rules that can't match any request of the client, and says why. Undefined if there are none. */
export function describeDeadRules(
  rules: readonly Access[],
  client: Client,
  engines: Engines,
): string | undefined {
  const dead = rules.flatMap((rule) => {
    const accessor = foreignAccessor(rule, client);
    const why =
      accessor === undefined
        ? whyNoEngineServes(engines, rule.path)
        : `${sanitize(accessor)} is not the accessor that the auth mount has today`;
    return why === undefined ? [] : [`${sanitize(rule.path)} (${why})`];
  });
  return dead.length === 0 ? undefined : `these rules can't match: ${firstOf(dead)}`;
}

export function describeRule({ path, capabilities }: Access): string {
  return sanitize(`${capabilities.join(' and ')} on ${path}`);
}

/** Paths at which a token deals only with itself, its leases and its cubbyhole. Most are in Vault's default policy. */
const ABOUT_ITSELF =
  /^(?:auth\/token\/\w+-self$|sys\/(?:capabilities-self$|leases\/(?:lookup|renew|revoke)$|internal\/ui\/mounts|wrapping\/)|cubbyhole\/)/;

function givesAccess({ path, capabilities }: Access): boolean {
  const allowsAnything = capabilities.length > 0 && !capabilities.includes('deny');
  return allowsAnything && !ABOUT_ITSELF.test(path);
}

function adviseGrant(rule: Access, roles: NamespaceRoleSettings, engines: Engines): Remedy {
  const grant = asGrant(rule, engines);
  if (grant === undefined) {
    return 'no grant can give this. Move the rule to the policy of a role for one app: docs/how-to/named-approles.md#a-role-for-one-app';
  }
  return advise`add this to the grants in the access file, with the namespaces that need it, and service-accounts if only some of their pods do: { namespaces: [NAMESPACE], ${grant} }. Then ${setUpAgain(roles, { needsFile: true })}, restart their pods, and remove the rule`;
}

/** The part of a grant that gives what the rule gives. A grant can't write to KV, nor have a wildcard but a final `/*`. */
function asGrant({ path, capabilities }: Access, engines: Engines): string | undefined {
  const { mount = '', kvVersion } = engineOf(engines, path) ?? {};
  const writes = capabilities.some((one) => one === 'update' || one === 'create');
  if (/^(?:sys|auth|identity)\/|\+|(?<!\/)\*|\*./.test(path)) return undefined;
  if (writes ? kvVersion !== undefined : !capabilities.includes('read')) return undefined;
  if (kvVersion === 2 && !path.startsWith(`${mount}data/`)) return undefined;
  const written = kvVersion === 2 ? mount + path.slice(`${mount}data/`.length) : path;
  return `${writes ? 'write' : 'read'}: ['${sanitize(written)}']`;
}
