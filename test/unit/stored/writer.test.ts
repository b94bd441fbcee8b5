/** The writer takes up the lists that earlier charts have rendered, and the Secrets that earlier writers have made. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeSecret, isUnedited } from '../../../src/writer/live-secret.ts';
import { NOTE } from '../../../src/writer/note.ts';
import type { KubeObject } from '../../support/chart/rendered-chart.ts';
import { storedWriter } from '../../support/stored.ts';
import { PAIRS, WriterWorld } from '../../support/writer/writer-world.ts';

const CERTIFICATE = PAIRS[0]?.certPem ?? assert.fail();
const DB = { password: 'made-up', store: '/wA=' };

const nameOf = ({ metadata }: KubeObject) => `${metadata.namespace}/${metadata.name}`;
const valuesIn = ({ data }: KubeObject) =>
  Object.fromEntries(Object.entries<string>(data).map(([key, value]) => [key, atob(value)]));

// A Secret of rc.1 has no note that says when its certificate is due, so the certificate is replaced once.
for (const [version, certificatesIssued] of Object.entries({
  'rc.1': 1,
  'rc.2': 0,
  'rc.6-shared': 0,
})) {
  test(`the list and the Secrets of ${version} keep their values, and then follow Vault`, async () => {
    using world = new WriterWorld();
    const { list, secrets } = storedWriter(version, CERTIFICATE);
    world.vault.kv.set('shop/db', DB);
    world.api.lists.set('shop/secrets-writer', list);
    for (const secret of secrets) {
      const { type, metadata } = secret;
      const stored = { type, values: valuesIn(secret), annotations: metadata.annotations };
      world.api.edit(nameOf(secret), 'vault-secrets', stored);
    }
    const pod = world.newPod();
    const assertValues = (changes: object) => {
      const crt = PAIRS[certificatesIssued]?.certPem;
      for (const secret of secrets) {
        const expected = { ...valuesIn(secret), ...(secret.data.crt && { crt }), ...changes };
        assert.deepEqual(world.api.secrets.get(nameOf(secret))?.values, expected);
      }
    };

    await world.advanceSeconds(1);
    assertValues({});
    for (const secret of secrets.filter(({ metadata }) => NOTE in metadata.annotations)) {
      const { annotations } = world.api.secrets.get(nameOf(secret)) ?? assert.fail();
      assert.equal(annotations[NOTE], secret.metadata.annotations[NOTE]);
    }
    assert.deepEqual(
      { isReady: await pod.isReady(), problems: await pod.problems() },
      { isReady: true, problems: [] },
    );
    world.vault.kv.set('shop/db', { ...DB, password: 'next' });
    await world.advanceSeconds(120);
    assertValues({ password: 'next' });
    assert.equal(world.certificatesIssued, certificatesIssued);
  });
}

test('a stored note keeps every field, and the managed fields show that nobody has edited its Secret', () => {
  const decoded = (version: string) => decodeSecret(storedWriter(version, CERTIFICATE).secrets[0]);
  const [first, withChange] = [decoded('rc.2'), decoded('rc.4')];
  assert.deepEqual(first.note, {
    entry: 'cb522c2e22d5c024',
    keyCount: 6,
    kv1: ['old/shop/env'],
    issued: ['crt'],
    expiry: {
      renewAt: Date.parse('2027-01-05T04:26:23.408Z'),
      expiresAt: Date.parse('2027-01-05T04:56:23.001Z'),
    },
    change: undefined,
  });
  const changedAt = Date.parse('2027-01-05T03:56:24.025Z');
  assert.deepEqual(withChange.note?.change, { changedAt, isNew: true });
  assert.ok(isUnedited(first) && isUnedited(withChange));
});
