import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ModelPod } from '../support/secrets/model-pod.ts';
import { ModelVault } from '../support/secrets/model-vault.ts';
import { seededRandom } from '../support/seeded-random.ts';
import { virtualClock } from '../support/virtual-clock.ts';
import { forEachSeed } from './seeds.ts';

const REFRESH_S = 60;
const STEP_S = 5;
const RUN_S = 2 * 3_600;
const CREDS = 'database/creds/shop';
const DENIABLE = [CREDS, 'secret/data/a', 'secret/data/b', 'sys/leases/renew', 'sys/leases/lookup'];

/** Runs a pod through random troubles. Returns how often its app has held a wrong secret for too long. */
async function play(seed: number): Promise<number> {
  const random = seededRandom(seed);
  const pick = <T>(...all: T[]) => all[Math.floor(random() * all.length)] as T;
  const clock = virtualClock();
  const vault = new ModelVault(clock, {
    lease: pick(240, 900, 3_600),
    maxLease: pick(3_600, 86_400),
    token: pick(600, 3_600),
    maxToken: pick(3_600, Infinity),
  });
  const put = (name: string, value: string) => vault.kv.set(name, { value });
  for (const name of ['a', 'b']) put(name, 'first');
  const restarts = seed % 2 === 0;
  using pod = new ModelPod(clock, vault, {
    env: `KV_VARIABLE = secret/data/a#value\nDB_VARIABLE = ${CREDS}#username`,
    secrets: `kv-file = secret/data/b#value\ndb-file = ${CREDS}#username`,
    restarts,
    environment: { SECRETS_REFRESH: `${REFRESH_S}s` },
  });
  const forAWhile = (undo: () => void) =>
    clock.callAt(clock.now() + pick(20, 200, 1_500) * 1_000, undo);
  const troubles: Record<string, () => void> = {
    change: () => put(pick('a', 'b'), `at-${clock.now()}`),
    'odd value': () => put('a', pick("it's", 'a\r\nb', '\0')),
    'lost field': () => vault.kv.set(pick('a', 'b'), { other: 'field' }),
    deletion: () => vault.kv.delete(pick('a', 'b')),
    'revoked leases': () => vault.revokeAll('leases'),
    'revoked token': () => vault.revokeAll('tokens'),
    kill: () => pod.killSidecar(),
    refusal() {
      const path = pick(...DENIABLE);
      // A token that may do neither cannot find out that its lease is revoked.
      if (path.startsWith('sys/') && [...vault.denied].some((one) => one.startsWith('sys/')))
        return;
      vault.denied.add(path);
      forAWhile(() => vault.denied.delete(path));
    },
    outage() {
      vault.isAway = true;
      forAWhile(() => Object.assign(vault, { isAway: false }));
    },
  };
  const isRight: Record<string, () => boolean> = {
    KV_VARIABLE: () => pod.variables?.['KV_VARIABLE'] === vault.kv.get('a')?.['value'],
    DB_VARIABLE: () => vault.hasUser(pod.variables?.['DB_VARIABLE'] ?? ''),
    'kv-file': () => pod.file('kv-file') === vault.kv.get('b')?.['value'],
    'db-file': () => vault.hasUser(pod.file('db-file') ?? ''),
  };
  const story: string[] = [];
  const wrong = new Map<string, { since: number; isTold: boolean }>();
  const tooLong = new Set<string>();
  /** The kubelet says nothing of an unready sidecar's answer, so the leader asks such a sidecar every 30 s. */
  const ofLeader: { at: number; text: string }[] = [];
  let mayRestartAt = 0;
  await clock.advanceAsync(10_000);
  for (let second = 10; second < RUN_S; second += STEP_S) {
    if (random() < STEP_S / 240) {
      const name = pick(...Object.keys(troubles));
      // A sidecar that does not run cannot speak. Kubernetes itself reports one that keeps crashing.
      const isRestart = name === 'kill' || name === 'revoked token';
      if (!isRestart || second >= mayRestartAt) troubles[name]?.();
      if (isRestart) mayRestartAt = second + 200;
      story.push(`${second} s: ${name}`);
    }
    await clock.advanceAsync(STEP_S * 1_000);
    const now = clock.now();
    if (!pod.isReady && second % 30 === 0) {
      ofLeader.push({ at: now, text: JSON.stringify(await pod.problems()) });
    }
    const said = JSON.stringify(await pod.problems());
    for (const [name, check] of Object.entries(isRight)) {
      if (check()) {
        wrong.delete(name);
        continue;
      }
      const one = wrong.get(name) ?? { since: now, isTold: false };
      wrong.set(name, one);
      // A warning of the last 30 minutes still counts if its problem has gone on.
      const from = said.includes(name) ? now - 1_820_000 : one.since - STEP_S * 1_000;
      one.isTold ||= [...pod.warnings, ...ofLeader].some(
        ({ at, text }) => at >= from && text.includes(name),
      );
      // While a sidecar waits for a token, its pod is unready, and the Warning is the leader's: why there is none.
      one.isTold ||= pod.isWaitingForToken;
      // So it is for a sidecar that can't start, because it can't replace a dead secret.
      one.isTold ||= !pod.isReady && pod.runs.slice(-2).some((run) => run.end() === 1);
      if (now - one.since <= (REFRESH_S + 60) * 1_000) continue;
      tooLong.add(`${name} ${one.since}`);
      const span = `from ${one.since / 1_000} s to ${now / 1_000} s`;
      assert.ok(one.isTold, `${name} is wrong ${span}, after ${story.slice(-8).join(', ')}`);
    }
  }
  assert.doesNotMatch(
    JSON.stringify([pod.warnings, pod.runs.map(({ lines }) => lines)]),
    /hvs\.|user-\d|at-\d/,
  );
  return tooLong.size;
}

test('whenever the app holds a dead or outdated secret for a minute beyond SECRETS_REFRESH, a Warning names it', async (t) => {
  let cases = 0;
  await forEachSeed(Number(process.env['SEEDS'] ?? 24), async (seed) => {
    cases += await play(seed);
  });
  t.diagnostic(`${cases} such cases`);
  assert.ok(cases > 0, 'the troubles must do harm');
});
