/** The charts of `make push` go before the build, so an engine that can't build ends each run after a second. */
import assert from 'node:assert/strict';
import { appendFileSync, chmodSync, cpSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { version } from '../../../src/shared/base/version.ts';
import { CHARTS } from '../../../tools/release/charts.ts';
import { obtained } from '../../../tools/servers/obtained.ts';
import { helmSucceeds } from '../../support/chart/helm.ts';
import { execute } from '../../support/execute.ts';
import { shared } from '../../support/installation/shared.ts';
import { findBinary } from '../../support/real/process/binaries.ts';
import { startRegistry } from '../../support/real/registry.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';
import { registriesOf } from './registries.ts';

const CHECKOUT = join(import.meta.dirname, '../../..');
const REACHES_THE_BUILD = /docker build failed/;

await obtained('docker-registry', process.env);
const registry = await shared(startRegistry({ isOpen: true }));
const home = new ScratchFolder('pushed-charts');
const docker = '#!/bin/sh\ncase "$*" in *version) exit ;; pull*) echo "$PULL" ;; esac\nexit 1\n';
chmodSync(home.write('docker', docker), 0o755);

function push(REGISTRY: string, variables: NodeJS.ProcessEnv = {}) {
  const env = {
    PATH: `${home.path}:${dirname(findBinary('helm'))}:${process.env['PATH']}`,
    HOME: home.path,
    REGISTRY,
    PLAIN_HTTP: '1',
    ENGINE: 'docker',
    BASE: home.path,
    PULL: 'manifest unknown',
    ...variables,
  };
  return execute(process.execPath, [join(CHECKOUT, 'tools/push/push.ts')], { env });
}

async function repositoriesIn(folder: string): Promise<string[]> {
  const { repositories } = await registry.get<{ repositories: string[] }>('_catalog');
  return repositories.filter((name) => name.startsWith(`${folder}/`));
}

test('the charts name the registry that they are pushed to, and an interrupted push continues', async () => {
  const REGISTRY = `${registry.host}/team`;
  await assert.rejects(push(REGISTRY), REACHES_THE_BUILD);
  for (const name of CHARTS) {
    const chart = [`oci://${REGISTRY}/charts/${name}`, `--version=${version()}`, '--plain-http'];
    assert.deepEqual(await registriesOf(name, ...chart), [`${REGISTRY}/`]);
  }
  await assert.rejects(push(REGISTRY), ({ message }: Error) => {
    assert.match(message, REACHES_THE_BUILD);
    assert.doesNotMatch(message, /Pushing/);
    return true;
  });
});

test('another chart with the same version stops it before the first upload', async () => {
  const REGISTRY = `${registry.host}/taken`;
  cpSync(join(CHECKOUT, 'deploy/helm/vault-secrets'), home.file('older'), { recursive: true });
  appendFileSync(home.file('older/Chart.yaml'), `annotations: { imageRegistry: '${REGISTRY}' }\n`);
  appendFileSync(home.file('older/templates/NOTES.txt'), 'An older note.');
  await helmSucceeds('package', home.file('older'), '--destination', home.path);
  const archive = home.file(`vault-secrets-${version()}.tgz`);
  await helmSucceeds('push', archive, `oci://${REGISTRY}/charts`, '--plain-http');

  await assert.rejects(push(REGISTRY, { ASSUME_NEW: '1' }), /vault-secrets:\S+ has other code/);
  assert.deepEqual(await repositoriesIn('taken'), ['taken/charts/vault-secrets']);
});

test("a registry that can't be asked stops it before the first upload, and the advice works", async () => {
  const REGISTRY = `${registry.host}/busy`;
  const PULL = 'received unexpected HTTP status: 503 Service Unavailable';
  await assert.rejects(push(REGISTRY, { PULL }), /503 Service Unavailable.* ASSUME_NEW=1/s);
  assert.deepEqual(await repositoriesIn('busy'), []);
  await assert.rejects(push(REGISTRY, { PULL, ASSUME_NEW: '1' }), REACHES_THE_BUILD);
});
