import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  counter,
  exposition,
  histogram,
} from '../../../../../src/shared/telemetry/metrics/metric-kit.ts';

test('label values are escaped, and their order does not make a new series', () => {
  const metric = counter('a_total', 'Help', ['x', 'y']);
  metric.inc({ x: '"\\\n', y: '' });
  metric.inc({ y: '', x: '"\\\n' }, 2);
  assert.deepEqual(exposition(metric).split('\n'), [
    '# HELP kubernetesvault_a_total Help',
    '# TYPE kubernetesvault_a_total counter',
    String.raw`kubernetesvault_a_total{x="\"\\\n",y=""} 3`,
    '',
  ]);
});

test('a bucket counts all values up to and including its bound', () => {
  const metric = histogram('a', 'Help', [1, 2], ['x']);
  for (const value of [1, 1.5, 9]) metric.observe({ x: 'y' }, value);
  assert.deepEqual(metric.samples(), [
    ['kubernetesvault_a_bucket{le="1",x="y"}', 1],
    ['kubernetesvault_a_bucket{le="2",x="y"}', 2],
    ['kubernetesvault_a_bucket{le="+Inf",x="y"}', 3],
    ['kubernetesvault_a_sum{x="y"}', 11.5],
    ['kubernetesvault_a_count{x="y"}', 3],
  ]);
});
