/** The last two sections of docs/how-to/access.md. Each test begins with what the one before has left. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import { quoting } from '../../../test/support/quoting.ts';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { CONTROLLERS } from '../../support/controllers.ts';
import { reportIfFailed } from '../../support/diagnostics.ts';
import { eventually } from '../../support/eventually.ts';
import { kubectl } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { Reader } from '../../support/reader.ts';
import {
  APPLY,
  environmentOf,
  existingVault,
  guide,
  pushImages,
  readyPod,
  UPGRADE,
  uninstall,
} from '../../support/shop.ts';
import { deleteNamespaces } from '../../support/users.ts';

const ACCESS = 'registry: registry.example/team\ncluster: prod\n';
const FIRST_APP = guide('start/first-app', 'The first app');
const READY = /is ready in the cluster/;
const OVERLAP = quoting(
  'src/cli/common/configure/other-installations.ts',
  'would watch some of the same namespaces',
);

const [prod, dev] = [new Reader(), new Reader()];
const vaults: OpenBao[] = [];
afterEach(reportIfFailed);

/** Returns the password that the replacement of the namespace's pod gets. */
async function afterEviction(namespace: string): Promise<string> {
  await kubectl('delete', 'pods', '-n', namespace, '--selector=app=web');
  return (await environmentOf(await readyPod('0 0', namespace))).DB_PASSWORD;
}

describe('two installations', { skip: !isOwnCluster() && 'runs Vault on the node' }, () => {
  before(async () => {
    for (const reader of [prod, dev]) {
      vaults.push(await existingVault(reader));
      await pushImages(reader);
    }
  });
  after(async () => {
    for (const namespace of ['kv2', 'kv-dev'])
      await prod.typed(`helm uninstall kubernetes-vault -n ${namespace} --ignore-not-found`);
    await uninstall(prod);
    await deleteNamespaces('kv2', 'kv-dev', 'dev-1');
    for (const vault of vaults) await vault[Symbol.asyncDispose]();
  });

  test('after a first installation with a mistyped address, the corrected file is applied', async () => {
    prod.writes('access.yaml', `${ACCESS}pod-vault-addr: https://vault.invalid:8200\n`);
    await prod.typed(`${APPLY} --skip-helm
      ${UPGRADE.replace('--wait', '--install --create-namespace')}
      kubectl wait -n ${CONTROLLERS} deployment/kubernetes-vault --for=condition=Available=false`);
    prod.writes('access.yaml', ACCESS);
    assert.match(await prod.typed(APPLY), READY);
    await prod.types(FIRST_APP);
  });

  test('a second one is refused until each has its own namespaces, and then each pod gets its own Vault', async () => {
    dev.writes('access.yaml', `${ACCESS}namespace: kv-dev\n`);
    await assert.rejects(dev.typed(`${APPLY} --as-given=name`), OVERLAP);
    prod.writes('values.own.yaml', "watchNamespace: [shop, billing, 'team-*']\n");
    assert.match(await prod.typed(APPLY), READY);
    dev.writes('values.own.yaml', "watchNamespace: ['dev-*']\n");
    assert.match(await dev.typed(`${APPLY} --as-given=name`), READY);
    dev.substitutes(/\bshop\b/g, 'dev-1');
    dev.substitutes(/password=example/g, 'password=of-dev');
    await dev.types(FIRST_APP);
    assert.deepEqual(
      [await afterEviction('shop'), await afterEviction('dev-1')],
      ['example', 'of-dev'],
    );
  });

  test('the doctor of each reports an overlap that was made with Helm', async () => {
    const ofDev = UPGRADE.replace(`-n ${CONTROLLERS}`, '-n kv-dev');
    await dev.typed(`${ofDev} --set-string 'watchNamespace=*'`);
    for (const namespace of [CONTROLLERS, 'kv-dev']) {
      await eventually(`the doctor in ${namespace} warns`, async () =>
        /! injection\.overlap .* in shop, /.test(
          await prod.typed(`kubernetes-vault doctor -n ${namespace}`),
        ),
      );
    }
    await dev.typed(ofDev);
  });

  test('the controllers move while the app keeps running, and its pods return before and after the old release is removed', async () => {
    const running = await readyPod();
    prod.writes('access.yaml', `${ACCESS}namespace: kv2\n`);
    const printed = await prod.typed(`${APPLY} --as-given=name`);
    assert.match(printed, READY);
    assert.equal((await readyPod()).metadata.uid, running.metadata.uid);
    assert.equal(await afterEviction('shop'), 'example');

    const advice = /^ {2}helm uninstall .*/m.exec(printed)?.[0] ?? assert.fail(printed);
    assert.ok((await prod.typed(APPLY)).includes(advice));
    const ofBoth = await readyPod();
    await prod.typed(advice);
    const afterwards = await prod.typed(APPLY);
    assert.match(afterwards, READY);
    assert.ok(!afterwards.includes(advice));
    assert.equal((await readyPod()).metadata.uid, ofBoth.metadata.uid);
    assert.deepEqual(
      [await afterEviction('shop'), await afterEviction('dev-1')],
      ['example', 'of-dev'],
    );
  });
});
