/** How a running sidecar follows each kind of engine, on virtual time. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FinalVaultError } from '../../../../../src/shared/vault/client/vault-error.ts';
import { reasonOfAnswer } from '../../../../../src/shared/vault/client/vault-reason.ts';
import { messageFor } from '../../../../support/messages.ts';
import { ModelPod } from '../../../../support/secrets/model-pod.ts';
import { ModelVault } from '../../../../support/secrets/model-vault.ts';
import { virtualClock } from '../../../../support/virtual-clock.ts';

interface Mount {
  /** What `sys/internal/ui/mounts` says. */
  described: { readonly path: string; readonly type: string; readonly options?: object };
  /** An answer, or the text of a 404. */
  answer: (path: string, second: number) => object | string;
}

/** A pod whose secrets come from one engine. SECRETS_REFRESH is 5 minutes. */
function aPod(secrets: string, mount: Mount) {
  const clock = virtualClock();
  const startedAt = clock.now();
  const model = new ModelVault(clock);
  const { send } = model.client;
  /** When the engine was asked, in seconds. */
  const reads: number[] = [];
  model.client.send = async (request) => {
    const { name, path } = request;
    if (path.startsWith('sys/internal/ui/mounts/'))
      return JSON.stringify({ data: mount.described });
    if (/^(?:auth|sys\/leases)\//.test(path)) return await send(request);
    const second = (clock.now() - startedAt) / 1_000;
    reads.push(second);
    const answer = mount.answer(path, second);
    if (typeof answer === 'string')
      throw new FinalVaultError('missing', name, answer, { reason: reasonOfAnswer(404, answer) });
    return JSON.stringify(answer);
  };
  const pod = new ModelPod(clock, model, { secrets });
  return {
    pod,
    model,
    reads,
    until: (second: number) => clock.advanceAsync(startedAt + second * 1_000 - clock.now()),
    problems: async () =>
      (await pod.problems()).map(({ reason, names }) => `${reason} ${names.join()}`),
    [Symbol.dispose]: () => pod[Symbol.dispose](),
  };
}

const DAY = 86_400;

/** A daily schedule. The ttl starts again at `due`, and the password changes at `done`. */
function scheduledRole(due: number, done: number) {
  return aPod('password = db/static-creds/web#password', {
    described: { path: 'db/', type: 'database' },
    answer: (_, second) => ({
      data: {
        password: second < done ? 'old' : 'new',
        last_vault_rotation: second < done ? 'yesterday' : 'today',
        rotation_schedule: '0 3 * * *',
        ttl: Math.round((second < due ? due : due + DAY) - second),
      },
    }),
  });
}

test('a scheduled role is asked until Vault has rotated it, although its ttl has started again', async () => {
  using rig = scheduledRole(1_000, 1_004);
  await rig.until(1_005);
  assert.equal(rig.pod.file('password'), 'new');
  await rig.until(2_000);
  assert.ok(rig.reads.filter((second) => second > 1_020).length <= 4, rig.reads.join());
});

test('a pod that starts just before a scheduled rotation gets the new password', async () => {
  using rig = scheduledRole(-1, 4);
  await rig.until(6);
  assert.equal(rig.pod.file('password'), 'new');
});

test('a scheduled rotation that Vault skips leaves the pod ready, and is not asked for in a tight loop', async () => {
  using rig = scheduledRole(1_000, Infinity);
  await rig.until(4_600);
  assert.deepEqual([rig.pod.isReady, await rig.problems()], [true, []]);
  assert.ok(rig.reads.length < 3_600 / 10, `${rig.reads.length}`);
});

test('a token that is new at each read is replaced at half its life, not at each refresh', async () => {
  using rig = aPod('token = gcp/roleset/web/token#token', {
    described: { path: 'gcp/', type: 'gcp' },
    answer: (_, second) => ({ data: { token: `t${second}`, token_ttl: 3_600 } }),
  });
  await rig.until(3_601);
  assert.deepEqual(rig.reads, [0, 1_800, 3_600]);
});

test('a generated password stays, also when the sidecar restarts', async () => {
  using rig = aPod('password = sys/policies/password/web/generate#password', {
    described: { path: 'sys/', type: 'system' },
    answer: (_, second) => ({ data: { password: `p${second}` } }),
  });
  await rig.until(1_000);
  rig.pod.killSidecar();
  await rig.until(2_000);
  assert.deepEqual([rig.reads, rig.pod.file('password'), rig.pod.isReady], [[0], 'p0', true]);
});

test('after an upgrade of KV, a line follows, and a template keeps its file with a warning', async () => {
  const kv: Mount = {
    described: { path: 'kv/', type: 'kv' },
    answer: () => ({ lease_duration: DAY, data: { v: 'one' } }),
  };
  using rig = aPod('line = kv/a#v\ntemplate = {{or (secret "kv/b").Data.v "default"}}', kv);
  await rig.until(10);
  kv.described = { ...kv.described, options: { version: '2' } };
  kv.answer = (path) =>
    path.startsWith('kv/data/')
      ? { data: { data: { v: 'two' }, metadata: { version: 2 } } }
      : 'HTTP 404';
  const state = async () => [rig.pod.file('line'), rig.pod.file('template'), await rig.problems()];
  await rig.until(400);
  assert.deepEqual(await state(), ['two', 'one', ['engine-changed template']]);
  rig.pod.killSidecar();
  await rig.until(500);
  assert.deepEqual(await state(), ['two', 'one', ['engine-changed template']]);
  rig.model.revokeAll('tokens');
  await rig.until(1_000);
  assert.equal(rig.model.tokens.size, 2);
  assert.deepEqual(await state(), ['two', 'one', ['engine-changed template']]);
});

test('an optional file stays, with a warning, for as long as its engine is gone', async () => {
  using rig = aPod('a [optional] = kv/a#v', {
    described: { path: 'kv/', type: 'kv' },
    answer: (_, second) =>
      second > 10 && second < 400 ? 'no handler for route "kv/a"' : { data: { v: 'one' } },
  });
  await rig.until(390);
  assert.deepEqual([rig.pod.file('a'), await rig.problems()], ['one', ['engine-changed a']]);
  const warning = messageFor('VaultSecretStale', 'engine-changed', ' a: ');
  assert.ok(rig.pod.warnings.some(({ text }) => warning.test(text)));
  await rig.until(440);
  assert.deepEqual(await rig.problems(), []);
});

test('the rule for renewing a lease names its child namespace', async () => {
  using rig = aPod('a = team/db/creds/web#v', {
    described: { path: 'team/db/', type: 'database' },
    answer: () => ({
      lease_id: 'db/creds/web/x.ns',
      lease_duration: 100,
      renewable: true,
      data: { v: 1 },
    }),
  });
  rig.model.denied.add('sys/leases/renew');
  await rig.until(60);
  assert.match(JSON.stringify(rig.pod.sidecar.lines), /path \\"team\/sys\/leases\/renew\\"/);
});
