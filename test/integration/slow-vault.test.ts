import assert from 'node:assert/strict';
import { test } from 'node:test';
import { initProcess } from '../support/installation/image.ts';
import { sharedInstallation } from '../support/installation/installation.ts';
import { creationRule, mintRules, namespacePods } from '../support/installation/namespace-roles.ts';
import { addToPolicy } from '../support/real/provision-vault.ts';
import { namespaceRolesOn } from '../support/vault/service-accounts.ts';

const ROLE = 'auth/pods/role/shop';

const home = await sharedInstallation({ roles: ['web'], proxied: true });
const { vault, vaultProxy } = home.servers;
const inNamespace = namespacePods(home, await namespaceRolesOn(vault));
await addToPolicy(vault, `${creationRule(ROLE)}\n${mintRules(ROLE)}`);
await vault.request('POST', 'sys/mounts/secret', { type: 'kv-v2' });
await home.controller({ namespaceRoles: { mount: 'pods' } });

test('a pod starts with one login while Vault takes 6 s for each request', async () => {
  // This creates the role, which would only make the test longer.
  await home.servedPod(inNamespace('shop'));
  await vault.request('POST', 'secret/data/apps/shop/db', { data: { password: 'correct-horse' } });
  const wish = inNamespace('shop');
  const environment = { ...wish.environment, VAULT_SECRETS: 'db = secret/apps/shop/db#password' };
  vaultProxy.faults.order({ fault: { kind: 'delay', ms: 6_000 } });
  const pod = await home.pod({ ...wish, environment, image: initProcess });
  await pod.served(120_000);
  vaultProxy.faults.clear();
  assert.equal(pod.file('db'), 'correct-horse');
  assert.equal(vaultProxy.callsTo('auth/pods/login').length, 2);
  assert.deepEqual(home.leaks(), []);
});
