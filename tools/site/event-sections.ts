/** Finds the section of the manual that belongs to each Event, so that the search can lead a pasted Event there. */
import { readFileSync } from 'node:fs';
import { deadLink } from '../docs/links.ts';

const TROUBLESHOOTING = 'docs/how-to/troubleshooting.md';
const ROLLOUTS = 'docs/how-to/rollouts.md';

/** For an Event that names no page. The first pattern that matches `HEADING: REASON (CAUSE)` from test/messages.md decides. */
const SECTIONS: readonly (readonly [RegExp, string])[] = [
  [/\(.*healing-|VaultPodNotReplaced/, 'docs/reference/healing.md#when-a-pod-is-kept'],
  [/VaultPodReplaced/, 'docs/reference/healing.md#which-pods-are-deleted'],
  [/missing the init container/, `${TROUBLESHOOTING}#fix-an-app-that-has-no-secret`],
  [/VaultSecretFailed/, `${TROUBLESHOOTING}#fix-the-cause`],
  [
    /writer|\((?:entry-|secret-(?:type|has|contested|not-written))/,
    'docs/how-to/real-secrets.md#if-a-secret-is-missing-or-outdated',
  ],
  [/VaultSecretStale|VaultSecretCurrent|ProbeWarning/, `${TROUBLESHOOTING}#update-the-secret`],
  [/VaultRolloutStuck|VaultSecretDeleted|VaultVersionKept/, `${ROLLOUTS}#undo-a-wrong-value`],
  [/VaultRollout|VaultSecretNotFollowed/, `${ROLLOUTS}#what-starts-a-rollout`],
  [/VaultVersion/, `${ROLLOUTS}#a-revision-keeps-its-secrets`],
  [/VaultDeletionScheduled/, 'docs/reference/events.md#scheduled-deletions'],
  [/VaultAnnotationIgnored/, 'docs/reference/annotations.md#warnings'],
  [/VaultLeaderReplaced/, 'docs/explanation/elections.md#when-a-leader-steps-down'],
];
const OTHERWISE = 'docs/reference/events.md';

export interface SampleEvent {
  readonly reason: string;
  readonly message: string;
  /** Such as docs/how-to/rollouts.md#limits. */
  readonly section: string;
}

/** @throws Error if a section doesn't exist */
export function sampleEvents(root: URL): SampleEvent[] {
  const chapters = readFileSync(new URL('test/messages.md', root), 'utf8').split(/^## /m);
  const events = chapters.flatMap((chapter) => {
    const [heading] = chapter.split('\n', 1);
    const samples = chapter.matchAll(/^(?:Normal|Warning) (\w+) (\(.*\))\n(.*)/gm);
    return [...samples].map(([, reason = '', cause, message = '']) => {
      const named = /\bdocs\/[\w/-]+\.md(?:#[\w-]+)?/.exec(message)?.[0];
      const usual = SECTIONS.find(([pattern]) => pattern.test(`${heading}: ${reason} ${cause}`));
      return { reason, message, section: named ?? usual?.[1] ?? OTHERWISE };
    });
  });
  for (const section of new Set(events.map((event) => event.section))) {
    const problem = deadLink(root, section);
    if (problem !== undefined) throw new Error(`an Event leads to ${problem}`);
  }
  return events;
}
