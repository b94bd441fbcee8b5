/** The doctor while Vault is slow or doesn't respond. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { FaultPlan } from '../../../embedded/faults.ts';
import { setUpInstallation } from '../../../support/doctor/set-up-installation.ts';
import { assertCopesWithSlowVault, SLOW } from '../../../support/doctor/slow-vault.ts';
import { execute } from '../../../support/execute.ts';
import { assertFinds, examined } from '../../../support/installation/doctor.ts';
import { builtProgram } from '../../../support/installation/programs.ts';
import { quoting } from '../../../support/quoting.ts';
import { faultyProxy } from '../../../support/servers/faulty-proxy.ts';

const installation = await setUpInstallation(['shop', 'blog', 'mail']);
const { home, configFor } = installation;
await home.controller();
await home.servedPod({ name: 'served' });
await home.createPod({ name: 'waiting', but: (pod) => pod.withNamespaceRole() });

const SILENT = quoting(
  'src/shared/base/timeouts.ts',
  /^failed vault\.reachable: .* /,
  'the response timed out',
  / after (9\.\d|10) s/,
);
const [HANG, NOT_HEALTH] = [{ kind: 'hang' } as const, /^(?!\/v1\/sys\/health)/];
const delay = (seconds: number) => ({ kind: 'delay', ms: seconds * 1_000 }) as const;

type Outage = [order: Parameters<FaultPlan['order']>[0], finding: RegExp, args?: string[]];

const OUTAGES: Readonly<Record<string, Outage>> = {
  'takes 4 s for each request': [{ fault: delay(4) }, SLOW],
  'takes 8 s for each request': [{ fault: delay(8) }, SLOW],
  'takes 8 s for each request about one pod': [{ fault: delay(8) }, SLOW, ['pod', 'shop/waiting']],
  'takes 8 s for all but its health check': [{ fault: delay(8), url: NOT_HEALTH }, SLOW],
  'takes 8 s from the 20th request on': [{ fault: delay(8), after: 19 }, SLOW],
  'never responds': [{ fault: HANG }, SILENT],
  'responds only to its health check': [{ fault: HANG, url: NOT_HEALTH }, SILENT],
  'stops responding at the 20th request': [{ fault: HANG, after: 19 }, SILENT],
};

describe('within 30 s and without a terminal, the built doctor names a Vault that', {
  concurrency: true,
}, () => {
  for (const [what, [order, finding, args = []]] of Object.entries(OUTAGES)) {
    test(what, async () => {
      await using proxy = await faultyProxy(home.servers.vault.addr);
      proxy.faults.order(order);
      // The time counts from the fault, because all cases start at once, which takes seconds on a small machine.
      let startedAt = -Infinity;
      proxy.insteadOf(() => {
        if (proxy.calls.length === (order.after ?? 0) + 1) startedAt = performance.now();
        return undefined;
      });
      const { findings, progress } = await examined(home, { args, config: configFor(proxy.url) });
      const seconds = (performance.now() - startedAt) / 1_000;
      assert.ok(seconds < 30, `it took ${seconds} s`);
      assertFinds(findings, finding);
      assert.ok(findings.some((one) => one.startsWith('skipped namespace-roles')));
      assert.equal(progress, '');
      assert.deepEqual(home.leaks(), []);
    });
  }
});

test('a node that hangs beside a fast one does not stop the checks', async () => {
  await using proxy = await faultyProxy(home.servers.vault.addr);
  proxy.faults.order({ fault: HANG, times: 2 });
  proxy.faults.order({ fault: HANG, url: /login$/, times: 1 });
  const { findings } = await examined(home, { config: configFor(proxy.url) });
  assertFinds(findings, /^\w+ vault\.reachable/);
  assertFinds(
    findings,
    quoting(
      'src/cli/doctor/probe.ts',
      /^warning vault\.reachable: /,
      'one node at this address works',
    ),
  );
  assertFinds(findings, /^ok namespace-roles\.shape/);
});

for (const pod of [undefined, 'waiting', 'served']) {
  test(`the doctor of ${pod ? `a ${pod} pod` : 'the installation'} copes with a Vault that turns slow at any request`, async () => {
    await assertCopesWithSlowVault(installation, 1, pod);
  });
}

/** What the built doctor writes to a terminal, while Vault takes 3 s for the login. */
async function onTerminal(output: string): Promise<string> {
  await using proxy = await faultyProxy(home.servers.vault.addr);
  proxy.faults.order({ fault: delay(3), url: /login$/ });
  const doctor = [
    process.execPath,
    builtProgram('kubernetes-vault'),
    'doctor',
    `--output=${output}`,
  ];
  const line = `'${doctor.join("' '")}' --config '${home.writeConfig(configFor(proxy.url))}'`;
  const env = { ...(await home.controllerEnvironment()), PATH: process.env['PATH'], NO_COLOR: '1' };
  return (await execute('script', ['-qc', line, '/dev/null'], { env })).stdout;
}

test('a terminal shows the progress until the table replaces it, but only the JSON if that is asked for', async () => {
  const [table, json] = await Promise.all([onTerminal('table'), onTerminal('json')]);
  assert.match(
    table,
    quoting(
      'src/cli/doctor/progress.ts',
      'Checking for',
      / \d+s, /,
      'waiting for Vault (responses so far',
      /: 8\)/,
    ),
  );
  assert.ok(table.includes('\r\u001b[K✓ config'), table);
  assert.deepEqual(Object.keys(JSON.parse(json)), ['ok', 'counts', 'findings']);
});
