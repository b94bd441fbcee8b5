/** `apply` over an installation that the last release's `apply` has made. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { version } from '../../../src/shared/base/version.ts';
import { Applier } from '../../support/chart/applying.ts';
import { installFormerCli } from '../../support/former/former-cli.ts';
import { FORMER_VERSION } from '../../support/former/former-dist.ts';
import { LEASE, web } from '../../support/inject/workload-errors.ts';
import { shared } from '../../support/installation/shared.ts';
import { startControlPlane } from '../../support/real/control-plane.ts';
import { startOpenBao } from '../../support/real/openbao.ts';
import { kvOn } from '../../support/setup.ts';
import { until } from '../../support/until.ts';
import { kubectl } from '../manifests/kubectl.ts';

const [plane, vault] = await Promise.all([shared(startControlPlane()), shared(startOpenBao())]);
await kvOn(vault);

const ACCESS = `cluster: prod
pod-vault-addr: http://vault.vault:8200
grants: [{ namespaces: [shop], read: [secret/shared/mail] }]
`;

test("the last release's access file is enough for an upgrade, as in a pipeline's fresh checkout, and its plan names the workloads with errors", async () => {
  const former = new Applier(vault, plane, ACCESS);
  await installFormerCli(former);
  const installed = await former.applies();
  assert.equal(installed.code, 0, installed.output);

  // This is how a workload exists with an error that only a later version denies.
  await kubectl(['delete', 'validatingadmissionpolicybindings', '--all'], plane.laptop());
  await plane.request('POST', '/api/v1/namespaces', { metadata: { name: 'shop' } });
  const create = (name: string, env: string) => {
    const object = web({ env, 'on-change': 'rollout' });
    const named = { ...object, metadata: { name } };
    return plane.request('POST', '/apis/apps/v1/namespaces/shop/deployments', named);
  };
  await create('leased', LEASE);
  await until('it is admitted', () =>
    create('fixed', 'P = database/static-creds/web#password').catch(() => undefined),
  );

  // No kubelet would run the pods of the upgrade check.
  const { code, output } = await new Applier(vault, plane, ACCESS).applies('--dry-run');
  assert.equal(code, 0, output);
  assert.ok(output.includes(`from ${FORMER_VERSION} to ${version()}`), output);
  assert.deepEqual(output.match(/^ {2}Deployment \S+/gm), ['  Deployment shop/fixed:']);
  assert.match(output, /stops none of them.*\n.*change vault-on-change to restart/);
  assert.doesNotMatch(output, /a real run|database roles/);
});

test('a dry run names the database roles of removed namespaces, and the permissions that a real run would lack', async () => {
  const applier = new Applier(vault, plane, `${ACCESS}database-roles: [database]\n`);
  const token = await applier.types(`exec 3>&1 >/dev/null
    vault secrets enable database
    for role in shop.web gone.web reports; do vault write database/roles/$role db_name=pg creation_statements=x; done
    kubectl -n shop create serviceaccount pipeline
    kubectl create clusterrole reader --verb=get,list --resource='*.*'
    kubectl create clusterrolebinding reader --clusterrole=reader --serviceaccount=shop:pipeline
    kubectl -n kubernetes-vault create role pods --verb=create,delete --resource=pods,configmaps,serviceaccounts
    kubectl -n kubernetes-vault create rolebinding pods --role=pods --serviceaccount=shop:pipeline
    kubectl -n shop create token pipeline >&3`);
  const asPipeline = `KUBECONFIG=${plane.laptop({ token: token.trim() }).KUBECONFIG}`;
  const { code, output } = await applier.applies('--dry-run', asPipeline);
  assert.equal(code, 0, output);
  assert.deepEqual(output.match(/^ {2}(?:database\/|in the namespace).*/gm), [
    '  database/roles/gone.web',
    '  in the namespace default: create, patch, delete on leases',
    '  in the namespace kubernetes-vault: create, delete on networkpolicies',
  ]);
  assert.match(output, /cleanup NAMESPACE --all --dry-run/);
});

test('an upgrade that skips a major version is refused, also if another tool runs Helm', async () => {
  const label = 'deployment/kubernetes-vault app.kubernetes.io/version=1.0.0';
  const applier = new Applier(vault, plane, ACCESS);
  await applier.types(`kubectl -n kubernetes-vault label --overwrite ${label}`);
  for (const flags of ['--yes', '--yes --skip-helm']) {
    const { code, output } = await applier.applies(flags);
    assert.equal(code, 1, output);
    assert.match(
      output,
      /runs kubernetes-vault 1\.0\.0.*Upgrade to 2\.0\.0 first.*Nothing was changed/s,
    );
  }
});
