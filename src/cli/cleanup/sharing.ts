/** Decides which policies are a leaving team's, and which give others access to its paths. Nothing here sends a request. */
import { rolePlaceholder } from '../../shared/vault/policy-templates.ts';
import { prefixCovers } from '../../shared/wire/grant.ts';
import { isAssignedRole } from '../../shared/wire/role-name.ts';
import { DERIVED_MARKS, POLICY_MARKER, WRITER_MARK } from '../common/access/marks.ts';
import { FORMS } from '../common/access/options/names.ts';
import {
  type Access,
  capabilitiesOn,
  covers,
  example,
  indexByPath,
  isTemplated,
} from '../common/access/policy-matching.ts';
import { parsePolicy } from '../common/access/policy-parser.ts';
import { type Engines, engineOf } from '../common/configure/engines.ts';
import type { Installation } from './installation.ts';
import type { Entity, LoginRole } from './logins.ts';
import {
  allows,
  namesReaching,
  type OwnPaths,
  splitTemplates,
  valuePath,
  widened,
} from './own-paths.ts';

export interface Policy {
  readonly name: string;
  readonly text: string;
  readonly rules: readonly Access[];
}

export interface Surroundings {
  readonly installation: Installation;
  /** Those of all clusters, including this one. */
  readonly installations: readonly Installation[];
  readonly engines: Engines;
  readonly own: OwnPaths;
  readonly policies: readonly Policy[];
  readonly roles: readonly LoginRole[];
  /** The entities of all other workloads. */
  readonly entities: readonly Entity[];
  /** The policies of the caller's token. */
  readonly callersPolicies: readonly string[];
  /** The values of `--ignore-readers`. */
  readonly ignored: readonly string[];
}

export class Sharing {
  readonly #all: Surroundings;
  readonly #holders = new Map<string, string[]>();
  readonly #rolesByPath: ReadonlyMap<string, LoginRole>;
  readonly #rulesNear: (path: string) => (Access & { readonly policy: string })[];

  constructor(all: Surroundings) {
    this.#all = all;
    this.#rolesByPath = new Map(all.roles.map((role) => [role.path, role]));
    const others = [...all.roles.filter((role) => !this.isTeamsRole(role)), ...all.entities];
    for (const { path, policies } of others)
      for (const name of new Set(policies)) this.#holders.getOrInsert(name, []).push(path);
    for (const name of all.ignored) this.#holders.delete(name);
    const rules = all.policies
      .filter((policy) => !all.ignored.includes(policy.name))
      .filter((policy) => !this.isTeamsPolicy(policy) || this.#holders.has(policy.name))
      .flatMap((policy) =>
        this.#rulesForWorkloads(policy).map((rule) => ({ ...rule, policy: policy.name })),
      );
    this.#rulesNear = indexByPath(rules, ({ path }) => widened(splitTemplates(path).pattern));
  }

  isTeamsRole({ mount, name }: LoginRole): boolean {
    const { installation, own } = this.#all;
    if (mount === installation.accounts) return isAssignedRole(name) && own.ownsRole(name);
    return mount === installation.pods && own.ownsRole(name);
  }

  /** A policy that only denies is not the team's, because deleting it would open the next team's folder. */
  isTeamsPolicy(policy: Policy): boolean {
    const { own } = this.#all;
    if (this.isGenerated(policy)) return this.#isNamedAfterTeam(policy);
    const isLimited = policy.rules.every((rule) => !isTemplated(rule) && own.includes(rule.path));
    return policy.name !== 'default' && isLimited && policy.rules.some(allows);
  }

  /** Whether `apply` or Terraform writes the policy, for any cluster. */
  isGenerated({ name, text }: Policy): boolean {
    if (text.includes(WRITER_MARK)) return true;
    return this.#all.installations.some(
      ({ ownFolder, ownRoleId, controllers, grantsPrefix, roleIdPrefix }) =>
        [ownFolder, ownRoleId, controllers].includes(name) ||
        [grantsPrefix, roleIdPrefix].some((prefix) => name.startsWith(prefix)),
    );
  }

  /** The paths that the access file gave one of the team's roles when it was last applied. */
  grantsIn(policy: Policy): string[] {
    const { installation, own, engines } = this.#all;
    if (!policy.name.startsWith(installation.grantsPrefix)) return [];
    // Terraform's policies have no marker. A service account's policy also repeats the user's rules, and its namespace's paths.
    const [generated = ''] = policy.text.split(POLICY_MARKER);
    const afterCopies = generated.split(DERIVED_MARKS.end).at(-1) ?? '';
    const repeated = own.patterns.flatMap((pattern) => own.filledIn(pattern));
    return parsePolicy(afterCopies)
      .filter((rule) => allows(rule) && !repeated.includes(valuePath(engines, rule.path)))
      .map(({ path }) => path);
  }

  /** The rules of someone else's policy that single out the team's paths, and so would reach the next team's too. */
  rulesOnTeam({ name, rules }: Policy): string[] {
    const { installations, own } = this.#all;
    // The controllers' rules cover only metadata.
    if (installations.some(({ controllers }) => name === controllers)) return [];
    return rules.filter((rule) => allows(rule) && own.includes(rule.path)).map(({ path }) => path);
  }

  /** The roles and entities of other workloads that have a policy. */
  holdersOf({ name }: Policy): string[] {
    return this.#holders.get(name) ?? [];
  }

  /** The policies with which others read what a hand-written policy manages. Someone has to go on managing that. */
  readersOfPathsIn(policy: Policy): string[] {
    if (this.isGenerated(policy) || this.#all.ignored.includes(policy.name)) return [];
    const paths = policy.rules.map(({ path }) => example(valuePath(this.#all.engines, path)));
    return [...new Set(paths.flatMap((path) => this.readersOf(path)))];
  }

  /** The policies with which others can read a secret or use a database role. */
  readersOf(path: string): string[] {
    const { mount, kvVersion } = engineOf(this.#all.engines, path) ?? {};
    // Another cluster's policy may be from before the engine's upgrade.
    const forms = kvVersion === 2 ? [path, path.replace(`${mount}/data/`, `${mount}/`)] : [path];
    const readers = forms.flatMap((form) =>
      [...Map.groupBy(this.#rulesNear(form), ({ policy }) => policy)]
        .filter(([, rules]) => this.#letOthersRead(rules, form))
        .map(([policy]) => policy),
    );
    return [...new Set(readers)].sort();
  }

  #isNamedAfterTeam({ name }: Policy): boolean {
    const { installation, own } = this.#all;
    return [installation.grantsPrefix, installation.roleIdPrefix].some(
      (prefix) => name.startsWith(prefix) && own.ownsRole(name.slice(prefix.length)),
    );
  }

  /** Administrators can read everything, so their wide rules would make every secret look shared. */
  #rulesForWorkloads(policy: Policy): readonly Access[] {
    const { own, callersPolicies } = this.#all;
    const writesPolicies = capabilitiesOn(policy.rules, example('sys/policies/acl/*')).includes(
      'update',
    );
    const isCallers = policy.name !== 'default' && callersPolicies.includes(policy.name);
    const isForAdministrators = (writesPolicies || isCallers) && !this.#holders.has(policy.name);
    return isForAdministrators
      ? policy.rules.filter(({ path }) => own.includes(path))
      : policy.rules;
  }

  #letOthersRead(rules: readonly Access[], path: string): boolean {
    const concrete = rules.filter((rule) => !isTemplated(rule));
    if (capabilitiesOn(concrete, path).includes('read')) return true;
    return rules
      .filter((rule) => isTemplated(rule) && allows(rule) && rule.capabilities.includes('read'))
      .some((rule) => this.#reachesForOthers(rule, path));
  }

  #reachesForOthers(rule: Access, path: string): boolean {
    const { installation, installations, own } = this.#all;
    const { templates, pattern } = splitTemplates(rule.path);
    if (templates.length > 1) return covers(widened(pattern), path);
    const names = namesReaching(pattern, path);
    const cluster = installations.find((one) => rolePlaceholder(one.podsAccessor) === templates[0]);
    // Only Vault knows the values of any other template.
    if (cluster === undefined) return names.length > 0;
    return names
      .filter((role) => cluster.name !== installation.name || !own.ownsRole(role))
      .some((role) => this.#mayHaveRole(cluster, role));
  }

  /** The controllers create a namespace's role for its first pod, so a missing role proves nothing. */
  #mayHaveRole({ pods, accounts }: Installation, role: string): boolean {
    if (this.#rolesByPath.has(`auth/${pods}/role/${role}`)) return true;
    const listed = this.#rolesByPath.get(`auth/${accounts}/role/role-id`)?.namespaces ?? [];
    const isServed = listed.length === 0 || listed.some((pattern) => prefixCovers(pattern, role));
    return FORMS.label.test(role) && isServed;
  }
}
