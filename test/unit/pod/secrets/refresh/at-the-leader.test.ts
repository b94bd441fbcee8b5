/** What the leader makes of a real sidecar's answers. */

import assert from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { test } from 'node:test';
import { problemsWithSidecar } from '../../../../../src/controller/freshness/problems.ts';
import { OversizeError } from '../../../../../src/shared/base/http-request.ts';
import { LateError } from '../../../../../src/shared/base/timeouts.ts';
import { RetryableVaultError } from '../../../../../src/shared/vault/client/vault-error.ts';
import { parseExpiry } from '../../../../../src/shared/wire/expiry.ts';
import { aPod, CREDS, USER_FILE } from '../../../../support/secrets/started-pod.ts';

type Rig = Awaited<ReturnType<typeof aPod>>;

const POD = { kind: 'sidecar', uid: 'u', namespace: 'shop', name: 'web', role: 'web' } as const;
const STATE = { target: undefined, isReady: true, restartCount: 0, appStartedAt: 0 };
const KV_FILE = 'a = secret/data/app#a';

async function problemsOf({ pod, clock }: Rig) {
  const { body } = await pod.sidecar.get('/expiry');
  return problemsWithSidecar({ ...POD, ...STATE }, { ...parseExpiry(body), at: clock.wallClock() });
}

function failRequests({ vault }: Rig, path: string, error: Error): void {
  const { send } = vault.client;
  vault.client.send = (request) => (request.path === path ? Promise.reject(error) : send(request));
}

for (const [what, secrets, isBroken] of [
  ['a KV value', KV_FILE, false],
  ['a lease', USER_FILE, true],
] as const) {
  test(`if the token expires in an outage, a pod with ${what} is ${isBroken ? '' : 'not '}broken`, async () => {
    using rig = await aPod({ secrets, environment: { SECRETS_REFRESH: '1h' } }, { token: 120 });
    rig.vault.isAway = true;
    await rig.advanceSeconds(300);
    const problems = await problemsOf(rig);
    const counted = problems.filter((one) => !one.skipsEventsAndMetrics);
    assert.ok(counted.length > 0);
    assert.deepEqual(
      [
        counted.some((one) => one.impact === 'broken'),
        problems.some((one) => one.severity === 'problem'),
      ],
      [isBroken, isBroken],
    );
  });
}

test('a database that is down is an outage for the platform team, once it has lasted for 30 seconds', async () => {
  using rig = await aPod({ secrets: USER_FILE }, { lease: 200, maxLease: 200 });
  failRequests(
    rig,
    CREDS,
    new RetryableVaultError('unavailable', 'read', 'HTTP 500', { status: 500 }),
  );
  await rig.advanceSeconds(110);
  assert.deepEqual(await rig.problems(), []);
  await rig.advanceSeconds(20);
  assert.partialDeepStrictEqual(await problemsOf(rig), [
    { reason: 'engine-unavailable', severity: 'warning', owner: 'platform' },
  ]);
});

test('so is a database that hangs while Vault responds', async () => {
  using rig = await aPod({ secrets: USER_FILE }, { lease: 200, maxLease: 200 });
  const cause = new LateError('response-timeout', 90_000);
  failRequests(rig, CREDS, new RetryableVaultError('unreachable', 'read', '', { cause }));
  await rig.advanceSeconds(130);
  assert.deepEqual(await rig.problems(), ['engine-unavailable user']);
});

const OVERSIZE = new RetryableVaultError('malformed', 'read', '', { cause: new OversizeError('') });
const template = (body: string) => `a = {{ with secret "secret/data/app" }}${body}{{ end }}`;
const OVER_LIMIT = {
  'a secret over 1 MiB': [
    { secrets: KV_FILE },
    (rig) => failRequests(rig, 'secret/data/app', OVERSIZE),
  ],
  'a variable over 63 KiB': [
    { env: 'a = secret/data/app#a' },
    ({ vault }) => vault.kv.set('app', { a: 'x'.repeat(70_000) }),
  ],
  'a template that writes over 1 MiB': [
    { secrets: template('{{ .Data.data.a }}{{ .Data.data.a }}') },
    ({ vault }) => vault.kv.set('app', { a: 'x'.repeat(600_000) }),
  ],
  'a template over its budget': [
    {
      secrets: template(
        '{{ $all := split "" .Data.data.a }}{{ range $all }}{{ range $all }}{{ $one := 1 }}{{ end }}{{ end }}',
      ),
    },
    ({ vault }) => vault.kv.set('app', { a: 'x'.repeat(1_100) }),
  ],
} satisfies Record<string, [Parameters<typeof aPod>[0], (rig: Rig) => unknown]>;

for (const [what, [spec, grow]] of Object.entries(OVER_LIMIT)) {
  test(`${what} is reported as over a limit, and not as a removed field`, async () => {
    using rig = await aPod(spec);
    assert.deepEqual(await rig.problems(), []);
    grow(rig);
    await rig.advanceSeconds(70);
    assert.deepEqual(await rig.problems(), ['over-limit a']);
  });
}

test('if the volume has room for only one copy of a new value, the app keeps the last one', async (t) => {
  using rig = await aPod({ secrets: KV_FILE, environment: { SUBPATH_COPY: 'true' } });
  const { writeFileSync } = fs;
  const hasCopy = () => [rig.pod.file('a'), rig.pod.file('..files/a')].includes('two');
  const write = t.mock.method(fs, 'writeFileSync', (file: number, content: string) => {
    if (content === 'two' && hasCopy()) throw Object.assign(new Error(), { code: 'ENOSPC' });
    writeFileSync(file, content);
  });
  const freeSpace = () => {
    write.mock.restore();
    syncBuiltinESMExports();
  };
  t.after(freeSpace);
  syncBuiltinESMExports();
  rig.vault.kv.set('app', { a: 'two' });
  await rig.advanceSeconds(70);
  assert.deepEqual([await rig.problems(), rig.pod.file('..files/a')], [['write-failed a'], 'one']);
  freeSpace();
  await rig.advanceSeconds(30);
  assert.deepEqual([await rig.problems(), rig.pod.file('..files/a')], [[], 'two']);
});
