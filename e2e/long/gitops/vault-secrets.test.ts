/** VaultSecrets under the real Flux and the real Argo CD, by "Wait for VaultSecrets" of gitops.md. Each test goes on from the last. */

import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import { stringify } from 'yaml';
import { VAULT_SECRET } from '../../../src/shared/wire/vault-secret.ts';
import type { KubeObject } from '../../../test/support/chart/rendered-chart.ts';
import { blocksIn, commandsIn } from '../../../test/support/docs/markdown.ts';
import { FORMER_VERSION, formerImages } from '../../../test/support/former/former-dist.ts';
import { startRegistry } from '../../../test/support/real/registry.ts';
import { importImages } from '../../cluster/import-images.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { EnvFromApp } from '../../support/env-from-app.ts';
import type { Files } from '../../support/git-server.ts';
import {
  afterSync,
  edited,
  GitOpsCluster,
  ORDER,
  removeChart,
  sectionOfPage,
} from '../../support/gitops-cluster.ts';
import { ARGO_CD, FLUX, type GitOpsTool } from '../../support/gitops-tools.ts';
import { kubectl } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { type Passage, passage, Reader } from '../../support/reader.ts';
import { existingVault, guide, pushImages, SHOP, shownIn } from '../../support/shop.ts';
import { deleteNamespaces } from '../../support/users.ts';

const PREVIEW = 'pr-1';
const [SETTINGS_FILE, TLS_FILE, PREVIEW_FILE] = [
  'shop/settings.yaml',
  'shop/web-tls.yaml',
  'shop/preview.yaml',
];
const step = (heading: string): Passage => guide('how-to/real-secrets', heading);
const CERTIFICATES = passage(step('Add a certificate for an Ingress'));
const INGRESS = {
  apiVersion: 'networking.k8s.io/v1',
  kind: 'Ingress',
  metadata: { name: 'web', namespace: 'shop' },
  spec: {
    tls: [{ secretName: 'web-tls' }],
    defaultBackend: { service: { name: 'web', port: { number: 80 } } },
  },
};

afterEach(reportIfFailed);
const web = new EnvFromApp('shop', 'web', '{{ .Values.existingSecret }}', {
  'on-change': 'rollout',
});
const preview = new EnvFromApp(PREVIEW, 'web', 'settings');

const yamlOf = (...objects: readonly object[]) =>
  objects.map((object) => stringify(object)).join('---\n');

function settingsIn(namespace: string): object {
  const { apiVersion, kind } = VAULT_SECRET;
  const metadata = { name: 'settings', namespace };
  return { apiVersion, kind, metadata, spec: { from: './settings' } };
}

/** The page's files without the namespace's own writer, and with a chart that knows nothing of Vault as the app. */
function installationAndChart(tool: GitOpsTool, ofPage: Files): Files {
  const values = { existingSecret: 'settings' };
  const path = 'charts/web';
  const changeShop = ({ spec }: KubeObject) => {
    if (tool === FLUX)
      Object.assign(spec, { wait: true, dependsOn: [{ name: 'kubernetes-vault' }] });
    else {
      spec.sources = [spec.source, { ...spec.source, path, helm: { valuesObject: values } }];
      spec.source = undefined;
    }
  };
  const order = edited(ofPage[ORDER], (object) => {
    if (object.metadata.name === 'shop') changeShop(object);
    tool.hurry(object);
    return object.metadata.name !== 'shop-secrets';
  });
  const kept = Object.entries(ofPage)
    .filter(([name]) => !name.startsWith('shop'))
    .map(([name, text]) => [name, edited(text, (it) => it.metadata?.name !== 'vault-secrets')]);
  const sourceRef = { kind: 'GitRepository', name: 'flux-system', namespace: 'flux-system' };
  const release = {
    apiVersion: 'helm.toolkit.fluxcd.io/v2',
    kind: 'HelmRelease',
    metadata: { name: 'web', namespace: 'shop' },
    spec: { interval: '5m', chart: { spec: { chart: path, sourceRef } }, values },
  };
  return {
    ...Object.fromEntries(kept),
    [ORDER]: order,
    [`${path}/Chart.yaml`]: stringify({ apiVersion: 'v2', name: 'web', version: '1.0.0' }),
    [`${path}/templates/web.yaml`]: JSON.stringify(web.manifest),
    ...(tool === FLUX && { 'shop/release.yaml': stringify(release) }),
  };
}

/** Its app pulls `image` at every start, which takes the registry's login. */
function previewWith(image: string): string {
  const app = structuredClone(preview.manifest);
  const { spec } = app.spec.template;
  spec.imagePullSecrets = [{ name: 'registry' }];
  Object.assign(spec.containers[0], { image, imagePullPolicy: 'Always' });
  const namespace = { apiVersion: 'v1', kind: 'Namespace', metadata: { name: PREVIEW } };
  return yamlOf(namespace, settingsIn(PREVIEW), app);
}

function testsWith(tool: GitOpsTool): void {
  const reader = new Reader();
  const running = new AsyncDisposableStack();
  let cluster: GitOpsCluster;
  let privateImage: string;

  async function pushPrivateImage(): Promise<void> {
    const { host, user, password, caFile } = running.use(await startRegistry());
    // The kubelet remembers that an image needs a login, under any name, so no other pod may use this one.
    for (const archive of await formerImages()) await importImages(archive);
    privateImage = `${host}/team/web:1`;
    const auths = { [host]: { auth: btoa(`${user}:${password}`) } };
    reader.writes('config.json', JSON.stringify({ auths }));
    await reader.typed(`vault kv put secret/shared/registry config=@config.json
      ctr --namespace=k8s.io images push --local --tlscacert '${caFile}' --user ${user}:${password} \\
        ${privateImage} docker.io/library/kubernetes-vault-sample-app:${FORMER_VERSION}`);
  }

  before(
    diagnosed(async () => {
      running.use(await existingVault(reader));
      running.defer(async () => {
        await Promise.all([removeChart(reader), deleteNamespaces(PREVIEW)]);
      });
      await Promise.all([pushImages(reader), pushPrivateImage()]);
      const access = {
        ...shownIn(guide('how-to/access', 'Give preview environments their secrets')),
        ...shownIn(step('Put a Secret into every namespace')),
        grants: [{ namespaces: ['shop'], write: ['pki/issue/shop.web'] }],
      };
      reader.writes('access.yaml', stringify(access));
      await reader.typed(`vault secrets enable pki
        vault write pki/root/generate/internal common_name=test key_type=ec
        ${commandsIn(sectionOfPage('Push the charts and set up Vault'))}
        vault kv put secret/apps/shop/settings THEME=dark
        vault kv put secret/previews/web/settings THEME=draft`);
      reader.writes('values.own.yaml', stringify({ replicas: 1, rollouts: { interval: '5s' } }));
      cluster = running.use(await GitOpsCluster.start(tool, reader));
      await cluster.registry.push('kubernetes-vault');
      if (tool === ARGO_CD) await reader.types(guide('how-to/gitops', 'Wait for VaultSecrets'));
    }),
  );
  after(() => running.disposeAsync());

  async function shopFollows(theme: string): Promise<void> {
    await reader.typed(`vault kv put secret/apps/shop/settings THEME=${theme}`);
    await reader.types(step('Refresh now'));
    await web.has('THEME', theme);
  }

  test('one commit serves a chart and a preview, and the tool reports a certificate that Vault refuses', async () => {
    await cluster.commit({
      ...installationAndChart(tool, cluster.files()),
      [SETTINGS_FILE]: yamlOf(settingsIn('shop')),
      [TLS_FILE]: blocksIn(CERTIFICATES, 'yaml')[1],
      'shop/ingress.yaml': stringify(INGRESS),
      [PREVIEW_FILE]: previewWith(privateImage),
    });
    await web.has('THEME', 'dark', 300_000);
    await preview.has('THEME', 'draft');
    // The cluster has no ingress controller, and Argo CD waits for an address.
    const status = { loadBalancer: { ingress: [{ hostname: 'shop.example.com' }] } };
    const patch = ['--subresource=status', '--type=merge', `--patch=${JSON.stringify({ status })}`];
    await kubectl('patch', SHOP, 'ingress/web', ...patch);
    await cluster.complains(
      tool === FLUX
        ? /^Kustomization\/shop: .*\[VaultSecret\/shop\/web-tls /
        : /^shop: .*Degraded/m,
    );
  });

  test('the tool is content once the certificate is issued, and a rollout is no drift', async () => {
    await reader.typed(commandsIn(CERTIFICATES));
    await cluster.isHealthy();
    assert.match(await kubectl('get', SHOP, 'secret/web-tls'), /kubernetes\.io\/tls +2 /);
    await shopFollows('light');
    await cluster.isHealthy();
  });

  test('a namespace is deleted and created again, while another is served', async () => {
    await cluster.commit({ [PREVIEW_FILE]: undefined });
    await shopFollows('blue');
    await kubectl('wait', '--for=delete', `namespace/${PREVIEW}`, '--timeout=3m');
    await reader.typed('vault kv put secret/previews/web/settings THEME=again');
    await cluster.revert();
    await preview.has('THEME', 'again');
    await cluster.isHealthy();
  });

  test('pruning the objects deletes no Secret', async () => {
    const secrets = () =>
      kubectl('get', SHOP, 'secrets', 'settings', 'web-tls', '-o=jsonpath={..uid} {..data}');
    const earlier = await secrets();
    await cluster.commit({ [SETTINGS_FILE]: undefined, [TLS_FILE]: undefined });
    await afterSync(
      'the objects are pruned',
      async () => (await kubectl('get', SHOP, 'vaultsecrets', '--output=name')) === '',
    );
    await cluster.isHealthy();
    assert.equal(await secrets(), earlier);
  });
}

for (const tool of [FLUX, ARGO_CD]) {
  const skip = !isOwnCluster() && 'runs beside the node';
  describe(`VaultSecrets under ${tool.name}`, { skip }, () => testsWith(tool));
}
