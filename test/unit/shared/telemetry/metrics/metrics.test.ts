import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createMetrics } from '../../../../../src/shared/telemetry/metrics/metrics.ts';
import { readSamples, sampleOf } from '../../../../support/telemetry/read-metrics.ts';

const USAGE = { residentBytes: () => 1, cpuSeconds: () => 1, openFiles: () => 1, startedAt: 1 };
const newMetrics = (usage = USAGE) => createMetrics({ version: '1', runtime: 'v24' }, usage);

function linesAbout(name: string, page: string): string[] {
  return page.split('\n').filter((line) => line.includes(name));
}

test('label values are escaped, and their order does not make a new series', async () => {
  const { cluster, expose } = newMetrics();
  cluster.dropped.inc({ protocol: '"\\\n', reason: '' });
  cluster.dropped.inc({ reason: '', protocol: '"\\\n' }, 2);
  const [help = '', ...lines] = linesAbout('cluster_dropped_total', await expose());
  assert.match(help, /^# HELP kubernetesvault_cluster_dropped_total Dropped gossip/);
  assert.deepEqual(lines, [
    '# TYPE kubernetesvault_cluster_dropped_total counter',
    String.raw`kubernetesvault_cluster_dropped_total{protocol="\"\\\n",reason=""} 3`,
  ]);
});

test('a bucket counts all values up to and including its bound', async () => {
  const { delivery, expose } = newMetrics();
  const step = 'seen';
  for (const seconds of [1, 1.5, 900]) delivery.steps.observe({ step }, seconds);
  const page = await expose();
  const of = (suffix: string, labels = {}) =>
    sampleOf(page, `delivery_step_duration_seconds_${suffix}`, { step, ...labels });
  assert.deepEqual(
    ['0.5', '1', '2.5', '300', '+Inf'].map((le) => of('bucket', { le })),
    [0, 1, 2, 2, 3],
  );
  assert.deepEqual({ sum: of('sum'), count: of('count') }, { sum: 902.5, count: 3 });
});

test('a metric without labels starts at 0, unless 0 would be a wrong value', async () => {
  const page = await newMetrics().expose();
  assert.equal(sampleOf(page, 'missing_init_containers_total'), 0);
  assert.equal(sampleOf(page, 'election_acting'), 0);
  assert.equal(sampleOf(page, 'delivery_duration_seconds_count'), 0);
  assert.equal(sampleOf(page, 'vault_up'), undefined);
});

test("each scrape reads the process's usage again", async () => {
  let reading = 0;
  const read = () => reading;
  const usage = { residentBytes: read, cpuSeconds: read, openFiles: read, startedAt: 7 };
  const { expose } = newMetrics(usage);
  for (reading of [2, 3]) {
    const samples = readSamples(await expose()).filter(({ name }) => name.startsWith('process_'));
    assert.deepEqual(Object.fromEntries(samples.map(({ name, value }) => [name, value])), {
      process_cpu_seconds_total: reading,
      process_resident_memory_bytes: reading,
      process_open_fds: reading,
      process_start_time_seconds: 7,
    });
  }
});
