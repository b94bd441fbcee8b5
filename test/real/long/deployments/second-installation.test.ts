/** A second installation, and a move of the controllers. Each test begins with what the one before has left. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RISKS } from '../../../../src/cli/common/configure/refusal.ts';
import { examineInjection } from '../../../../src/cli/doctor/cluster/injection.ts';
import { systemClock } from '../../../../src/shared/base/clock.ts';
import { findCredentials } from '../../../../src/shared/kube/api/credentials.ts';
import { createKubeClient } from '../../../../src/shared/kube/api/kube-client.ts';
import { PolicyProbe } from '../../../../src/shared/kube/policy-probe.ts';
import { Applier } from '../../../support/chart/applying.ts';
import { CHART } from '../../../support/chart/helm.ts';
import type { KubeObject } from '../../../support/chart/rendered-chart.ts';
import { shared } from '../../../support/installation/shared.ts';
import { startControlPlane } from '../../../support/real/control-plane.ts';
import { startOpenBao } from '../../../support/real/openbao.ts';
import { kvOn } from '../../../support/setup.ts';
import { until } from '../../../support/until.ts';

const [plane, vault, devVault] = await Promise.all([
  shared(startControlPlane()),
  shared(startOpenBao()),
  shared(startOpenBao()),
]);
await Promise.all([kvOn(vault), kvOn(devVault)]);
for (const name of ['shop', 'dev-1'])
  await plane.request('POST', '/api/v1/namespaces', { metadata: { name } });

const PROD = 'cluster: prod\npod-vault-addr: http://vault.vault:8200\n';
const DEV = 'cluster: prod\npod-vault-addr: http://vault.dev:8200\nnamespace: kv-dev\n';
const prod = new Applier(vault, plane, PROD);
const dev = new Applier(devVault, plane, DEV);
const ANY_RISK = RISKS.map((risk) => `--as-given=${risk}`).join(' ');
const OVERLAP = /would watch some of the same namespaces.*Nothing was changed/s;

async function configures(user: Applier, flags = ''): Promise<string> {
  const { code, output } = await user.applies(`--yes --skip-helm ${flags}`);
  assert.equal(code, 0, output);
  return output;
}

const installs = (user: Applier, namespace: string, flags = '') =>
  user.types(
    `helm upgrade --install kubernetes-vault ${CHART} -n ${namespace} --create-namespace -f values.setup.yaml -f values.own.yaml ${flags}`,
  );

/** What the doctor says about an overlap, once the API server has loaded these numbers of policies. */
async function doctorFinds(policies: Record<string, number>): Promise<string | undefined> {
  const client = createKubeClient(findCredentials(plane.laptop(), systemClock), systemClock);
  using atEnd = new DisposableStack();
  atEnd.defer(() => client.close());
  const settings = { kubernetes: { serviceNamespace: 'kubernetes-vault' } };
  const probe = new PolicyProbe({ client, clock: systemClock, variables: {}, settings });
  for (const [namespace, count] of Object.entries(policies))
    await until(
      'the policies are loaded',
      async () => (await probe.addressesIn(namespace)).length === count,
    );
  const findings = await examineInjection(
    probe,
    { kind: 'one', name: 'shop' },
    Object.keys(policies),
  );
  const found = findings.find(({ check }) => check === 'injection.overlap');
  return found && `${found.result}: ${found.reason}`;
}

test('after a first installation whose controllers were never ready, the corrected address needs no flag', async () => {
  prod.folder.write('access.yaml', PROD.replace('vault.vault', 'vault.valt'));
  await configures(prod);
  await installs(prod, 'kubernetes-vault');
  prod.folder.write('access.yaml', PROD);
  const path = '/apis/apps/v1/namespaces/kubernetes-vault/deployments/kubernetes-vault';
  const createdAt = Date.parse(
    (await plane.request<KubeObject>('GET', path)).metadata.creationTimestamp,
  );
  const isUnavailableAfter = (ms: number) => {
    const lastTransitionTime = new Date(createdAt + ms).toISOString();
    const conditions = [{ type: 'Available', status: 'False', lastTransitionTime }];
    return plane.request('PATCH', `${path}/status`, { status: { conditions } });
  };
  await isUnavailableAfter(60_000);
  assert.match((await prod.applies('--dry-run --skip-helm')).output, /another Vault/);
  await isUnavailableAfter(0);
  await configures(prod);
  await installs(prod, 'kubernetes-vault');
  await isUnavailableAfter(60_000);
});

test('the removal is refused while the chart is installed', async () => {
  const removal = prod.types('kubernetes-vault setup -f access.yaml --remove | sh');
  await assert.rejects(removal, /still installed in the namespace kubernetes-vault/);
});

test('a second installation that would match the same pods is refused, whatever the flags say', async () => {
  const { code, output } = await dev.applies(`--yes ${ANY_RISK}`);
  assert.equal(code, 1);
  assert.match(output, OVERLAP);
  for (const flags of ['', `--output terraform ${ANY_RISK}`])
    await assert.rejects(dev.types(`kubernetes-vault setup -f access.yaml ${flags}`), OVERLAP);
  dev.folder.write('values.own.yaml', "watchNamespace: ['dev-*']\n");
  assert.match((await dev.applies(`--yes ${ANY_RISK}`)).output, OVERLAP);
  assert.doesNotMatch(JSON.stringify(await devVault.request('GET', 'sys/auth')), /prod-/);
});

test('with namespaces of its own, it is accepted, and neither may then take those of the other', async () => {
  prod.folder.write('values.own.yaml', "watchNamespace: [shop, 'team-*']\n");
  await installs(prod, 'kubernetes-vault');
  assert.doesNotMatch(await configures(dev, '--as-given=name'), /Warning/);
  await installs(dev, 'kv-dev');
  assert.equal(await doctorFinds({ shop: 1, 'dev-1': 1 }), undefined);
  prod.folder.write('values.own.yaml', '');
  assert.match((await prod.applies(`--dry-run ${ANY_RISK}`)).output, OVERLAP);
});

test('a pair that overlaps already can be upgraded, and both the run and the doctor report it', async () => {
  await installs(prod, 'kubernetes-vault');
  assert.match(await configures(prod), /^Warning: .*\n.* the namespace kv-dev/m);
  assert.match(await configures(dev), /^Warning: .*\n.* the namespace kubernetes-vault/m);
  const report =
    /^warning: .* in dev-1, so .* http:\/\/vault\.dev:8200 or http:\/\/vault\.vault:8200$/;
  assert.match((await doctorFinds({ shop: 1, 'dev-1': 2 })) ?? '', report);
  await dev.types('helm uninstall kubernetes-vault -n kv-dev');
});

test('the controllers move, and their former namespace gets no role_id until its release is removed as advised', async () => {
  const denied = async () =>
    (await prod.types('vault policy read prod-own-role-id')).match(
      /[\w-]+(?=\/role-id" .*"deny")/g,
    );
  const guards = async () =>
    (
      await prod.types(
        'kubectl get validatingadmissionpolicies,validatingadmissionpolicybindings -o name',
      )
    )
      .split('\n')
      .filter((name) => /-(?:healing|rollouts)/.test(name) && !name.includes('kv-dev'));
  prod.folder.write('access.yaml', `${PROD}namespace: kv2\n`);
  assert.match(
    (await prod.applies('--dry-run')).output,
    /would move the controllers.*--as-given=name\n/s,
  );
  const advice =
    /^ {2}helm uninstall .*/m.exec(await configures(prod, '--as-given=name'))?.[0] ?? '';
  await installs(prod, 'kv2');
  assert.ok((await configures(prod)).includes(`\n${advice}\n`));
  assert.deepEqual(await denied(), ['kv2', 'kubernetes-vault']);

  const ofBoth = await guards();
  await prod.types(advice);
  assert.deepEqual(
    await guards(),
    ofBoth.filter((name) => name.includes('.kv2')),
  );
  assert.doesNotMatch(await configures(prod), /helm uninstall/);
  assert.deepEqual(await denied(), ['kv2']);
});

test("a user's own deny rule above the marker still stops the run", async () => {
  const rule = 'path "auth/prod-pods/role/shop/role-id" { capabilities = ["deny"] }';
  await prod.types(
    `vault policy read prod-own-role-id | sed '/^# kubernetes-vault setup rewrites/i ${rule}' | vault policy write prod-own-role-id -`,
  );
  assert.ok((await prod.applies('--dry-run --skip-helm')).output.includes(`:\n  ${rule}\nDelete`));
});
