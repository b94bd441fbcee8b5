import assert from 'node:assert/strict';
import { existsSync, lstatSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { DeletedVersionError } from '../../../../src/shared/vault/client/vault-error.ts';
import { parseFailure, parseToken } from '../../../../src/shared/wire/termination.ts';
import { parseVersions } from '../../../../src/shared/wire/versions.ts';
import type { ModelVault } from '../../../support/secrets/model-vault.ts';
import { aPod, CREDS, DATABASE } from '../../../support/secrets/started-pod.ts';

const LATE = 'KEY = secret/late#key';
const template = (body: string) => `KEY = {{with secret "secret/app"}}{{${body}}}{{end}}`;

async function aWaitingPod(...[spec, ...rest]: Parameters<typeof aPod>) {
  const environment = {
    WAIT_FOR_SECRETS: 'true',
    POD_UID: 'uid',
    LOG_LEVEL: 'info',
    ...spec.environment,
  };
  const rig = await aPod({ ...spec, environment }, ...rest);
  const told = async () => parseFailure((await rig.pod.sidecar.get('/waiting/uid')).body);
  return {
    ...rig,
    told,
    lacks: async () =>
      (await told())?.mistakes?.map(({ path, field }) => (field ? `${path}#${field}` : path)),
    write() {
      rig.vault.kv.set('late', { key: 'here' });
      rig.vault.kv.set('app', { a: 'two', key: 'here' });
    },
  };
}

for (const [env, lack] of [
  [LATE, 'secret/late'],
  ['KEY = secret/data/late#key', 'secret/data/late'],
  ['KEY = secret/app#key', 'secret/app#key'],
  [template('.Data.data.key'), 'secret/app#key'],
  [template('index .Data.data "key"'), 'secret/app#key'],
] as const) {
  test(`${env} waits cheaply, and is written within 10 s of the secret`, async () => {
    using rig = await aWaitingPod({ env: `${env}\n${DATABASE}` });
    assert.deepEqual(await rig.lacks(), [lack]);
    for (const seconds of [50, 60, 60, 60, 60, 60, 60, 60, 60]) {
      await rig.advanceSeconds(seconds);
      const requests = rig.vault.requests.splice(0);
      assert.ok(requests.length <= 12, requests.join());
    }
    assert.equal(rig.vault.leases.size, 0);
    assert.deepEqual([rig.pod.sidecar.saidAt('warn').length, rig.pod.sidecar.lines.length], [1, 1]);
    rig.write();
    await rig.advanceSeconds(10);
    assert.equal(rig.pod.latestVariables()['KEY'], 'here');
    assert.deepEqual(
      [rig.pod.runs.length, rig.vault.tokens.size, rig.vault.leases.size],
      [1, 1, 1],
    );
    assert.equal(await rig.told(), undefined);
  });
}

test('after hours, a pod has restarted twice an hour, holds one token, and gets its secret within 30 s', async () => {
  using rig = await aWaitingPod({ env: LATE }, { token: 120 });
  await rig.advanceSeconds(3 * 3_600 + 1_200);
  assert.deepEqual([rig.pod.runs.length, rig.vault.validTokens().length], [7, 1]);
  rig.write();
  await rig.advanceSeconds(30);
  assert.equal(rig.pod.latestVariables()['KEY'], 'here');
  await rig.advanceSeconds(600);
  assert.deepEqual([rig.pod.runs.length, rig.pod.isReady], [7, true]);
});

test('the reason names every mistake, follows Vault, and is told only with the UID', async () => {
  using rig = await aWaitingPod({
    env: `${LATE}\nB = secret/b#x\nC = secret/app#c\nD = secret/b#y`,
  });
  assert.deepEqual(await rig.lacks(), ['secret/late', 'secret/b', 'secret/app#c']);
  for (const path of ['/waiting/other', '/expiry'])
    assert.doesNotMatch((await rig.pod.sidecar.get(path)).body, /late/);
  rig.vault.isAway = true;
  await rig.advanceSeconds(10);
  assert.equal((await rig.told())?.reason, 'vault-unavailable');
  rig.vault.isAway = false;
  rig.vault.kv.set('b', { x: '1' });
  await rig.advanceSeconds(10);
  assert.deepEqual(await rig.lacks(), ['secret/late', 'secret/app#c', 'secret/b#y']);
});

test('the app starts with the values of the end of the wait, which were not read in between', async () => {
  using rig = await aWaitingPod({ env: `${LATE}\nA = secret/app#a` });
  await rig.advanceSeconds(300);
  rig.write();
  await rig.advanceSeconds(10);
  assert.equal(rig.pod.latestVariables()['A'], 'two');
  assert.equal(rig.vault.requests.filter((path) => path === 'secret/data/app').length, 2);
});

test('a template that needs its lease before the missing field makes one user while it waits, and a valid one after', async () => {
  const env = `KEY = {{(secret "${CREDS}").Data.username}}{{(secret "secret/app").Data.data.key}}`;
  using rig = await aWaitingPod({ env }, { lease: 60 });
  await rig.advanceSeconds(300);
  rig.write();
  await rig.advanceSeconds(10);
  assert.deepEqual(
    [rig.pod.latestVariables()['KEY'], rig.vault.hasUser('user-2')],
    ['user-2here', true],
  );
});

for (const [what, spec] of Object.entries({
  'a container without the setting': { env: LATE, environment: { WAIT_FOR_SECRETS: '' } },
  'a short TIMEOUT': { env: LATE, environment: { TIMEOUT: '5s' } },
  'a denied path beside a missing one': { env: `${LATE}\nB = secret/denied#b` },
  'a field that an engine never returns': { env: `KEY = ${CREDS}#key` },
  'a field of an old version': { env: 'KEY = secret/app?version=1#key' },
  'a mistake in a template': { env: template('.Data.a') },
  'a field whose name comes from a secret': { env: template('index .Data.data .Data.data.a') },
})) {
  test(`${what} ends the container, and its token`, async () => {
    using rig = await aWaitingPod(spec, {}, (vault) => vault.denied.add('secret/data/denied'));
    assert.equal(rig.pod.runs[0]?.end(), 1);
    assert.ok(!rig.vault.validTokens().includes('hvs.token-1'));
    assert.doesNotMatch(rig.log(), /\bone\b/);
  });
}

test('a waiting pod that is deleted revokes its token, and asks no more', async () => {
  using rig = await aWaitingPod({ env: LATE });
  rig.pod.sidecar.stop();
  await rig.advanceSeconds(1);
  assert.deepEqual([rig.pod.sidecar.end(), rig.vault.validTokens()], [143, []]);
});

test('a token that is at its max TTL, or revoked, ends the run with the true cause', async () => {
  using rig = await aWaitingPod({ env: LATE }, { token: 200, maxToken: 400 });
  await rig.advanceSeconds(400);
  rig.vault.revokeAll('tokens');
  await rig.advanceSeconds(30);
  const reasons = rig.pod.runs.map((run) => parseFailure(run.termination() ?? '')?.reason);
  assert.deepEqual(reasons, ['secret-missing', 'secret-missing', undefined]);
});

test('a corrected annotation ends the wait', async () => {
  using rig = await aWaitingPod({ env: LATE });
  writeFileSync(rig.pod.path('annotations/pod.boostport.com/vault-env'), 'KEY = secret/app#a');
  await rig.advanceSeconds(25);
  assert.equal(rig.pod.latestVariables()['KEY'], 'one');
});

test('without a sidecar, the controllers are told the TTL that is left after the wait', async () => {
  using rig = await aWaitingPod({
    env: LATE,
    environment: { KEEP_RENEWING: 'false', STATE_PATH: '' },
  });
  await rig.advanceSeconds(490);
  rig.write();
  await rig.advanceSeconds(10);
  const ttl = parseToken(rig.pod.runs[0]?.termination() ?? '')?.ttlSeconds ?? 0;
  assert.ok(ttl >= 3_089 && ttl <= 3_100, String(ttl));
});

test('a pod that logs in by itself outlasts a long outage, and says why it waits', async () => {
  using rig = await aWaitingPod({ env: 'A = secret/app#a', logsIn: true }, {}, (vault) => {
    vault.isAway = true;
  });
  await rig.advanceSeconds(1_200);
  assert.equal((await rig.told())?.reason, 'vault-unavailable');
  rig.vault.isAway = false;
  await rig.advanceSeconds(5);
  assert.deepEqual(
    [rig.pod.runs.length, rig.pod.latestVariables(), await rig.told()],
    [1, { A: 'one' }, undefined],
  );
});

test('the startup probe is held until the secrets are written', async () => {
  using rig = await aWaitingPod({ env: LATE });
  const probe = rig.pod.sidecar.get('/readyz', { prefer: 'wait' });
  await rig.advanceSeconds(400);
  rig.write();
  await rig.advanceSeconds(10);
  assert.equal((await probe).status, 200);
});

test("the app's folder is a dangling link until its files are there, and never again", async () => {
  using rig = await aWaitingPod({ secrets: LATE, environment: { SUBPATH_COPY: 'true' } });
  const folder = rig.pod.path('volume/..files');
  assert.deepEqual([lstatSync(folder).isSymbolicLink(), existsSync(folder)], [true, false]);
  rig.write();
  await rig.advanceSeconds(10);
  rig.pod.killSidecar();
  await rig.advanceSeconds(20);
  assert.equal(rig.pod.file('..files/KEY'), 'here');
});

test('a field that was added while another secret was missing costs no further wait', async () => {
  const env =
    'KEY = {{(secret "secret/late").Data.data.key}}{{(secret "secret/app").Data.data.key}}';
  using rig = await aWaitingPod({ env });
  rig.write();
  await rig.advanceSeconds(10);
  assert.deepEqual(
    [rig.pod.latestVariables()['KEY'], rig.pod.sidecar.saidAt('warn').length],
    ['herehere', 1],
  );
});

const ROLLOUT = { REPORT_VERSIONS: 'true', KEEP_RENEWING: 'false', STATE_PATH: '' };

test('a pod with rollouts waits for a secret, a role and Vault in one run, and reports its versions', async () => {
  const spec = { env: `${LATE}\n${DATABASE}`, environment: ROLLOUT };
  using rig = await aWaitingPod(spec, {}, (vault) => vault.missingRoles.add(CREDS));
  assert.deepEqual(await rig.lacks(), ['secret/late']);
  rig.vault.isAway = true;
  await rig.advanceSeconds(400);
  assert.equal((await rig.told())?.reason, 'vault-unavailable');
  rig.vault.isAway = false;
  rig.write();
  await rig.advanceSeconds(30);
  assert.deepEqual(await rig.lacks(), [CREDS]);
  rig.vault.missingRoles.clear();
  await rig.advanceSeconds(10);
  const [run] = rig.pod.runs;
  assert.deepEqual(
    { exitCode: run?.end(), leases: parseVersions(run?.termination() ?? '')?.leases?.paths },
    { exitCode: 0, leases: [CREDS] },
  );
});

for (const [what, write] of Object.entries<(vault: ModelVault) => void>({
  'lacks the field': (vault) => vault.kv.set('late', { other: 'here' }),
  'is unusable': (vault) => vault.kv.set('late', { key: "it's" }),
  'is deleted': (vault) => {
    vault.kv.get = () => {
      throw new DeletedVersionError('read', 'HTTP 404', 2);
    };
  },
})) {
  test(`a pod with rollouts exits if the version ${what}, also after a wait or beside a missing secret`, async () => {
    using atOnce = await aWaitingPod(
      { env: `B = secret/b#b\n${LATE}`, environment: ROLLOUT },
      {},
      write,
    );
    assert.equal(atOnce.pod.runs[0]?.end(), 1);

    using later = await aWaitingPod({ env: LATE, environment: ROLLOUT });
    assert.deepEqual(await later.lacks(), ['secret/late']);
    write(later.vault);
    await later.advanceSeconds(10);
    assert.equal(later.pod.runs[0]?.end(), 1);
    assert.ok(!later.vault.validTokens().includes('hvs.token-1'));
  });
}

test("a pod with rollouts that logs in by itself says why it waits, but takes no port of its node's", async () => {
  const at = (POD_IP: string) => ({
    env: LATE,
    logsIn: true,
    environment: { ...ROLLOUT, POD_IP, HOST_IP: '192.0.2.1' },
  });
  using rig = await aWaitingPod(at('10.0.0.1'));
  assert.deepEqual(await rig.lacks(), ['secret/late']);
  using onHostNetwork = await aWaitingPod(at('192.0.2.1'));
  assert.equal(await onHostNetwork.told(), undefined);
});
