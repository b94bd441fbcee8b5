/** Compares the namespaces that two admission policies watch, including those that don't exist yet. */
import { evaluate } from '../admission/cel.ts';

/** The condition `watched` of an admission policy, which is a CEL expression on `request.namespace`. */
export type Scope = string;

/** One name or pattern of a scope. */
interface Part {
  /** Set if the part matches only this name. */
  readonly name?: string;
  /** As written, to recognize a pattern that has not changed. */
  readonly source: string;
  /** Every name that the part matches begins and ends with these. */
  readonly prefix: string;
  readonly suffix: string;
  /** Whether it matches every name with that prefix. */
  readonly isOpen?: boolean;
}

/** The scope that the chart makes of its value `watchNamespace`, in _injection.tpl. */
export function scopeOf(watchNamespace: unknown): Scope {
  const text = String(watchNamespace).trim();
  const inText = text.startsWith('~') ? [text] : text.split(',');
  const patterns = Array.isArray(watchNamespace) ? watchNamespace.map(String) : inText;
  const group = /[A-Z]/.test(text) ? '(?i:' : '(?:';
  const regexes = patterns
    .map((pattern) => pattern.trim())
    .map((pattern) =>
      pattern.startsWith('~')
        ? `${group}${pattern.replace(/^~(?:\(\?i\))?/, '')})`
        : `^${pattern.toLowerCase().replaceAll('?', '.').replaceAll('*', '.*')}$`,
    );
  return `request.namespace.matches(${JSON.stringify(regexes.join('|'))})`;
}

/**
 * Whether a namespace may be in both scopes. Two patterns count as separate only if their beginnings or their ends
 * rule that out, so an unusual regular expression overlaps every other pattern.
 * @param except scopes whose namespaces don't count
 */
export function mayOverlap(one: Scope, other: Scope, except: readonly Scope[] = []): boolean {
  const counts = (name: string) =>
    name !== 'kube-system' &&
    includes(one, name) &&
    includes(other, name) &&
    !except.some((scope) => includes(scope, name));
  const [ours, theirs] = [partsOf(one), partsOf(other)];
  if ([...ours, ...theirs].some(({ name }) => name !== undefined && counts(name))) return true;
  const excepted = except.flatMap(partsOf);
  const newPatterns = (parts: readonly Part[]) =>
    parts.filter((part) => !part.name && !excepted.some((wider) => contains(wider, part)));
  return newPatterns(ours).some((a) => newPatterns(theirs).some((b) => canMeet(a, b)));
}

/** Returns whether a value such as `watchNamespace` includes a namespace. It never includes kube-system. */
export function includesNamespace(value: unknown): (namespace: string) => boolean {
  const scope = scopeOf(value);
  const known = new Map<string, boolean>();
  return (name) =>
    known.getOrInsertComputed(name, () => name !== 'kube-system' && includes(scope, name));
}

function includes(scope: Scope, namespace: string): boolean {
  try {
    return evaluate(scope, { request: { namespace } }) === true;
  } catch {
    // A condition that was written by hand can depend on more than the name.
    return true;
  }
}

function canMeet(a: Part, b: Part): boolean {
  return (
    (a.prefix.startsWith(b.prefix) || b.prefix.startsWith(a.prefix)) &&
    (a.suffix.endsWith(b.suffix) || b.suffix.endsWith(a.suffix))
  );
}

function contains(wider: Part, part: Part): boolean {
  return (
    wider.source === part.source || (wider.isOpen === true && part.prefix.startsWith(wider.prefix))
  );
}

/** The forms that the settings of the kustomize component use for names. */
const NAMES = /^request\.namespace (?:== '[a-z0-9-]+'|in \[(?:'[a-z0-9-]+',? ?)*\])$/;
const MATCHES = /^request\.namespace\.matches\(["'](.*)["']\)$/;
/** A regular expression that is no more than a glob, with or without its anchors. */
const GLOB = /^\^?(?:[a-z0-9-]|\.\*?)*\$?$/;

function partsOf(scope: Scope): Part[] {
  const source = scope.trim();
  if (source === 'true') return [globPart('^.*$')];
  if (NAMES.test(source))
    return [...source.matchAll(/'(.+?)'/g)].map(([, name]) => globPart(`^${name}$`));
  const globs = MATCHES.exec(source)?.[1]
    ?.split('|')
    .map((regex) => regex.replace(/^\(\?i?:(.*)\)$/, '$1'));
  return globs?.every((regex) => GLOB.test(regex))
    ? globs.map(globPart)
    : [{ source, prefix: '', suffix: '' }];
}

function globPart(source: string): Part {
  const name = /^\^([a-z0-9-]+)\$$/.exec(source)?.[1];
  const prefix = /^\^([a-z0-9-]*)/.exec(source)?.[1] ?? '';
  const suffix = /([a-z0-9-]*)\$$/.exec(source)?.[1] ?? '';
  const isOpen = /^(?:\^[a-z0-9-]*)?(?:\.\*\$?)?$/.test(source);
  return { ...(name && { name }), source, prefix, suffix, isOpen };
}
