/** Two rules for a pod's leases (docs/adr/0035-dead-secrets.md), under random restarts and failures. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Secret } from '../../src/shared/base/secret.ts';
import { FinalVaultError } from '../../src/shared/vault/client/vault-error.ts';
import { ModelPod } from '../support/secrets/model-pod.ts';
import { ModelVault } from '../support/secrets/model-vault.ts';
import { seededRandom } from '../support/seeded-random.ts';
import { virtualClock } from '../support/virtual-clock.ts';
import { forEachSeed } from './seeds.ts';

const STEP_MS = 2_000;
const TROUBLE_FOR_MS = 40 * 60_000;
/** The longest trouble, and then the wait of a pod that can't tell that it is over. */
const RECOVERY_MS = 20 * 60_000;
const ROLES = ['database/creds/orders', 'database/creds/stock'] as const;
const [ORDERS, STOCK] = ROLES;
const TEMPLATE = `{{(secret "${STOCK}").Data.username}} {{(secret "secret/app").Data.data.key}}`;

/** The ways in which the app gets its two users. */
const PODS = [
  { env: `A = ${ORDERS}#username\nP = ${ORDERS}#password\nB = ${STOCK}#username` },
  { env: `A = ${ORDERS}#username\nB = ${TEMPLATE}`, restarts: true },
  { secrets: `a = ${ORDERS}#username\nb = ${TEMPLATE}` },
  { env: `A = ${ORDERS}#username`, secrets: `b = ${STOCK}#username\nkey = secret/app#key` },
];

async function play(seed: number, seen: Record<string, number>): Promise<void> {
  const random = seededRandom(seed);
  const pick = <T>(...all: T[]) => all[Math.floor(random() * all.length)] as T;
  const clock = virtualClock();
  const ttls = { lease: pick(120, 600, 7_200), token: pick(600, 3_600) };
  const vault = new ModelVault(clock, {
    ...ttls,
    maxLease: ttls.lease * pick(4, 1_000),
    maxToken: pick(3 * ttls.token, Infinity, Infinity),
  });
  vault.createsUserInMs = pick(0, 3_000);
  const restoreKey = () => vault.kv.set('app', { key: 'here' });
  restoreKey();
  const spec = pick(...PODS);
  const environment = {
    SECRETS_REFRESH: '30s',
    POD_UID: 'uid',
    WAIT_FOR_SECRETS: pick('true', 'true', 'false'),
    REVOKE_ON_EXIT: pick('true', 'true', 'false'),
    WRITE_TOKEN: pick('true', 'false'),
    TIMEOUT: '3m',
  };
  using pod = new ModelPod(clock, vault, { ...spec, logsIn: random() < 0.3, environment });
  const story: string[] = [];
  const at = () => `at ${clock.now() / 1_000} s, after ${story.slice(-8).join(', ')}`;

  // A pod can't know of a lease whose answer was lost, and forgets everything in a reboot.
  const received = new Set<string>();
  /** The users that someone else has revoked, until Vault tells the pod so. */
  const untold = new Set<string>();
  pod.onAnswer = ({ path, token, body }, answer) => {
    const user = /user-\d+/.exec(String(body?.['lease_id'] ?? answer))?.[0] ?? '';
    if (path.startsWith('database/creds/')) received.add(user);
    if (!(answer instanceof FinalVaultError)) return;
    if (answer.kind === 'rejected') untold.delete(user);
    const life = token instanceof Secret && vault.tokens.get(token.reveal());
    if (path !== 'auth/token/renew-self') return;
    for (const [name, lease] of vault.leases) if (lease.token === life) untold.delete(name);
  };
  /** The users that have ended while our container was running. */
  const seenDead = new Set<string>();
  const deadStarts: string[] = [];
  pod.onAppStart = () => {
    const files = ['a', 'b'].map((name) => pod.file(name));
    const users = JSON.stringify([pod.variables, files]).match(/user-\d+/g) ?? [];
    assert.ok(users.length >= 2);
    const isKnownDead = (user: string) =>
      !vault.hasUser(user) && !untold.has(user) && (pod.isSidecarRunning || seenDead.has(user));
    deadStarts.push(...users.filter(isKnownDead).map((user) => `${user} ${at()}`));
    seen['starts'] = (seen['starts'] ?? 0) + 1;
  };
  /** A rotation begins within the last TTL of the lease or of its token. A lease that is given up has a second left. */
  const isOnItsWayOut = (user: string) => {
    const { endsAt, lastAt, token } = vault.leases.get(user) ?? assert.fail();
    const rotatesAt = Math.min(lastAt - ttls.lease * 1_000, token.lastAt - ttls.token * 1_000);
    return clock.now() >= Math.min(rotatesAt, endsAt - 1_000);
  };

  const forAWhile = (undo: () => unknown) =>
    void clock.callAt(clock.now() + pick(4, 40, 200, 700) * 1_000, undo);
  const addForAWhile = (set: Set<string>, path: string) => {
    set.add(path);
    forAWhile(() => set.delete(path));
  };
  const revoke = (what: 'leases' | 'tokens') => {
    for (const user of vault.users()) untold.add(user);
    vault.revokeAll(what);
  };
  const restartApp = () => pod.restartApp();
  const troubles: Record<string, () => void> = {
    'killed sidecar': () => pod.killSidecar(),
    'stopped sidecar': () => pod.stopSidecar(pick(1_000, 30_000)),
    'restarted app': restartApp,
    'restarted app again': restartApp,
    'restarted pod': () => pod.restartAll(pick(0, 1_000, 30_000)),
    'lost sandbox'() {
      pod.address = `10.0.1.${story.length}`;
      pod.restartAll(30_000);
    },
    reboot() {
      received.clear();
      pod.reboot();
    },
    'revoked leases': () => revoke('leases'),
    'revoked token': () => revoke('tokens'),
    'missing role': () => addForAWhile(vault.missingRoles, pick(...ROLES)),
    'denied role': () => addForAWhile(vault.denied, pick(...ROLES)),
    'failing revocation': () => addForAWhile(vault.failing, 'auth/token/revoke-self'),
    'failing renewal': () =>
      addForAWhile(vault.failing, pick('sys/leases/renew', 'auth/token/renew-self')),
    'missing field'() {
      vault.kv.set('app', { other: 'field' });
      forAWhile(restoreKey);
    },
    'passwords with a quote'() {
      const { passwordOf } = vault;
      if (passwordOf('').includes("'")) return;
      vault.passwordOf = () => "it's";
      forAWhile(() => Object.assign(vault, { passwordOf }));
    },
    outage() {
      vault.isAway = true;
      forAWhile(() => Object.assign(vault, { isAway: false }));
    },
  };

  while (clock.now() < TROUBLE_FOR_MS + RECOVERY_MS) {
    if (clock.now() < TROUBLE_FOR_MS && (clock.now() === 0 || random() < STEP_MS / 45_000)) {
      const name = pick(...Object.keys(troubles));
      story.push(`${clock.now() / 1_000} s: ${name}`);
      troubles[name]?.();
    }
    await clock.advanceAsync(clock.now() < TROUBLE_FOR_MS ? STEP_MS : 10 * STEP_MS);
    assert.deepEqual(deadStarts, [], 'the app has started with a dead user');
    const live = [...received].filter((user) => vault.hasUser(user));
    for (const role of ROLES) {
      const held = live.filter((user) => vault.leases.get(user)?.path === role);
      const staying = held.filter((user) => !isOnItsWayOut(user));
      assert.ok(staying.length <= 1, `the pod holds ${staying.join(' and ')} of ${role} ${at()}`);
      if (held.length > 1) seen['overlaps'] = (seen['overlaps'] ?? 0) + 1;
    }
    for (const user of pod.isSidecarRunning ? received : [])
      if (!live.includes(user) && !untold.has(user)) seenDead.add(user);
  }
  // Holding the app back for good would keep both rules too.
  const { appStarts } = pod;
  restartApp();
  await clock.advanceAsync(60_000);
  assert.ok(pod.appStarts > appStarts, `the app is still held back ${at()}`);
}

test('no app starts with a user that is known to be dead, and no pod holds two users of one role outside a rotation', async (t) => {
  const seen: Record<string, number> = {};
  await forEachSeed(Number(process.env['SEEDS'] ?? 24), (seed) => play(seed, seen));
  t.diagnostic(JSON.stringify(seen));
  assert.ok(seen['starts']);
});

for (const logsIn of [false, true]) {
  test(`an app with only a token starts while Vault is down, but not once the token has ended (${logsIn ? 'vault-role' : 'push'})`, async () => {
    const clock = virtualClock();
    const vault = new ModelVault(clock, { lease: 600, token: 600 });
    using pod = new ModelPod(clock, vault, { logsIn, environment: { ANNOTATIONS_PATH: '' } });
    const startsAfter = async (ms: number) => {
      await clock.advanceAsync(ms);
      const before = pod.appStarts;
      pod.restartApp();
      await clock.advanceAsync(20_000);
      return pod.appStarts > before;
    };
    assert.equal(await startsAfter(30_000), true);
    vault.isAway = true;
    assert.equal(await startsAfter(60_000), true);
    assert.equal(await startsAfter(600_000), false);

    const { appStarts } = pod;
    vault.isAway = false;
    await clock.advanceAsync(600_000);
    assert.equal(pod.appStarts, appStarts + 1);
    const { clientToken } = JSON.parse(pod.file('vault-token') ?? '');
    assert.ok((vault.tokens.get(clientToken)?.endsAt ?? 0) > clock.now());
  });
}
