import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { test } from 'node:test';
import { modeFor, mountPointsIn } from '../../../../../src/pod/secrets/plan/reference-volumes.ts';
import { parseReferences } from '../../../../../src/pod/secrets/plan/references.ts';
import { messageFor } from '../../../../support/messages.ts';
import { ModelPod } from '../../../../support/secrets/model-pod.ts';
import { ModelVault } from '../../../../support/secrets/model-vault.ts';
import { aPod, CREDS } from '../../../../support/secrets/started-pod.ts';
import { virtualClock } from '../../../../support/virtual-clock.ts';

interface Spec {
  env?: readonly object[];
  sources?: readonly object[];
  asSecret?: string;
  readers?: readonly object[];
}

const APP = 'from-vault.app';
const READER = { container: 'web', user: 0, rootReadsAll: true, mounts: [['files', '/files']] };

const variable = (key: string, more = {}) => ({ container: 'web', secret: APP, key, ...more });

/** The spec of a model pod whose container `web` has these variables, and mounts a volume with these sources. */
function referencing({ env = [], sources, asSecret = '', readers = [READER] }: Spec) {
  const volumes = sources ? [{ name: 'files', defaultMode: 0o644, sources }] : [];
  const description = { folder: 'secret/{namespace}', env, volumes, readers };
  const environment = { POD_NAMESPACE: 'data', SECRET_REFERENCES: JSON.stringify(description) };
  return { volumes: ['files'], asSecret, environment };
}

function filesOf(pod: ModelPod) {
  const root = pod.path('volumes/files');
  const names = readdirSync(root).filter((name) => !name.startsWith('..'));
  return Object.fromEntries(names.map((name) => [name, readFileSync(`${root}/${name}`, 'utf8')]));
}

const variablesOf = (pod: ModelPod) =>
  readFileSync(pod.path('volumes/kubernetes-vault-env/env'), 'utf8');

async function failureOf(spec: Spec) {
  const clock = virtualClock();
  const vault = new ModelVault(clock);
  vault.kv.set('app', { password: "it's" });
  using pod = new ModelPod(clock, vault, referencing(spec));
  await clock.advanceAsync(5_000);
  return pod.runs[0]?.termination() ?? '';
}

test('files and variables follow the secret, and the folder of the annotations has neither', async () => {
  using rig = await aPod(referencing({ env: [variable('a')], sources: [{ secret: APP }] }));
  assert.deepEqual(filesOf(rig.pod), { a: 'one', b: 'one', empty: '' });
  assert.equal(variablesOf(rig.pod), "from-vault.app#a='one'\n");
  assert.deepEqual(readdirSync(rig.pod.path('volume/..data')), []);
  rig.vault.kv.set('app', { a: 'three', c: '' });
  await rig.advanceSeconds(100);
  assert.deepEqual(filesOf(rig.pod), { a: 'three', c: '' });
  assert.deepEqual(await rig.problems(), ['variable-outdated from-vault.app#a']);
});

test('a volume that loses a required key keeps all its files, also through a restart of the sidecar', async () => {
  const items = ['a', 'b'].map((key) => ({ key, path: `./${key}.txt` }));
  using rig = await aPod(referencing({ sources: [{ secret: APP, items }] }));
  rig.vault.kv.set('app', { a: 'three' });
  await rig.advanceSeconds(100);
  rig.pod.killSidecar();
  await rig.advanceSeconds(100);
  assert.deepEqual(filesOf(rig.pod), { 'a.txt': 'one', 'b.txt': 'one' });
  assert.deepEqual(await rig.problems(), ['unusable volume files']);
});

test('optional keys and Secrets are left out until they exist, and the last source wins', async () => {
  const later = { secret: 'from-vault.later', optional: true };
  const items = ['a', 'x'].map((key) => ({ key, path: key }));
  const env = [variable('x', { optional: true }), variable('a', later)];
  using rig = await aPod(
    referencing({ env, sources: [{ secret: APP, optional: true, items }, later] }),
  );
  assert.deepEqual([filesOf(rig.pod), variablesOf(rig.pod)], [{ a: 'one' }, '']);
  rig.vault.kv.set('later', { a: 'later' });
  await rig.advanceSeconds(400);
  assert.deepEqual(filesOf(rig.pod), { a: 'later' });
  assert.equal(variablesOf(rig.pod), "from-vault.later#a='later'\n");
});

test('vault-as-secret gives one database user to all references, and takes fields and templates', async () => {
  const asSecret = `db/ = ${CREDS}
    app/first = secret/data/app#a
    app/url = {{ with secret "${CREDS}" }}pg://{{ .Data.username }}{{ end }}
    unused/ = secret/data/missing`;
  const env = [variable('username', { secret: 'db' })];
  using rig = await aPod(referencing({ asSecret, env, sources: [{ secret: 'app' }] }));
  assert.deepEqual(filesOf(rig.pod), { first: 'one', url: 'pg://user-1' });
  assert.equal(variablesOf(rig.pod), "db#username='user-1'\n");
});

test('a volume that no container mounts needs no secret', async () => {
  using rig = await aPod(referencing({ sources: [{ secret: 'from-vault.missing' }], readers: [] }));
  assert.ok(rig.pod.isReady && !existsSync(rig.pod.path('volumes/files/..data')));
});

test('a failure names the Secret or the key, and the path in Vault', async () => {
  const volume = (item: object) => ({
    sources: [{ secret: APP, items: [{ key: 'password', ...item }] }],
  });
  for (const [spec, expected] of [
    [
      { env: [variable('password', { secret: 'from-vault.db' })] },
      messageFor(
        'VaultSecretFailed',
        'missing-secret',
        /^secret-missing: /,
        'from-vault.db',
        'secret/data/db',
      ),
    ],
    [{ env: [variable('pasword')] }, /secret\/data\/app .*"pasword".*"password"/],
    [{ env: [variable('password')] }, messageFor('VaultSecretFailed', 'value-with-quote')],
    [
      { env: [variable('b', { secret: 'db' })], asSecret: 'db/a = secret/data/app#a' },
      /^bad-settings: .*web needs the key b of db, so add db\/b = /,
    ],
    [{ env: [variable('a')], asSecret: 'db/a [0400] = a/b#c' }, /has a mode for db\/a/],
    [
      { env: [variable('a', { secret: 'from-vault.../other' })] },
      /^bad-settings: .*the Secret name/,
    ],
    [{ env: [variable("a='1'\nb")] }, /^bad-settings: .*has the key/],
    [volume({ path: '../state/a' }), /^bad-settings: .*has the path/],
    [volume({ path: '..data' }), /^bad-settings: .*has the path/],
    [volume({ path: 'a', mode: 0o4755 }), /^bad-settings: .*has the mode/],
  ] as const) {
    assert.match(await failureOf(spec), expected);
  }
});

test('a file that should belong to another user than ours is opened to that user', () => {
  const references = parseReferences(JSON.stringify({ readers: [{ mounts: READER.mounts }] }));
  assert.ok(references);
  const modeAs = (user: number) => modeFor(0o600, 'files', references, { user, group: 1 }, 999);
  assert.deepEqual([modeAs(999), modeAs(70)], [0o600, 0o644]);
});

test("a file's mode is as narrow as its readers allow", () => {
  const owner = { user: 999, group: 999 };
  const nonRoot = { runAsNonRoot: true };
  for (const [requested, fsGroup, readers, expected] of [
    [0o640, 5, [{ user: 999 }], 0o600],
    [0o644, -1, [{ user: 999 }], 0o600],
    [0o640, 5, [{ user: 999 }, { user: 0, rootReadsAll: true }], 0o600],
    [0o644, -1, [{ user: 999 }, { user: 0, rootReadsAll: true }], 0o644],
    [0o400, 5, [{ user: 999 }, { user: 1000 }], 0o440],
    [0o400, -1, [{ user: 0, rootReadsAll: true }], 0o400],
    [0o400, -1, [{ rootReadsAll: true }], 0o400],
    [0o400, -1, [nonRoot], 0o400],
    [0o500, -1, [{ user: 0 }], 0o555],
    [0o440, -1, [{ user: 1000, groups: [999] }], 0o440],
    [0o440, -1, [nonRoot], 0o444],
    [0o044, -1, [{ user: 999 }], 0o400],
  ] as const) {
    const all = readers.map((reader) => ({ ...reader, mounts: READER.mounts }));
    const references = parseReferences(JSON.stringify({ fsGroup, readers: all }));
    assert.ok(references);
    const about = JSON.stringify([requested.toString(8), fsGroup, readers]);
    assert.equal(
      modeFor(requested, 'files', references, owner).toString(8),
      expected.toString(8),
      about,
    );
  }
});

test('the volume gets a folder for each mount directly inside it', async () => {
  const paths = ['/var/run/secrets/a/b/', '/var/run/secrets/a/b/c', '/var/run/secrets-2'];
  const mounts = [['files', '/var/run/secrets/'], ...paths.map((path) => ['other', path])];
  const spec = referencing({ sources: [{ secret: APP }], readers: [{ ...READER, mounts }] });
  const references = parseReferences(spec.environment.SECRET_REFERENCES);
  assert.ok(references);
  const expected = ['a/b', 'kubernetes.io/serviceaccount', 'boostport.com'];
  assert.deepEqual(mountPointsIn('files', references), expected);
  // The folder `a` takes the place of the key `a`, as in the kubelet's volume.
  using rig = await aPod(spec);
  assert.ok(rig.pod.isReady && statSync(rig.pod.path('volumes/files/a/b')).isDirectory());
});

test('the volume gets a folder for a vault-folder inside it', async () => {
  const spec = referencing({ sources: [{ secret: APP }] });
  const environment = { ...spec.environment, APP_FOLDER: '/files/vault' };
  using rig = await aPod({ ...spec, environment });
  assert.ok(statSync(rig.pod.path('volumes/files/vault')).isDirectory());
});

for (const path of ['a/../../../env/env', '/other/a']) {
  test(`the path ${path} of an item is refused, because the API server never sees it`, async () => {
    const sources = [{ secret: APP, items: [{ key: 'password', path }] }];
    assert.match(await failureOf({ sources }), /^bad-settings/);
  });
}

test('a null key is missing: an optional one is left out, and a required one keeps its last value', async () => {
  const env = [variable('a'), variable('b', { optional: true })];
  using rig = await aPod(referencing({ env, sources: [{ secret: APP }] }));
  rig.vault.kv.set('app', { a: null, b: null });
  await rig.advanceSeconds(100);
  assert.equal(variablesOf(rig.pod), "from-vault.app#a='one'\n");
  assert.ok((await rig.problems()).includes('unusable from-vault.app#a'));
  assert.deepEqual(filesOf(rig.pod), { a: '', b: '' });
});
