/** One release of the chart vault-secrets serves what only a real Secret can. Each test goes on from the last. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, afterEach, before, describe, test } from 'node:test';
import { stringify } from 'yaml';
import type { KubeObject } from '../test/support/chart/rendered-chart.ts';
import { workload } from '../test/support/inject/pods.ts';
import { messageFor } from '../test/support/messages.ts';
import type { OpenBao } from '../test/support/real/openbao.ts';
import { diagnosed, reportIfFailed } from './support/diagnostics.ts';
import { eventually } from './support/eventually.ts';
import { applyObjects, kubectl, kubectlJson } from './support/kubectl.ts';
import { isOwnCluster } from './support/own-cluster.ts';
import { readyPods } from './support/pods.ts';
import { Reader } from './support/reader.ts';
import {
  environmentOf,
  existingVault,
  guide,
  installBySetup,
  SERVING_APP,
  SHOP,
  shownIn,
  uninstall,
  warningOf,
} from './support/shop.ts';

const PAGE = 'reference/real-secrets';
const VALUES = `deploy/helm/vault-secrets ${SHOP} -f secrets.yaml`;
const reader = new Reader();
afterEach(reportIfFailed);
let vault: OpenBao;

async function valueIn(secret: string, key: string, where = SHOP): Promise<string> {
  return atob((await kubectlJson<KubeObject>('get', 'secret', secret, where)).data[key]);
}

describe('real Secrets', { skip: !isOwnCluster() && 'runs Vault on the node' }, () => {
  before(
    diagnosed(async () => {
      vault = await existingVault(reader);
      reader.writes('access.yaml', 'grants: [{ namespaces: [shop], write: [pki/issue/shop.web] }]');
      await reader.typed(`vault secrets enable pki
        vault write pki/root/generate/internal common_name=test key_type=ec
        vault write pki/roles/shop.web allow_any_name=true key_type=ec ttl=30s
        kubectl create namespace shop
        kubectl label namespace shop pod-security.kubernetes.io/enforce=restricted`);
      await installBySetup(reader, '-f access.yaml');
    }),
  );
  after(async () => {
    await reader.typed(`helm uninstall secrets ${SHOP} --ignore-not-found
      kubectl -n kube-system delete secret registry --ignore-not-found`);
    await uninstall(reader);
    await vault[Symbol.asyncDispose]();
  });

  test("the guide's Secrets exist when Helm returns, and the certificate is renewed", async () => {
    await reader.types(guide('how-to/real-secrets', 'Install the writer'));
    reader.writes('more.yaml', stringify(shownIn(guide(PAGE, 'What an entry can say'))));
    await reader.typed(`vault kv put secret/apps/shop/registry config='{"auths":{}}'
      vault kv put secret/apps/shop/db password=a/b
      vault kv put secret/apps/shop/java store=/wA=
      helm upgrade secrets ${VALUES} -f more.yaml --set refresh=30s --wait`);
    assert.equal(await valueIn('orders', 'url'), 'postgresql://shop:a%2Fb@db');
    assert.equal(await valueIn('registry', '.dockerconfigjson', '-n=kube-system'), '{"auths":{}}');
    assert.match(
      await reader.types(guide(PAGE, 'List the Secrets')),
      /^shop +orders +shop\/secrets +secret\/data\/apps\/shop\/db, ?secret\/apps\/shop\/java$/m,
    );
    await reader.typed('vault kv delete secret/apps/shop/java');
    const first = await valueIn('web-tls', 'tls.crt');
    await eventually('it is renewed', async () => (await valueIn('web-tls', 'tls.crt')) !== first);
  });

  test("a chart's lookup finds the Secret, also in an upgrade", async () => {
    const upgrade = `helm upgrade --install copy '${join(import.meta.dirname, 'charts', 'lookup')}' ${SHOP}`;
    await reader.typed(`${upgrade}\n${upgrade}`);
    assert.equal(await valueIn('copy', 'PASSWORD'), "it's a secret");
  });

  test("the chart works through inject, and takes another chart's Secret over", async () => {
    const entry =
      'secrets.settings=null,secrets.copy.from={secret/apps/shop/settings,secret/apps/shop/db},secrets.copy.takeOver=if-equal';
    await reader.typed(`helm template second ${VALUES} --set '${entry}' | kubernetes-vault inject | kubectl apply -f -
      kubectl rollout status ${SHOP} deployment/second-writer --timeout=2m`);
    assert.equal(await valueIn('copy', 'password'), 'a/b');
  });

  test('a secret that is deleted in Vault shows in an Event and in the status', async () => {
    const [writer = assert.fail()] = await readyPods(
      'shop',
      'app.kubernetes.io/instance=secrets',
      1,
    );
    await warningOf(
      writer,
      'VaultSecretStale',
      messageFor('VaultSecretStale', 'entry-missing', 'Secret orders'),
    );
    assert.match(await reader.typed('kubernetes-vault status || true'), /Secret orders/);
    assert.match(await kubectl('logs', SHOP, 'deployment/secrets-writer'), /apps\/shop\/java/);
  });

  test('an app with envFrom, a quote and a pull secret starts while Vault is sealed', async () => {
    await vault.seal();
    const containers = [{ ...SERVING_APP, envFrom: [{ secretRef: { name: 'settings' } }] }];
    const spec = { containers, imagePullSecrets: [{ name: 'registry' }] };
    await applyObjects(
      workload('Deployment', { metadata: { name: 'web', namespace: 'shop' }, spec }),
    );
    const [app = assert.fail()] = await readyPods('shop', 'app=web', 1);
    assert.equal((await environmentOf(app)).PASSWORD, "it's a secret");
    await vault.unseal();
  });
});
