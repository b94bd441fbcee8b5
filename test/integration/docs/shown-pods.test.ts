import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { AUDIENCES, namesInVault } from '../../../src/cli/common/access/plan.ts';
import { describeCredential } from '../../../src/pod/sample/describe-credential.ts';
import type { KubeObject } from '../../support/chart/rendered-chart.ts';
import { blocksIn, sectionOf } from '../../support/docs/markdown.ts';
import { envOf } from '../../support/inject/inject.ts';
import { startInstallation } from '../../support/installation/installation.ts';
import { creationRule, mintRules } from '../../support/installation/namespace-roles.ts';
import { addToPolicy } from '../../support/real/provision-vault.ts';
import { namespaceRolesOn } from '../../support/vault/service-accounts.ts';

const CREDENTIALS = '/var/run/secrets/boostport.com';

function podIn(name: string, heading: string): KubeObject {
  const page = readFileSync(new URL(`../../../docs/${name}.md`, import.meta.url), 'utf8');
  return parse(blocksIn(sectionOf(page, heading), 'yaml')[0] ?? '');
}

test('the app of a pod with a named AppRole gets a token from a Vault with a private CA', async () => {
  const file = new URL('../../fixtures/named-approle-pod.yaml', import.meta.url);
  const manifest: KubeObject = parse(readFileSync(file, 'utf8'));
  const { initContainers, containers, volumes } = manifest.spec;
  const volumeAt = (path: string, [{ volumeMounts }]: KubeObject): KubeObject => {
    const mount = volumeMounts.find(({ mountPath }: KubeObject) => mountPath === path);
    return volumes.find(({ name }: KubeObject) => name === mount.name) ?? assert.fail(path);
  };
  const variables = envOf(initContainers[0]);
  const { VAULT_ADDR, VAULT_CACERT = '', VAULT_ROLE_ID } = variables;
  assert.deepEqual([VAULT_ADDR, basename(VAULT_CACERT)], ['https://vault.vault:8200', 'ca.crt']);
  assert.ok(volumeAt(dirname(VAULT_CACERT), initContainers).configMap);
  assert.equal(volumeAt(CREDENTIALS, containers), volumeAt(CREDENTIALS, initContainers));

  await using home = await startInstallation({ tls: true });
  const { vault } = home.servers;
  await vault.request('POST', 'auth/approle/role/web/role-id', { role_id: VAULT_ROLE_ID });
  await home.controller();
  const here = { VAULT_ADDR: vault.addr, VAULT_CACERT: vault.caFile };
  const pod = await home.createPodFrom(manifest, { ...variables, ...here });
  await pod.start();
  await pod.served();
  const read = (name: string) => (existsSync(join(pod.folder, name)) ? pod.file(name) : undefined);
  assert.match(describeCredential(read), /^Found Vault token/);
});

test('the pod with a namespace role uses the names that setup creates, and gets its secret', async () => {
  const manifest = podIn('reference/init-container', 'Write the pod');
  const variables = envOf(manifest.spec.initContainers[0]);
  const { accounts, pods } = namesInVault('prod');
  const { projected } = manifest.spec.volumes.find((volume: KubeObject) => volume.projected);
  const { audience } = projected.sources[0].serviceAccountToken;
  assert.deepEqual(
    [variables['VAULT_LOGIN_MOUNT'], variables['VAULT_APPROLE_MOUNT'], audience],
    [accounts, pods, AUDIENCES.pods],
  );

  await using home = await startInstallation({ tls: true });
  const { vault } = home.servers;
  const issuer = await namespaceRolesOn(vault);
  const role = 'auth/pods/role/shop';
  await addToPolicy(vault, `${creationRule(role)}\n${mintRules(role)}`);
  await vault.request('POST', 'sys/mounts/secret', { type: 'kv', options: { version: '2' } });
  await vault.request('POST', 'secret/data/apps/shop/db', { data: { password: 'example' } });
  await home.controller({ namespaceRoles: { mount: 'pods' } });
  // The mounts of this Vault have no cluster's name in front, and no kubelet provides the volumes.
  const pod = await home.createPodFrom(manifest, {
    ...variables,
    POD_NAMESPACE: 'shop',
    VAULT_ADDR: vault.addr,
    VAULT_CACERT: vault.caFile,
    VAULT_LOGIN_MOUNT: 'accounts',
    VAULT_APPROLE_MOUNT: 'pods',
    VAULT_LOGIN_TOKEN_FILE: home.write('shop.jwt', issuer.token({ namespace: 'shop' })),
  });
  await pod.start();
  await pod.served();
  assert.equal(pod.file('db-password'), 'example');
});
