/**
 * The paths that a namespace gets by its name alone. They come from the templated rules of the cluster's policy for folders,
 * so they include earlier layouts, `database-roles` and the user's own rules. Nothing here sends a request.
 */
import { rolePlaceholder } from '../../shared/vault/policy-templates.ts';
import { namespaceOfRole, parseRoleName } from '../../shared/wire/role-name.ts';
import { type Access, covers, isTemplated } from '../common/access/policy-matching.ts';
import { type Engines, engineOf } from '../common/configure/engines.ts';

const TEMPLATE = /\{\{\s*(.*?)\s*\}\}/g;
/** Stands for a template in a pattern, because a template's own text can contain a slash. */
const NAME = '{}';

export function allows({ capabilities }: Access): boolean {
  return capabilities.length > 0 && !capabilities.includes('deny');
}

/** Returns a rule's distinct templates, and its path with a short mark in place of each. */
export function splitTemplates(path: string): { templates: string[]; pattern: string } {
  const templates = [...path.matchAll(TEMPLATE)].map(([, inside]) => `{{${inside}}}`);
  return { templates: [...new Set(templates)], pattern: path.replace(TEMPLATE, NAME) };
}

/** A pattern that covers at least what this one covers with any values of its templates. */
export function widened(pattern: string): string {
  const parts = pattern.split('/').map((part) => (part.includes(NAME) ? '+' : part));
  const endsInMark = parts.at(-1) === '+' && pattern.endsWith('*');
  return (endsInMark ? parts.with(-1, '*') : parts).join('/');
}

/** All values of the template with which a pattern covers a path. `{}-*` covers `shop-eu-web` for `shop` and for `shop-eu`. */
export function namesReaching(pattern: string, path: string): string[] {
  const before = pattern.slice(0, pattern.indexOf(NAME)).split('/');
  const rest = path.split('/')[before.length - 1]?.slice(before.at(-1)?.length) ?? '';
  const candidates = Array.from({ length: rest.length }, (_, at) => rest.slice(0, at + 1));
  return candidates.filter((name) => covers(pattern.split(NAME).join(name), path));
}

/** What follows the mount in the paths of KV version 2. */
const OPERATION = /^(?:data|metadata|detailed-metadata|subkeys|delete|undelete|destroy|\+)\//;

/**
 * In KV version 2, several paths lead to one secret, and this returns the one with `data/`. A path without an operation was
 * written before the engine's upgrade, and the next `apply` makes it work again.
 */
export function valuePath(engines: Engines, path: string): string {
  const engine = engineOf(engines, path);
  if (engine?.kvVersion !== 2) return path;
  return `${engine.mount}/data/${path.slice(engine.mount.length + 1).replace(OPERATION, '')}`;
}

export class OwnPaths {
  /** Each has the mark for a role's name. */
  readonly patterns: readonly string[];
  readonly namespaces: readonly string[];
  readonly #roles: ReadonlySet<string>;
  readonly #engines: Engines;

  /** @param roles the namespaces' roles in Vault */
  constructor(
    namespaces: readonly string[],
    roles: readonly string[],
    engines: Engines,
    folderRules: readonly Access[],
    podsAccessor: string,
  ) {
    const patterns = folderRules
      .filter((rule) => allows(rule) && isTemplated(rule))
      .map(({ path }) => splitTemplates(path))
      .filter(({ templates }) => templates.includes(rolePlaceholder(podsAccessor)))
      .map(({ pattern }) => valuePath(engines, pattern));
    this.patterns = [...new Set(patterns)];
    this.namespaces = namespaces;
    this.#roles = new Set([...namespaces, ...roles]);
    this.#engines = engines;
  }

  ownsRole(role: string): boolean {
    return parseRoleName(role) === role && this.namespaces.includes(namespaceOfRole(role));
  }

  /** For a rule's path, this tells whether all that it covers belongs to the namespaces, because no role's name has a wildcard. */
  includes(path: string): boolean {
    const normal = valuePath(this.#engines, path);
    return this.patterns.some((pattern) => this.#reaches(pattern, normal));
  }

  /** Whether a search for the pattern's secrets has to enter a folder. */
  leadsThrough(pattern: string, folder: string): boolean {
    const parts = pattern.split('/');
    const depth = folder.split('/').length;
    if (depth >= parts.length) return this.#reaches(pattern, `${folder}/`);
    const start = parts.slice(0, depth).join('/');
    return start.includes(NAME) ? this.#reaches(pattern, folder, start) : covers(start, folder);
  }

  /** The pattern as it applies to each of the namespaces. */
  filledIn(pattern: string): string[] {
    return this.namespaces.map((name) => pattern.replaceAll(NAME, name));
  }

  /** @param part the beginning of the pattern, if only that has to cover the path */
  #reaches(pattern: string, path: string, part = pattern): boolean {
    // Among other folders, shop.example.com/ belongs to shop only if there is a role of that name.
    const isOwn = (role: string) =>
      this.#roles.has(role) || (this.#hasOnlyRoles(pattern) && this.ownsRole(role));
    return namesReaching(part, path).some(isOwn);
  }

  /** Whether the pattern is that of a layout without the placeholder, such as `apps`, which is reserved for the roles' folders. */
  #hasOnlyRoles(pattern: string): boolean {
    const parent = fixedStart(pattern);
    const isEngine = this.#engines.has(parent.replace(/\/data$/, ''));
    const hasPlaceholder = this.patterns.includes(`${parent}/${NAME}`);
    return pattern === `${parent}/${NAME}/*` && !isEngine && !hasPlaceholder;
  }
}

/** The folder in which a search for the pattern's secrets begins. */
export function fixedStart(pattern: string): string {
  const parts = pattern.split('/');
  const firstOpen = parts.findIndex((part) => part === '+' || part.includes(NAME));
  return parts.slice(0, firstOpen).join('/');
}
