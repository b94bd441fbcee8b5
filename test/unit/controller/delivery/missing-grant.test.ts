/** The way of a grant from a denied pod's message into its Event. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parse } from 'yaml';
import { eventForReport } from '../../../../src/controller/delivery/reporters/event-reporter.ts';
import { Secret } from '../../../../src/shared/base/secret.ts';
import { compacted } from '../../../../src/shared/kube/events/events-api.ts';
import type { Diagnosis } from '../../../../src/shared/wire/diagnosis.ts';
import { readDiagnosis } from '../../../../src/shared/wire/diagnosis.ts';
import { mergeGrants } from '../../../../src/shared/wire/grant.ts';
import { explain } from '../../../../src/shared/wire/problems/starting-pods.ts';
import type { KnownSetup } from '../../../../src/shared/wire/setup-remedy.ts';
import { encodeFailure, InitError, parseFailure } from '../../../../src/shared/wire/termination.ts';

const lacking = (namespace: string, read: readonly string[], text = 'denied') => ({
  text,
  grant: mergeGrants([{ namespace, read, write: [] }]),
});

/** The Event of a pod whose init container has ended with this diagnosis. */
function eventOf(namespace: string, diagnosis: Diagnosis, setup?: KnownSetup): string {
  const failure =
    parseFailure(encodeFailure(new InitError('secret-denied', diagnosis))) ?? assert.fail();
  const pod = {
    uid: 'u',
    namespace,
    name: 'web',
    serviceAccount: 'web',
    ips: [],
    approle: namespace,
    usesNamespaceRole: true,
  };
  const report = { kind: 'init-failed', pod, failure, isReported: false } as const;
  return compacted(eventForReport(report, setup) ?? assert.fail()).message;
}

const grantIn = (event: string) => parse(/- \{.*\}/.exec(event)?.[0] ?? '');

test('the grant is whole in the Event, however long the rest is', () => {
  const namespace = 'n'.repeat(63);
  const read = ['a'.repeat(190), 'b'.repeat(145)].map((name) => `secret/${name}`);
  const event = eventOf(namespace, lacking(namespace, read, 'long '.repeat(2_000)), {
    managedBy: 'terraform',
  });
  assert.deepEqual(grantIn(event), [
    { namespaces: [namespace], 'service-accounts': ['web'], read },
  ]);
  assert.doesNotMatch(event, /…$/);
});

test('of too many paths, the Event has a valid grant for the first ones', () => {
  const read = Array.from({ length: 30 }, (_, at) => `secret/shared/number-${at + 10}`);
  const [grant] = grantIn(eventOf('shop', lacking('shop', read)));
  assert.deepEqual(grant.read, read.slice(0, 13));
});

test('names that YAML would not take for text are quoted', () => {
  for (const name of ['2048', 'null', '1e3']) {
    const event = eventOf(name, lacking(name, ['@team/a']));
    assert.deepEqual(grantIn(event), [
      { namespaces: [name], 'service-accounts': ['web'], read: ['@team/a'] },
    ]);
  }
});

test("the Event repeats no grant for another namespace, a folder, or Vault's own paths", () => {
  for (const [namespace, path] of [
    ['bank', 'secret/shared/mail'],
    ['shop', 'secret/*'],
    ['shop', 'sys/raw'],
    ['shop', 'secret/../sys'],
  ] as const) {
    const event = eventOf('shop', {
      text: 'denied',
      grant: { namespace, read: [path], write: [] },
    });
    assert.match(event, /^[^{]*“denied[^”]*”[^{]*docs\/how-to\/access\.md[^{]*$/);
  }
});

test('the Event advises apply, and no new grant, if the access file has the grant', () => {
  const grants = [{ namespaces: ['shop'], read: ['secret/shared/*'], write: ['pki/issue/shop'] }];
  const eventFor = (namespace: string, read: string[], write: string[] = []) =>
    eventOf(
      namespace,
      { text: 'denied', grant: mergeGrants([{ namespace, read, write }]) },
      {
        grants,
      },
    );
  const event = eventFor('shop', ['secret/shared/mail', 'pki/issue/shop'], ['pki/issue/shop']);
  assert.match(event, /not in effect.* apply -f access\.yaml/);
  assert.equal(grantIn(event), null);
  assert.ok(grantIn(eventFor('bank', ['secret/shared/mail'])));
  assert.ok(grantIn(eventFor('shop', ['secret/shared/mail', 'secret/other'])));
  assert.ok(grantIn(eventFor('shop', [], ['secret/shared/mail'])));
});

test('only a denial gets advice about grants and policies', () => {
  const pod = { namespace: 'shop', usesNamespaceRole: true };
  const remedyFor = (diagnosis: Diagnosis) =>
    explain({ reason: 'write-failed', ...diagnosis }, { pod }).remedy.text;
  assert.doesNotMatch(remedyFor({ text: 'the value has a single quote' }), /grant|policy/);
  assert.match(remedyFor({ text: 'denied', cause: 'missing-rule' }), /docs\/how-to\/access\.md/);
});

test('a path with the wrapping token in it is dropped', () => {
  const sent = lacking('shop', ['secret/wrapping-token']);
  assert.ok(sent.grant);
  assert.deepEqual(readDiagnosis('', sent, [new Secret('wrapping-token')]), { text: 'denied' });
});

test('remedies name the way in which Vault is managed', () => {
  for (const [managedBy, way] of [
    ['script', /run kubernetes-vault apply -f access.yaml(?:;|$)/],
    [
      'terraform',
      /setup -f access.yaml --output terraform > printed && mv printed kubernetes-vault.tf.*upgrade the chart with the values that it outputs/,
    ],
  ] as const) {
    const setup = { managedBy };
    assert.match(eventOf('shop', lacking('shop', ['secret/a']), setup), way);
    assert.match(
      String(explain({ reason: 'namespace-not-allowed', detail: 'shop' }, { setup }).remedy),
      way,
    );
  }
});

test('only Terraform is told to list engines, and only for a path outside the engine of the folders', () => {
  const mentionsEngines = (managedBy: 'script' | 'terraform', path: string) =>
    eventOf('shop', lacking('shop', [path]), { managedBy, folder: 'secret/apps' }).includes(
      'under engines',
    );
  assert.equal(mentionsEngines('script', 'legacy/mail'), false);
  assert.equal(mentionsEngines('terraform', 'legacy/mail'), true);
  assert.equal(mentionsEngines('terraform', 'secret/mail'), false);
});
