/** The grant that a denied pod lacks. An Event always shows it whole. */

import { shortened } from '../base/bounded.ts';
import { elements, fields } from '../base/json.ts';
import { sanitize } from '../base/sanitize.ts';
import type { Secret } from '../base/secret.ts';

export interface MissingGrant {
  readonly namespace: string;
  /** Paths as in the access file, so without the `data/` of KV version 2. */
  readonly read: readonly string[];
  readonly write: readonly string[];
}

/** Whether the access file accepts this path. It has no wildcard, so a pod cannot suggest a whole folder. */
export function isGrantable(path: string): boolean {
  const isPlain = /^[\w.@-]+(?:\/[\w.@-]+)+$/.test(path) && !/(?:^|\/)\.\.?(?:\/|$)/.test(path);
  return isPlain && !/^(?:sys|auth|identity)\//.test(path) && sanitize(path) === path;
}

/** Whether a granted path or a listed namespace stands for this one. Only a final `*` is a wildcard. */
export function prefixCovers(pattern: string, name: string): boolean {
  return pattern.endsWith('*') ? name.startsWith(pattern.slice(0, -1)) : pattern === name;
}

export type ConfiguredGrant = Readonly<Record<'namespaces' | 'read' | 'write', readonly string[]>>;

/** Whether the access file already has everything that the pod was denied. */
export function isConfigured(missing: MissingGrant, grants: readonly ConfiguredGrant[]): boolean {
  const own = grants.filter(({ namespaces }) => namespaces.includes(missing.namespace));
  const has = (access: 'read' | 'write', path: string) =>
    own.some((grant) => grant[access].some((pattern) => prefixCovers(pattern, path)));
  return (
    missing.read.every((path) => has('read', path) || has('write', path)) &&
    missing.write.every((path) => has('write', path))
  );
}

/** Returns the grant as an item of the list `grants`, such as `- {namespaces: [shop], read: [secret/shared/mail]}`. */
export function formatGrant({ namespace, read, write }: MissingGrant): string {
  const lists = Object.entries({ namespaces: [namespace], read, write })
    .filter(([, items]) => items.length > 0)
    .map(([key, items]) => `${key}: [${items.map(quoteIfNeeded).join(', ')}]`);
  return `- {${lists.join(', ')}}`;
}

/** YAML would take a name such as `2048` or `null` for something other than text. */
function quoteIfNeeded(text: string): string {
  return /^[^a-z]|^(?:null|true|false)$/i.test(text) ? `'${text}'` : text;
}

/** These limits keep the grant within a termination message, an answer to a push, and an Event. */
const MAX_TEXT_LENGTH = 3_000;
const MAX_PATHS_LENGTH = 360;

/**
 * Appends the grant, if there is one, to the text of an error, for whoever reads the pod's log or status. A controller
 * removes this ending from a termination message, to give its own advice. If the words differ between the pod's version
 * and the controller's, the Event has both.
 */
export function withGrant(text: string, grant: MissingGrant | undefined): string {
  if (grant === undefined) return text;
  return `${shortened(text, MAX_TEXT_LENGTH)}; to allow it, add this line under grants in access.yaml: ${formatGrant(grant)}`;
}

/**
 * Merges grants of one namespace. Only paths that `isGrantable` accepts are kept, and paths beyond the limit are left
 * for the pod's next attempt.
 */
export function mergeGrants(grants: readonly MissingGrant[]): MissingGrant | undefined {
  let room = MAX_PATHS_LENGTH;
  const pathsTo = (access: 'read' | 'write') =>
    [...new Set(grants.flatMap((grant) => grant[access]))]
      .filter(isGrantable)
      .toSorted()
      .filter((path) => {
        room -= `'${path}', `.length;
        return room >= 0;
      });
  const [read, write] = [pathsTo('read'), pathsTo('write')];
  if (grants[0] === undefined || read.length + write.length === 0) return undefined;
  return { namespace: grants[0].namespace, read, write };
}

/** Reads a grant that a pod has sent, without any name that contains one of the secrets. */
export function parseGrant(json: unknown, secrets: readonly Secret[]): MissingGrant | undefined {
  const isClean = (name: unknown): name is string =>
    typeof name === 'string' && sanitize(name, secrets) === name;
  const { namespace, read, write } = fields(json);
  if (!isClean(namespace) || !/^[a-z0-9-]{1,63}$/.test(namespace)) return undefined;
  return mergeGrants([
    {
      namespace,
      read: elements(read).filter(isClean),
      write: elements(write).filter(isClean),
    },
  ]);
}
