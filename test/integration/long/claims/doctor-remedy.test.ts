/** Types the doctor's remedy into a shell, with the real command line and a real Vault. */
import assert from 'node:assert/strict';
import { createPublicKey } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { COMMAND_MARK } from '../../../../src/cli/common/access/marks.ts';
import { changesIn, doctorComplaints } from '../../../support/doctor/after-setup.ts';
import { shared } from '../../../support/installation/shared.ts';
import { quoting } from '../../../support/quoting.ts';
import { startOpenBao } from '../../../support/real/openbao.ts';
import { Administrator, kvOn, planFor } from '../../../support/setup.ts';
import { tokenIssuer } from '../../../support/vault/service-accounts.ts';

const PROGRAM = join(import.meta.dirname, '../../../../src/bin/kubernetes-vault.ts');
const COMMAND = `kubernetes-vault setup -f 'our access.yaml' --registry registry.example/team --pod-vault-addr http://vault.invalid:8200 --copy-keys`;

const vault = await shared(startOpenBao());
const cluster = tokenIssuer();
const grants = [{ namespaces: ['shop'], read: ['secret/shared/mail'], write: [] }];
const plan = { ...planFor(vault, cluster), grants };

/** Answers all that `setup` asks an API server. */
const ANSWER = JSON.stringify({
  gitVersion: 'v1.37.0',
  metadata: { uid: '3f9a1c07-52be-4f0e-9d53-0a6c1f3e7b42', resourceVersion: '1' },
  issuer: plan.cluster.issuer,
  keys: [createPublicKey(cluster.publicKeyPem).export({ format: 'jwk' })],
  resources: [{ name: 'mutatingadmissionpolicies' }],
  items: [],
});
const apiServer = createServer((request, response) => {
  // `apply` creates a Lease, and gets it back.
  if (request.method === 'POST') request.pipe(response);
  else response.end(ANSWER);
}).listen(0, '127.0.0.1');
await once(apiServer, 'listening');
after(() => apiServer.close());

const administrator = new Administrator(vault, 'vault', { KUBECONFIG: 'kubeconfig' });
const { folder } = administrator;
folder.write(
  'kubeconfig',
  `current-context: prod
contexts: [{ name: prod, context: { cluster: prod, user: admin } }]
users: [{ name: admin, user: { token: example } }]
clusters: [{ name: prod, cluster: { server: 'http://127.0.0.1:${(apiServer.address() as AddressInfo).port}' } }]`,
);
folder.write('our access.yaml', 'grants: [{ namespaces: [shop], read: [secret/shared/mail] }]');
folder.write('bin/kubernetes-vault', `#!/bin/sh\nexec '${process.execPath}' '${PROGRAM}' "$@"`);
await kvOn(vault);
await administrator.types(`chmod +x bin/kubernetes-vault; ${COMMAND} > setup.sh; sh setup.sh`);

const { changed, edited } = changesIn(vault);
const complaints = (roles = {}) =>
  doctorComplaints(vault, folder, plan, { keys: [cluster], roles });
const withoutPolicy = () => changed('sys/policies/acl/prod-own-role-id');

async function remedy(roles = {}): Promise<string> {
  const [finding = ''] = await complaints(roles);
  return / → run (.*)/.exec(finding)?.[1] ?? assert.fail(finding);
}

test('the remedy repairs the fault, and keeps the grants and the values', async () => {
  const values = administrator.values();
  await withoutPolicy();
  await administrator.types(`${await remedy()} --yes --skip-helm`);
  assert.deepEqual(await complaints(), []);
  assert.match(await administrator.types('vault policy read prod-grants.shop'), /shared\/mail/);
  assert.deepEqual(administrator.values(), values);
});

test('the remedy for Terraform prints the file, and keeps it if setup fails', async () => {
  await using _ = await withoutPolicy();
  const command = (await remedy({ managedBy: 'terraform' })).replace(
    quoting(
      'src/shared/wire/setup-remedy.ts',
      ', then apply that file, and upgrade the chart with the values that it outputs',
    ),
    '',
  );
  await administrator.types(command);
  await assert.rejects(administrator.types(`KUBECONFIG=missing ${command}`), /kubeconfig/);
  assert.match(await administrator.types('cat kubernetes-vault.tf'), /shared\/mail/);
});

for (const [what, comment] of [
  ['is missing', ''],
  ['runs something else too', `${COMMAND_MARK}kubernetes-vault setup; true`],
  ['read a pipe', `${COMMAND_MARK}kubernetes-vault setup -f /dev/fd/63`],
] as const) {
  test(`if the remembered command ${what}, the remedy names the access file`, async () => {
    await using _fault = await withoutPolicy();
    await using _ = await edited('controllers', (it) =>
      it.replace(COMMAND_MARK + COMMAND, comment),
    );
    assert.equal(await remedy(), 'kubernetes-vault apply -f access.yaml');
  });
}
