import assert from 'node:assert/strict';
import { test } from 'node:test';
import { logIn } from '../support/cleanup.ts';
import { startControlPlane } from '../support/real/control-plane.ts';
import { startOpenBao } from '../support/real/openbao.ts';
import { Administrator, kvOn } from '../support/setup.ts';

test('after setup and its script, Vault accepts the tokens of a real API server, and cleanup finds what they leave', async () => {
  await using plane = await startControlPlane();
  await using vault = await startOpenBao({ tls: true });
  await kvOn(vault);
  const administrator = new Administrator(vault, 'vault', plane.laptop());
  await administrator.types(
    'kubernetes-vault setup --pod-vault-addr https://vault.vault:8200 >setup.sh',
  );
  await administrator.types('sh setup.sh');
  const { loginMount, audience } = administrator.values().namespaceRoles;
  const account = { metadata: { name: 'web' } };
  await plane.request('POST', '/api/v1/namespaces/default/serviceaccounts', account);
  const jwt = await plane.serviceAccountToken('default', 'web', { audiences: [audience] });
  const login = await vault.request('POST', `auth/${loginMount}/login`, { role: 'role-id', jwt });
  // The kubeconfig calls its cluster `k`.
  assert.partialDeepStrictEqual(login, { auth: { policies: ['k-own-role-id'] } });

  const cleanup = (args: string) => administrator.types(`kubernetes-vault cleanup --yes ${args}`);
  for (const role of ['default', 'deleted']) await logIn(vault, role, 'k');
  assert.match(await cleanup(''), /^deleted .*Removed 1 role, 1 token and 1 entity/ms);
  const pods = '/api/v1/namespaces/default/pods';
  const spec = { serviceAccountName: 'web', containers: [{ name: 'web', image: 'web' }] };
  await plane.request('POST', pods, { ...account, spec });
  await assert.rejects(cleanup('default'), /have pods/);
  await plane.request('PATCH', `${pods}/web/status`, { status: { phase: 'Succeeded' } });
  assert.match(await cleanup('default'), /Removed 1 role, 1 token and 2 entities/);
});
