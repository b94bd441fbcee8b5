import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FakeCluster, failing } from './fake-cluster.ts';
import { ISSUED } from './fake-vault.ts';

// The stacks of the many expected errors would take much of the time.
Error.stackTraceLimit = 1;

type Accident = 'interruption' | 'restart of Vault';

/** The clusters that a run leaves behind, with the accident before each of its commands in turn. */
async function* afterEach(accident: Accident, line: string, preparation?: string) {
  for (let at = 0; ; at++) {
    const cluster = new FakeCluster();
    if (preparation) await cluster.run(preparation);
    let left = at + 1;
    cluster.intercept = () => {
      if (--left === 0 && accident === 'restart of Vault') cluster.restartVault();
      return left <= 0 && accident === 'interruption' ? failing('interrupted') : undefined;
    };
    await cluster.run(`${line} --timeout 2`);
    if (left > 0) return assert.ok(at > 5, `only ${at} commands`);
    cluster.intercept = () => undefined;
    yield { cluster, when: `before command ${at}` };
  }
}

for (const up of ['up --yes', 'up --secured --yes']) {
  for (const accident of ['interruption', 'restart of Vault'] as const) {
    test(`${up}: a second run succeeds, whenever the ${accident} was`, async () => {
      for await (const { cluster, when } of afterEach(accident, up)) {
        assert.equal((await cluster.run(up)).code, 0, when);
        assert.ok(cluster.canMint(), when);
        const token = cluster.pod('sample-app')?.token ?? '';
        assert.ok(cluster.pod('vault')?.vault?.tokens.has(token), when);
        assert.equal(cluster.pod('external-ca'), undefined, when);
      }
    });
  }

  test(`${up}: down removes whatever an interrupted up or down has left`, async () => {
    for (const runs of [
      afterEach('interruption', up),
      afterEach('interruption', 'down --yes', up),
    ]) {
      for await (const { cluster, when } of runs) {
        await cluster.run('down --yes');
        assert.deepEqual(cluster.objects, [], when);
      }
    }
  });

  test(`${up}: a second run after a success only applies the manifests again`, async () => {
    const cluster = new FakeCluster();
    await cluster.run(up);
    const { printed } = await cluster.run(up);
    const done = printed.match(/(?<=\$ )\w+ \w+(?=.*\n +done$)/gm);
    assert.deepEqual(done, ['kubectl apply', 'kubectl apply']);
  });

  test(`S18 ${up}: no secret is printed or in an argument, even if an error repeats it`, async () => {
    const cluster = new FakeCluster();
    cluster.intercept = (_, input) => (input.includes('"Secret"') ? failing(input) : undefined);
    const failed = await cluster.run(up);
    assert.match(failed.printed, /stringData.*\[secret\]/);
    cluster.intercept = () => undefined;
    const shown = JSON.stringify([
      failed,
      await cluster.run(up),
      await cluster.run(up),
      cluster.calls,
    ]);
    const tokens = cluster.pod('vault')?.vault?.tokens.keys() ?? [];
    const [, key = ''] = ISSUED.keyPem.split('\n');
    for (const secret of [key, ...tokens]) assert.ok(!shown.includes(secret));
  });
}
