import assert from 'node:assert/strict';
import { test } from 'node:test';
import { listedMetrics } from '../../../../tools/docs/metrics.ts';
import { sharedInstallation } from '../../../support/installation/installation.ts';
import { shared } from '../../../support/installation/shared.ts';
import { promtool, startPrometheus } from '../../../support/real/prometheus.ts';
import { createTestCa } from '../../../support/real/test-ca.ts';
import {
  ALERTS_TESTS,
  dashboardExpressions,
  monitoringFile,
} from '../../../support/telemetry/monitoring-files.ts';
import { readSamples } from '../../../support/telemetry/read-metrics.ts';
import { scrape } from '../../../support/telemetry/scrape.ts';
import { until } from '../../../support/until.ts';

const servers = await createTestCa('metrics');
const clients = await createTestCa('clients');

const { certPem: cert, keyPem: key } = await clients.issue('prometheus', ['prometheus']);
const scraper = { ca: servers.caPem, cert, key, servername: 'kubernetes-vault' };

const home = await sharedInstallation();
await writeIdentity();
const [certFile, certKey] = [home.file('tls.crt'), home.file('tls.key')];
const tls = { certFile, certKey, caCert: home.write('clients.crt', clients.caPem) };
const authorization = { rules: [{ approles: ['*'], namespaces: ['shop'] }] };
await home.controller({ prometheus: { tls }, authorization });
const prometheus = await shared(startPrometheus(prometheusConfig()));

async function writeIdentity(): Promise<void> {
  const { certPem, keyPem } = await servers.issue('kubernetes-vault', ['kubernetes-vault']);
  home.write('tls.crt', certPem);
  home.write('tls.key', keyPem);
}

/** As in the guide, with another job that has no client certificate. */
function prometheusConfig(): object {
  const targets = [new URL(home.endpoints.secureMetrics).host];
  const common = { scheme: 'https', static_configs: [{ targets }] };
  const server = { ca_file: home.write('ca.crt', servers.caPem), server_name: 'kubernetes-vault' };
  const client = {
    cert_file: home.write('client.crt', cert),
    key_file: home.write('client.key', key),
  };
  return {
    global: { scrape_interval: '1s', evaluation_interval: '1s' },
    rule_files: [monitoringFile('alerts.yaml')],
    scrape_configs: [
      { job_name: 'kubernetes-vault', ...common, tls_config: { ...server, ...client } },
      { job_name: 'stranger', ...common, tls_config: server },
    ],
  };
}

async function numberOf(expr: string): Promise<number | undefined> {
  return (await prometheus.query(expr))[0]?.value;
}

test('promtool accepts the alerts, which fire when they should, and only then', async () => {
  await promtool('check', 'rules', monitoringFile('alerts.yaml'));
  await promtool('test', 'rules', ...ALERTS_TESTS);
});

test('S34 a real Prometheus can read the metrics over https only with its certificate', async () => {
  await until('it has scraped', () => numberOf('up{job="kubernetes-vault"} == 1'));
  await until('the stranger has tried', () =>
    prometheus.query('up{job="stranger"} == 0').then((found) => found.length === 1),
  );
  assert.equal(await numberOf('count by (version) (kubernetesvault_build_info)'), 1);
});

test('the metrics have the names, types and labels of the guide', async () => {
  await home.servedPod();
  const { text } = await scrape(home.endpoints.secureMetrics, scraper);
  const served = [...text.matchAll(/^# TYPE (\S+) (\S+)$/gm)].map(([, name, type]) => [name, type]);
  const listed = listedMetrics();
  assert.deepEqual(
    served,
    listed.map(({ name, type }) => [name, type]),
  );
  for (const { name, labels } of readSamples(text)) {
    const metric = listed.find((one) => name.replace(/_(bucket|sum|count)$/, '') === one.name);
    const known = listed.find((one) => one.name === name) ?? metric;
    const wanted = [...(known?.labels ?? []), ...(name.endsWith('_bucket') ? ['le'] : [])];
    assert.deepEqual(Object.keys(labels).toSorted(), wanted.toSorted(), name);
  }
});

test('S16 Prometheus shows a delivery with its time, its parts, and its role', async () => {
  await home.servedPod();
  const count = 'kubernetesvault_delivery_duration_seconds_count > 0';
  await until('it is counted', () => numberOf(count));
  const steps = await prometheus.query('kubernetesvault_delivery_step_duration_seconds_count > 0');
  assert.deepEqual(steps.map(({ labels }) => labels['step'] ?? '').toSorted(), [
    'confirmed',
    'exchanged',
    'minted',
    'pushed',
    'seen',
  ]);
  for (const name of ['vault_secret_id_requests_total', 'server_secret_pushes_total']) {
    assert.ok(Number(await numberOf(`kubernetesvault_${name}{approle="web"}`)) > 0, name);
  }
  await home.pod({ role: 'made-up' });
  const failures = 'kubernetesvault_vault_secret_id_requests_failures_total';
  const stuck = 'kubernetesvault_pods_stuck{reason=~"role-.*",fixed_by="app",app_namespace!=""}';
  await until('it counts for its team', () => numberOf(stuck));
  assert.equal(await numberOf(`${failures}{approle=""}`), 0);
  await until('it waits', () => numberOf('kubernetesvault_pods_waiting{reason=~"role-.*"} > 0'));
  assert.deepEqual(await prometheus.query('{approle="made-up"}'), []);
});

test('Prometheus accepts the query of every panel and alert', async () => {
  const panels = dashboardExpressions().filter(({ name }) => !name.startsWith('$'));
  for (const { expr } of panels) await prometheus.query(expr);
  const unhealthy = (await prometheus.rules()).filter(({ health }) => health !== 'ok');
  assert.deepEqual(unhealthy, []);
});

test('S33 replaced files are used for the next connection, while Prometheus continues to read', async () => {
  const url = home.endpoints.secureMetrics;
  const { serialNumber: old } = await scrape(url, scraper);
  await writeIdentity();
  await until('the new one is shown', async () => {
    const { serialNumber } = await scrape(url, scraper);
    return serialNumber !== old;
  });
  assert.equal(await numberOf('min_over_time(up{job="kubernetes-vault"}[1m])'), 1);
});
