import { test } from 'node:test';
import { keepWatching } from '../../../e2e/cluster/keep-watching.ts';
import { until } from '../../support/until.ts';

test('a watch that ends is started again, which counts as a change', async () => {
  let changes = 0;
  using _watch = keepWatching('true', [], () => {
    changes += 1;
  });
  await until('the watch has been restarted twice', () => changes >= 3);
});
