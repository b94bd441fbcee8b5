/** The states in which `apply` can find a Helm release. Each test begins with what the one before has left. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Applier } from '../../../support/chart/applying.ts';
import { CHART } from '../../../support/chart/helm.ts';
import { sectionOfManual, shellBlocksOf } from '../../../support/docs/manual.ts';
import { shared } from '../../../support/installation/shared.ts';
import { startControlPlane } from '../../../support/real/control-plane.ts';
import { startOpenBao } from '../../../support/real/openbao.ts';
import { kvOn } from '../../../support/setup.ts';

const [plane, vault] = await Promise.all([shared(startControlPlane()), shared(startOpenBao())]);
await kvOn(vault);

const NAME = 'kubernetes-vault';
const user = new Applier(vault, plane, 'cluster: prod\npod-vault-addr: http://vault.vault:8200\n');
const MOVED = 'cluster: prod\npod-vault-addr: http://moved.vault:8200\n';
const helm = (words: string) => user.types(`helm ${words} -n ${NAME}`);
const commandIn = (output: string) => /^ {2}((?:env|helm) .*)/m.exec(output)?.[1] ?? 'false';
const UPGRADE = `upgrade --install ${NAME} ${CHART} -f values.setup.yaml --no-hooks --create-namespace`;

test("another chart's release with our name is neither replaced nor taken for an installation", async () => {
  await user.types(`mkdir other
    printf 'apiVersion: v2\\nname: other\\nversion: 1.0.0\\n' >other/Chart.yaml`);
  await helm(`install ${NAME} ./other --create-namespace`);
  const { code, output } = await user.applies();
  await helm(`uninstall ${NAME}`);
  assert.match(output, /of another chart: other-1.0.0.*Nothing was changed/s);
  assert.equal(code, 1);
});

test('the question names the context', async () => {
  assert.match((await user.applies('--yes --skip-helm')).output, /prod, in the context c,/);
});

test('a parent chart with the name of ours is not replaced', async () => {
  await user.types(`mkdir -p parent/charts && cp -r ${CHART} parent/charts
    printf 'apiVersion: v2\\nname: ${NAME}\\nversion: 0.1.0\\n' >parent/Chart.yaml
    { echo ${NAME}:; sed 's/^/  /' values.setup.yaml; } >parent/values.yaml`);
  await helm(`install ${NAME} ./parent --no-hooks`);
  const { output } = await user.applies('--dry-run');
  await helm(`uninstall ${NAME} --no-hooks`);
  assert.doesNotMatch(output, /Would upgrade/);
  assert.match(output, /up to date/);
});

const killHelm = () =>
  user.types(`helm ${UPGRADE} -n ${NAME} --wait=watcher >/dev/null 2>&1 &
    until helm list --pending -q -n ${NAME} | grep -q .; do kill -0 $!; done
    kill -KILL $!`);

test("another program's killed installation is unlocked without an uninstall", async () => {
  await killHelm();
  const command = commandIn((await user.applies()).output);
  assert.match(command, /^helm rollback/);
  await user.types(command);
  assert.equal((await user.applies('--dry-run')).code, 0);
  await helm(`uninstall ${NAME} --no-hooks`);
});

test('a killed upgrade of a release that has only timed out is unlocked without an uninstall, on the same cluster', async () => {
  await assert.rejects(helm(`${UPGRADE} --wait=watcher --timeout 1ms`));
  await killHelm();
  const { output } = await user.applies('--yes', 'HELM_KUBECONTEXT=other');
  await user.types(`export HELM_KUBECONTEXT=other; ${commandIn(output)}`);
  assert.equal(JSON.parse(await helm(`history ${NAME} -o json`)).at(-1).status, 'deployed');
});

test('a change of the release while the question waits is not overwritten', async () => {
  await helm(UPGRADE);
  const output = await user.types(`mkfifo answer
    kubernetes-vault apply -f access.yaml 2>&1 <answer | {
      exec 3>answer
      while read -r line; do case $line in Will*) break ;; esac; done
      helm ${UPGRADE} -n ${NAME} --set replicas=7 >/dev/null; echo y >&3; cat
    }`);
  assert.match(output, /release has changed while the question waited/);
});

test('a refusal has the command that shows the dropped values', async () => {
  const { output } = await user.applies('--dry-run');
  assert.match(await user.types(commandIn(output)), /^replicas: 7$/m);
});

test('a release that Helm cannot find is not installed again without consent', async () => {
  const { code, output } = await user.applies('--dry-run', 'HELM_DRIVER=configmap');
  assert.match(output, /no record of it.*HELM_DRIVER.*--as-given=values\n/s);
  assert.equal(code, 1);
});

test('--force-conflicts works on a release that was applied as Helm 3 does it', async () => {
  await helm(`${UPGRADE} --server-side=false`);
  const { code, output } = await user.applies('--yes --force-conflicts');
  assert.equal(code, 0, output);
});

test('a user who may not see the installation is told that it was not checked', async () => {
  const metadata = { name: 'ci' };
  await plane.request('POST', '/api/v1/namespaces/default/serviceaccounts', { metadata });
  const rbac = '/apis/rbac.authorization.k8s.io/v1';
  const rules = [{ apiGroups: [''], resources: ['namespaces'], verbs: ['get'] }];
  await plane.request('POST', `${rbac}/clusterroles`, { metadata, rules });
  await plane.request('POST', `${rbac}/clusterrolebindings`, {
    metadata,
    roleRef: { kind: 'ClusterRole', ...metadata },
    subjects: [{ kind: 'ServiceAccount', namespace: 'default', ...metadata }],
  });
  const { KUBECONFIG } = plane.laptop({ token: await plane.serviceAccountToken('default', 'ci') });
  const { output } = await user.applies(`--dry-run --skip-helm --kubeconfig ${KUBECONFIG}`);
  assert.match(output, /warning: cannot check whether the cluster already uses another Vault/);
  const unlocked = await user.applies(`--yes --skip-helm --kubeconfig ${KUBECONFIG}`);
  assert.match(unlocked.output, /another run could interfere.*cannot create resource "leases"/);
  assert.equal(unlocked.code, 0);
});

test("the guide's command gives pods another address for Vault, which a plain apply refuses", async () => {
  user.folder.write('access.yaml', MOVED);
  assert.match((await user.applies('--dry-run')).output, /--as-given=vault\n/);
  const [command] = shellBlocksOf('how-to/vault-connection', 'Give pods another address for Vault');
  await user.follows(command);
  const values = JSON.parse(await helm(`get values ${NAME} -o json`));
  assert.equal(values.vault.addr, 'http://moved.vault:8200');
});

test("the guide's values take away the permissions to delete pods and to patch workloads", async () => {
  const answers = () =>
    user.types(`for what in 'delete pods' 'patch deployments'; do
      kubectl auth can-i $what -n shop --as=system:serviceaccount:${NAME}:${NAME} || true
    done`);
  assert.equal(await answers(), 'yes\nyes\n');
  const steps = sectionOfManual('reference/healing', 'Disable pod deletion');
  const values = steps.match(/(?<=`)\w+: \{ enabled: false \}(?=`)/g) ?? [];
  user.folder.write('values.own.yaml', values.join('\n'));
  const { code, output } = await user.applies();
  assert.equal(code, 0, output);
  assert.equal(await answers(), 'no\nno\n');
});

test("the guide's command for a restore transfers the auth mounts to a new cluster, which a plain apply refuses", async () => {
  await using newPlane = await startControlPlane();
  const restorer = new Applier(vault, newPlane, MOVED);
  assert.match((await restorer.applies('--dry-run')).output, /--as-given=cluster\b/);
  const [command] = shellBlocksOf('how-to/restore', '1. Install kubernetes-vault');
  await restorer.follows(command);
  const audiences = [restorer.values().namespaceRoles.audience];
  const logInFrom = async (cluster: typeof plane) => {
    const jwt = await cluster.serviceAccountToken(NAME, NAME, { audiences });
    return await vault.request('POST', 'auth/prod-accounts/login', { role: 'role-id', jwt });
  };
  await logInFrom(newPlane);
  await assert.rejects(logInFrom(plane), { status: 400 });
});
