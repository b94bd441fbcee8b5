import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { examined } from '../support/installation/doctor.ts';
import { idle } from '../support/installation/image.ts';
import { sharedInstallation } from '../support/installation/installation.ts';
import { creationRule, mintRules, namespacePods } from '../support/installation/namespace-roles.ts';
import type { Pod } from '../support/installation/pod.ts';
import { receiver } from '../support/installation/receiver.ts';
import { messageFor } from '../support/messages.ts';
import { deployFile } from '../support/real/deploy-file.ts';
import { addToPolicy } from '../support/real/provision-vault.ts';
import { sampleOf } from '../support/telemetry/read-metrics.ts';
import { until } from '../support/until.ts';
import { NAMESPACE_ROLE, namespaceRolesOn } from '../support/vault/service-accounts.ts';

const podNamespaces = ['shop', 'office', 'race', 'refused', 'no-mint', 'no-create', 'other'];
const home = await sharedInstallation({ roles: ['shop'], podNamespaces, proxied: true });
const { vault, vaultProxy } = home.servers;
const issuer = await namespaceRolesOn(vault);
const inNamespace = namespacePods(home, issuer);

const pathOf = (role: string) => `auth/pods/role/${role}`;
const ALLOWED = ['shop', 'shop.ledger', 'office', 'race', 'refused'].map(pathOf);
await addToPolicy(
  vault,
  [
    ...ALLOWED.map((path) => creationRule(path)),
    creationRule(pathOf('other'), 'another-policy'),
    ...[...ALLOWED, pathOf('other'), pathOf('no-create'), 'auth/nothing/role/+'].map(mintRules),
    readFileSync(deployFile('quick-start/policies/keep-alive.hcl'), 'utf8'),
  ].join('\n'),
);
const config = {
  namespaceRoles: { mount: 'pods' },
  tokens: { keepAlive: true },
  vault: { secretIdMetadata: ['namespace', 'pod'] },
};
const controller = await home.controller(config);

const creations = (role: string) => vaultProxy.callsTo(pathOf(role)).length;

/** What the controller has to say about a pod that waits. */
async function problemOf(pod: Pod): Promise<string> {
  const { msg, remedy } = await controller.says({ pod: pod.name, level: 'warn' });
  await home.users.remove(pod.builder);
  return [msg, remedy].join(': ');
}

test("a namespace's first pods create its role once, beside a named AppRole of the same name", async () => {
  const pods = await Promise.all([1, 2, 3, 4, 5].map(() => home.servedPod(inNamespace('shop'))));
  const named = await home.servedPod({ role: 'shop' });
  const logins = [...pods, named].map(async (pod) => home.lookedUp(pod.token().clientToken));
  assert.deepEqual(
    (await Promise.all(logins)).map(({ path }) => path),
    [...pods.map(() => 'auth/pods/login'), 'auth/approle/login'],
  );
  assert.equal(creations('shop'), 1);
  const metrics = await (await fetch(home.endpoints.metrics)).text();
  const mints = (approle: string) =>
    sampleOf(metrics, 'vault_secret_id_requests_total', { approle });
  assert.deepEqual([mints('pods/*'), mints('shop')], [5, 1]);
  assert.deepEqual(home.leaks(), []);
});

test("the pod's token reads its own folder only, and is revoked when the pod is deleted", async () => {
  await vault.request('POST', 'sys/mounts/secret', { type: 'kv' });
  const pod = await home.servedPod(inNamespace('office'));
  const read = async (folder: string) => {
    const path = `secret/data/apps/${folder}/db`;
    await vault.request('POST', path, { data: { password: folder } });
    return await vault.requestAs(pod.token().clientToken, 'GET', path);
  };
  await read('office');
  await assert.rejects(read('shop'), /permission denied/);
  const { findings } = await examined(home, { args: ['pod', pod.name], config });
  assert.match(findings.join('\n'), /^ok pod.token: its token can be kept alive/m);
  await home.users.remove(pod.builder);
  await controller.says({ pod: pod.name, msg: /^revoked the token/ });
  await assert.rejects(read('office'), /permission denied/);
});

test('a role that was deleted in Vault is created again', async () => {
  await home.servedPod(inNamespace('office'));
  await vault.request('DELETE', 'auth/pods/role/office');
  const pod = await home.servedPod(inNamespace('office'));
  assert.deepEqual(controller.said({ pod: pod.name, level: 'warn' }), []);
});

test('a role that another leader has just created keeps its role_id, and the pod gets no warning', async () => {
  await vault.request('POST', pathOf('race'), { ...NAMESPACE_ROLE, role_id: 'first' });
  vaultProxy.insteadOf(({ url }) => {
    if (!url.endsWith('/race/secret-id')) return undefined;
    vaultProxy.insteadOf(undefined);
    return { status: 404, body: JSON.stringify({ errors: ['role "race" does not exist'] }) };
  });
  const pod = await home.servedPod(inNamespace('race'));
  assert.match(vaultProxy.callsTo(pathOf('race'))[0]?.answer ?? '', /permission denied/);
  const { data } = await vault.request<{ data: object }>('GET', `${pathOf('race')}/role-id`);
  assert.deepEqual(data, { role_id: 'first' });
  assert.deepEqual(controller.said({ pod: pod.name, level: 'warn' }), []);
});

test('a secret_id that a pod refuses is destroyed on the mount of the namespaces', async () => {
  const { image, pushes } = receiver(({ answer }) => answer(404));
  const pod = await home.pod({ ...inNamespace('shop'), image });
  const destroyed = () => vaultProxy.callsTo(`${pathOf('shop')}/secret-id-accessor/destroy`)[0];
  await until('the secret_id is destroyed', destroyed);
  assert.deepEqual([pushes[0]?.appRoleMount, pushes[0]?.role], ['pods', 'shop']);
  await home.users.remove(pod.builder);
});

test('a role for one app is never created, and works once an administrator has made it', async () => {
  const pod = await home.pod(inNamespace('shop', 'shop.ledger'));
  const remedy = /auth\/pods\/role\/shop\.ledger\b/;
  assert.match(String((await controller.says({ pod: pod.name, level: 'warn' }))['remedy']), remedy);
  assert.equal(creations('shop.ledger'), 0);
  await vault.request('POST', 'auth/pods/role/shop.ledger', NAMESPACE_ROLE);
  await pod.served();
});

for (const [namespace, problem] of Object.entries({
  'no-mint': messageFor('VaultSecretFailed', 'role-denied', '"no-mint"', 'kubernetes-vault apply'),
  'no-create': messageFor(
    'VaultSecretFailed',
    'role-not-created',
    /"create" .*auth\/pods\/role\/no-create/,
  ),
  other: /allows this path, but not the parameters token_policies=own-folder token_period=24h/,
})) {
  test(`a mistake in the controller's policy has its sentence: ${namespace}`, async () => {
    const pod = await home.pod({ ...inNamespace(namespace), image: idle });
    assert.match(await problemOf(pod), problem);
  });
}

test('a token with the wrong audience has its sentence, and the doctor checks what namespace roles need', async () => {
  const wish = inNamespace('shop');
  const wrong = home.write('wrong.jwt', issuer.token({ namespace: 'shop', audience: 'other' }));
  const environment = { ...wish.environment, VAULT_LOGIN_TOKEN_FILE: wrong };
  const pod = await home.pod({ ...wish, environment });
  const { findings } = await examined(home, { args: ['pod', pod.name], config });
  assert.match(findings.join('\n'), /^\w+ namespace-roles\..*\nok vault.role shop/ms);
  assert.match(await problemOf(pod), /“.*audience.*”.* doctor/);
});

test("any other refusal to create the role is reported in Vault's words", async () => {
  const refusal = { status: 400, body: JSON.stringify({ errors: ['not today'] }) };
  vaultProxy.insteadOf(({ url }) => (url.endsWith(pathOf('refused')) ? refusal : undefined));
  const pod = await home.pod({ ...inNamespace('refused'), image: idle });
  assert.match(
    await problemOf(pod),
    messageFor('VaultSecretFailed', 'role-not-created', '"refused"', 'not today'),
  );
});

test('a mount that does not exist has its sentence', async () => {
  await controller.stop();
  await using lost = await home.controller({ namespaceRoles: { mount: 'nothing' } });
  const pod = await home.pod({ ...inNamespace('shop'), image: idle });
  const { remedy } = await lost.says({
    pod: pod.name,
    msg: messageFor('VaultSecretFailed', 'mount-missing', 'auth/nothing'),
  });
  assert.match(String(remedy), /namespaceRoles\.mount/);
});
