import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { nodeFiles } from '../../../../../src/pod/base/files.ts';
import { aPod, CREDS, DATABASE, USER_FILE } from '../../../../support/secrets/started-pod.ts';
import { answeringServer } from '../../../../support/servers/answering-server.ts';
import { until } from '../../../../support/until.ts';

test('a sidecar that is killed continues with its token and lease, and does not restart the app', async () => {
  using rig = await aPod({ env: DATABASE, restarts: true }, { lease: 200, token: 200 });
  for (let kills = 0; kills < 4; kills += 1) {
    rig.pod.killSidecar();
    await rig.advanceSeconds(170);
  }
  assert.deepEqual([rig.vault.tokens.size, rig.vault.leases.size, rig.pod.appStarts], [1, 1, 1]);
  assert.ok(rig.vault.hasUser('user-1') && rig.pod.isReady);
  const modes = readdirSync(rig.pod.path('state'))
    .filter((name) => name !== 'gate')
    .map((name) => statSync(rig.pod.path(`state/${name}`)).mode & 0o777);
  assert.deepEqual(modes, [0o600, 0o600, 0o600]);
  assert.doesNotMatch(rig.log(), /hvs\.token|password-of/);
  rig.pod.sidecar.stop();
  await rig.advanceSeconds(1);
  assert.ok(!rig.vault.hasUser('user-1'));
});

test('a sidecar that restarts while Vault is down is ready again, and keeps the last value of an unusable secret', async () => {
  using rig = await aPod({ env: 'A = secret/data/app#a', secrets: USER_FILE });
  rig.vault.kv.set('app', { a: "it's" });
  await rig.advanceSeconds(60);
  rig.vault.isAway = true;
  rig.pod.killSidecar();
  await rig.advanceSeconds(25);
  assert.deepEqual(
    [rig.pod.isReady, rig.pod.latestVariables(), await rig.problems()],
    [true, { A: 'one' }, ['unusable A']],
  );
});

test('with a new token, one secret that is denied does not keep the others from being replaced', async () => {
  using rig = await aPod({ secrets: `a = secret/data/app#a\n${USER_FILE}` });
  rig.vault.denied.add('secret/data/app');
  rig.vault.revokeAll('tokens');
  await rig.advanceSeconds(100);
  assert.deepEqual(
    [rig.pod.file('a'), rig.pod.file('user'), await rig.problems()],
    ['one', 'user-2', ['denied a']],
  );
});

test('a damaged state costs only a new token, and is not quoted in the log', async () => {
  using rig = await aPod({ secrets: USER_FILE });
  rig.pod.killSidecar();
  for (const name of ['token.json', 'secrets.json'])
    writeFileSync(rig.pod.path(`state/${name}`), 'hvs.token-1"');
  await rig.advanceSeconds(25);
  assert.deepEqual([rig.pod.isReady, rig.pod.file('user')], [true, 'user-2']);
  assert.match(rig.log(), /it is damaged/);
  assert.doesNotMatch(rig.log(), /hvs\.token/);
});

test("at the token's max TTL, the app gets its next user before the last one ends", async () => {
  using rig = await aPod({ env: DATABASE, restarts: true }, { token: 1_200, maxToken: 3_600 });
  for (let seconds = 0; seconds < 3 * 3_600; seconds += 10) {
    await rig.advanceSeconds(10);
    assert.ok(rig.vault.hasUser(rig.pod.variables?.['DB_USER'] ?? ''), `after ${seconds} s`);
  }
  assert.ok(rig.vault.tokens.size >= 4);
});

test('a sidecar that cannot start leaves no token and no user behind', async () => {
  using rig = await aPod({ secrets: `user = ${CREDS}#no-such-field` });
  await rig.advanceSeconds(95);
  assert.ok(rig.pod.runs.length > 5);
  assert.deepEqual(
    [...rig.vault.leases.keys()].filter((user) => rig.vault.hasUser(user)),
    [],
  );
});

test('a push is deferred while a restarted sidecar checks its token, and declined once it has resumed that token', async () => {
  using rig = await aPod({ secrets: USER_FILE });
  const { promise: answered, resolve: answer } = Promise.withResolvers<void>();
  const { send } = rig.vault.client;
  rig.vault.client.send = (request) => answered.then(() => send(request));
  rig.pod.killSidecar();
  await rig.advanceSeconds(11);
  assert.equal(await rig.pod.sidecar.push(), 'busy');
  answer();
  await rig.advanceSeconds(1);
  assert.equal(await rig.pod.sidecar.push(), 'done');
});

test("lines that were changed on a running pod cannot cost the app its user at the sidecar's restart", async () => {
  using rig = await aPod({ secrets: `${USER_FILE}\nb [optional] = secret/data/none#b` });
  const lines = `${USER_FILE}\nb [optional] = secret/data/app#b\nnew = secret/data/none#a`;
  writeFileSync(rig.pod.path('annotations/pod.boostport.com/vault-secrets'), lines);
  rig.pod.killSidecar();
  await rig.advanceSeconds(40);
  assert.deepEqual(
    [rig.pod.runs.length, rig.vault.hasUser('user-1'), rig.pod.file('b')],
    [2, true, 'one'],
  );
  assert.deepEqual(await rig.problems(), ['missing new']);
});

test('a restarted sidecar keeps notifying the app of a change', async () => {
  let status = 503;
  await using app = await answeringServer(() => ({ status }));
  using rig = await aPod({
    secrets: 'a = secret/data/app#a',
    environment: { NOTIFY_URL: app.origin },
  });
  rig.vault.kv.set('app', { a: 'two' });
  await rig.advanceSeconds(90);
  assert.deepEqual(await rig.problems(), ['notify-failed a']);
  rig.pod.killSidecar();
  status = 204;
  await until('the app is told', async () => {
    await rig.advanceSeconds(1);
    return rig.pod.sidecar.saidAt('info').includes('notified the app of its new files');
  });
});

test('a change is saved as done only after its restart is recorded', async (t) => {
  using rig = await aPod({ env: 'A = secret/data/app#a', restarts: true });
  const { rename } = nodeFiles;
  let wasRecorded: boolean | undefined;
  t.mock.method(nodeFiles, 'rename', (from: string, to: string) => {
    if (to.endsWith('secrets.json') && rig.pod.latestVariables()['A'] === 'two')
      wasRecorded ??= existsSync(rig.pod.path('volume/.restart-app'));
    rename(from, to);
  });
  rig.vault.kv.set('app', { a: 'two' });
  await rig.advanceSeconds(60);
  assert.equal(wasRecorded, true);
});

test('a sidecar that is killed right after it has replaced the files still restarts the app', async () => {
  using rig = await aPod({ env: 'A = secret/data/app#a', restarts: true });
  const state = rig.pod.path('state/secrets.json');
  const saved = () => JSON.parse(readFileSync(state, 'utf8'));
  const { outputs } = saved();
  rig.vault.kv.set('app', { a: 'two' });
  while (rig.pod.latestVariables()['A'] !== 'two') await rig.advanceSeconds(1);
  rig.pod.killSidecar();
  // The refresh of another secret can save the new answer before the files are written.
  writeFileSync(state, JSON.stringify({ ...saved(), outputs }));
  rmSync(rig.pod.path('volume/.restart-app'));
  await rig.advanceSeconds(120);
  assert.deepEqual(rig.pod.variables, { A: 'two' });
});
