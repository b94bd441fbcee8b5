import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { parse } from 'yaml';
import { loadSettings } from '../../../src/shared/config/load-settings.ts';
import type { ConfigPath } from '../../../src/shared/config/problem.ts';
import { keyPath } from '../../../src/shared/config/problem.ts';
import { knownKeys } from '../../../src/shared/config/schema/configuration.ts';
import { isWithinAType } from '../../../tools/chart/value-rules.ts';
import { describedValues } from '../../../tools/chart/values-file.ts';
import { CHART, helmSucceeds } from '../../support/chart/helm.ts';
import { mountedFiles } from '../../support/chart/mounted-files.ts';
import {
  configOf,
  configText,
  type KubeObject,
  renderedObjects,
  renderedText,
  theOnly,
  VALUES_FILES,
} from '../../support/chart/rendered-chart.ts';
import { objectsIn } from '../../support/real/kube-objects.ts';
import { monitoringFile } from '../../support/telemetry/monitoring-files.ts';

const ENVIRONMENT = {
  KUBERNETES_NAMESPACE: 'kubernetes-vault',
  POD_IP: '10.0.0.7',
  VAULT_ADDR: 'https://vault.vault:8200',
  VAULT_TOKEN: 'hvs.of-the-environment',
};
const { version } = JSON.parse(readFileSync('package.json', 'utf8'));

const rendered = new Map<string, KubeObject[]>();
for (const name of VALUES_FILES.keys()) rendered.set(name, await renderedObjects(name));
const objectsOf = (name: string) => rendered.get(name) ?? [];

for (const [name, file] of VALUES_FILES) {
  test(`values ${name}: helm lint --strict finds nothing`, async () => {
    const said = await helmSucceeds('lint', '--strict', CHART, '--values', file);
    assert.doesNotMatch(said, /WARNING|ERROR|Fail/);
  });

  if (name === 'policies-alone') continue;
  test(`values ${name}: the controllers and the doctor accept their configuration, and its files are mounted`, () => {
    const objects = objectsOf(name);
    const controllers = objects.filter(({ metadata }) => !metadata.name.endsWith('-writer'));
    const pods = [
      theOnly('Deployment', controllers).spec.template.spec,
      theOnly('Pod', objects).spec,
    ];
    for (const pod of pods) {
      const loaded = loadSettings(configText(objects), ENVIRONMENT, mountedFiles(pod, objects));
      assert.deepEqual(loaded.ok ? [] : loaded.problems, []);
    }
  });
}

/** Adds the values for Raft to others, which have their own login. */
const AND_RAFT = [`--values=${VALUES_FILES.get('raft')}`, '--set=vault.auth.token.existingSecret='];
const GOLDEN = { everything: [], 'kubernetes-regex': [], 'metrics-tls': AND_RAFT };

for (const [name, args] of Object.entries(GOLDEN)) {
  test(`values ${name}: the rendered objects match the golden file (else run make generate)`, async () => {
    const golden = new URL(`golden/${name}.yaml`, import.meta.url);
    const text = goldenPart(await renderedText(name, ...args));
    if (process.env['UPDATE_SNAPSHOTS']) writeFileSync(golden, text);
    assert.equal(text, readFileSync(golden, 'utf8'));
  });
}

/** Without the version, the alerts, the dashboard, and empty lines, which differ between versions of Helm. */
function goldenPart(text: string): string {
  const documents = text.split(/^---$/m);
  const copies = /^# Source: .*\/(prometheusrule|dashboard)\.yaml$/m;
  const own = documents.filter((document) => !copies.test(document));
  return own.join('---').replace(/\n+/g, '\n').replaceAll(version, 'VERSION');
}

test('names that look like numbers stay text', async () => {
  const name = '20240601';
  const named = [
    'nameOverride',
    'fullnameOverride',
    'priorityClassName',
    'vault.ca.existingConfigMap',
    'vault.clientCertificate.existingSecret',
    'metrics.tls.existingSecret',
    'metrics.clientCA.existingSecret',
    'metrics.serviceMonitor.tls.caSecret',
    'metrics.serviceMonitor.tls.clientSecret',
    'networkPolicy.apps[0].namespace',
  ];
  const monitoring = ['serviceMonitor', 'prometheusRule', 'dashboard'];
  const args = [
    `--namespace=${name}`,
    `--values=${VALUES_FILES.get('kubernetes-regex')}`,
    `--set-json=watchNamespace=${name}`,
    ...named.map((value) => `--set-string=${value}=${name}`),
    ...monitoring.map((part) => `--set=metrics.${part}.enabled=true`),
  ];
  const objects = objectsIn(await helmSucceeds('template', name, CHART, ...args));
  assert.deepEqual(JSON.stringify(objects).match(/.{30}[:,[]20240601[,\]}]/g), null);
  const watching = objects.find(({ metadata }) => metadata.name.endsWith('-pods'));
  assert.deepEqual([watching.kind, watching.metadata.namespace], ['Role', name]);
  assert.match(configText(objects), /watchNamespace: 20240601$/m);
});

test('without controllers, there are only the policies, whatever else the values turn on', async () => {
  const parts = ['serviceMonitor', 'prometheusRule', 'dashboard'];
  const args = parts.map((part) => `--set=metrics.${part}.enabled=true`);
  const kinds = (await renderedObjects('policies-alone', ...args)).map(({ kind }) => kind);
  assert.deepEqual(
    kinds.filter((kind) => !kind.includes('AdmissionPolicy')),
    [],
  );
  assert.ok(kinds.includes('MutatingAdmissionPolicyBinding'));
});

test('every key of the configuration can be set by values', () => {
  const withControllers = [...rendered].filter(([name]) => name !== 'policies-alone');
  const configs = withControllers.map(([, objects]) => configOf(objects));
  const missing = knownKeys().filter((path) => !configs.some((config) => has(config, path)));
  assert.deepEqual(missing.map(keyPath), []);
});

function valueIn(object: KubeObject, path: ConfigPath): unknown {
  return path.reduce((at, step) => at?.[step], object);
}

function has(object: KubeObject, path: ConfigPath): boolean {
  return valueIn(object, path) !== undefined;
}

test('S9 without rules, the list of rules is empty, so every pod is refused', () => {
  const config = configOf(objectsOf('token'));
  assert.deepEqual(config.authorization, { rules: [] });
});

test('another configuration changes the pods, and the same one does not', async () => {
  const checksum = async (...args: string[]) => {
    const { template } = theOnly('Deployment', await renderedObjects('token', ...args)).spec;
    return template.metadata.annotations['checksum/config'];
  };
  const before = await checksum();
  assert.equal(await checksum('--set', 'logLevel=debug'), before);
  assert.notEqual(await checksum('--set', 'config.vault.wrappingTTL=2m'), before);
  const withCa = (body: string) =>
    checksum(
      '--set',
      `vault.ca.pem=-----BEGIN CERTIFICATE-----\n${body}\n-----END CERTIFICATE-----`,
    );
  assert.notEqual(await withCa('AAAA'), await withCa('BBBB'));
});

test("the controllers get the pods' Vault address, which the kubelet must not expand", async () => {
  const addressWith = async (...args: string[]) => {
    const { spec } = theOnly('Deployment', await renderedObjects('injection', ...args));
    const variables: KubeObject[] = spec.template.spec.containers[0].env;
    return variables.find(({ name }) => name === 'KUBERNETES_VAULT_INJECTED_ADDR')?.value;
  };
  assert.equal(await addressWith(), 'https://vault.vault:8200');
  const ofPods = '--set=injection.env.VAULT_ADDR=https://$(POD_IP)';
  assert.equal(await addressWith(ofPods), 'https://$$(POD_IP)');
  assert.equal(await addressWith('--set=injection.enabled=false'), undefined);
});

test('the alerts are those of deploy/monitoring, without the disabled ones', () => {
  const { spec, metadata } = theOnly('PrometheusRule', objectsOf('monitoring'));
  const unwanted = ['KubernetesVaultPodsRefused', 'KubernetesVaultWatchBroken'];
  const { groups } = parse(readFileSync(monitoringFile('alerts.yaml'), 'utf8'));
  for (const group of groups) {
    group.rules = group.rules.filter(({ alert }: KubeObject) => !unwanted.includes(alert));
  }
  assert.deepEqual(spec, { groups });
  assert.deepEqual([metadata.namespace, metadata.labels.release], ['monitoring', 'prometheus']);
});

test('the dashboard is that of deploy/monitoring, for the sidecar of Grafana', () => {
  const objects = objectsOf('monitoring');
  const { data, metadata } = objects.find((object) => object.metadata.labels.sidecar === 'vault');
  const given = JSON.parse(readFileSync(monitoringFile('dashboard.json'), 'utf8'));
  assert.deepEqual(JSON.parse(data['kubernetes-vault.json']), given);
  const { namespace, annotations, labels } = metadata;
  assert.deepEqual([namespace, annotations], ['grafana', { grafana_folder: 'Security' }]);
  assert.ok(!('grafana_dashboard' in labels));
});

test('metrics.clusterLabel renames the label throughout the alerts and the dashboard', async () => {
  const objects = await renderedObjects('monitoring', '--set', 'metrics.clusterLabel=k8s_site');
  const text = JSON.stringify(objects);
  assert.doesNotMatch(text, /[(.{]cluster[,)} ]/);
  assert.match(text, /sum by \(k8s_site\) \(kubernetesvault_election_acting/);
  assert.match(text, /\(cluster\.keyFile\)/);
});

test('pods run only on the Linux nodes that the values select', async () => {
  const chosen = await renderedObjects('token', '--set', 'nodeSelector.pool=system');
  for (const pod of [theOnly('Deployment', chosen).spec.template, theOnly('Pod', chosen)]) {
    assert.deepEqual(pod.spec.nodeSelector, { 'kubernetes.io/os': 'linux', pool: 'system' });
  }
});

test('clusters that do not know newer fields do not get them', async () => {
  const newer = /matchLabelKeys|unhealthyPodEvictionPolicy/g;
  const old = await renderedText('token', '--kube-version', '1.21.0');
  assert.deepEqual(old.match(newer), null);
  assert.equal((await renderedText('token')).match(newer)?.length, 4);
});

test('each value has another value than its default in some test', () => {
  const files = [...VALUES_FILES.values()].map((file) => parse(readFileSync(file, 'utf8')));
  const values = describedValues(readFileSync(`${CHART}/values.yaml`, 'utf8'));
  const leaves = values.filter(({ path, fallback }) => !isGroup(fallback) && !isWithinAType(path));
  const idle = leaves.filter(
    ({ path, fallback }) =>
      !files.some(
        (values) => has(values, path) && !isDeepStrictEqual(valueIn(values, path), fallback),
      ),
  );
  assert.deepEqual(
    idle.map(({ path }) => path.join('.')),
    [],
  );
});

function isGroup(fallback: unknown): boolean {
  return typeof fallback === 'object' && fallback !== null && Object.keys(fallback).length > 0;
}

test("a digest keeps the tag beside it, and never gets the chart's own version", async () => {
  const digest = `sha256:${'0'.repeat(64)}`;
  const pinned = (...args: string[]) =>
    renderedText('injection', `--set=initImage.digest=${digest}`, ...args);
  assert.match(await pinned('--set=initImage.tag='), new RegExp(`-init@${digest}`));
  assert.match(await pinned('--set=initImage.tag=1.2.3'), new RegExp(`-init:1.2.3@${digest}`));
});

test("the reverse port is a port of the controllers' Service, for Istio, only while it is on", async () => {
  const portIn = (objects: KubeObject[]) =>
    theOnly('Service', objects).spec.ports.find(({ name }: KubeObject) => name === 'tcp-reverse');
  assert.equal(portIn(objectsOf('logins')).port, 28_201);
  const off = await renderedObjects('logins', '--set=namespaceRoles.reversePort=0');
  assert.deepEqual([off, objectsOf('token')].map(portIn), [undefined, undefined]);
});
