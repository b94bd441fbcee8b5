/** A value that shows a flaw never replaces one without it. */
import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { test } from 'node:test';
import { parseExpiry } from '../../../src/shared/wire/expiry.ts';
import { describeProblem } from '../../../src/shared/wire/secret-problem.ts';
import type { Entry } from '../../../src/writer/list.ts';
import { NOTE } from '../../../src/writer/note.ts';
import { converted, externalSecret, staticSecret, store } from '../../support/convert.ts';
import { PAIRS, type WriterPod, WriterWorld } from '../../support/writer/writer-world.ts';

const LOGIN = { user: 'mail', password: 'hunter2' };
const RENAMED = { user: 'mail', pass: 'hunter2' };

async function entryOf(...objects: object[]): Promise<Partial<Entry>> {
  const { takeOver: _, ...entry } = (await converted(objects)).specsIn('shop').app;
  return { ...entry, takeOverIfEqual: true };
}

const ofVso = (text: string) =>
  entryOf(staticSecret({ excludeRaw: true, excludes: ['.*'], templates: { url: { text } } }));

function ofEso(url: string): Promise<Partial<Entry>> {
  const spec = { dataFrom: [{ extract: { key: 'db' } }], target: { template: { data: { url } } } };
  return entryOf(store(), externalSecret(spec));
}

/** Stores the secret in Vault, and waits until a problem with it would be reported. */
async function change(world: WriterWorld, fields: object): Promise<void> {
  world.vault.kv.set('db', fields as never);
  await world.advanceSeconds(130);
}

async function started(world: WriterWorld, app: Partial<Entry>, fields: object) {
  world.vault.kv.set('db', fields as never);
  return await world.start({ app });
}

async function reportedBy(pod: WriterPod) {
  return parseExpiry(await pod.answerTo('/expiry')).problems ?? [];
}

for (const [convert, text, broken = RENAMED] of [
  [ofVso, '{{ .Secrets.user }}:{{ .Secrets.password }}'],
  [ofVso, 'a:{{ .Secrets.password }}', { ...LOGIN, password: null }],
  [ofVso, '{{ .Secrets.password | toString }}', { ...LOGIN, password: null }],
  [ofVso, '{{ printf "%s:%s" (get .Secrets "user") (get .Secrets "password") | b64enc }}'],
  [ofEso, '{{ .user }}:{{ index . "password" }}'],
  [ofEso, '{{ .user }}:{{ .password }}'],
] as const) {
  test(`${text} keeps its value with ${JSON.stringify(broken)}, and names the field`, async () => {
    using world = new WriterWorld();
    const pod = await started(world, await convert(text), LOGIN);
    const working = world.valuesOf('app') ?? assert.fail(pod.log);
    await change(world, broken);
    world.api.secrets.delete('shop/app');
    await world.advanceSeconds(130);
    pod.restart();
    await world.advanceSeconds(130);
    assert.deepEqual([world.valuesOf('app'), await pod.isReady()], [working, true]);
    const [problem = assert.fail()] = await reportedBy(pod);
    assert.match(describeProblem(problem).message, /key url, field password\)/);
    assert.doesNotMatch(pod.log, /hunter/);

    await change(world, { ...LOGIN, password: '' });
    assert.notDeepEqual(world.valuesOf('app'), working);
    assert.deepEqual(await pod.problems(), []);
  });
}

for (const entry of [
  { keys: { password: 'secret/db#password', user: 'secret/db#user' } },
  { from: ['secret/db'] },
  { from: ['secret/db'], valuesLike: 'vault-secrets-operator' },
] as const) {
  test(`a null doesn't replace a value, but a key that was always null holds nothing up: ${JSON.stringify(entry)}`, async () => {
    using world = new WriterWorld();
    const pod = await started(world, entry, { user: null, password: 'first' });
    await change(world, { user: null, password: 'second' });
    assert.deepEqual([world.valuesOf('app')?.['password'], await pod.problems()], ['second', []]);

    await change(world, { user: null, password: null });
    assert.equal(world.valuesOf('app')?.['password'], 'second');
    const [problem = assert.fail()] = await reportedBy(pod);
    assert.match(describeProblem(problem).message, /is null in Vault/);

    await change(world, { user: null, password: '' });
    assert.deepEqual([world.valuesOf('app')?.['password'], await pod.problems()], ['', []]);
  });
}

test('a null that another source overrides is no flaw', async () => {
  using world = new WriterWorld();
  const entry = { from: ['secret/db'], keys: { password: 'secret/db#next' } };
  await started(world, entry, { password: null, next: 'first' });
  await change(world, { password: null, next: 'second' });
  assert.equal(world.valuesOf('app')?.['password'], 'second');
});

test('a template that is still escaped for Helm makes no Secret', async () => {
  using world = new WriterWorld();
  const password = '{{`{{ with secret "secret/db" }}{{ .Data.data.password }}{{ end }}`}}';
  const pod = await started(world, { keys: { password } }, LOGIN);
  await world.advanceSeconds(130);
  assert.equal(world.valuesOf('app'), undefined);
  const [problem = assert.fail()] = await reportedBy(pod);
  assert.match(describeProblem(problem).message, /still escaped for Helm/);
});

for (const [absent, standIn] of [
  ['.Secrets.absent', '<no value>'],
  ['get .Secrets "absent"', ''],
]) {
  test(`a Secret in which ${absent} never had a value is taken over, and follows its other fields`, async () => {
    using world = new WriterWorld();
    world.api.edit('shop/app', 'operator', { values: { url: `hunter2/${standIn}` } });
    const entry = await ofVso(`{{ get .Secrets "password" }}/{{ ${absent} }}`);
    const pod = await started(world, entry, LOGIN);
    assert.deepEqual(world.valuesOf('app'), { url: `hunter2/${standIn}` });
    assert.ok(await pod.isReady());
    pod.restart();
    await change(world, { password: 'two' });
    assert.deepEqual(
      [world.valuesOf('app'), await pod.problems()],
      [{ url: `two/${standIn}` }, []],
    );

    await change(world, RENAMED);
    assert.deepEqual(world.valuesOf('app'), { url: `two/${standIn}` });
    await change(world, { password: 'two', absent: 'now' });
    await change(world, { password: 'two' });
    assert.deepEqual(world.valuesOf('app'), { url: 'two/now' });
  });
}

/** Leaves the Secret as a version of the writer would that knows no flaws. */
function forgetFlaws(world: WriterWorld): void {
  const secret = world.api.secrets.get('shop/app') ?? assert.fail();
  const { flaws, ...note } = JSON.parse(secret.annotations[NOTE] ?? '');
  assert.ok(flaws);
  Object.assign(secret.annotations, { [NOTE]: JSON.stringify(note) });
}

test('a Secret with <no value> follows a change that was made during an upgrade', async () => {
  using world = new WriterWorld();
  const entry = await ofVso('{{ .Secrets.password }}/{{ .Secrets.absent }}');
  (await started(world, entry, LOGIN)).kill();
  forgetFlaws(world);
  (await started(world, entry, RENAMED)).kill();
  assert.deepEqual(world.valuesOf('app'), { url: 'hunter2/<no value>' });
  await started(world, entry, { password: 'two' });
  assert.deepEqual(world.valuesOf('app'), { url: 'two/<no value>' });
});

test('a field that a template expects to be missing may go', async () => {
  using world = new WriterWorld();
  const text = `{{ if .Secrets.a }}{{ .Secrets.a }}{{ end }}{{ with get .Secrets "b" }}{{ . }}{{ end }}
    {{- .Secrets.c | default "C" }}{{ get .Secrets "d" | default "" }}`;
  const pod = await started(world, await ofVso(text), { a: 'a', b: 'b', c: 'c', d: 'd' });
  await change(world, LOGIN);
  assert.deepEqual([world.valuesOf('app'), await pod.problems()], [{ url: 'C' }, []]);
});

for (const [convert, text] of [
  [ofVso, '{{ .Secrets.password | b64dec | toJson }}'],
  [ofEso, '{{ .password | b64dec | toJson }}'],
] as const) {
  test(`${text} keeps its value when the bytes are no longer text, and names the key`, async () => {
    using world = new WriterWorld();
    world.api.edit('shop/app', 'operator', { values: { url: '"hunter\\u003c2"' } });
    const pod = await started(world, await convert(text), { password: btoa('hunter<2') });
    assert.ok(await pod.isReady());
    await change(world, { password: btoa('hunter\xff') });
    assert.deepEqual(world.valuesOf('app'), { url: '"hunter\\u003c2"' });
    assert.partialDeepStrictEqual(await reportedBy(pod), [
      { reason: 'entry-unusable', entry: { cause: 'template-failed', dataKey: 'url' } },
    ]);
    assert.doesNotMatch(pod.log, /hunter/);
  });
}

const typed = (type: string, constants = {}) => ({
  type: `kubernetes.io/${type}`,
  from: ['secret/db'],
  constants,
});
const AUTH = btoa('shop:hunter2');
const AUTHS = { 'hunter.example': { auth: AUTH } };
const config = (json: unknown) => ({ '.dockerconfigjson': JSON.stringify(json) });
const login = (registry: unknown) => config({ auths: { 'hunter.example': registry } });
const ssh = (text: string) => ({ 'ssh-privatekey': text });
const SSH_KEY = String(
  generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' }),
);
const { certPem, keyPem } = PAIRS[0] ?? assert.fail();
const DAMAGED = '-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE-----\n';

interface Kind {
  readonly entry: Partial<Entry>;
  readonly working: readonly [object, ...object[]];
  /** By the cause that is reported. */
  readonly flawed: Readonly<Record<string, readonly object[]>>;
}

const KINDS: Readonly<Record<string, Kind>> = {
  'a pull secret': {
    entry: typed('dockerconfigjson'),
    working: [
      config({ auths: AUTHS }),
      config({ Auths: { ...AUTHS, other: null, third: {} }, HttpHeaders: null, more: 1 }),
      login({ Username: 'a', PASSWORD: 'b', email: null, auth: '', more: [] }),
      login({ auth: btoa('a:bc').replaceAll('=', '') }),
      login({ auth: `${AUTH.slice(0, 5)}\r\n${AUTH.slice(5)}\n` }),
      login({ identitytoken: 'a' }),
      config({ credHelpers: { a: 'b' } }),
      config({ auths: {} }),
      config({}),
    ],
    flawed: {
      'required-key': [{ config: '{}' }],
      'not-json': [{ '.dockerconfigjson': '{"a":"\\x"}' }, config([]), config('{}')],
      'not-docker-config': [
        config({ auths: JSON.stringify(AUTHS) }),
        config({ AUTHS: [AUTHS] }),
        config({ auths: AUTHS, HttpHeaders: { a: 1 } }),
        login(AUTH),
        login({ username: 'a', password: 1_234 }),
        login({ auth: 'shop:hunter2' }),
        login({ auth: btoa('hunter2') }),
        login({ auth: `${AUTH} ` }),
        login({ auth: btoa('a:bc').slice(0, -1) }),
      ],
      'no-credentials': [
        config(AUTHS),
        config({ auths: { a: {} }, credsStore: 'desktop' }),
        login({ username: 'shop', pass: 'hunter2' }),
      ],
    },
  },
  'a pull secret in the older format': {
    entry: typed('dockercfg'),
    working: [{ '.dockercfg': JSON.stringify(AUTHS) }],
    flawed: {
      'not-docker-config': [{ '.dockercfg': JSON.stringify({ a: AUTH }) }],
      'no-credentials': [{ '.dockercfg': JSON.stringify({ auths: AUTHS }) }],
    },
  },
  'a certificate': {
    entry: typed('tls'),
    working: [{ 'tls.crt': `${certPem}\n# its CA\n${certPem}`, 'tls.key': keyPem }],
    flawed: {
      'required-key': [{ 'tls.crt': certPem, key: keyPem }],
      'not-pem': [{ 'tls.crt': `${certPem}\n${DAMAGED}`, 'tls.key': keyPem }],
    },
  },
  "a CA's certificate": {
    entry: typed('tls', { 'tls.key': '' }),
    working: [{ 'tls.crt': certPem, 'tls.key': '' }],
    flawed: { 'not-pem': [{ 'tls.crt': btoa(certPem) }, { 'tls.crt': '' }] },
  },
  'an SSH key': {
    entry: typed('ssh-auth'),
    working: [
      ssh(SSH_KEY),
      ssh(SSH_KEY.replaceAll('PRIVATE', 'OPENSSH PRIVATE').replaceAll('\n', '\r\n').trim()),
      ssh('PuTTY-User-Key-File-3: ssh-ed25519\n'),
    ],
    flawed: {
      'required-key': [ssh('')],
      'not-ssh-key': [
        ssh('ssh-ed25519 AAAA shop'),
        ssh(SSH_KEY.replaceAll('\n', ' ')),
        ssh(SSH_KEY.slice(0, 60)),
      ],
    },
  },
  'a login': {
    entry: typed('basic-auth'),
    working: [{ username: 'a', password: 'b' }, { username: 'token' }, { password: 'token' }],
    flawed: { 'required-key': [RENAMED], 'no-credentials': [{ username: '', password: '' }] },
  },
};

for (const [what, { entry, working, flawed }] of Object.entries(KINDS)) {
  test(`${what} takes each value that works, and keeps it when the next one is broken`, async () => {
    using world = new WriterWorld();
    const [first] = working;
    const pod = await started(world, entry, first);
    for (const fields of [...working, first]) {
      await change(world, fields);
      assert.deepEqual(world.valuesOf('app'), fields);
    }
    for (const [cause, all] of Object.entries(flawed)) {
      for (const fields of all) {
        await change(world, fields);
        const causes = (await reportedBy(pod)).map((problem) => problem.entry?.cause);
        assert.deepEqual([world.valuesOf('app'), causes], [first, [cause]], JSON.stringify(fields));
      }
    }
    assert.ok(await pod.isReady());
    assert.doesNotMatch(pod.log, /hunter/);
  });
}

test('an unreadable value makes no new Secret, but a doubtful one does', async () => {
  using world = new WriterWorld();
  const pod = await started(world, typed('dockerconfigjson'), config({ auths: '' }));
  assert.deepEqual([world.valuesOf('app'), await pod.isReady()], [undefined, false]);
  await change(world, login({}));
  assert.deepEqual([world.valuesOf('app'), await pod.isReady()], [login({}), true]);
});

test('a writer that finds an unreadable value in place becomes ready, and restores it', async () => {
  using world = new WriterWorld();
  const [entry, unreadable] = [typed('dockerconfigjson'), config({ auths: '' })];
  world.api.edit('shop/app', 'operator', { type: entry.type, values: unreadable });
  const takingOver = { ...entry, takeOverIfEqual: true };
  (await started(world, takingOver, unreadable)).kill();
  forgetFlaws(world);
  const pod = await started(world, takingOver, unreadable);
  assert.deepEqual([await pod.probe('secrets'), await pod.probe('shared')], ['ok', 'ok']);
  world.api.secrets.delete('shop/app');
  await change(world, { ...unreadable, more: 'a' });
  assert.deepEqual(world.valuesOf('app'), { ...unreadable, more: 'a' });
});
