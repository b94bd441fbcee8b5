import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EXIT } from '../../../../src/pod/settings/usage.ts';
import { filesInMemory } from '../../../support/init/parts.ts';
import { aToken, virtualPod } from '../../../support/init/virtual-pod.ts';
import { inMemoryVault } from '../../../support/vault/in-memory-vault.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

const DIRECTORY = '/credentials';

interface Options {
  /** The TTL of the app's token in seconds. Renewals grant it again. */
  readonly ttl: number;
  /** The max TTL in seconds. */
  readonly maxTtl?: number;
  readonly renewable?: boolean;
  /** Whether the app has its token already. The default is true. */
  readonly begun?: boolean;
}

/** The sidecar of an app that has its token, with the embedded Vault and its files, on virtual time. */
async function sidecarRig({ ttl, maxTtl = 0, renewable = true, begun = true }: Options) {
  const clock = virtualClock(1_000_000);
  const startedAt = clock.now();
  const vault = inMemoryVault(clock);
  const token = aToken(vault, { ttl: `${ttl}s`, explicit_max_ttl: `${maxTtl}s`, renewable });
  const environment = { KEEP_RENEWING: 'true', CREDENTIALS_PATH: DIRECTORY };
  const { files, texts, fill } = filesInMemory();
  const pod = virtualPod({ clock, vault: vault.client, environment, files });
  if (begun) pod.logIn(token);
  await clock.advanceAsync(0);
  texts.clear();
  return {
    ...pod,
    vault,
    /** The login succeeds. */
    begin: () => pod.logIn(token),
    isGood: () => vault.accepts(token.token.reveal()),
    revoke: () => vault.revoke(token.token.reveal()),
    /** `vault-token`, as last written after the credential. Undefined if it was not. */
    rewritten(): { readonly leaseDuration: number } | undefined {
      const text = texts.get(`${DIRECTORY}/vault-token`);
      return text === undefined ? undefined : JSON.parse(text);
    },
    fillDisk: fill,
    /** When Vault got requests for renewals: ms since the login. */
    renewals: () => vault.askedAt('auth/token/renew-self').map((at) => at - startedAt),
    advanceMs: (ms: number) => clock.advanceAsync(ms),
  };
}

const UNAVAILABLE = { kind: 'answer', status: 503, body: '' } as const;

test('a token is renewed at half its TTL for as long as the pod lives', async () => {
  const rig = await sidecarRig({ ttl: 20 });
  await rig.advanceMs(60_000);
  assert.deepEqual(rig.renewals(), [10_000, 20_000, 30_000, 40_000, 50_000, 60_000]);
  assert.deepEqual([rig.isGood(), await rig.unready(), rig.end()], [true, undefined, undefined]);
});

test('Vault gets only renewals, because the token may not be allowed to look itself up', async () => {
  const rig = await sidecarRig({ ttl: 20 });
  await rig.advanceMs(25_000);
  assert.deepEqual(
    [...new Set(rig.vault.requests.map(({ path }) => path))],
    ['auth/token/renew-self'],
  );
});

test('the file is written again only when Vault gives another TTL', async () => {
  const rig = await sidecarRig({ ttl: 20, maxTtl: 36 });
  await rig.advanceMs(10_001);
  assert.equal(rig.rewritten(), undefined);
  await rig.advanceMs(10_000);
  assert.equal(rig.rewritten()?.leaseDuration, 16);
});

test('with a token near its max TTL, the container exits while the token is valid, to get another push', async () => {
  const rig = await sidecarRig({ ttl: 20, maxTtl: 36 });
  await rig.advanceMs(27_999);
  assert.equal(rig.end(), undefined);
  await rig.advanceMs(1);
  assert.deepEqual([rig.end(), rig.isGood()], [EXIT.spent, true]);
  assert.deepEqual(rig.saidAt('warn'), [
    'the token cannot be renewed: exiting to get a new one on restart',
  ]);
});

test('with a token that is not renewable, the container exits at half its TTL', async () => {
  const rig = await sidecarRig({ ttl: 20, renewable: false });
  await rig.advanceMs(9_999);
  assert.equal(rig.end(), undefined);
  await rig.advanceMs(1);
  assert.deepEqual([rig.end(), rig.renewals(), rig.isGood()], [EXIT.spent, [], true]);
});

test('with a revoked token, the container exits at the next renewal, and the log says why', async () => {
  const rig = await sidecarRig({ ttl: 20 });
  rig.revoke();
  await rig.advanceMs(10_000);
  assert.equal(rig.end(), EXIT.spent);
  assert.match(rig.saidAt('error').join(), /no longer accepts the token/);
});

test('while Vault is unavailable the token is kept, and renewed when Vault is back', async () => {
  const rig = await sidecarRig({ ttl: 100 });
  const back = rig.vault.faults.order({ url: /renew/, fault: UNAVAILABLE });
  await rig.advanceMs(95_000);
  assert.deepEqual([rig.end(), await rig.unready()], [undefined, undefined]);
  assert.equal((await rig.expiry()).tokenMs, 5_000);
  back();
  await rig.advanceMs(20_000);
  assert.equal((await rig.expiry()).tokenMs, undefined);
  assert.deepEqual([rig.isGood(), rig.end()], [true, undefined]);
});

test('while Vault is unavailable for an hour, the pod stays in service, and gets another token afterwards', async () => {
  const rig = await sidecarRig({ ttl: 100 });
  const back = rig.vault.faults.order({ url: /./, fault: UNAVAILABLE });
  await rig.advanceMs(3_600_000);
  assert.deepEqual([rig.end(), await rig.unready()], [undefined, undefined]);
  back();
  await rig.advanceMs(30_000);
  assert.equal(rig.end(), EXIT.spent);
});

test('when the pod ends, its token is revoked, and nothing is renewed afterwards', async () => {
  const rig = await sidecarRig({ ttl: 20 });
  rig.stop();
  await rig.advanceMs(0);
  assert.deepEqual([rig.end(), rig.isGood()], [EXIT.written, false]);
  await rig.advanceMs(20_000);
  assert.deepEqual(rig.renewals(), []);
});

test('when the pod ends, it waits for Vault for 5 s at most, and the log says that the token stays valid', async () => {
  const rig = await sidecarRig({ ttl: 60 });
  rig.vault.faults.order({ url: /revoke/, fault: UNAVAILABLE });
  rig.stop();
  await rig.advanceMs(5_000);
  assert.deepEqual([rig.end(), rig.isGood()], [EXIT.failed, true]);
  assert.match(
    rig.saidAt('warn').join(),
    /could not revoke the token: it stays valid until its TTL/,
  );
});

test('if the file cannot be written again, its token stays valid', async () => {
  const rig = await sidecarRig({ ttl: 20, maxTtl: 36 });
  rig.fillDisk();
  await rig.advanceMs(20_001);
  assert.match(rig.saidAt('warn').join(), /could not write the new TTL of the token to its file/);
  assert.deepEqual([rig.end(), rig.isGood()], [undefined, true]);
});

test('a probe before the token is answered when there is one, or after 800 ms', async () => {
  const rig = await sidecarRig({ ttl: 20, begun: false });
  const answers: (string | undefined)[] = [];
  const probe = () => void rig.unready().then((it) => answers.push(it));
  probe();
  await rig.advanceMs(799);
  assert.deepEqual(answers, []);
  await rig.advanceMs(1);
  assert.deepEqual(answers, ['waiting for a push']);
  probe();
  rig.begin();
  await rig.advanceMs(0);
  assert.deepEqual(answers, ['waiting for a push', undefined]);
});
