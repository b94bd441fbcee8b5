import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { matchesGlob } from 'node:path';
import { test } from 'node:test';
import { EVENT_REASONS } from '../../../src/shared/kube/events/reasons.ts';
import { GENERATORS } from '../../../tools/generate/generators.ts';
import { messagesPage } from '../../../tools/messages/page.ts';
import { withCurrentQuotes } from '../../../tools/messages/quotes.ts';
import { rollouts } from '../../../tools/messages/rollouts.ts';
import { runningPods } from '../../../tools/messages/running-pods.ts';
import { SECTIONS } from '../../../tools/messages/sections.ts';

function pageWith(message: string): string {
  return messagesPage([
    { title: 'Pods', messages: [{ sample: 'missing', reason: 'VaultSecretStale', message }] },
  ]);
}

test('the samples make the controllers write every Event reason that the manual lists', () => {
  const written = SECTIONS.flatMap(({ messages }) => messages.map(({ reason }) => reason));
  assert.deepEqual(new Set(Object.keys(EVENT_REASONS)).difference(new Set(written)), new Set());
});

test('an Event with a command that overwrites a secret says how to check first', () => {
  const overwriting = SECTIONS.flatMap(({ messages }) => messages).filter(({ message }) =>
    /vault kv (rollback|put|patch|delete|destroy) /.test(message),
  );
  assert.ok(overwriting.length > 0);
  for (const { message } of overwriting)
    assert.match(
      message,
      /vault kv metadata get \S+ still shows current_version \d+, run vault kv /,
    );
});

test('the page of messages refuses a message that an Event would cut', () => {
  assert.ok(pageWith('x'.repeat(1_024)));
  assert.throws(() => pageWith('x'.repeat(1_025)), /is cut/);
});

test('warnings about running pods fit into an Event, however many files they concern', () => {
  const names = Array.from({ length: 200 }, (_, index) => `file-${index}`);
  assert.match(messagesPage(runningPods(names)), /^file-0, .* \d+ more: /m);
});

test('Events about rollouts fit with the longest names, and leave commands that would be cut to status', () => {
  const path = (letter: string) => `secret/${letter.repeat(190)}`;
  for (const others of [[], ['b', 'c', 'd'].map(path)]) {
    const names = { namespace: 'n'.repeat(63), workload: 'w'.repeat(253) };
    const page = messagesPage(rollouts({ ...names, paths: [path('a'), ...others] }));
    assert.match(page, /kubernetes-vault status --filter namespace:n{63}$/m);
  }
});

test("the manual's quotes stay while they are true, and follow a rewording", () => {
  const message = 'db.json: the secret at secret/db has gone from Vault. Restore it.';
  const sections = [
    { title: 'Pods', messages: [{ sample: 'missing, file', reason: 'VaultSecretStale', message }] },
  ] as const;
  const current = (page: string) => withCurrentQuotes(page, sections);
  const stillTrue = '`the secret at … has gone`<!--event:missing--> and `no quote`';
  assert.equal(current(stillTrue), stillTrue);
  assert.equal(
    current('`is deleted`<!--event:missing-->'),
    '`has gone from Vault`<!--event:missing-->',
  );
  assert.throws(() => current('`has gone`<!--event:miss-->'), /no sample .* <!--event:miss-->/);
});

test("make generate restores the message of each Event in the README's listing", () => {
  const readme = readFileSync('README.md', 'utf8');
  const outdated = readme.replace(
    /^((?:Normal|Warning) .* kubernetes-vault {2}).*/gm,
    '$1old words',
  );
  assert.notEqual(outdated, readme);
  const generated = GENERATORS.filter(({ files }) => matchesGlob('README.md', files)).reduce(
    (text, { rewrite }) => rewrite(text),
    outdated,
  );
  assert.doesNotMatch(generated, /old words/);
  assert.match(generated, /^Warning +VaultSecretFailed .* KEY needs /m);
});

test('a listing of Events must name a cause for each of its lines', () => {
  const listing = '```text\nWarning  VaultSecretStale  3s  kubernetes-vault  old words\n```\n';
  assert.throws(() => withCurrentQuotes(listing, SECTIONS), /<!--events:/);
  assert.throws(
    () => withCurrentQuotes(`${listing}<!--events:delivered-->`, SECTIONS),
    /no sample/,
  );
});
