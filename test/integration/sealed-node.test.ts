/** One address leads to a Vault that works and to one that is sealed. e2e/long/network/sealed-node.test.ts has a real cluster of three. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createVaultClient } from '../../src/shared/vault/client/vault-client.ts';
import { isHealthy } from '../../src/shared/vault/health.ts';
import { assertFinds, type Diagnosis, examined } from '../support/installation/doctor.ts';
import { initProcess } from '../support/installation/image.ts';
import { sharedInstallation } from '../support/installation/installation.ts';
import { shared } from '../support/installation/shared.ts';
import { startOpenBao } from '../support/real/openbao.ts';
import { balancer } from '../support/servers/balancer.ts';
import { Administrator, kvOn, planFor } from '../support/setup.ts';
import { tokenIssuer } from '../support/vault/service-accounts.ts';
import { virtualClock } from '../support/virtual-clock.ts';

const [home, sealed] = await Promise.all([sharedInstallation(), shared(startOpenBao())]);
await sealed.seal();
const { vault, vaultProxy } = home.servers;
const front = await shared(balancer([sealed.addr, vault.addr, vault.addr]));

/** A proxy that gives every third request to a sealed node, whatever its connection. */
function balanceEachRequest(): Disposable {
  let turn = 0;
  const answer = { status: 503, body: '{"errors":["Vault is sealed"]}' };
  vaultProxy.insteadOf(() => (turn++ % 3 === 0 ? answer : undefined));
  return { [Symbol.dispose]: () => vaultProxy.insteadOf(undefined) };
}

/** Asserts that each pod needs one secret_id, and that the log has one warning, which is about the node. */
async function servesPods(addr: string, beforeEach: () => void): Promise<void> {
  beforeEach();
  const controller = await home.controller({ vault: { addr } });
  const environment = { VAULT_ADDR: addr };
  try {
    for (const image of [initProcess, undefined, undefined, undefined]) {
      beforeEach();
      await home.lookedUp((await home.servedPod({ environment, image })).token().clientToken);
    }
    const warnings = controller.said({ level: 'warn' }).map(({ msg }) => String(msg));
    const ofRequests = warnings.filter(
      (warning) =>
        /HTTP|secret_id|token/.test(warning) && !/http:\/\/ address|not encrypted/.test(warning),
    );
    assert.equal(ofRequests.length, 1, warnings.join('\n'));
    assert.match(ofRequests[0] ?? '', /^a node of Vault failed a request, .*Vault is sealed/);
  } finally {
    await controller.stop();
  }
}

test('S15 pods are served although the first connection of every program meets a sealed node', async () => {
  await servesPods(front.origin, () => front.turnTo(0));
  assert.ok(front.chosen.filter((node) => node === 0).length >= 5);
});

test('S15 pods are served although every third request meets a sealed node', async () => {
  using _ = balanceEachRequest();
  await servesPods(vaultProxy.url, () => {});
});

test("a sealed node fails the controllers' health check", async (t) => {
  const client = createVaultClient({ address: sealed.addr }, virtualClock());
  t.after(() => client.close());
  assert.equal(await isHealthy(client), false);
});

for (const first of [0, 1]) {
  test(`the doctor warns of a sealed node that gets connection ${1 + 2 * first}, and checks the rest`, async () => {
    front.turnTo(first);
    const { findings } = await examined(home, {
      args: ['--role', 'web'],
      config: { vault: { addr: front.origin } },
    });
    assertFinds(
      findings,
      /^warning vault\.sealed: one node .* works, but not another: it is sealed/,
    );
    assertFinds(findings, /^ok vault\.token/);
    assertFinds(findings, /^ok vault\.role web/);
  });
}

test('the script of setup finishes, although every third connection meets a sealed node', async () => {
  await kvOn(vault, 'teams');
  const plan = planFor(vault, tokenIssuer(), 'balanced');
  const administrator = new Administrator(vault, 'vault', { VAULT_ADDR: front.origin });
  front.turnTo(0);
  const before = front.chosen.length;
  const printed = await administrator.setsUp({
    ...plan,
    kv: 'teams',
    vault: { ...plan.vault, address: front.origin },
  });
  assert.match(printed, /^Vault is configured/m);
  assert.ok(front.chosen.slice(before).includes(0));
  assert.match(
    await new Administrator(vault).types('vault policy read balanced-own-folder'),
    /teams\/data\/apps/,
  );
});

// The quota stays, so this test comes last.
test('under a quota of 3 requests a second, the doctor finds what it finds without one', async () => {
  const args = ['a', 'b', 'c', 'd', 'e', 'f', 'web'].flatMap((role) => ['--role', role]);
  const ofVault = ({ findings }: Diagnosis) =>
    findings.filter((one) => / vault\./.test(one)).map((one) => one.replace(/for \S+ \(/, ''));
  const without = await examined(home, { args });
  await vault.request('POST', 'sys/quotas/rate-limit/all', { rate: 3, interval: '1s' });
  const limited = await examined(home, { args });
  assert.deepEqual(ofVault(limited), ofVault(without));
  assert.match(limited.progress, /^kubernetes-vault: waiting for Vault's rate limit, up to 1m /);
});
