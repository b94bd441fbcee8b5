import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { describeCredential } from '../../../src/sample/describe-credential.ts';
import type { KubeObject } from '../../support/chart/rendered-chart.ts';
import { blocksIn } from '../../support/docs/markdown.ts';
import { envOf } from '../../support/inject/inject.ts';
import { startInstallation } from '../../support/installation/installation.ts';

const GUIDE = new URL('../../../docs/how-to/own-init-container.md', import.meta.url);
const CREDENTIALS = '/var/run/secrets/boostport.com';

test('the app of the pod in the init container’s guide gets a token from a Vault with a private CA', async () => {
  const manifest: KubeObject = parse(blocksIn(readFileSync(GUIDE, 'utf8'), 'yaml')[0] ?? '');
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
