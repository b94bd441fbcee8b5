/** Puts into words what a new team would inherit, and what to do about it. */
import { sanitize } from '../../shared/base/sanitize.ts';
import { ownerOfRole } from '../../shared/wire/role-name.ts';
import { type Inheritance, type Item, isShared, type Rules } from './inheritance.ts';
import { counted, namespacesOf, summary, table } from './report.ts';

export const KINDS = {
  'jwt-role': { one: 'JWT role', many: 'JWT roles', effect: '' },
  policy: { one: 'policy', many: 'policies', effect: '' },
  'database-role': {
    one: 'database role',
    many: 'database roles',
    effect:
      ' This drops the users of dynamic roles. The user of a static role stays in the database.',
  },
  secret: { one: 'secret', many: 'secrets', effect: ' All versions are destroyed permanently.' },
} as const;

const MAX_NAMES_SHOWN = 5;
const MAX_GAPS_SHOWN = 10;
/** Two long paths must not look the same in a list of what gets destroyed. */
const MAX_PATH_LENGTH = 2_000;

export function countOf(kind: Item['kind'], items: readonly Item[]): string {
  return counted(items, KINDS[kind].one, KINDS[kind].many);
}

function some(names: readonly string[]): string {
  const shown = names.slice(0, MAX_NAMES_SHOWN).map((name) => sanitize(name));
  return (
    shown.join(', ') +
    (names.length > shown.length ? ` and ${names.length - shown.length} more` : '')
  );
}

function section(heading: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : [[heading, ...lines.map((line) => `  ${line}`)].join('\n')];
}

function itemLine({ knowsAllReaders }: Inheritance, { name, readers, holders }: Item): string {
  const reasons = [
    ...(holders.length > 0 ? [`attached to ${some(holders)}`] : []),
    ...(readers.length > 0 ? [`shared through the policy ${some(readers)}`] : []),
  ];
  if (reasons.length === 0 && !knowsAllReaders) reasons.push('its readers are unknown');
  return (
    sanitize(name, [], MAX_PATH_LENGTH) +
    (reasons.length > 0 ? ` (kept: ${reasons.join('; ')})` : '')
  );
}

/** Lists everything, in paragraphs. */
export function listing(found: Inheritance): string[] {
  const { contents, items, grants, handWritten, boundRoles } = found;
  const rulesLine = ({ policy, paths }: Rules) => `${sanitize(policy)}: ${some(paths)}`;
  return [
    ...(namespacesOf(contents).length > 0 ? [table(contents)] : []),
    ...[...Map.groupBy(items, ({ kind }) => kind)].flatMap(([kind, all]) =>
      section(
        `${countOf(kind, all)}:`,
        all.map((item) => itemLine(found, item)),
      ),
    ),
    ...section('Grants, by Vault policy:', grants.map(rulesLine)),
    ...section('Rules in policies that also cover other paths:', handWritten.map(rulesLine)),
    ...section(
      'Roles that list the name:',
      boundRoles.map(({ path }) => sanitize(path)),
    ),
  ];
}

export function groupNote({ groups }: Inheritance): string {
  return `The role, tokens and secrets of the group ${some(groups)} stay, because its other namespaces share them. Every namespace that matches the group gets that access.`;
}

/** The flags without which a kind is only listed. */
export const FLAGS: Partial<Record<Item['kind'], string>> = {
  'database-role': '--destroy-database-roles',
  secret: '--destroy-secrets',
};

/** One line for each thing that keeps the name unsafe. */
export function remedies(found: Inheritance): string[] {
  const { contents, items, grants, handWritten, boundRoles, gaps } = found;
  const unshared = Map.groupBy(
    items.filter((item) => !isShared(found, item)),
    ({ kind }) => kind,
  );
  const sharedThrough = items.flatMap(({ name, readers, holders }) =>
    holders.length > 0 ? [name, ...readers] : readers,
  );
  const policiesOf = (all: readonly Rules[]) => some(all.map(({ policy }) => policy));
  const groups = boundRoles
    .map(({ name }) => ownerOfRole(name))
    .filter((owner) => owner.kind === 'group');
  const ownRoles = boundRoles.filter(({ name }) => ownerOfRole(name).kind !== 'group');
  return [
    namespacesOf(contents).length > 0 && `Vault has ${summary(contents)}. Confirm their removal.`,
    ...[...unshared].map(
      ([kind, all]) =>
        `Vault has ${countOf(kind, all)}. ${FLAGS[kind] ? `Add ${FLAGS[kind]}, and confirm` : 'Confirm'} the removal.`,
    ),
    grants.length > 0 &&
      `Remove the grants to the namespace, and the grants and secrets that name its paths, from the access file, and apply the change. They are in ${policiesOf(grants)}. If you have added such a rule to one of those policies, remove it there.`,
    groups.length > 0 &&
      `Remove the name from the group ${some(groups.map(({ name }) => name))} in the access file, and apply the change.`,
    handWritten.length > 0 &&
      `Remove the rules for the namespace's paths from ${policiesOf(handWritten)}.`,
    ownRoles.length > 0 &&
      `Remove the name from ${some(ownRoles.map(({ path }) => path))}, and revoke the team's tokens of such a role. Keep a role that serves another cluster.`,
    sharedThrough.length > 0 &&
      `Others have access through ${some([...new Set(sharedThrough)].sort())}. Move what they need to a shared path, and remove that access. If they need none of it, add --ignore-readers POLICY.`,
    ...gaps.slice(0, MAX_GAPS_SHOWN),
    gaps.length > MAX_GAPS_SHOWN && `${gaps.length - MAX_GAPS_SHOWN} more things were not checked.`,
  ].filter((line) => line !== false);
}
