/** docs/how-to/vault-connection.md as it is typed: a planned change of Vault's CA, and then two unannounced changes of its certificate. */

import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import { podAskingFor, workload } from '../../../test/support/inject/pods.ts';
import { adviceFor } from '../../../test/support/messages.ts';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { createTestCa, type TestCa } from '../../../test/support/real/test-ca.ts';
import { CONTROLLERS } from '../../support/controllers.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { eventually } from '../../support/eventually.ts';
import { applyObjects, kubectl } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { isReady, podsOf, readyPods } from '../../support/pods.ts';
import { Reader } from '../../support/reader.ts';
import {
  environmentOf,
  existingVault,
  guide,
  IDLE_APP,
  installBySetup,
  readyPod,
  SHOP,
  uninstall,
  warningOf,
} from '../../support/shop.ts';
import { restart, rolledOut } from '../../support/users.ts';

const DROP_THE_OLD_CA = guide('how-to/vault-connection', 'Drop the old CA');
const HELM_TEST = `helm test kubernetes-vault -n ${CONTROLLERS} --logs`;

const reader = new Reader();
afterEach(reportIfFailed);
let vault: OpenBao;
let ca: TestCa;

describe('a new certificate for Vault', {
  skip: !isOwnCluster() && 'runs Vault on the node',
}, () => {
  before(
    diagnosed(async () => {
      vault = await existingVault(reader);
      await installBySetup(reader);
      await reader.types(guide('start/install', 'The access file'));
      await reader.types(guide('start/first-app', 'The first app'));
      await readyPod();
    }),
  );
  after(async () => {
    await uninstall(reader);
    await vault[Symbol.asyncDispose]();
  });

  test('pods start while both CAs are trusted, and after the old one is dropped', async () => {
    await createCa('the second CA');
    await reader.types(guide('how-to/vault-connection', 'Trust both CAs'));
    await rolledOut('shop', 'deployment/web');
    await changeCertificate();
    await Promise.all([reader.typed(HELM_TEST), restart('shop', 'deployment/web')]);
    assert.equal((await environmentOf(await readyPod())).DB_PASSWORD, 'example');

    assert.match(await reader.types(DROP_THE_OLD_CA), /\D0 failed/);
    await restart('shop', 'deployment/web');
    assert.equal((await environmentOf(await readyPod())).DB_PASSWORD, 'example');
  });

  test('waiting pods name the remedy for an unannounced CA, and start after its steps', async () => {
    await createCa('the third CA');
    await changeCertificate();
    await recovers();
  });

  test('the same steps repair a certificate for other names, with pod-vault-server-name', async () => {
    const [forAdmins, forPods] = ['admin.corp.example', 'vault.corp.example'];
    reader.exports({ VAULT_TLS_SERVER_NAME: forAdmins, BAO_TLS_SERVER_NAME: forAdmins });
    await changeCertificate([forAdmins, forPods]);
    await reader.typed(`echo 'pod-vault-server-name: ${forPods}' >> access.yaml`);
    await recovers();
    assert.ok(JSON.stringify((await readyPod()).spec).includes(forPods));
  });
});

async function createCa(name: string) {
  ca = await createTestCa(name);
  reader.writes('new-ca.crt', ca.caPem);
}

async function changeCertificate(names?: string[]) {
  await vault.takeCertificateOf(ca, names);
  await eventually('Vault has its new certificate', () =>
    reader
      .types(guide('how-to/vault-connection', "Change Vault's certificate"))
      .catch(() => undefined),
  );
  // The guide's commands don't set the variable that OpenBao's CLI prefers.
  reader.exports({ BAO_CACERT: reader.path('new-ca.crt') });
}

/** Lets a new pod of a Deployment and of a StatefulSet wait, and follows "If Vault's certificate has already changed". */
async function recovers() {
  const asking = { env: 'DB_PASSWORD = secret/apps/shop/db#password' };
  const set = workload('StatefulSet', podAskingFor(asking, { containers: [IDLE_APP] }));
  await applyObjects(JSON.parse(JSON.stringify(set).replaceAll('"app":"web"', '"app":"set"')));
  await kubectl('rollout', 'restart', SHOP, 'deployment/web');
  for (const selector of ['app=web', 'app=set']) {
    const waiting = await eventually(`a pod with ${selector} waits`, async () =>
      (await podsOf('shop', selector)).find((pod) => !isReady(pod)),
    );
    await warningOf(
      waiting,
      'VaultSecretFailed',
      adviceFor('VaultSecretFailed', 'bad certificate'),
    );
  }

  // The doctor fails while those pods wait.
  await reader
    .types(DROP_THE_OLD_CA)
    .catch((error) => assert.match(String(error), /✗ pods\.waiting/));
  await kubectl('rollout', 'restart', SHOP, 'deployment/web', 'statefulset/web');
  await kubectl('delete', SHOP, 'pod/web-0');
  for (const pod of [await readyPod(), ...(await readyPods('shop', 'app=set', 1))])
    assert.equal((await environmentOf(pod)).DB_PASSWORD, 'example');
  assert.match(await reader.typed(HELM_TEST), /\D0 failed/);
  await kubectl('delete', SHOP, 'statefulset/web', '--cascade=foreground');
}
