/**
 * Finds fields in the sentences of released programs, which send none. No other file searches our own messages. The
 * patterns are frozen copies of what was released, so they do not follow a change of wording.
 */

import { mergeGrants } from './grant.ts';

const GRANT =
  /; to allow it, (list each further KV engine under engines, and )?add this line under grants in access\.yaml: - \{namespaces: \['?([a-z0-9-]{1,63})'?\](?:, read: \[([^\]]*)\])?(?:, write: \[([^\]]*)\])?\}/g;
const CAUSES = [
  ['old-kubelet', 'needs kubelet 1.35, and this node has'],
  ['missing-rule', ': path "'],
] as const;

/**
 * Returns a diagnosis that is not yet validated. This is for the answers of init containers up to 1.0.0-alpha.6, and
 * for every termination message: those versions' controllers would show a field in it as part of the pod's Event.
 */
export function diagnosisIn(message: string): unknown {
  const paths = (list: string | undefined) => list?.replaceAll("'", '').split(', ') ?? [];
  const grants = [...message.matchAll(GRANT)].map(([, engine, namespace = '', read, write]) => ({
    namespace,
    read: paths(read),
    write: paths(write),
    mayNeedEngine: engine !== undefined,
  }));
  const text = message.replace(GRANT, '');
  const cause = CAUSES.find(([, words]) => text.includes(words))?.[0];
  return { text, grant: mergeGrants(grants), cause };
}
