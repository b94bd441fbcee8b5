/**
 * The Secrets of a shared writer of the last release move to the cluster's writer, and then outlive that one. Each test goes
 * on from the last.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, afterEach, before, describe, test } from 'node:test';
import { parse, stringify } from 'yaml';
import { version } from '../../../src/shared/base/version.ts';
import { formerWriterChart } from '../../../test/support/chart/writer-chart.ts';
import { commandsIn } from '../../../test/support/docs/markdown.ts';
import {
  FORMER_VERSION,
  formerDist,
  formerImages,
} from '../../../test/support/former/former-dist.ts';
import { importImages } from '../../cluster/import-images.ts';
import { CONTROLLERS } from '../../support/controllers.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { EnvFromApp } from '../../support/env-from-app.ts';
import { eventually } from '../../support/eventually.ts';
import { applyObjects, kubectl } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { evict, podsOf, readyPods } from '../../support/pods.ts';
import { passage, Reader } from '../../support/reader.ts';
import { SecretWatch } from '../../support/secret-watch.ts';
import {
  APPLY,
  existingVault,
  guide,
  pushImages,
  SHOP,
  tagImages,
  uninstall,
} from '../../support/shop.ts';
import { deleteNamespaces } from '../../support/users.ts';

const HOME = 'vault-secrets';
const SHARED_WRITER = 'app.kubernetes.io/name=vault-secrets';
const ACCESS = { registry: 'registry.example/team', namespaces: ['*'] };
const GRANT = {
  namespaces: [HOME],
  read: ['secret/apps/shop/settings'],
  write: ['pki/issue/shop.web'],
};
const certificate = (field: string) => `pki/issue/shop.web#${field} common_name=shop.example.com`;
const VALUES = {
  global: { imageRegistry: ACCESS.registry },
  shared: true,
  refresh: '30s',
  secrets: {
    'shop.settings': { name: 'settings', namespaces: ['shop'], from: 'secret/apps/shop/settings' },
    'shop.web-tls': {
      name: 'web-tls',
      namespaces: ['shop'],
      type: 'kubernetes.io/tls',
      keys: { 'tls.crt': certificate('full_chain'), 'tls.key': certificate('private_key') },
    },
  },
};

const reader = new Reader();
afterEach(reportIfFailed);
const running = new AsyncDisposableStack();
const web = new EnvFromApp('shop', 'web', 'settings', { 'on-change': 'rollout' });
/** Its certificate never changes, so nothing may ever roll it out. */
const proxy = new EnvFromApp('shop', 'proxy', 'web-tls', { 'on-change': 'rollout' });
let firstCertificate: string;
let converted: object;

const put = (value: string) => reader.typed(`vault kv put secret/apps/shop/settings KEY=${value}`);
const field = (object: string, path: string) =>
  kubectl('get', SHOP, object, `--output=jsonpath={${path}}`);
const revisions = () => Promise.all([web.revision(), proxy.revision()]);

function applies(access: object, flags = ''): Promise<string> {
  reader.writes('access.yaml', stringify({ ...ACCESS, ...access }));
  return reader.typed(`exec 2>&1\n${APPLY} ${flags}`);
}

/** Changes the secret, and expects exactly one rollout, of the app that uses it. */
async function rollsOut(value: string, refresh?: () => Promise<unknown>): Promise<void> {
  const revision = await web.revision();
  await put(value);
  await refresh?.();
  await web.has('KEY', value, 180_000);
  assert.deepEqual(await revisions(), [revision + 1, 1]);
  assert.equal(await field('secret/web-tls', '.data'), firstCertificate);
}

const refreshNow = () => reader.types(guide('how-to/real-secrets', 'Refresh now'));

/** Fails if any Secret of `shop` vanishes or changes meanwhile, even for a moment, or if an app is rolled out. */
async function harmlessly(work: () => Promise<unknown>): Promise<void> {
  const earlier = await revisions();
  using watch = new SecretWatch();
  await watch.harmed('shop');
  await work();
  const harmed = await watch.harmed('shop');
  assert.deepEqual(
    harmed.filter((name) => name.startsWith('shop/')),
    [],
  );
  assert.deepEqual(await revisions(), earlier);
}

/** Like `harmlessly`, for work that removes the writer. The CRD and its objects must remain too. */
async function onlyTheWriterGoes(work: () => Promise<unknown>): Promise<void> {
  const objects = () => field('vaultsecrets', '.items[*].metadata.uid');
  const earlier = await objects();
  await harmlessly(async () => {
    await work();
    await eventually(
      'the writer is gone',
      async () => !(await kubectl('get', 'pods', '-n', CONTROLLERS)).includes('-writer-'),
    );
  });
  assert.equal(await objects(), earlier);
}

async function installLastRelease(): Promise<void> {
  running.use(await existingVault(reader));
  running.defer(async () => {
    await reader.typed(`helm uninstall secrets -n ${HOME} --ignore-not-found`);
    await Promise.all([uninstall(reader), deleteNamespaces(HOME)]);
  });
  for (const archive of await formerImages()) await importImages(archive);
  await tagImages(ACCESS.registry, FORMER_VERSION);
  await pushImages(reader);
  await reader.typed(`vault secrets enable pki
    vault write pki/root/generate/internal common_name=test key_type=ec
    vault write pki/roles/shop.web allow_any_name=true key_type=ec ttl=24h
    kubectl create namespace shop
    kubectl create namespace ${HOME}`);
  await put('first');
  reader.writes('values.own.yaml', stringify({ rollouts: { interval: '5s' } }));
  reader.writes('access.yaml', stringify({ ...ACCESS, grants: [GRANT] }));
  reader.writes('shared.yaml', stringify(VALUES));
  await reader.typed(`'${process.execPath}' '${await formerDist()}/kubernetes-vault.mjs' apply -f access.yaml --yes
    helm install secrets '${await formerWriterChart()}' -n ${HOME} -f shared.yaml --wait
    kubectl -n shop wait secret/settings --for=create
    kubectl -n shop wait secret/web-tls --for=create`);
  firstCertificate = await field('secret/web-tls', '.data');
  await applyObjects(web.manifest, proxy.manifest);
  await web.has('KEY', 'first');
  await readyPods('shop', 'app=proxy', 1);
}

describe("the cluster's writer", { skip: !isOwnCluster() && 'runs Vault on the node' }, () => {
  before(diagnosed(installLastRelease));
  after(() => running.disposeAsync());

  test("after the controllers' upgrade, a shared writer's change is still rolled out", async () => {
    await harmlessly(() => applies({ grants: [GRANT] }));
    await rollsOut('second');
  });

  test('so it is after an eviction, which gives that writer the new program', async () => {
    await harmlessly(async () => {
      await evict((await podsOf(HOME, SHARED_WRITER))[0] ?? assert.fail());
      const [{ spec } = assert.fail()] = await readyPods(HOME, SHARED_WRITER, 1);
      assert.ok(JSON.stringify(spec).includes(`kubernetes-vault-init:${version()}`));
    });
    await rollsOut('third');
  });

  test("the guide and convert's report move the Secrets, with no change and no rollout", async (t) => {
    const move = passage(guide('how-to/real-secrets', 'Move a Secret between writers'));
    const report = await reader.typed(`exec 2>&1\n${commandsIn(move)}`);
    t.diagnostic(report);
    const { grants, ...more } = parse(readFileSync(reader.path('converted/_grants.yaml'), 'utf8'));
    converted = { grants, ...more };
    reader.writes('access.yaml', stringify({ ...ACCESS, ...more, grants: [GRANT, ...grants] }));
    const steps = report.match(/(?<=^ {7})\S.*/gm) ?? assert.fail(report);
    await harmlessly(async () => {
      await reader.typed(steps.join('\n').replaceAll('RELEASE', 'secrets'));
      await applies(converted);
      await kubectl('wait', SHOP, 'vaultsecrets', '--all', '--for=condition=Ready');
    });
    assert.deepEqual(await podsOf(HOME, SHARED_WRITER), []);
    await rollsOut('fourth', refreshNow);
  });

  test('without the key, apply names the Secrets that would freeze, and then only removes the writer', async () => {
    const off = { ...converted, 'real-secrets': undefined };
    await assert.rejects(applies(off), {
      stdout: /Secret shop\/settings: .*Secret shop\/web-tls: .*Nothing was changed/s,
    });
    await onlyTheWriterGoes(() => applies(off, '--as-given=access'));
  });

  test('a rollback to the last release keeps the Secrets and the objects, and the next upgrade serves them again', async () => {
    const rollBack = commandsIn(passage(guide('how-to/upgrading', 'Roll back')));
    // The previous revision is the one with the writer.
    await onlyTheWriterGoes(() => reader.typed(rollBack.replace(' -n ', ' 1 -n ')));
    assert.ok((await reader.typed(`helm list -n ${CONTROLLERS}`)).includes(FORMER_VERSION));
    await harmlessly(() => applies(converted));
    await rollsOut('fifth', refreshNow);
  });

  test('an uninstall keeps them too, and the removal of the CRD deletes no Secret', async () => {
    const uninstalling = (heading: string) => reader.types(guide('how-to/upgrading', heading));
    await onlyTheWriterGoes(() => uninstalling('Remove the chart'));
    await harmlessly(() => uninstalling('Remove what Helm leaves behind'));
    assert.doesNotMatch(await kubectl('get', 'crds,clusterroles'), /vaultsecrets/);
    const removed = await uninstalling('Remove the setup from Vault');
    assert.match(removed, /Vault has nothing left of kubernetes-vault/);
  });
});
