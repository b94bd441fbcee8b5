/** The way of a grant from a denied pod's message into its Event. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parse } from 'yaml';
import { explainDelay } from '../../../../src/controller/delivery/explain/delays.ts';
import { explainIneligible } from '../../../../src/controller/delivery/explain/ineligible.ts';
import { eventForReport } from '../../../../src/controller/delivery/reporters/event-reporter.ts';
import { Secret } from '../../../../src/shared/base/secret.ts';
import { compacted } from '../../../../src/shared/kube/events/events-api.ts';
import { readDiagnosis } from '../../../../src/shared/wire/diagnosis.ts';
import { withGrant } from '../../../../src/shared/wire/grant.ts';
import type { KnownSetup } from '../../../../src/shared/wire/setup-remedy.ts';
import { encodeFailure, parseFailure } from '../../../../src/shared/wire/termination.ts';

const lacking = (namespace: string, read: readonly string[], text = 'denied') =>
  withGrant(text, { namespace, read, write: [] });

/** The Event of a pod whose init container has ended with this message. */
function eventOf(namespace: string, message: string, setup?: KnownSetup): string {
  const failure =
    parseFailure(encodeFailure({ reason: 'secret-denied', message })) ?? assert.fail();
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
  assert.deepEqual(grantIn(event), [{ namespaces: [namespace], read }]);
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
    assert.deepEqual(grantIn(event), [{ namespaces: [name], read: ['@team/a'] }]);
  }
});

test("the Event repeats no grant for another namespace, a folder, or Vault's own paths", () => {
  for (const message of [
    lacking('bank', ['secret/shared/mail']),
    lacking('shop', ['secret/*']),
    lacking('shop', ['sys/raw']),
    lacking('shop', ['secret/../sys']),
  ]) {
    assert.match(eventOf('shop', message), /“denied”[^{]*docs\/how-to\/access\.md[^{]*$/);
  }
});

test('the Event advises apply, and no new grant, if the access file has the grant', () => {
  const grants = [{ namespaces: ['shop'], read: ['secret/shared/*'], write: ['pki/issue/shop'] }];
  const eventFor = (namespace: string, read: string[], write: string[] = []) =>
    eventOf(namespace, withGrant('denied', { namespace, read, write }), {
      grants,
    });
  const event = eventFor('shop', ['secret/shared/mail', 'pki/issue/shop'], ['pki/issue/shop']);
  assert.match(event, /not in effect.* apply -f access\.yaml/);
  assert.equal(grantIn(event), null);
  assert.ok(grantIn(eventFor('bank', ['secret/shared/mail'])));
  assert.ok(grantIn(eventFor('shop', ['secret/shared/mail', 'secret/other'])));
  assert.ok(grantIn(eventFor('shop', [], ['secret/shared/mail'])));
});

test('only a denial gets advice about grants and policies', () => {
  const remedyFor = (detail: string) =>
    explainDelay(
      { kind: 'answered', result: 'write-failed', detail, ...readDiagnosis(detail) },
      { namespace: 'shop', usesNamespaceRole: true },
    ).remedy;
  assert.doesNotMatch(
    String(remedyFor('the value of PASSWORD has a single quote')),
    /grant|policy/,
  );
  assert.doesNotMatch(String(remedyFor('Vault has no secret at secret/data/shop')), /grant|policy/);
  assert.match(
    String(remedyFor('an administrator must allow it: path "a/b"')),
    /docs\/how-to\/access\.md/,
  );
});

test('a path with the wrapping token in it is dropped', () => {
  const message = lacking('shop', ['secret/hvs.wrapping']);
  assert.equal(readDiagnosis(message, undefined, [new Secret('hvs.wrapping')]).message, 'denied');
});

test('remedies name the way in which Vault is managed', () => {
  for (const [managedBy, way] of [
    ['script', /run kubernetes-vault apply -f access.yaml$/],
    [
      'terraform',
      /setup -f access.yaml --output terraform > printed && mv printed kubernetes-vault.tf.*upgrade the chart with the values that it outputs/,
    ],
  ] as const) {
    const setup = { managedBy };
    assert.match(eventOf('shop', lacking('shop', ['secret/a']), setup), way);
    assert.match(
      String(explainIneligible({ reason: 'namespace-not-allowed', detail: 'shop' }, setup).remedy),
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
