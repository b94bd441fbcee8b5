/** Large access files, on Raft storage. `BAO` can name Vault, whose limits differ from OpenBao's. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SetupPlan } from '../../../../src/cli/common/access/plan.ts';
import { terraformSizeWarnings } from '../../../../src/cli/common/access/request-size.ts';
import { shared } from '../../../support/installation/shared.ts';
import { type OpenBao, startOpenBaoPersistent } from '../../../support/real/openbao.ts';
import { faultyProxy } from '../../../support/servers/faulty-proxy.ts';
import { Administrator, kvOn, planFor } from '../../../support/setup.ts';
import { granting } from '../../../support/setup-rig.ts';
import { tokenIssuer } from '../../../support/vault/service-accounts.ts';

const issuer = tokenIssuer();
const [usual, raised] = await Promise.all([
  shared(startOpenBaoPersistent({ isPatient: true })),
  shared(startOpenBaoPersistent({ isPatient: true, hasRaisedLimits: true })),
]);
await Promise.all([kvOn(usual), kvOn(raised)]);
/** Vault's community edition has no namespaces, and no limit on the number of strings. */
const isOpenBao = await usual.hasNamespaces();

const numbered = (prefix: string, length: number) =>
  Array.from({ length }, (_, at) => `${prefix}-${at}`);
const withNames = (count: number) => ({ namespaces: numbered('team', count) });
const withPaths = (count: number) => granting(...numbered('secret/shared/order-service', count));
/** With comments of this many KiB, only the policy of the controllers is large. */
const withPolicy = (kibibytes: number) => ({
  invocation: { command: 'x'.repeat(kibibytes * 1_024), omitted: [] },
});

function planOf(vault: OpenBao, name: string, changes: Partial<SetupPlan>): SetupPlan {
  return { ...planFor(vault, issuer, name), folder: name, ...changes };
}

async function assertSetsUp(vault: OpenBao, name: string, changes: Partial<SetupPlan>) {
  const administrator = new Administrator(vault);
  const plan = planOf(vault, name, changes);
  assert.match(await administrator.setsUp(plan, '>out; head -1 out'), /^Will enable/);
  assert.equal(await administrator.setsUp(plan, '--dry-run'), '');
}

async function assertRefused(plan: SetupPlan, message: RegExp): Promise<void> {
  const administrator = new Administrator(usual, 'vault', { VAULT_ADDR: plan.vault.address });
  for (const flags of ['--dry-run', ''])
    await assert.rejects(administrator.setsUp(plan, flags), { stdout: '', stderr: message });
  const { data } = await usual.request<{ data: object }>('GET', 'sys/auth');
  assert.ok(!(`${plan.cluster.name}-accounts/` in data));
}

test('1,100 granted paths and 980 namespaces fit into the default limits', async () => {
  const changes = { ...withPaths(1_100), namespaces: ['shop', ...numbered('team', 979)] };
  await assertSetsUp(usual, 'fitting', changes);
  assert.deepEqual(terraformSizeWarnings(planOf(usual, 'fitting', changes)), []);
});

test('more namespaces than OpenBao accepts are refused before any change, and the advice works', async () => {
  const plan = planOf(usual, 'names', withNames(990));
  if (isOpenBao) await assertRefused(plan, /role-id has 1,00\d strings.*max_request_json_strings/s);
  assert.match(terraformSizeWarnings(plan).join(), /role-id is too large/);
  await assertSetsUp(isOpenBao ? raised : usual, 'names', withNames(2_000));
});

test('a policy that is too large is refused before any change, and the advice works', async () => {
  await assertSetsUp(usual, 'smaller', withPolicy(1_018));
  const plan = planOf(usual, 'large', withPolicy(1_024));
  await assertRefused(plan, /large-controllers has 1,02\d KiB.*max_(?:entry_size|json_string)/s);
  assert.match(terraformSizeWarnings(plan).join(), /large-controllers is too large/);
  await assertSetsUp(raised, 'large', withPolicy(1_024));
});

test("a gateway's limit is found before any change too", async () => {
  await using gateway = await faultyProxy(usual.addr);
  gateway.insteadOf(({ body }) =>
    body.length > 100_000 ? { status: 413, body: 'Request Entity Too Large' } : undefined,
  );
  const plan = planOf(usual, 'gateway', withPolicy(100));
  const vault = { ...plan.vault, address: gateway.url };
  await assertRefused({ ...plan, vault }, /gateway-controllers has .*HTTP 413.*the gateway/s);
});
