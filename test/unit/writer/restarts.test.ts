/** A restart changes nothing, and the writers before and after an upgrade don't undo each other. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NOTE } from '../../../src/writer/note.ts';
import { createTestCa, days } from '../../support/real/test-ca.ts';
import type { Change } from '../../support/writer/model-api.ts';
import { CERTIFICATE_SECONDS, PAIRS, WriterWorld } from '../../support/writer/writer-world.ts';

const ISSUE = '"pki/issue/web" "common_name=a.test"';
const PAIR = {
  'tls.crt': 'pki/issue/web#certificate common_name=a.test',
  'tls.key': 'pki/issue/web#private_key common_name=a.test',
};
const TLS = { tls: { type: 'kubernetes.io/tls', keys: PAIR, namespaces: ['shop', 'jobs'] } };

for (const [shape, entry] of Object.entries({
  lines: TLS.tls,
  from: { from: ['pki/issue/web common_name=a.test'] },
  'a template': { keys: { pem: `{{ with pkiCert ${ISSUE} }}{{ .Cert }}{{ .Key }}{{ end }}` } },
})) {
  test(`a certificate from ${shape} outlasts restarts, until half of its life is over`, async () => {
    using world = new WriterWorld();
    const pod = await world.start({ tls: entry });
    const first = world.api.secrets.get('shop/tls');
    await world.advanceSeconds(600);
    pod.restart();
    await world.advanceSeconds(CERTIFICATE_SECONDS / 2 - 601);
    assert.deepEqual([world.api.secrets.get('shop/tls'), world.certificatesIssued], [first, 1]);
    assert.ok(await pod.isReady());
    await world.advanceSeconds(10);
    assert.notDeepEqual(world.valuesOf('tls'), first?.values);
    assert.equal(world.certificatesIssued, 2);
  });
}

test('after a restart, a KV value beside a kept certificate still follows Vault', async () => {
  using world = new WriterWorld();
  world.vault.kv.set('db', { password: 'one' });
  const pod = await world.start({ tls: { from: ['secret/db'], keys: PAIR } });
  const first = world.valuesOf('tls');
  world.vault.kv.set('db', { password: 'two' });
  pod.restart();
  await world.advanceSeconds(1);
  assert.deepEqual(world.valuesOf('tls'), { ...first, password: 'two' });
});

test('a key that mixes a certificate with a KV value follows that value, also after a restart', async () => {
  using world = new WriterWorld();
  const both = `{{ (pkiCert ${ISSUE}).Cert }}{{ (secret "secret/data/db").Data.data.password }}`;
  world.vault.kv.set('db', { password: 'one' });
  const pod = await world.start({ mixed: { keys: { both } } });
  for (const [password, issued] of [
    ['two', 1],
    ['three', 2],
  ] as const) {
    world.vault.kv.set('db', { password });
    await world.advanceSeconds(60);
    assert.ok(world.valuesOf('mixed')?.['both']?.endsWith(password));
    assert.equal(world.certificatesIssued, issued);
    pod.restart();
  }
});

const { certPem = '', keyPem = '' } = PAIRS.at(-1) ?? {};
for (const [what, change, issued] of [
  ['another pair', { values: { 'tls.crt': certPem, 'tls.key': keyPem } }, 2],
  ['a removed key', { values: { 'tls.key': null } }, 2],
  ['a removed note', { annotations: { [NOTE]: null } }, 2],
  ['an added key', { values: { added: 'x' } }, 1],
] satisfies [string, Change, number][]) {
  for (const restarts of [false, true]) {
    test(`a Secret with ${what} is repaired ${restarts ? 'after a restart' : 'at the next refresh'}`, async () => {
      using world = new WriterWorld();
      const pod = await world.start(TLS);
      world.api.edit('jobs/tls', 'kubectl-edit', change);
      if (restarts) pod.restart();
      await world.advanceSeconds(600);
      const expected = { 'tls.crt': PAIRS[issued]?.certPem, 'tls.key': PAIRS[issued]?.keyPem };
      assert.deepEqual(
        [world.valuesOf('tls'), world.valuesOf('tls', 'jobs')],
        [expected, expected],
      );
    });
  }
}

test('a replaced certificate that a backup brings back is replaced again', async () => {
  using world = new WriterWorld();
  await world.start({ tls: { keys: PAIR } });
  const backup = world.api.secrets.get('shop/tls') ?? assert.fail();
  world.api.edit('shop/tls', 'kubectl-annotate', { annotations: { [NOTE]: null } });
  await world.advanceSeconds(60);
  world.api.secrets.set('shop/tls', backup);
  await world.advanceSeconds(600);
  assert.equal(world.valuesOf('tls')?.['tls.crt'], PAIRS[3]?.certPem);
});

test('a due date that someone has edited does not keep a certificate', async () => {
  using world = new WriterWorld();
  const pod = await world.start({ tls: { keys: PAIR } });
  const note = world.api.secrets.get('shop/tls')?.annotations[NOTE] ?? '';
  world.api.edit('shop/tls', 'kubectl', {
    annotations: { [NOTE]: note.replaceAll('2026-', '2036-') },
  });
  pod.restart();
  await world.advanceSeconds(CERTIFICATE_SECONDS);
  assert.ok(world.certificatesIssued > 1);
});

test('a Secret that cannot be created costs no certificate for each attempt', async () => {
  using world = new WriterWorld();
  world.api.full.add('jobs');
  const pod = await world.start(TLS);
  await world.advanceSeconds(600);
  assert.deepEqual(await pod.problems(), ['secret-not-written jobs/tls']);
  assert.equal(world.certificatesIssued, 1);
});

test('a new writer reports that a certificate from the last one has expired', async () => {
  using world = new WriterWorld();
  const pod = await world.start({ tls: { keys: PAIR } });
  world.vault.isAway = true;
  pod.restart();
  await world.advanceSeconds(CERTIFICATE_SECONDS + 1);
  assert.deepEqual(await pod.problems(), ['expired shop/tls', 'vault-unavailable shop/tls']);
});

for (const [kind, env] of Object.entries({
  'a full path': '{{ with secret "old/env" }}{{ range .Data }}{{ . }}{{ end }}{{ end }}',
  'a relative path under a condition':
    '{{ if env "POD_NAMESPACE" }}{{ range (secret "./other").Data }}{{ . }}{{ end }}{{ end }}',
})) {
  test(`a template with ${kind} keeps its value after its KV engine is upgraded, also after a restart`, async () => {
    using world = new WriterWorld();
    world.kvFolder = 'old/apps';
    const pod = await world.start({ env: { keys: { env } } });
    world.oldKvVersion = 2;
    pod.restart();
    await world.advanceSeconds(60);
    assert.deepEqual(
      [world.valuesOf('env'), await pod.problems()],
      [{ env: '1' }, ['engine-changed shop/env']],
    );
  });
}

const BEFORE = { db: { from: ['secret/a'] } };
const AFTER = { db: { from: ['secret/b'] }, typo: { from: ['secret/typo'] } };

function worldWithTwoSecrets(): WriterWorld {
  const world = new WriterWorld();
  for (const path of ['a', 'b']) world.vault.kv.set(path, { path });
  return world;
}

test('a secret that is deleted in Vault fails no unrelated upgrade, and its warning stays', async () => {
  using world = worldWithTwoSecrets();
  (await world.start(BEFORE)).kill();
  world.vault.kv.delete('a');
  const pod = await world.start({ ...BEFORE, other: { from: ['secret/b'] } });
  await world.advanceSeconds(10);
  assert.deepEqual([await pod.isReady(), await pod.problems()], [true, ['entry-missing shop/db']]);
  world.api.secrets.delete('shop/db');
  await world.advanceSeconds(60);
  assert.deepEqual(world.valuesOf('db'), { path: 'a' });
});

for (const hasRestarted of [false, true]) {
  test(`an old writer${hasRestarted ? ' that has restarted' : ''} undoes nothing in a failed upgrade, and takes over after the rollback`, async () => {
    using world = worldWithTwoSecrets();
    const old = await world.start(BEFORE);
    const upgraded = await world.start(AFTER);
    const changes: unknown[] = [];
    world.api.onChange = (_name, { values }) => changes.push(values);
    if (hasRestarted) {
      old.syncVolume();
      old.restart();
    }
    await world.advanceSeconds(600);
    assert.deepEqual(
      [await upgraded.isReady(), world.valuesOf('db'), changes],
      [false, { path: 'b' }, []],
    );

    world.upgrade(BEFORE);
    old.syncVolume();
    await world.advanceSeconds(600);
    assert.deepEqual([await old.isReady(), changes], [true, [{ path: 'a' }]]);
  });
}

const IN_TWO = { db: { ...BEFORE.db, namespaces: ['shop', 'jobs'] } };

test('an old writer does not warn of a namespace that an upgrade has taken from its entry', async () => {
  using world = worldWithTwoSecrets();
  const old = await world.start(IN_TWO);
  world.upgrade(BEFORE);
  world.api.forbidden.add('jobs');
  await world.advanceSeconds(600);
  assert.deepEqual([await old.isReady(), await old.problems()], [true, []]);
  assert.doesNotMatch(old.log, /could not update/);
});

test('a Role that is missing although the entry names its namespace is reported, also after an upgrade', async () => {
  using world = worldWithTwoSecrets();
  const old = await world.start(IN_TWO);
  world.api.forbidden.add('jobs');
  await world.advanceSeconds(120);
  assert.deepEqual(await old.problems(), ['secret-not-written jobs/db']);
  world.upgrade({ ...IN_TWO, other: { from: ['secret/b'] } });
  await world.advanceSeconds(60);
  old.syncVolume();
  await world.advanceSeconds(30);
  assert.deepEqual(await old.problems(), ['secret-not-written jobs/db']);
});

for (const [what, ofCa, ofLeaf, problems] of [
  ['is about to expire', days(-365, 20), days(0, 1), ['ca-expires shop/tls']],
  ['expires before the leaf, but not soon', days(-365, 40), days(0, 90), []],
  ['is short-lived, and was not due at the issuance', days(-0.9, 0.1), days(-0.2, 0.05), []],
] as const) {
  test(`a CA that ${what} causes ${problems.length} warnings and no new certificate, also after a restart`, async () => {
    using world = new WriterWorld();
    const now = world.clock.wallClock();
    const ca = await createTestCa('root', { ...ofCa, now });
    const { certPem, keyPem } = await ca.issue('a.test', ['a.test'], { ...ofLeaf, now });
    world.issuedFields = { certificate: certPem, private_key: keyPem, ca_chain: [ca.caPem] };
    const pod = await world.start({ tls: { keys: PAIR } });
    assert.deepEqual(await pod.problems(), problems);
    pod.restart();
    await world.advanceSeconds(120);
    assert.deepEqual([await pod.problems(), world.certificatesIssued], [problems, 1]);
  });
}

test("a new writer replaces its predecessor's token in a Secret", async () => {
  using world = new WriterWorld();
  const pod = await world.start({ own: { keys: { token: 'auth/token/lookup-self#id' } } });
  pod.kill();
  world.vault.revokeAll('tokens');
  world.newPod();
  await world.advanceSeconds(0);
  assert.deepEqual([world.valuesOf('own')?.['token']], world.vault.validTokens());
});
