import assert from 'node:assert/strict';
import { test } from 'node:test';
import { exposition, metricKit } from '../../../../../src/shared/telemetry/metrics/metric-kit.ts';

const kit = metricKit([]);

test('label values are escaped, and their order does not make a new series', () => {
  const counter = kit.counter('a_total', 'Help', ['x', 'y']);
  counter.inc({ x: '"\\\n', y: '' });
  counter.inc({ y: '', x: '"\\\n' }, 2);
  assert.deepEqual(exposition(counter).split('\n'), [
    '# HELP kubernetesvault_a_total Help',
    '# TYPE kubernetesvault_a_total counter',
    String.raw`kubernetesvault_a_total{x="\"\\\n",y=""} 3`,
    '',
  ]);
});

test('a bucket counts all values up to and including its bound', () => {
  const histogram = kit.histogram('a', 'Help', { buckets: [1, 2], labels: ['x'] });
  for (const value of [1, 1.5, 9]) histogram.observe({ x: 'y' }, value);
  assert.deepEqual(histogram.samples(), [
    ['kubernetesvault_a_bucket{le="1",x="y"}', 1],
    ['kubernetesvault_a_bucket{le="2",x="y"}', 2],
    ['kubernetesvault_a_bucket{le="+Inf",x="y"}', 3],
    ['kubernetesvault_a_sum{x="y"}', 11.5],
    ['kubernetesvault_a_count{x="y"}', 3],
  ]);
});
