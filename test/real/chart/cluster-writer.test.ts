/** What the chart renders for `realSecrets`, and what it refuses. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parse } from 'yaml';
import { loadSettings } from '../../../src/shared/config/load-settings.ts';
import { CLUSTER_WRITER, CLUSTER_WRITER_PORT } from '../../../src/shared/wire/vault-secret.ts';
import { mountedFiles } from '../../support/chart/mounted-files.ts';
import {
  type KubeObject,
  RELEASE,
  renderedObjects,
  renderedText,
  theOnly,
} from '../../support/chart/rendered-chart.ts';
import { named } from '../../support/real/kube-objects.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';
import { type PodPlace, reaches } from '../manifests/reach.ts';

const NAME = 'kv-kubernetes-vault-writer';
const folder = new ScratchFolder('cluster-writer');

async function rendered(values: object = {}, ...args: string[]) {
  const file = `--values=${folder.write('values.json', JSON.stringify(values))}`;
  const objects = await renderedObjects('real-secrets', file, ...args);
  return {
    objects,
    files: named(objects, 'ConfigMap', NAME).data,
    writer: named(objects, 'Deployment', NAME).spec.template,
    controller: named(objects, 'Deployment', 'kv-kubernetes-vault').spec.template,
  };
}

const namesOf = (items: readonly KubeObject[]) => items.map(({ name }) => name);

test('without the value, nothing of the writer is rendered', async () => {
  const off = ['--set=realSecrets.enabled=false', '--set=realSecrets.secrets.registry=null'];
  assert.doesNotMatch(await renderedText('real-secrets', ...off), /-writer|vaultsecrets/);
});

test("the writer has the controllers' connection, its own login, and every file that it names", async () => {
  const { objects, files, writer } = await rendered();
  const text = files['kubernetes-vault.yml'];
  const loaded = loadSettings(text, {}, mountedFiles(writer.spec, objects));
  assert.deepEqual(loaded.ok ? [] : loaded.problems, []);
  const { vault, ...others } = parse(text);
  assert.deepEqual(Object.keys(others), ['health', 'kubernetes', 'namespaceRoles']);
  assert.deepEqual(Object.keys(vault), ['addr', 'auth', 'tls']);
  assert.partialDeepStrictEqual(vault.auth, {
    kubernetes: { mount: 'prod-accounts', role: 'prod-writer' },
  });
  assert.match(JSON.stringify(writer.spec.volumes), /"audience":"writers"/);
  assert.doesNotMatch(JSON.stringify(writer), /kubernetes-vault-token/);
  assert.equal(writer.spec.serviceAccountName, CLUSTER_WRITER);
  assert.deepEqual(JSON.parse(files['writer.json']), {
    configMap: `${RELEASE.namespace}/${NAME}`,
    refresh: '30s',
    secrets: { registry: { from: 'secret/shared/registry', namespaces: ['*'] } },
  });
});

test("it gets a proxy, a CA and the scheduling, but neither the controllers' token nor our annotations", async () => {
  const volumes = ['ca', 'system-cas', 'raft'].map((name) => ({ name, emptyDir: {} }));
  const { writer } = await rendered({
    vault: { auth: { token: { existingSecret: '' } }, ca: { existingConfigMap: '' } },
    config: { vault: { token: '$VAULT_TOKEN', tls: { caCert: '/ca/ca.crt' } }, raftDir: '/raft' },
    extraEnv: ['VAULT_TOKEN', 'HTTPS_PROXY', 'LOG_LEVEL'].map((name) => ({ name, value: 'a' })),
    extraVolumes: volumes,
    extraVolumeMounts: volumes.map(({ name }) => ({ name, mountPath: `/${name}` })),
    podAnnotations: { 'linkerd.io/inject': 'no', 'pod.boostport.com/vault-on-change': 'rollout' },
    affinity: { nodeAffinity: {}, podAntiAffinity: {} },
    tolerations: [{ key: 'system' }],
  });
  const { containers, affinity, tolerations } = writer.spec;
  assert.deepEqual(namesOf(containers[0].env).slice(2), ['HTTPS_PROXY', 'LOG_LEVEL']);
  assert.deepEqual(namesOf(writer.spec.volumes).slice(3), ['ca', 'system-cas']);
  assert.deepEqual([affinity, tolerations], [{ nodeAffinity: {} }, [{ key: 'system' }]]);
  assert.match(JSON.stringify(writer.metadata), /linkerd/);
  assert.doesNotMatch(JSON.stringify(writer.metadata), /pod\.boostport\.com/);
});

test('a changed entry restarts the writer, and not the controllers', async () => {
  const before = await rendered();
  const after = await rendered({ realSecrets: { secrets: { registry: { from: 'secret/b' } } } });
  assert.notDeepEqual(after.writer, before.writer);
  assert.deepEqual(after.controller, before.controller);
});

test('only the controllers reach its port, also with limits on outgoing connections, which it shares', async () => {
  const egress = [{ ports: [{ port: 6443 }] }];
  const { objects, ...pods } = await rendered({ networkPolicy: { controllers: { egress } } });
  const policies = objects.filter(({ kind }) => kind === 'NetworkPolicy');
  const place = ({ metadata }: KubeObject, namespace: string = RELEASE.namespace): PodPlace => ({
    namespace,
    labels: metadata.labels,
  });
  const [writer, controller] = [place(pods.writer), place(pods.controller)];
  const stranger = place(pods.controller, 'shop');
  const isOpen = (from: PodPlace, to: PodPlace, port: number) =>
    reaches(policies, from, to, { port });
  assert.ok(isOpen(controller, writer, CLUSTER_WRITER_PORT));
  assert.ok(!isOpen(stranger, writer, CLUSTER_WRITER_PORT));
  assert.ok(isOpen(stranger, writer, 8080));
  assert.deepEqual([isOpen(writer, stranger, 6443), isOpen(writer, stranger, 80)], [true, false]);
  assert.notEqual(writer.labels['app'], controller.labels['app']);
  assert.partialDeepStrictEqual(theOnly('Service', objects).spec.selector, {
    'app.kubernetes.io/name': 'kubernetes-vault',
  });
  assert.equal(writer.labels['app.kubernetes.io/name'], CLUSTER_WRITER);
});

test('values with which the writer could not work are refused', async () => {
  const entry = { from: 'secret/a', namespaces: ['shop'] };
  const withEntry = (more: object) => ({ realSecrets: { secrets: { a: { ...entry, ...more } } } });
  for (const [values, message] of [
    [{ realSecrets: { enabled: false } }, /realSecrets.secrets: nothing would write/],
    [{ namespaceRoles: { enabled: false } }, /realSecrets.enabled: .* namespaceRoles.enabled/],
    [{ controllers: { enabled: false } }, /realSecrets.enabled: needs the controllers/],
    [{ serviceAccount: { name: CLUSTER_WRITER } }, /serviceAccount.name: .* the writer's/],
    [{ nameOverride: CLUSTER_WRITER }, /nameOverride: .* labels of the writer/],
    [{ health: { port: CLUSTER_WRITER_PORT } }, /health.port: the writer/],
    [{ realSecrets: { refresh: '0s' } }, /realSecrets\/refresh/],
    [withEntry({ name: 'from-vault.a' }), /secrets.a: pods ignore/],
    [withEntry({ type: 'bootstrap.kubernetes.io/token' }), /secrets.a.type: /],
    [withEntry({ namespaces: undefined }), /missing property 'namespaces'/],
    [withEntry({ namespaces: ['*-dev'] }), /a\/namespaces\/0/],
    [withEntry({ form: 'secret/a' }), /'form' not allowed/],
  ] as const) {
    await assert.rejects(rendered(values), message);
  }
  const old = ['--kube-version=1.29.0', '--api-versions=apps/v1/Deployment'];
  await assert.rejects(rendered({}, ...old), /realSecrets.enabled: needs Kubernetes 1.30/);
});
