/** What the rules of policies allow, as Vault decides it. Vault's documentation: "Policies", "Priority matching". */
import type { Rule } from './policy-parser.ts';

export type Access = Pick<Rule, 'path' | 'capabilities'>;

/** Stands for any name that no rule mentions. */
export const ANY_NAME = 'any-name';

const WILDCARD = /(?<=^|\/)\+(?=\/|$)|\*$/g;

/** A path that a pattern covers. */
export function example(pattern: string): string {
  return pattern.replace(WILDCARD, ANY_NAME);
}

/** A `+` is a wildcard only as a whole part of the pattern, and a `*` only at its end. */
export function covers(pattern: string, path: string): boolean {
  const isPrefix = pattern.endsWith('*');
  const wanted = (isPrefix ? pattern.slice(0, -1) : pattern).split('/');
  const parts = path.split('/');
  if (isPrefix ? parts.length < wanted.length : parts.length !== wanted.length) return false;
  return wanted.every((one, at) => {
    const part = parts[at] ?? '';
    return (
      one === '+' || (isPrefix && at === wanted.length - 1 ? part.startsWith(one) : part === one)
    );
  });
}

/**
 * Returns a function that narrows the items down to those whose pattern may cover a path. Without it, the time for checking
 * each grant against each rule would grow with the square of their number.
 */
export function indexByPath<T>(
  items: readonly T[],
  patternOf: (item: T) => string,
): (path: string) => T[] {
  // The key of a pattern is its parts before the first one with a wildcard.
  const byStart = Map.groupBy(items, (item) => patternOf(item).replace(/\/?[^/]*[+*].*/s, ''));
  return (path) => {
    const parts = path.split('/');
    const starts = new Set(['', ...parts.map((_, at) => parts.slice(0, at + 1).join('/'))]);
    return [...starts].flatMap((start) => byStart.get(start) ?? []);
  };
}

/** Only the most specific of the patterns that match counts. Returns all rules with that pattern. */
export function rulesOn<T extends Access>(rules: readonly T[], path: string): T[] {
  const matching = rules.filter((rule) => covers(rule.path, path));
  const best = matching
    .map((rule) => rule.path)
    .toSorted(byPriority)
    .at(-1);
  return matching.filter((rule) => rule.path === best);
}

/** The rules that count add up, unless one denies. */
export function capabilitiesOn(rules: readonly Access[], path: string): string[] {
  const all = rulesOn(rules, path).flatMap((rule) => rule.capabilities);
  return all.includes('deny') ? [] : all;
}

/** Whether the rules give all the capabilities of `needed`. A narrower rule that makes an exception is not noticed. */
export function permits(rules: readonly Access[], needed: Access): boolean {
  const granted = capabilitiesOn(rules, example(needed.path));
  return needed.capabilities.every((capability) => granted.includes(capability));
}

function byPriority(a: string, b: string): number {
  const [first, second] = [priorityOf(a), priorityOf(b)];
  const difference = first.map((one, at) => one - (second[at] ?? 0)).find((one) => one !== 0);
  return difference ?? (a < b ? -1 : 1);
}

/** A later first wildcard wins, then no `*`, then fewer `+`, and then the longer pattern. */
function priorityOf(pattern: string): number[] {
  const firstWildcard = pattern.search(WILDCARD);
  return [
    firstWildcard === -1 ? Number.MAX_SAFE_INTEGER : firstWildcard,
    pattern.endsWith('*') ? 0 : 1,
    -pattern.split('/').filter((part) => part === '+').length,
    pattern.length,
  ];
}

/** A client that has logged in at one auth mount. */
export interface Client {
  /** The template for the client's name. It contains the accessor that the mount has today. */
  readonly placeholder: string;
  readonly name: string;
}

const TEMPLATE = /\{\{\s*(.*?)\s*\}\}/g;

export function isTemplated({ path }: Access): boolean {
  return path.includes('{{');
}

/** Returns an accessor in the rule's templates that is not that of the client's mount. Vault drops such a rule. */
export function foreignAccessor({ path }: Access, { placeholder }: Client): string | undefined {
  const accessorsIn = (text: string) =>
    [...text.matchAll(/identity\.entity\.aliases\.([^.]+)\./g)].map(([, accessor]) => accessor);
  return accessorsIn(path).find((accessor) => accessor !== accessorsIn(placeholder)[0]);
}

/** Fills in the templates. Only Vault knows the other properties of the entity, so they get a value that matches no name. */
export function rulesFor(client: Client, rules: readonly Access[]): Access[] {
  const filledIn = (_: string, inside: string) =>
    `{{${inside}}}` === client.placeholder ? client.name : '(unknown)';
  return rules
    .filter((rule) => foreignAccessor(rule, client) === undefined)
    .map(({ path, capabilities }) => ({ path: path.replace(TEMPLATE, filledIn), capabilities }));
}
