import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { nodeFiles } from '../../../../../src/pod/base/files.ts';
import { planPodSecrets } from '../../../../../src/pod/secrets/secret-files.ts';
import { createLog } from '../../../../../src/shared/base/logger.ts';
import { Secret } from '../../../../../src/shared/base/secret.ts';
import { readTextSync } from '../../../../../src/shared/base/user-text.ts';
import type {
  VaultClient,
  VaultRequest,
} from '../../../../../src/shared/vault/client/vault-client.ts';
import {
  FinalVaultError,
  RetryableVaultError,
} from '../../../../../src/shared/vault/client/vault-error.ts';
import { initSettings } from '../../../../support/init/parts.ts';
import { ScratchFolder } from '../../../../support/real/scratch-folder.ts';
import { answeringServer } from '../../../../support/servers/answering-server.ts';
import { until } from '../../../../support/until.ts';
import { virtualClock } from '../../../../support/virtual-clock.ts';

type Answer = object | 'away' | 'denied' | 'missing';

/** The files of a sidecar on virtual time, with a Vault that gives the answers in `answer`. */
async function aRig(
  secrets: string,
  answer: (request: VaultRequest, nth: number, wallClock: number) => Answer,
  environment: Readonly<Record<string, string>> = {},
  tokenMs = Number.POSITIVE_INFINITY,
) {
  const root = new ScratchFolder('rotate').path;
  const clock = virtualClock(1_000_000);
  const requests: { path: string; at: number }[] = [];
  /** The times of the requests for a path, in seconds. */
  const asked = (path: string) =>
    requests.filter((one) => one.path === path).map(({ at }) => Math.round(at / 1_000));
  const deadlines = new Map<string, number | undefined>();
  const lines: string[] = [];
  const vault: VaultClient = {
    async send(request, options) {
      const { name, path } = request;
      if (path.startsWith('sys/internal/ui/mounts/')) return '{"data":{"type":"pki"}}';
      if (path === 'sys/leases/lookup') return '{"data":{"ttl":1}}';
      deadlines.set(path, options?.deadlineMs);
      requests.push({ path, at: clock.now() - 1_000_000 });
      const given = answer(request, asked(path).length, clock.wallClock());
      if (given === 'away') throw new RetryableVaultError('unreachable', name, 'no answer');
      if (typeof given === 'string') throw new FinalVaultError(given, name, 'HTTP 4xx');
      if ('date' in given) options?.onDate?.(new Date(Number(given.date)).toUTCString());
      return JSON.stringify(given);
    },
    close() {},
  };
  const all = {
    CREDENTIALS_PATH: root,
    KEEP_RENEWING: 'true',
    VAULT_SECRETS: secrets,
    ...environment,
  };
  const files = planPodSecrets({
    environment: all,
    settings: initSettings(all),
    clock,
    // The longest wait: all of SECRETS_REFRESH.
    random: () => 1,
    files: nodeFiles,
    readFile: readTextSync,
    limitGarbage() {},
    memoryLimit: () => Infinity,
    log: createLog('info', clock, (line) => void lines.push(line)),
  });
  assert.ok('write' in files, JSON.stringify(files));
  const token = new Secret('hvs.test');
  const login = { token, accessor: 'a', leaseDurationSeconds: 60, renewable: true, uses: 0 };
  const written = await files.write({ vault, login, role: 'shop' }, clock.now() + 300_000);
  let doubts = 0;
  const renewal = {
    endsAt: clock.now() + tokenMs,
    onAccepted() {},
    onDenial: async () => void doubts++,
  };
  const stop = new AbortController();
  const rotation = written.keepFresh(renewal, stop.signal);
  await clock.advanceAsync(0);
  return {
    clock,
    rotation,
    /** The reason of a problem that makes the pod unready. */
    fatal: () =>
      rotation.problems().find(({ isFatal, reportFrom }) => isFatal && reportFrom <= clock.now())
        ?.reason,
    deadlines,
    said: (text: string) => lines.filter((line) => line.includes(text)).length,
    doubts: () => doubts,
    file: (name: string) => readFileSync(join(root, name), 'utf8'),
    asked,
    advanceSeconds: (seconds: number) => clock.advanceAsync(seconds * 1_000),
    [Symbol.dispose]: () => stop.abort(),
  };
}

const CREDS = 'database/creds/shop';
const RENEW = 'sys/leases/renew';

function lease(nth: number, seconds = 100) {
  const data = { username: `u${nth}` };
  return { lease_id: `${CREDS}/${nth}`, lease_duration: seconds, renewable: true, data };
}

test('a lease is renewed at half its TTL, and replaced as soon as Vault shortens it', async () => {
  const ttls = [100, 100, 60, 100];
  using rig = await aRig(`db/ = ${CREDS}`, ({ path }, nth) =>
    path === RENEW ? { lease_duration: ttls[nth - 1] } : lease(nth),
  );
  await rig.advanceSeconds(149);
  assert.deepEqual([rig.asked(RENEW), rig.asked(CREDS)], [[50, 100], [0]]);
  assert.equal(rig.file('db/username'), 'u1');
  await rig.advanceSeconds(1);
  assert.deepEqual(rig.asked(RENEW), [50, 100, 150]);
  assert.deepEqual(rig.asked(CREDS), [0, 150]);
  assert.equal(rig.file('db/username'), 'u2');
  await rig.advanceSeconds(50);
  assert.deepEqual(rig.asked(RENEW), [50, 100, 150, 200]);
});

test('while Vault is unavailable, the files stay, and the pod is ready until a credential in them has expired', async () => {
  let isAway = false;
  using rig = await aRig(`db/ = ${CREDS}\nkey = secret/data/a#k`, ({ path }, nth) => {
    if (isAway) return 'away';
    if (path === RENEW) return 'denied';
    return path === CREDS ? lease(nth, 3_600) : { data: { k: 'v' } };
  });
  isAway = true;
  await rig.advanceSeconds(3_599);
  assert.equal(rig.fatal(), undefined);
  await rig.advanceSeconds(1);
  assert.equal(rig.fatal(), 'expired');
  assert.deepEqual([rig.file('db/username'), rig.file('key')], ['u1', 'v']);
  isAway = false;
  await rig.advanceSeconds(30);
  assert.equal(rig.fatal(), undefined);
  assert.notEqual(rig.file('db/username'), 'u1');
  assert.equal(rig.said('could not renew a secret'), 2);
});

test('secrets without a lease are read again every SECRETS_REFRESH, but writes are not repeated', async () => {
  let value = 'old';
  using rig = await aRig(
    'a = secret/data/a#k\nb = transit/encrypt/x#k plaintext=YQ==',
    () => ({ data: { k: value } }),
    { SECRETS_REFRESH: '1m' },
  );
  await rig.advanceSeconds(60);
  value = 'new';
  await rig.advanceSeconds(59);
  assert.equal(rig.file('a'), 'old');
  await rig.advanceSeconds(1);
  assert.equal(rig.file('a'), 'new');
  assert.deepEqual(rig.asked('secret/data/a'), [0, 60, 120]);
  assert.deepEqual(rig.asked('transit/encrypt/x'), [0]);
});

test('after a refusal the file stays, and the token is checked', async () => {
  using rig = await aRig('a = secret/data/a#k', (_, nth) =>
    nth > 1 ? 'denied' : { data: { k: 1 } },
  );
  await rig.advanceSeconds(299);
  assert.equal(rig.doubts(), 0);
  await rig.advanceSeconds(1);
  assert.deepEqual([rig.doubts(), rig.file('a'), rig.fatal()], [1, '1', undefined]);
});

test('the file of an optional secret appears and disappears with it', async () => {
  using rig = await aRig('a [optional] = secret/data/a#k\nb = secret/data/b#k', ({ path }, nth) =>
    path.endsWith('/a') && nth !== 2 ? 'missing' : { data: { k: 'v' } },
  );
  assert.throws(() => rig.file('a'), /ENOENT/);
  await rig.advanceSeconds(300);
  assert.equal(rig.file('a'), 'v');
  await rig.advanceSeconds(300);
  assert.throws(() => rig.file('a'), /ENOENT/);
});

test('an app is told about new files until it answers with 2xx', async () => {
  let told = 0;
  await using app = await answeringServer(() => ({ status: ++told < 3 ? 503 : 204 }));
  using rig = await aRig('a = secret/data/a#k', (_, nth) => ({ data: { k: nth } }), {
    NOTIFY_URL: `${app.origin}/reload`,
  });
  assert.equal(told, 0);
  await rig.advanceSeconds(300);
  await until('it was told three times', async () => {
    await rig.advanceSeconds(1);
    return told === 3;
  });
  assert.deepEqual([app.requests[0]?.method, app.requests[0]?.path], ['POST', '/reload']);
  await rig.advanceSeconds(100);
  assert.equal(told, 3);
});

test('a lease that cannot be renewed counts as expiring in the last third of its life', async () => {
  let isAway = false;
  using rig = await aRig(`db/ = ${CREDS}`, (_, nth) => (isAway ? 'away' : lease(nth, 90)));
  isAway = true;
  await rig.advanceSeconds(60);
  assert.equal(rig.rotation.overdueExpiresInMs(), undefined);
  await rig.advanceSeconds(1);
  assert.equal(rig.rotation.overdueExpiresInMs(), 29_000);
});

test('a lease ends with its token, and the log names it once', async () => {
  using rig = await aRig(`db/ = ${CREDS}`, (_, nth) => lease(nth, 3_600), {}, 6_000);
  await rig.advanceSeconds(5);
  assert.equal(rig.fatal(), undefined);
  await rig.advanceSeconds(1);
  assert.ok(rig.fatal() && rig.fatal());
  assert.equal(rig.said(`"path":"${CREDS}","msg":"a secret has expired`), 1);
});

test('a static role is read when its ttl ends, and its file changes only with the password', async () => {
  const path = 'database/static-creds/app';
  const ttls = [400, 100, 0, 0, 400];
  using rig = await aRig(`db.json = ${path}`, (_, nth) => ({
    data: { password: nth < 5 ? 'old' : 'new', ttl: ttls[nth - 1] ?? 0, last_vault_rotation: '' },
  }));
  await rig.advanceSeconds(400);
  assert.deepEqual([rig.asked(path), rig.said('replaced the files')], [[0, 300, 400], 0]);
  await rig.advanceSeconds(1);
  assert.match(rig.file('db.json'), /"new"/);
  // From now on, Vault fails to rotate it.
  await rig.advanceSeconds(3_600);
  assert.ok(rig.asked(path).length < 3_600 / 5);
  assert.deepEqual([rig.fatal(), rig.said('replaced the files')], [undefined, 1]);
});

test('any secret with an expiry time is replaced at half of its life', async () => {
  const answers: ((end: number) => object)[] = [
    (end) => ({ data: { expiration: end / 1_000 } }),
    (end) => ({ data: { expiration: new Date(end).toISOString() } }),
    (end) => ({ data: { expires_at_seconds: end / 1_000 } }),
    (end) => ({ data: { token: end, ttl: 100 } }),
    (end) => ({ data: { secret_id: end, secret_id_ttl: 100 } }),
    (end) => ({ data: null, auth: { client_token: end, lease_duration: 100 } }),
  ];
  for (const answer of answers) {
    using rig = await aRig('a = x/y b=c', (_, _nth, now) => answer(now + 100_000));
    await rig.advanceSeconds(101);
    assert.deepEqual(rig.asked('x/y'), [0, 50, 100], String(answer));
  }
});

test('with a clock that is 90 minutes off, certificates are replaced by the time of Vault', async () => {
  for (const [off, word] of [
    [-5_400_000, 'ahead of'],
    [5_400_000, 'behind'],
  ] as const) {
    using rig = await aRig('a = pki/issue/web b=c', (_, _nth, now) => ({
      date: now + off,
      data: { expiration: (now + off) / 1_000 + 3_600 },
    }));
    await rig.advanceSeconds(3_000);
    assert.deepEqual([rig.asked('pki/issue/web'), rig.fatal()], [[0, 1_800], undefined]);
    assert.equal(rig.said(`${word} Vault's`), 1);
  }
});

test('a secret that has expired when it arrives is requested twice a minute', async () => {
  using rig = await aRig('a = pki/issue/web b=c', (_, nth) => ({ data: { expiration: nth } }));
  await rig.advanceSeconds(60);
  assert.deepEqual(rig.asked('pki/issue/web'), [0, 30, 60]);
  assert.ok(rig.fatal() && rig.said('check the clocks'));
});

test('an engine that creates something gets 90 s, at the start and later', async () => {
  using rig = await aRig('a = azure/creds/a\nb = secret/data/b', () => ({ data: {} }));
  const expected = { 'azure/creds/a': 90_000, 'secret/data/b': 10_000 };
  assert.deepEqual(Object.fromEntries(rig.deadlines), expected);
  await rig.advanceSeconds(300);
  assert.deepEqual(Object.fromEntries(rig.deadlines), expected);
});

test('a secret that a template no longer uses is not kept fresh', async () => {
  const line = 'a = {{(secret (secret "kv/which").Data.path).Data.v}}';
  using rig = await aRig(line, ({ path }, nth) => ({
    data: { path: nth > 1 ? 'kv/b' : 'kv/a', v: path },
  }));
  await rig.advanceSeconds(900);
  assert.deepEqual([rig.file('a'), rig.asked('kv/b')], ['kv/b', [300, 600, 900]]);
  assert.ok(rig.asked('kv/a').every((at) => at <= 300));
});
