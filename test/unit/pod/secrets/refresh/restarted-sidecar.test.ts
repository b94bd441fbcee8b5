import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { nodeFiles } from '../../../../../src/pod/base/files.ts';
import { aPod, CREDS, DATABASE, USER_FILE } from '../../../../support/secrets/started-pod.ts';
import { answeringServer } from '../../../../support/servers/answering-server.ts';
import { until } from '../../../../support/until.ts';

test('a sidecar that is killed continues with its token and lease, and does not restart the app', async () => {
  using it = await aPod({ env: DATABASE, restarts: true }, { lease: 200, token: 200 });
  for (let kills = 0; kills < 4; kills += 1) {
    it.pod.killSidecar();
    await it.passes(170);
  }
  assert.deepEqual([it.vault.tokens.size, it.vault.leases.size, it.pod.appStarts], [1, 1, 1]);
  assert.ok(it.vault.hasUser('user-1') && it.pod.isReady);
  const modes = readdirSync(it.pod.path('state'))
    .filter((name) => name !== 'gate')
    .map((name) => statSync(it.pod.path(`state/${name}`)).mode & 0o777);
  assert.deepEqual(modes, [0o600, 0o600]);
  assert.doesNotMatch(it.log(), /hvs\.token|password-of/);
  it.pod.sidecar.stop();
  await it.passes(1);
  assert.ok(!it.vault.hasUser('user-1'));
});

test('a sidecar that restarts while Vault is down is ready again, and keeps the last value of an unusable secret', async () => {
  using it = await aPod({ env: 'A = secret/data/app#a', secrets: USER_FILE });
  it.vault.kv.set('app', { a: "it's" });
  await it.passes(60);
  it.vault.isAway = true;
  it.pod.killSidecar();
  await it.passes(25);
  assert.deepEqual(
    [it.pod.isReady, it.pod.latestVariables(), await it.problems()],
    [true, { A: 'one' }, ['unusable A']],
  );
});

test('with a new token, one secret that is denied does not keep the others from being replaced', async () => {
  using it = await aPod({ secrets: `a = secret/data/app#a\n${USER_FILE}` });
  it.vault.denied.add('secret/data/app');
  it.vault.revokeAll('tokens');
  await it.passes(100);
  assert.deepEqual(
    [it.pod.file('a'), it.pod.file('user'), await it.problems()],
    ['one', 'user-2', ['denied a']],
  );
});

test('a damaged state costs only a new token, and is not quoted in the log', async () => {
  using it = await aPod({ secrets: USER_FILE });
  it.pod.killSidecar();
  for (const name of ['token.json', 'secrets.json'])
    writeFileSync(it.pod.path(`state/${name}`), 'hvs.token-1"');
  await it.passes(25);
  assert.deepEqual([it.pod.isReady, it.pod.file('user')], [true, 'user-2']);
  assert.match(it.log(), /it is damaged/);
  assert.doesNotMatch(it.log(), /hvs\.token/);
});

test("at the token's max TTL, the app gets its next user before the last one ends", async () => {
  using it = await aPod({ env: DATABASE, restarts: true }, { token: 1_200, maxToken: 3_600 });
  for (let seconds = 0; seconds < 3 * 3_600; seconds += 10) {
    await it.passes(10);
    assert.ok(it.vault.hasUser(it.pod.variables?.['DB_USER'] ?? ''), `after ${seconds} s`);
  }
  assert.ok(it.vault.tokens.size >= 4);
});

test('a sidecar that cannot start leaves no token and no user behind', async () => {
  using it = await aPod({ secrets: `user = ${CREDS}#no-such-field` });
  await it.passes(95);
  assert.ok(it.pod.runs.length > 5);
  assert.deepEqual(
    [...it.vault.leases.keys()].filter((user) => it.vault.hasUser(user)),
    [],
  );
});

test('a push is deferred while a restarted sidecar checks its token, and declined once it has resumed that token', async () => {
  using it = await aPod({ secrets: USER_FILE });
  const { promise: answered, resolve: answer } = Promise.withResolvers<void>();
  const { send } = it.vault.client;
  it.vault.client.send = (request) => answered.then(() => send(request));
  it.pod.killSidecar();
  await it.passes(11);
  assert.equal(await it.pod.sidecar.push(), 'busy');
  answer();
  await it.passes(1);
  assert.equal(await it.pod.sidecar.push(), 'done');
});

test("lines that were changed on a running pod cannot cost the app its user at the sidecar's restart", async () => {
  using it = await aPod({ secrets: `${USER_FILE}\nb [optional] = secret/data/none#b` });
  const lines = `${USER_FILE}\nb [optional] = secret/data/app#b\nnew = secret/data/none#a`;
  writeFileSync(it.pod.path('annotations/pod.boostport.com/vault-secrets'), lines);
  it.pod.killSidecar();
  await it.passes(40);
  assert.deepEqual(
    [it.pod.runs.length, it.vault.hasUser('user-1'), it.pod.file('b')],
    [2, true, 'one'],
  );
  assert.deepEqual(await it.problems(), ['missing new']);
});

test('a restarted sidecar keeps notifying the app of a change', async () => {
  let status = 503;
  await using app = await answeringServer(() => ({ status }));
  using it = await aPod({
    secrets: 'a = secret/data/app#a',
    environment: { NOTIFY_URL: app.origin },
  });
  it.vault.kv.set('app', { a: 'two' });
  await it.passes(90);
  assert.deepEqual(await it.problems(), ['notify-failed a']);
  it.pod.killSidecar();
  status = 204;
  await until('the app is told', async () => {
    await it.passes(1);
    return it.pod.sidecar.saidAt('info').includes('notified the app of its new files');
  });
});

test('a change is saved as done only after its restart is recorded', async (t) => {
  using it = await aPod({ env: 'A = secret/data/app#a', restarts: true });
  const { rename } = nodeFiles;
  let wasRecorded: boolean | undefined;
  t.mock.method(nodeFiles, 'rename', (from: string, to: string) => {
    if (to.endsWith('secrets.json') && it.pod.latestVariables()['A'] === 'two')
      wasRecorded ??= existsSync(it.pod.path('volume/.restart-app'));
    rename(from, to);
  });
  it.vault.kv.set('app', { a: 'two' });
  await it.passes(60);
  assert.equal(wasRecorded, true);
});

test('a sidecar that is killed right after it has replaced the files still restarts the app', async () => {
  using it = await aPod({ env: 'A = secret/data/app#a', restarts: true });
  const state = it.pod.path('state/secrets.json');
  const saved = () => JSON.parse(readFileSync(state, 'utf8'));
  const { outputs } = saved();
  it.vault.kv.set('app', { a: 'two' });
  while (it.pod.latestVariables()['A'] !== 'two') await it.passes(1);
  it.pod.killSidecar();
  // The refresh of another secret can save the new answer before the files are written.
  writeFileSync(state, JSON.stringify({ ...saved(), outputs }));
  rmSync(it.pod.path('volume/.restart-app'));
  await it.passes(120);
  assert.deepEqual(it.pod.variables, { A: 'two' });
});
