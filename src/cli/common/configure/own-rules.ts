/**
 * Protects the user's own rules in the policies. Of all rules that match a path, Vault applies only the most specific
 * one. So even a rule that only allows can be a limit, and removing it, or moving the paths away from under it, would
 * open something.
 */
import { namespaceOfRole } from '../../../shared/wire/role-name.ts';
import {
  CLOSED_ROLES_MARKS,
  DERIVED_MARKS,
  EARLIER_RULE,
  NO_ROLE_ID_MARK,
  POLICY_MARKER,
  SHARED_MARKS,
} from '../access/marks.ts';
import { noRoleIds } from '../access/policies.ts';
import { withoutParsedValues } from '../access/role-creation.ts';
import { difference } from './change.ts';
import { pathOf, rulesAboveMarker, rulesBetween, rulesIn, textBelowMarker } from './policy-text.ts';
import { Refusal } from './refusal.ts';
import type { Situation } from './situation.ts';

/** @throws Refusal if the policy would lose a rule that may be the user's */
export function refuseLostRules(situation: Situation, name: string, text: string): void {
  const stored = situation.vault.policies.get(name);
  const kept = [
    ...rulesIn(text),
    ...denialsForControllers(situation, stored),
    ...rulesBetween(DERIVED_MARKS, stored),
    ...rulesBetween(CLOSED_ROLES_MARKS, stored),
  ];
  const lost = rulesNotIn(kept, rulesAboveMarker(stored));
  if (lost.length === 0) return;
  const isGenerated = generatedRules(situation, name);
  const foreign = lost.filter((rule) => !isGenerated(rule));
  const own =
    foreign.length > 0 ? foreign : overriding(lost, rulesInForce(situation, name), narrows);
  if (own.length === 0) return;
  throw new Refusal(
    `This run would remove these rules from the policy ${name}:`,
    ...own.map((rule) => `  ${rule}`),
    'Delete them, or move them to the end of the policy, below this line:',
    POLICY_MARKER,
  );
}

/** The generated rules that deny the controllers' namespaces. They go when no controllers are left there. */
function denialsForControllers({ names }: Situation, policy = ''): string[] {
  const afterMarks = policy.split(new RegExp(`^${NO_ROLE_ID_MARK}.*`, 'm')).slice(1);
  return afterMarks.flatMap((text) => {
    const found = rulesIn(text).slice(0, 2);
    const namespace = pathOf(found[0] ?? '').split('/')[3] ?? '';
    const generated = rulesIn(noRoleIds(names.pods, namespace).join('\n'));
    return rulesNotIn(generated, found).length === 0 ? found : [];
  });
}

/** A rule still counts as there if it has only gained limits at its end, or the parsed forms of its values. */
function rulesNotIn(rules: readonly string[], earlier: readonly string[]): string[] {
  const bare = (rule: string) => rule.replace(/[ ,]|\}$/g, '');
  const byPath = Map.groupBy([...rules, ...rules.map(withoutParsedValues)], pathOf);
  return earlier.filter(
    (rule) => !byPath.get(pathOf(rule))?.some((other) => bare(other).startsWith(bare(rule))),
  );
}

/** A rule that allows reading, and has no limit on parameters. */
const READING =
  /^path "[^"]+" ?\{ ?capabilities = \["read"(?:, ?"(?:create|update|patch|delete|list)")*\] ?\}$/;
const LISTING_LEASES =
  /^path "sys\/leases\/lookup\/[^"]*" ?\{ ?capabilities = \["list", ?"sudo"\] ?\}$/;

/** Tells the rules that an earlier run may have written into a policy. */
function generatedRules(
  { plan, names, vault }: Situation,
  name: string,
): (rule: string) => boolean {
  const reads = (isOurs: (path: string) => boolean) => (rule: string) =>
    READING.test(rule) && isOurs(pathOf(rule));
  if (name === names.ownRoleId)
    return reads((path) => path.startsWith(`auth/${names.pods}/role/{`));
  if (name === names.ownFolder) {
    const shared = new Set(rulesBetween(SHARED_MARKS, vault.policies.get(name)).map(pathOf));
    return reads((path) => path.includes('metadata.role_name') || shared.has(path));
  }
  if (name === names.writer) {
    const onRoles = ['+', '+/secret-id'].map((path) => `auth/${names.pods}/role/${path}`);
    return (rule) =>
      READING.test(rule) || (onRoles.includes(pathOf(rule)) && !rule.includes('"deny"'));
  }
  if (name !== names.controllers) return reads(() => true);
  const prefixes = [
    `auth/${names.accounts}/`,
    `auth/${names.pods}/`,
    'sys/mounts',
    `sys/policies/acl/${plan.cluster.name}-`,
  ];
  const isForDoctorOrRollouts = reads(
    (path) => path.includes('/metadata/') || prefixes.some((prefix) => path.startsWith(prefix)),
  );
  // For a KV engine of version 1, the generated rules deny the metadata.
  const isOnMetadata = (rule: string) => pathOf(rule).startsWith(`${plan.kv}/metadata/`);
  const wasVersion1 = !rulesAboveMarker(vault.policies.get(name)).some(
    (rule) => isOnMetadata(rule) && rule.includes('"read"'),
  );
  return (rule) =>
    isForDoctorOrRollouts(rule) || LISTING_LEASES.test(rule) || (wasVersion1 && isOnMetadata(rule));
}

/** A namespace's grants apply together with the rules for its own folder. */
function rulesInForce({ names, vault }: Situation, name: string): string[] {
  const rules = rulesIn(vault.policies.get(name));
  if (!name.startsWith(names.grantsPrefix)) return rules;
  const namespace = name.slice(names.grantsPrefix.length);
  const onFolder = rulesIn(vault.policies.get(names.ownFolder));
  return [...rules, ...onFolder.map((rule) => rule.replace(/\{\{[^{}]*role_name\}\}/g, namespace))];
}

/**
 * A new folder, grant, accessor or version of KV replaces the paths above a marker. Only the user can tell what the
 * rules for the old paths should become. Returns the lines of a message if there are such rules.
 */
export function rulesLeftBehind(situation: Situation, name: string, generated: string): string[] {
  const { names, vault } = situation;
  // The copies of the user's rules follow the user's own edits, so only what comes after them counts.
  const withoutCopies = (policy = '') => policy.split(DERIVED_MARKS.end).at(-1);
  const pathsOf = (rules: string[]) => new Set(rules.map((rule) => `path "${pathOf(rule)}"`));
  const before = pathsOf(rulesAboveMarker(withoutCopies(vault.policies.get(name))));
  const after = pathsOf(rulesIn(withoutCopies(generated)));
  const [gone, come] = [[...before.difference(after)], [...after.difference(before)]];
  if (gone.length === 0 || come.length === 0) return [];
  const leftBehind = policiesUsedWith(situation, name).flatMap((other) => {
    const below = textBelowMarker(vault.policies.get(other));
    // An interrupted run may have added an earlier folder before it came to this policy.
    const own = name === names.ownFolder ? below : below.replace(EARLIER_RULE, '');
    return overriding(rulesIn(own), gone).map((rule) => `  ${other}: ${rule}`);
  });
  if (leftBehind.length === 0) return [];
  return [
    `In the policy ${name}, this run would replace these paths:`,
    ...difference(gone, come),
    'These rules of yours are for the old paths, and may not apply to the new ones:',
    ...leftBehind,
  ];
}

function policiesUsedWith({ names, vault }: Situation, name: string): string[] {
  const { grantsPrefix, ownFolder } = names;
  const withGrants = [...vault.policies.keys()].filter((one) => one.startsWith(grantsPrefix));
  if (name === ownFolder) return [name, ...withGrants];
  if (!name.startsWith(grantsPrefix)) return [name];
  // A service account's role also has the policy of its namespace.
  const ofNamespace = (one: string) =>
    grantsPrefix + namespaceOfRole(one.slice(grantsPrefix.length));
  const together = (one: string) =>
    one === name || one === ofNamespace(name) || ofNamespace(one) === name;
  return [...withGrants.filter(together), ownFolder];
}

interface Pattern {
  readonly rule: string;
  readonly path: string;
  readonly parts: readonly string[];
  /** The number of parts before the first wildcard. */
  readonly fixedParts: number;
}

function patternOf(rule: string): Pattern {
  // A template can be any name, like a +. But Vault fills it in first, so it is not a wildcard for the precedence.
  const path = pathOf(rule)
    .replace(/^\//, '')
    .replace(/\{\{[^{}]*\}\}/g, '?');
  const parts = path.split('/');
  const wildcard = parts.findIndex((part) => /[+*]/.test(part));
  return { rule, path, parts, fixedParts: wildcard === -1 ? Infinity : wildcard };
}

/** Returns those rules that may take precedence over one of the others. */
function overriding(
  rules: readonly string[],
  others: readonly string[],
  matters: (rule: Pattern, other: Pattern) => boolean = () => true,
): string[] {
  const all = others.map(patternOf);
  // Two paths without a wildcard or a template overlap only if they are equal.
  const isPlain = ({ path }: Pattern) => !/[?+*]/.test(path);
  const byPath = Map.groupBy(all, ({ path }) => path);
  const open = all.filter((one) => !isPlain(one));
  return rules.filter((rule) => {
    const one = patternOf(rule);
    const overrides = (other: Pattern) =>
      one.fixedParts >= other.fixedParts && overlap(one.parts, other.parts) && matters(one, other);
    return isPlain(one)
      ? open.some(overrides) || byPath.get(one.path)?.some(overrides)
      : all.some(overrides);
  });
}

function overlap(one: readonly string[], other: readonly string[]): boolean {
  for (const [at, a] of one.entries()) {
    const b = other[at];
    if (b === undefined) break;
    if (a !== b && !partCovers(a, b) && !partCovers(b, a)) return false;
    if (a.endsWith('*') || b.endsWith('*')) return true;
  }
  return one.length === other.length;
}

function partCovers(part: string, name: string): boolean {
  const wildcard = part.search(/[?+*]/);
  return wildcard !== -1 && name.startsWith(part.slice(0, wildcard));
}

/** Whether the wider rule allows more. Vault adds up the capabilities of rules with the same path. */
function narrows(narrow: Pattern, wide: Pattern): boolean {
  const capabilities = /capabilities[^\]]*/.exec(wide.rule)?.[0].match(/"[^"]*"/g) ?? [];
  return (
    narrow.path !== wide.path &&
    capabilities.some((one) => one !== '"deny"' && !narrow.rule.includes(one))
  );
}
