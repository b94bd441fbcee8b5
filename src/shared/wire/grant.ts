/** The grant that a denied pod lacks. An Event always shows it whole. */

import { shortened } from '../base/bounded.ts';
import { elements, fields } from '../base/json.ts';
import { sanitize } from '../base/sanitize.ts';
import type { Secret } from '../base/secret.ts';

/** As in the access file, so without the `data/` of KV version 2. */
type Paths = Readonly<Record<'read' | 'write', readonly string[]>>;

export interface MissingGrant extends Paths {
  readonly namespace: string;
  /** These two only choose the words. The controllers ignore what a pod sends for them, because they know both. */
  readonly serviceAccount?: string | undefined;
  readonly group?: string | undefined;
}

/** Whether the access file accepts this path. It has no wildcard, so a pod cannot suggest a whole folder. */
export function isGrantable(path: string): boolean {
  const isPlain = /^[\w.@-]+(?:\/[\w.@-]+)+$/.test(path) && !/(?:^|\/)\.\.?(?:\/|$)/.test(path);
  return isPlain && !/^(?:sys|auth|identity)\//.test(path) && sanitize(path) === path;
}

/** Returns the namespace in a path such as `database/creds/shop.web`, which `database-roles` opens to `shop`. */
export function namespaceOfDatabaseRole(path: string): string | undefined {
  return /\/(?:static-)?creds\/([^./]+)\.[^/]+$/.exec(path)?.[1];
}

/** Whether a granted path or a listed namespace stands for this one. Only a final `*` is a wildcard. */
export function prefixCovers(pattern: string, name: string): boolean {
  return pattern.endsWith('*') ? name.startsWith(pattern.slice(0, -1)) : pattern === name;
}

export function covers(patterns: readonly string[], path: string): boolean {
  return patterns.some((pattern) => prefixCovers(pattern, path));
}

/** Whether the granted paths have everything that the pod was denied. */
export function includesGrant(granted: Paths, missing: Paths): boolean {
  return (
    missing.read.every((path) => covers([...granted.read, ...granted.write], path)) &&
    missing.write.every((path) => covers(granted.write, path))
  );
}

/** Every pod that names no service account has `default`, so a grant for that one would be no narrower. */
export function ownServiceAccount({ serviceAccount }: MissingGrant): string | undefined {
  return serviceAccount === 'default' ? undefined : serviceAccount;
}

/** Returns the grant as an item of the list `grants`, such as `- {namespaces: [shop], read: [secret/shared/mail]}`. */
export function formatGrant(grant: MissingGrant): string {
  const account = ownServiceAccount(grant);
  const holders = { namespaces: [grant.namespace], 'service-accounts': account ? [account] : [] };
  return `- {${formatLists({ ...holders, read: grant.read, write: grant.write })}}`;
}

/** Returns the keys that a group needs for the paths, such as `read: [secret/shared/mail]`. */
export function formatPaths({ read, write }: Paths): string {
  return formatLists({ read, write });
}

function formatLists(lists: Readonly<Record<string, readonly string[]>>): string {
  return Object.entries(lists)
    .filter(([, items]) => items.length > 0)
    .map(([key, items]) => `${key}: [${items.map(quoteIfNeeded).join(', ')}]`)
    .join(', ');
}

/** YAML would take a name such as `2048` or `null` for something other than text. */
function quoteIfNeeded(text: string): string {
  return /^[^a-z]|^(?:null|true|false)$/i.test(text) ? `'${text}'` : text;
}

/** These limits keep the grant within a termination message, an answer to a push, and an Event. */
const MAX_TEXT_LENGTH = 3_000;
const MAX_PATHS_LENGTH = 360;

/** The pods of 2.0.0 begin their advice with the same words. */
const ADVICE_START = '; to allow it, ';

/**
 * Appends the grant, if there is one, to the text of an error, for whoever reads the pod's log or status. The pod doesn't
 * know the access file, so it can't tell whether the path is another team's.
 */
export function withGrant(text: string, grant: MissingGrant | undefined): string {
  if (grant === undefined) return text;
  return `${shortened(text, MAX_TEXT_LENGTH)}${ADVICE_START}get its owners' consent, and ${howToGrant(grant)}`;
}

function howToGrant(grant: MissingGrant): string {
  if (grant.group !== undefined)
    return `add this to the group ${grant.group} in access.yaml, which opens it to every pod of the group's namespaces: ${formatPaths(grant)}`;
  return ownServiceAccount(grant) === undefined
    ? `add this line under grants in access.yaml, which opens it to every pod of the namespace: ${formatGrant(grant)}`
    : `add this line under grants in access.yaml (re-create the pod if it is the service account's first): ${formatGrant(grant)}`;
}

/** Removes the ending that `withGrant` adds, so that a controller can give its own advice. */
export function withoutGrant(message: string): string {
  const start = message.lastIndexOf(ADVICE_START);
  return start === -1 ? message : message.slice(0, start);
}

/**
 * Merges grants of one pod. Only paths that `isGrantable` accepts are kept, and paths beyond the limit are left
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
  return { ...grants[0], read, write };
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
