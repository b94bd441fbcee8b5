/** The charts of `make push`, with a stand-in for Docker that can't build, but can pretend that the images are there. */
import assert from 'node:assert/strict';
import { appendFileSync, chmodSync, cpSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { version } from '../../../src/shared/base/version.ts';
import { CODE_LABEL, codeDigest } from '../../../tools/images/code-digest.ts';
import { readLock } from '../../../tools/images/lock.ts';
import { platformOf } from '../../../tools/images/platform.ts';
import { IMAGES } from '../../../tools/images/programs.ts';
import { CHARTS } from '../../../tools/release/charts.ts';
import { obtained } from '../../../tools/servers/obtained.ts';
import { helmSucceeds } from '../../support/chart/helm.ts';
import { execute } from '../../support/execute.ts';
import { shared } from '../../support/installation/shared.ts';
import { findBinary } from '../../support/real/process/binaries.ts';
import { startRegistry } from '../../support/real/registry.ts';
import { registryFront } from '../../support/real/registry-front.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';
import { registriesOf } from './registries.ts';

const CHECKOUT = join(import.meta.dirname, '../../..');
const REACHES_THE_BUILD = /docker build failed/;

await obtained('docker-registry', process.env);
const registry = await shared(startRegistry({ isOpen: true }));
const home = new ScratchFolder('pushed-charts');
const platform = platformOf(undefined, process.arch);
const inspections = IMAGES.map((image) => {
  const Labels = { [CODE_LABEL]: codeDigest(CHECKOUT, image, platform, readLock(CHECKOUT)) };
  const printed = JSON.stringify([{ Architecture: platform.architecture, Config: { Labels } }]);
  return `inspect*/${image.name}:*) echo '${printed}' ;;`;
});
const docker = `#!/bin/sh
case "$*" in
  *version) ;;
  pull*) echo "$PULL"; [ -z "$PULL" ] ;;
  ${inspections.join('\n')}
  *) exit 1 ;;
esac
`;
const WITH_IMAGES = { PULL: '' };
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

test('the charts are pushed only once their images are there, and name their registry', async () => {
  const REGISTRY = `${registry.host}/team`;
  await assert.rejects(push(REGISTRY), REACHES_THE_BUILD);
  assert.deepEqual(await repositoriesIn('team'), []);
  await push(REGISTRY, WITH_IMAGES);
  for (const name of CHARTS) {
    const chart = [`oci://${REGISTRY}/charts/${name}`, `--version=${version()}`, '--plain-http'];
    assert.deepEqual(await registriesOf(name, ...chart), [`${REGISTRY}/`]);
  }
  assert.doesNotMatch((await push(REGISTRY, WITH_IMAGES)).stdout, /Pushing/);
});

test('a chart whose layers are denied or missing is not replaced, even with ASSUME_NEW', async () => {
  await push(`${registry.host}/layers`, WITH_IMAGES);
  using front = await registryFront(registry);
  for (const [status, code] of [
    [403, 'DENIED'],
    [404, 'BLOB_UNKNOWN'],
  ] as const) {
    front.rejects('blobs', status, code);
    const pushing = push(`${front.host}/layers`, { ...WITH_IMAGES, ASSUME_NEW: '1' });
    await assert.rejects(pushing, /kubernetes-vault:\S+ exists, but could not be pulled/);
  }
  assert.deepEqual(front.pushed, []);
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
