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
});
