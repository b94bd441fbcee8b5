/** Refusals of the real Vault: the pod's Event names the cause, and the pod starts once its advice is followed. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sharedInstallation } from '../support/installation/installation.ts';
import { creationRule, mintRules, namespacePods } from '../support/installation/namespace-roles.ts';
import type { Pod } from '../support/installation/pod.ts';
import { adviceFor, messageFor } from '../support/messages.ts';
import { addToPolicy } from '../support/real/provision-vault.ts';
import { until } from '../support/until.ts';
import { NAMESPACE_ROLE, namespaceRolesOn } from '../support/vault/service-accounts.ts';

const ROLES = 'auth/pods/role';
const home = await sharedInstallation();
const { vault, plane } = home.servers;
const issuer = await namespaceRolesOn(vault);
const inNamespace = namespacePods(home, issuer);
await addToPolicy(vault, `${creationRule(`${ROLES}/shop`)}\n${mintRules(`${ROLES}/+`)}`);
// An exchange ends when its token's time is over.
await home.controller({ namespaceRoles: { mount: 'pods' }, vault: { wrappingTTL: '4s' } });

/** Waits for the pod's first Event that matches. */
function eventOf({ uid }: Pod, words: RegExp): Promise<string> {
  const query = new URLSearchParams({ fieldSelector: `involvedObject.uid=${uid}` });
  const path = `/api/v1/namespaces/shop/events?${query.toString()}`;
  return until(`the pod has an Event ${words}`, async () => {
    const { items } = await plane.request<{ items: { message: string }[] }>('GET', path);
    return items.find(({ message }) => words.test(message))?.message;
  });
}

test('a pod that asks for an identity token is sent to a role for one app, and gets it there', async () => {
  await vault.request('POST', 'identity/oidc/key/app', { allowed_client_ids: '*' });
  await vault.request('POST', 'identity/oidc/role/app', { key: 'app' });
  const podWith = (role: string): Promise<Pod> => {
    const wish = inNamespace('shop', role);
    const VAULT_SECRETS = 'jwt = identity/oidc/token/app#token';
    return home.pod({ ...wish, environment: { ...wish.environment, VAULT_SECRETS } });
  };
  const message = await eventOf(await podWith('shop'), /identity\/oidc/);
  assert.doesNotMatch(message, /move the secret|access\.(md|yaml)/i);
  assert.match(message, adviceFor('VaultSecretFailed', 'no grant can allow it'));

  const [policy] = /path ".*" \{.*\}/.exec(message) ?? assert.fail(message);
  await vault.request('POST', 'sys/policies/acl/app', { policy });
  await vault.request('POST', `${ROLES}/shop.app`, { ...NAMESPACE_ROLE, token_policies: 'app' });
  const pod = await (await podWith('shop.app')).served();
  assert.match(pod.file('jwt'), /^ey[\w-]+\.[\w-]+\.[\w-]+$/);
});

test('a pod that a quota blocks is told of the quota, and starts when the quota is raised', async () => {
  const quota = { path: 'auth/accounts/', rate: 1, interval: '1h', block_interval: '1h' };
  await vault.request('POST', 'sys/quotas/rate-limit/logins', quota);
  await home.servedPod(inNamespace('shop'));
  const pod = await home.pod(inNamespace('shop'));
  const message = await eventOf(pod, /HTTP 429/);
  assert.doesNotMatch(message, /NetworkPolicy|connection/);
  assert.match(message, messageFor('VaultSecretFailed', 'vault-unreachable, rate limit'));
  assert.match(message, /vault list sys\/quotas\/rate-limit/);

  const { data } = await vault.request<{ data: object }>('GET', 'sys/quotas/rate-limit?list=true');
  assert.deepEqual(data, { keys: ['logins'] });
  await vault.request('POST', 'sys/quotas/rate-limit/logins', { ...quota, rate: 1_000 });
  await pod.served();
});
