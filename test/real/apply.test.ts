/** One installation, as `apply` makes and changes it. Each test begins with what the one before has left. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { test } from 'node:test';
import { version } from '../../src/shared/base/version.ts';
import { Applier } from '../support/chart/applying.ts';
import { failed, findings } from '../support/chart/doctors-kubelet.ts';
import { CHART } from '../support/chart/helm.ts';
import type { KubeObject } from '../support/chart/rendered-chart.ts';
import { shared } from '../support/installation/shared.ts';
import { startControlPlane } from '../support/real/control-plane.ts';
import { startOpenBao } from '../support/real/openbao.ts';
import { kvOn } from '../support/setup.ts';

const [plane, vault, otherVault] = await Promise.all([
  shared(startControlPlane()),
  shared(startOpenBao()),
  shared(startOpenBao()),
]);
await Promise.all([kvOn(vault), kvOn(otherVault)]);

/** Without TLS, the command does not try the pods' address. */
const ACCESS = 'cluster: prod\npod-vault-addr: http://vault.vault:8200\n';
const GRANT = 'grants: [{ namespaces: [shop], read: [secret/shared/mail] }]\n';
const NAMESPACE = '/namespaces/kubernetes-vault';
const user = new Applier(vault, plane, ACCESS);

const namesIn = async (path: string, server = vault) =>
  Object.keys((await server.request<KubeObject>('GET', path)).data).join(' ');
const hasGrant = () =>
  vault.request('GET', 'sys/policies/acl/prod-grants.shop').then(Boolean, () => false);
const helm = (words: string) => user.types(`helm ${words} -n kubernetes-vault`);
const releaseValues = async () => JSON.parse(await helm('get values kv-kubernetes-vault -o json'));
const patchDeployment = (metadata: object) =>
  plane.request('PATCH', `/apis/apps/v1${NAMESPACE}/deployments/kv-kubernetes-vault`, { metadata });
const commandIn = (output: string) => /^ {2}(helm .*)/m.exec(output)?.[1] ?? 'false';

test('a dry run, a missing answer and a value that Helm rejects all change nothing', async () => {
  const dry = await user.applies('--dry-run');
  assert.match(dry.output, /^Would enable auth\/prod-pods.*^Would install the Helm release/ms);
  const unanswered = await user.applies('');
  assert.match(unanswered.output, /add --yes/);
  user.folder.write('values.own.yaml', 'replicaz: 1\n');
  const rejected = await user.applies();
  assert.match(rejected.output, /replicaz/);
  await user.types('rm values.own.yaml');

  assert.deepEqual([dry.code, unanswered.code, rejected.code], [0, 1, 1]);
  assert.doesNotMatch(await namesIn('sys/auth'), /prod/);
  assert.ok(!existsSync(user.folder.file('values.setup.yaml')));
});

test('--skip-helm stops after the values, which Helm installs under any name', async () => {
  const { code, output, helm: calls } = await user.applies('--skip-helm', 'echo y |');
  assert.deepEqual([code, calls], [0, []]);
  assert.match(output, /^Not tried yet: that the controllers can create a role/m);
  assert.doesNotMatch(output, /\bready\b/);
  await helm(
    `install kv-kubernetes-vault ${CHART} --create-namespace -f values.setup.yaml --set replicas=7`,
  );
});

test('a value that was given by hand stops the run, until it is in values.own.yaml', async () => {
  user.folder.write('access.yaml', ACCESS + GRANT);
  const refused = await user.applies('--yes --as-given');
  assert.match(refused.output, /^ {2}replicas\n.*--as-given=values\n/ms);
  assert.doesNotMatch(refused.output, /\b7\b/);
  assert.equal(await hasGrant(), false);

  user.folder.write('values.own.yaml', 'replicas: 7\n');
  // These would send Helm to another cluster.
  const { code, output } = await user.applies(
    '--yes',
    'HELM_KUBECONTEXT=other HELM_KUBETOKEN=other',
  );
  assert.equal(code, 0, output);
  assert.match(output, /: 0 failed, 0 warnings, 5 ok\n.* is ready in the cluster prod/);
  assert.doesNotMatch(output, /it works|another container/);
  assert.equal(await hasGrant(), true);
  const grants = [{ namespaces: ['shop'] }];
  assert.partialDeepStrictEqual(await releaseValues(), { replicas: 7, namespaceRoles: { grants } });
});

test("in a colleague's directory, a removed grant doesn't count as a dropped value, and a failed doctor fails the run", async () => {
  const colleague = new Applier(vault, plane, ACCESS);
  colleague.folder.write('values.own.yaml', 'replicas: 7\n');
  colleague.doctor = () => findings(failed('namespace-roles.rights'));
  const { code, output } = await colleague.applies();
  assert.equal(code, 1);
  assert.match(output, /it is broken\n +→ repair it\n.*: 1 failed.*\n.*the doctor has failed/);
  assert.deepEqual((await releaseValues()).namespaceRoles.grants, []);
  assert.equal(await hasGrant(), false);
});

test('another Vault and another name are refused in any directory, and each needs its own flag', async () => {
  const stranger = new Applier(otherVault, plane, ACCESS);
  assert.match((await stranger.applies()).output, /doesn't have.*--as-given=vault\n/s);
  stranger.folder.write('access.yaml', 'cluster: staging\npod-vault-addr: http://other:8200\n');
  const risksAfter = async (flags: string) =>
    (await stranger.applies(`--yes --skip-helm ${flags}`)).output.match(
      /\w+$(?<=--as-given=\w+)/gm,
    );
  assert.deepEqual(await risksAfter('--as-given'), ['vault', 'name']);
  assert.deepEqual(await risksAfter('--as-given=vault'), ['name']);
  for (const command of ['> setup.sh && sh setup.sh', '--output terraform']) {
    const run = stranger.types(`kubernetes-vault setup -f access.yaml ${command}`);
    await assert.rejects(run, /another Vault.*already set up as prod/s);
  }
  assert.doesNotMatch(await namesIn('sys/auth', otherVault), /-pods/);
  assert.equal(await risksAfter('--as-given=vault --as-given=name'), null);
  assert.match(await namesIn('sys/auth', otherVault), /staging-pods/);
});

test('a change in Vault while the question waits is not overwritten', async () => {
  const addRule = `{ vault policy read prod-controllers; echo 'path "own" { capabilities = ["read"] }'; } | vault policy write prod-controllers -`;
  const output = await user.types(`mkfifo answer
    kubernetes-vault apply -f access.yaml --skip-helm 2>&1 <answer | {
      exec 3>answer
      while read -r line; do case $line in Will*) break ;; esac; done
      ${addRule}; echo y >&3; cat
    }`);
  assert.match(output, /changed while the question waited/);
  assert.equal(await hasGrant(), false);
});

test('after a failure of Helm, the doctor is not run, and the advice returns to the revision that worked', async () => {
  const { revision } = JSON.parse(await helm('history kv-kubernetes-vault -o json')).at(-1);
  user.folder.write(
    'instead',
    `exec helm upgrade kv-kubernetes-vault ${CHART} -n kubernetes-vault --reuse-values --set replicas=2 --wait=watcher --timeout 1ms`,
  );
  const { code, output } = await user.applies();
  await user.types('rm instead');
  assert.equal(code, 1);
  assert.doesNotMatch(output, /doctor/);
  assert.ok(
    output.includes(`in version ${version()}:\n  helm rollback kv-kubernetes-vault ${revision} `),
    output,
  );
  await user.types(commandIn(output));
  assert.equal((await releaseValues()).replicas, 7);
});

test('an interrupted run lets Helm end first', async () => {
  user.folder.write(
    'instead',
    `trap 'echo canceled >>helm.log; exit 1' TERM; kill -INT $PPID; while :; do :; done`,
  );
  const { code, output, helm: calls } = await user.applies();
  await user.types('rm instead');
  assert.match(output, /interrupted, .* run the same command again/);
  assert.deepEqual([code, calls.at(-1)], [130, 'canceled']);
  assert.equal(await user.types('kubectl get leases -o name'), '');
});

test('an older CLI does not downgrade the release', async () => {
  await user.types(
    `cp -r ${CHART} newer && sed -i 's/^version: .*/version: 99.0.0/' newer/Chart.yaml`,
  );
  await helm('upgrade kv-kubernetes-vault ./newer --reuse-values');
  assert.match(
    (await user.applies()).output,
    /runs kubernetes-vault 99.0.0.*--as-given=version\n/s,
  );
});

for (const [tool, metadata] of Object.entries({
  kustomize: { annotations: { 'meta.helm.sh/release-name': null } },
  'Argo CD': { annotations: { 'argocd.argoproj.io/tracking-id': 'app' } },
  Flux: { labels: { 'helm.toolkit.fluxcd.io/name': 'app' } },
})) {
  test(`Helm is not run on an installation of ${tool}`, async () => {
    await patchDeployment(metadata);
    const { code, output, helm: calls } = await user.applies();
    assert.deepEqual([code, calls], [0, []]);
    assert.match(
      output,
      new RegExp(`${tool}.* manages .*\nNot tried yet.*\nCommit values.setup.yaml`),
    );
  });
}
