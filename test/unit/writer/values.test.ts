/** Which values the writer writes, and which it never does. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { UnavailableError } from '../../../src/writer/api.ts';
import { PAIRS, ROTATION_SECONDS, WriterWorld } from '../../support/writer/writer-world.ts';

const DB = { db: { from: ['secret/db'] } };
const [ONE, TWO] = [{ password: 'one' }, { password: 'two' }];

function aWorld(): WriterWorld {
  const world = new WriterWorld();
  world.vault.kv.set('db', ONE);
  return world;
}

test('a Secret follows Vault, names its sources, and does not change while Vault does not', async () => {
  using world = aWorld();
  const pod = await world.start(DB);
  const first = world.api.secrets.get('shop/db');
  assert.equal(first?.annotations['secret.boostport.com/sources'], 'secret/db');
  await world.advanceSeconds(600);
  pod.restart();
  await world.advanceSeconds(600);
  assert.equal(world.api.secrets.get('shop/db'), first);
  world.vault.kv.set('db', TWO);
  await world.advanceSeconds(60);
  assert.deepEqual(world.valuesOf('db'), TWO);
  const withoutTime = (secret = first) =>
    JSON.stringify(secret?.annotations).replace(/\w+At\\":.*?Z/, '');
  assert.equal(withoutTime(world.api.secrets.get('shop/db')), withoutTime(), 'no trace of a value');
});

for (const exists of [true, false]) {
  test(`a writer that stalls after reading Vault ${exists ? 'overwrites' : 'creates'} nothing over a newer value`, async () => {
    using world = aWorld();
    world.upgrade(DB);
    if (exists) (await world.start(DB)).kill();
    const stall = Promise.withResolvers<void>();
    const stalled = world.newPod();
    stalled.link = async (_to, send) => {
      const answer = await send();
      if (String(answer).includes('"password"')) await stall.promise;
      return answer;
    };
    await world.advanceSeconds(1);
    world.vault.kv.set('db', TWO);
    await world.start(DB);
    world.api.onChange = (_name, { values }) => assert.deepEqual(values, TWO);
    stall.resolve();
    await world.advanceSeconds(0);
    assert.deepEqual(world.valuesOf('db'), TWO);
    await world.advanceSeconds(10);
    assert.deepEqual(await stalled.problems(), []);
  });
}

test('without Vault, a writer restores the newest value that it has seen, and overwrites nothing', async () => {
  using world = aWorld();
  const cutOff = await world.start(DB);
  const { link } = cutOff;
  cutOff.link = async (to, send) => {
    world.vault.isAway = to === 'vault';
    return await link(to, send).finally(() => Object.assign(world.vault, { isAway: false }));
  };
  world.vault.kv.set('db', TWO);
  (await world.start(DB)).kill();
  await world.advanceSeconds(120);
  assert.deepEqual(world.valuesOf('db'), TWO);
  for (const values of [{ password: null }, { password: 'edited' }]) {
    world.api.edit('shop/db', 'kubectl-edit', { values });
    const edited = world.valuesOf('db');
    await world.advanceSeconds(120);
    assert.equal(world.valuesOf('db'), edited);
    world.api.secrets.delete('shop/db');
    await world.advanceSeconds(60);
    assert.deepEqual(world.valuesOf('db'), TWO);
  }
});

test("a static role's Secret changes when the password does, and only then", async () => {
  using world = aWorld();
  await world.start({ db: { from: ['database/static-creds/shop'] } });
  const passwords: unknown[] = [world.valuesOf('db')?.['password']];
  world.api.onChange = (_name, { values }) => passwords.push(values['password']);
  await world.advanceSeconds(2 * ROTATION_SECONDS + 10);
  assert.equal(passwords.length, 3);
  assert.equal(new Set(passwords).size, 3);
});

const [A = assert.fail(), B = assert.fail()] = PAIRS;
const PAIR = { 'tls.crt': A.certPem, 'tls.key': A.keyPem };
for (const [mistake, type, change, says] of [
  ['another key', 'kubernetes.io/tls', { 'tls.key': B.keyPem }, /key of another certificate/],
  ['another key', 'Opaque', { 'tls.key': B.keyPem }, /key of another certificate/],
  ['base64', 'kubernetes.io/tls', { 'tls.crt': btoa(A.certPem) }, /tls.crt holds no PEM/],
  ['an empty key', 'kubernetes.io/tls', { 'tls.key': '' }, /tls.key holds no PEM/],
] as const) {
  test(`a working pair in a Secret of type ${type} is not replaced by one with ${mistake}`, async () => {
    using world = aWorld();
    world.vault.kv.set('tls', PAIR);
    const pod = await world.start({ tls: { type, from: ['secret/tls'] } });
    world.vault.kv.set('tls', { ...PAIR, ...change });
    await world.advanceSeconds(70);
    assert.deepEqual(world.valuesOf('tls'), PAIR);
    assert.deepEqual(await pod.problems(), ['entry-unusable shop/tls']);
    assert.match(pod.log, says);
    assert.doesNotMatch(pod.log, /BEGIN/);
  });
}

test('a placeholder for the key, and another format in an opaque Secret, are written', async () => {
  using world = aWorld();
  world.vault.kv.set('tls', { ...PAIR, 'tls.key': 'in another format' });
  const pod = await world.start({
    ca: { type: 'kubernetes.io/tls', from: ['secret/tls'], constants: { 'tls.key': '' } },
    opaque: { from: ['secret/tls'] },
  });
  assert.ok(await pod.isReady());
});

for (const [mistake, keys] of Object.entries({
  "External Secrets' range": { password: '{{ range $k, $v := . }}{{ $v }}{{ end }}' },
  'a ttl on only one half of a pair': {
    'cert.pem': 'pki/issue/web#certificate common_name=a.test ttl=24h',
    'key.pem': 'pki/issue/web#private_key common_name=a.test',
  },
  'a typo': { password: 'secret/db#pasword' },
})) {
  test(`an entry that is changed to ${mistake} leaves the Secret, and its writer is not ready`, async () => {
    using world = aWorld();
    (await world.start(DB)).kill();
    const pod = await world.start({ db: { keys } });
    await world.advanceSeconds(60);
    assert.deepEqual(world.valuesOf('db'), ONE);
    assert.deepEqual(
      [await pod.isReady(), await pod.problems()],
      [false, ['entry-unusable shop/db']],
    );
  });
}

test('a leased secret is refused, and creates one database user however often the Secret changes', async () => {
  using world = aWorld();
  (await world.start(DB)).kill();
  const pod = await world.start({ db: { from: ['database/creds/shop'] } });
  world.api.edit('shop/db', 'kubectl-edit', { values: TWO });
  await world.advanceSeconds(600);
  assert.deepEqual(
    [world.vault.leases.size, await pod.problems()],
    [1, ['entry-unusable shop/db']],
  );
});

test('an API server that does not answer is reported as that, and only after half a minute', async () => {
  using world = aWorld();
  world.upgrade(DB);
  const pod = world.newPod();
  pod.link = (to, send) => (to === 'api' ? Promise.reject(new UnavailableError()) : send());
  await world.advanceSeconds(20);
  assert.deepEqual(await pod.problems(), []);
  await world.advanceSeconds(20);
  assert.deepEqual(await pod.problems(), ['api-server-unavailable shop/db']);
});

for (const [status, message, reason] of [
  [503, 'apiserver is shutting down', 'api-server-unavailable'],
  [429, 'Too many requests, please try again later.', 'api-server-unavailable'],
  [500, 'etcdserver: request timed out', 'api-server-unavailable'],
  [500, 'failed calling webhook "secrets.test": rpc error', 'secret-not-written'],
  [500, 'failed to create typed patch object', 'secret-not-written'],
] as const) {
  test(`the answer ${status} "${message}" is reported as ${reason}`, async () => {
    using world = aWorld();
    world.upgrade(DB);
    Object.assign(world.api, { send: async () => ({ status, object: { message } }) });
    const pod = world.newPod();
    await world.advanceSeconds(40);
    assert.deepEqual(await pod.problems(), [`${reason} shop/db`]);
  });
}

for (const [what, entry, inVault] of [
  [
    'its secret is emptied',
    { keys: { password: '{{with secret "secret/db"}}{{range .Data.data}}{{.}}{{end}}{{end}}' } },
    {},
  ],
  [
    'its template gives no fields',
    { from: ['{{with secret "secret/db"}}{{.Data.data.json}}{{end}}'] },
    { json: '{}' },
  ],
] as const) {
  test(`a Secret keeps its values when ${what}`, async () => {
    using world = aWorld();
    world.vault.kv.set('db', { json: JSON.stringify(ONE) });
    const pod = await world.start({ db: entry });
    const written = world.valuesOf('db') ?? assert.fail();
    world.vault.kv.set('db', inVault);
    await world.advanceSeconds(70);
    assert.deepEqual(world.valuesOf('db'), written);
    assert.deepEqual(await pod.problems(), ['entry-unusable shop/db']);
  });
}

test('a password that Vault generates at each read does not replace the one in use', async () => {
  using world = aWorld();
  (await world.start(DB)).kill();
  const { send } = world.vault.client;
  world.vault.client.send = async (request) =>
    request.path.endsWith('/generate')
      ? JSON.stringify({ data: { type: 'system', path: 'sys/', ...TWO } })
      : await send(request);
  await world.start({ db: { keys: { password: 'sys/policies/password/db/generate#password' } } });
  await world.advanceSeconds(60);
  assert.deepEqual(world.valuesOf('db'), ONE);
});
