/** What the init container reports, and what the leader reads, on a real Vault. */
import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { test } from 'node:test';
import { systemClock } from '../../src/base/clock.ts';
import { grantedVersions } from '../../src/rollouts/granted-paths.ts';
import { readLatestVersion } from '../../src/rollouts/kv-metadata.ts';
import { isSameVersion } from '../../src/rollouts/version-poller.ts';
import { parseVersions } from '../../src/wire/versions.ts';
import { secretsVault } from '../support/init/secrets-vault.ts';
import { virtualPod } from '../support/init/virtual-pod.ts';
import { shared } from '../support/installation/shared.ts';
import { ScratchFolder } from '../support/real/scratch-folder.ts';
import { grants } from '../support/rollouts/rollout-world.ts';
import { realReader } from '../support/secrets/real-reader.ts';
import { until } from '../support/until.ts';

const it = await shared(secretsVault());
const post = (path: string, body: object = {}) => it.vault.request('POST', path, body);
const folder = new ScratchFolder('versions');
const { signal } = new AbortController();
const REPORTING = { REPORT_VERSIONS: 'true' };
let pods = 0;
await until('KV is ready', () => it.put('shared/first', { a: 'one' }));

/** The termination message of an init container with these lines. */
async function messageOf(VAULT_SECRETS: string, more: Record<string, string> = REPORTING) {
  const { VAULT_NAMESPACE: namespace } = more;
  using pod = await realReader(it.vault, namespace ? { namespace } : {});
  const { vault, login } = pod.reader.access;
  const CREDENTIALS_PATH = folder.file(`pod-${++pods}`);
  mkdirSync(CREDENTIALS_PATH);
  const environment = { VAULT_SECRETS, CREDENTIALS_PATH, ...more };
  const init = virtualPod({ clock: systemClock, vault, environment, newToken: async () => login });
  const message = await until('the init container has ended', () => init.termination());
  assert.match(message, /^delivered/);
  return message;
}

async function reportOf(lines: string) {
  return parseVersions(await messageOf(lines)) ?? assert.fail('there is no report');
}

/** Reads with the controllers' policy, which allows only the metadata. */
async function latestAt(path: string) {
  const allowed = ['secret/metadata/shared/*', 'team/secret/metadata/shared/*'];
  using leader = await realReader(it.vault, { allowed });
  const { vault, login } = leader.reader.access;
  const client = {
    ...vault,
    send: (request, how) => vault.send({ ...request, token: login.token }, how),
  } satisfies typeof vault;
  // The local time is deliberately wrong, because the age must come from Vault's clock.
  return await readLatestVersion(client, path, 0, signal);
}

const latestOf = (name: string) => latestAt(`secret/metadata/shared/${name}`);

test('the leader finds the version that the pod has read, however the path was written', async () => {
  await it.put('shared/data/a b', { a: 'one' });
  await it.put('shared/data/a b', { a: 'two' });
  await it.put('shared/db', { a: 'hunter2' });
  const message = await messageOf(`
    a = secret/shared/db#a
    b = secret/data/shared/db?version=0#a
    c = {{with secret "secret/data/shared/data/a b"}}{{.Data.data.a}}{{end}}
    pinned = secret/shared/first?version=1#a
    later [optional] = secret/shared/later#a`);
  assert.doesNotMatch(message, /hunter2/);
  const report = parseVersions(message) ?? assert.fail();
  const granted = grantedVersions(grants(), 'shop', report);
  assert.deepEqual(
    granted.map(({ metadataPath, version, isOptional }) => [metadataPath, version, isOptional]),
    [
      ['secret/metadata/shared/db', 1, false],
      ['secret/metadata/shared/data/a b', 2, false],
      ['secret/metadata/shared/later', 0, true],
    ],
  );
  for (const secret of granted)
    assert.ok(isSameVersion(secret, await latestAt(secret.metadataPath)));
  assert.deepEqual([report.unfollowed, report.isComplete], [[], true]);
});

test('without REPORT_VERSIONS, the message has one line', async () => {
  assert.doesNotMatch(await messageOf('a = secret/shared/first#a', {}), /\n/);
});

test('the first certificate of at least an hour sets the time, and the rest is named', async () => {
  await post('old/shop/v1', { a: 'one' });
  const report = await reportOf(`
    day = pki/issue/web#certificate common_name=a.test ttl=24h
    hour = pki/issue/web#certificate common_name=a.test ttl=1h
    short = pki/issue/web#certificate common_name=a.test ttl=58m
    token = auth/token/create#client_token ttl=2h
    v1 = old/shop/v1#a`);
  assert.ok(Math.abs((report.replaceAfterSeconds ?? 0) - 2_400) < 10);
  assert.deepEqual(report.unfollowed, [
    { reason: 'lease', paths: ['auth/token/create'] },
    { reason: 'short-lived', paths: ['pki/issue/web'] },
    { reason: 'unversioned', paths: ['old/shop/v1'] },
  ]);
});

test('a version is gone when it is deleted or destroyed, but not while its deletion is only planned', async () => {
  await post('secret/metadata/shared/key', { delete_version_after: '1h' });
  assert.partialDeepStrictEqual(await latestOf('key'), { version: 0, isDeleted: true });
  await it.put('shared/key', { a: 'one' });
  const first = await latestOf('key');
  assert.ok(!first.isDeleted && first.ageMs < 60_000);
  for (const [verb, isDeleted] of [
    ['delete', true],
    ['undelete', false],
    ['destroy', true],
  ] as const) {
    await post(`secret/${verb}/shared/key`, { versions: [1] });
    assert.partialDeepStrictEqual(await latestOf('key'), { version: 1, isDeleted }, verb);
  }
  await it.vault.request('DELETE', 'secret/metadata/shared/key');
  assert.ok((await latestOf('key')).isDeleted);
  await it.put('shared/key', { a: 'anew' });
  const anew = await latestOf('key');
  assert.deepEqual([anew.version, isSameVersion(anew, first)], [1, false]);
});

test('custom metadata is no new version, and the policy for metadata reads no secret', async () => {
  const before = await latestOf('first');
  await post('secret/metadata/shared/first', { custom_metadata: { owner: 'shop' } });
  assert.ok(isSameVersion(before, await latestOf('first')));
  for (const part of ['data', 'subkeys']) {
    await assert.rejects(latestAt(`secret/${part}/shared/first`), { kind: 'denied' });
  }
});

test('the leader finds a secret in a child namespace, whether the pod logs in there or names it in the path', async (t) => {
  const hasNamespaces = await post('sys/namespaces/team').then(
    () => true,
    () => false,
  );
  if (!hasNamespaces) return t.skip('this Vault has no namespaces');
  await post('team/sys/mounts/secret', { type: 'kv-v2' });
  await until('KV is ready', () => post('team/secret/data/shared/db', { data: { a: 'team' } }));
  for (const message of [
    await messageOf('a = secret/shared/db#a', { ...REPORTING, VAULT_NAMESPACE: 'team' }),
    await messageOf('a = team/secret/shared/db#a'),
  ]) {
    const [secret] = grantedVersions(grants(), 'shop', parseVersions(message) ?? assert.fail());
    assert.equal(secret?.metadataPath, 'team/secret/metadata/shared/db');
    assert.ok(isSameVersion(secret, await latestAt(secret.metadataPath)));
  }
});
