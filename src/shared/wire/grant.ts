/**
 * The grant that a denied pod lacks. The init container writes it into its error as a sentence for people, and the
 * controllers find it there again, so that an Event shows it whole although it cuts the rest of the pod's text.
 */

import { shortened } from '../base/bounded.ts';
import { sanitize } from '../base/sanitize.ts';
import type { Secret } from '../base/secret.ts';

export interface MissingGrant {
  readonly namespace: string;
  /** Paths as in the access file, so without the `data/` of KV version 2. */
  readonly read: readonly string[];
  readonly write: readonly string[];
  /** Whether a path may be in a KV engine other than that of the namespaces' folders, which the file must list. */
  readonly mayNeedEngine: boolean;
}

/** Whether the access file accepts this path. It has no wildcard, so a pod cannot suggest a whole folder. */
export function isGrantable(path: string): boolean {
  const isPlain = /^[\w.@-]+(?:\/[\w.@-]+)+$/.test(path) && !/(?:^|\/)\.\.?(?:\/|$)/.test(path);
  return isPlain && !/^(?:sys|auth|identity)\//.test(path) && sanitize(path) === path;
}

/** Returns the grant as an item of the list `grants`, such as `- {namespaces: [shop], read: [secret/shared/mail]}`. */
export function formatGrant({
  namespace,
  read,
  write,
}: Omit<MissingGrant, 'mayNeedEngine'>): string {
  const lists = Object.entries({ namespaces: [namespace], read, write })
    .filter(([, items]) => items.length > 0)
    .map(([key, items]) => `${key}: [${items.map(quoteIfNeeded).join(', ')}]`);
  return `- {${lists.join(', ')}}`;
}

/** YAML would take a name such as `2048` or `null` for something other than text. */
function quoteIfNeeded(text: string): string {
  return /^[^a-z]|^(?:null|true|false)$/i.test(text) ? `'${text}'` : text;
}

const LIST_ENGINE = 'list each further KV engine under engines, and ';
const ADD_LINE = 'add this line under grants in access.yaml: ';

/** Says what to write into the access file. The line comes last, where it is easy to copy. */
export function describeGrant(grant: MissingGrant): string {
  return `${grant.mayNeedEngine ? LIST_ENGINE : ''}${ADD_LINE}${formatGrant(grant)}`;
}

/** These limits keep the grant within a termination message, an answer to a push, and an Event. */
const MAX_TEXT_LENGTH = 3_000;
const MAX_PATHS_LENGTH = 360;

const LEAD_IN = '; to allow it, ';

/** Appends the grant, if there is one, to the text of an error. */
export function withGrant(text: string, grant: MissingGrant | undefined): string {
  if (grant === undefined) return text;
  return `${shortened(text, MAX_TEXT_LENGTH)}${LEAD_IN}${describeGrant(grant)}`;
}

const SENTENCE = new RegExp(
  `${LEAD_IN}(${LIST_ENGINE})?${ADD_LINE}- \\{namespaces: \\['?([a-z0-9-]{1,63})'?\\](?:, read: \\[([^\\]]*)\\])?(?:, write: \\[([^\\]]*)\\])?\\}`,
  'g',
);

/**
 * Takes the grants out of a text, and merges them into one. A pod can write anything, so only paths that `isGrantable`
 * accepts are kept. Paths beyond the limit are left for the pod's next attempt.
 */
export function splitGrant(
  message: string,
  secrets: readonly Secret[] = [],
): { readonly text: string; readonly grant: MissingGrant | undefined } {
  const found = [...message.matchAll(SENTENCE)];
  const namespace = found[0]?.[2];
  let room = MAX_PATHS_LENGTH;
  const pathsIn = (group: number) =>
    [...new Set(found.flatMap((match) => match[group]?.replaceAll("'", '').split(', ') ?? []))]
      .filter((path) => isGrantable(path) && sanitize(path, secrets) === path)
      .toSorted()
      .filter((path) => {
        room -= `'${path}', `.length;
        return room >= 0;
      });
  const [read, write] = [pathsIn(3), pathsIn(4)];
  const text = message.replace(SENTENCE, '');
  if (namespace === undefined || read.length + write.length === 0)
    return { text, grant: undefined };
  const mayNeedEngine = found.some((match) => match[1] !== undefined);
  return { text, grant: { namespace, read, write, mayNeedEngine } };
}

/** Works like `sanitize`, but keeps the grant whole. */
export function sanitizeKeepingGrant(message: string, secrets: readonly Secret[] = []): string {
  const { text, grant } = splitGrant(message, secrets);
  return withGrant(sanitize(text, secrets), grant);
}
