import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hasNeverBeenReady } from '../../../../../src/cli/common/configure/installation.ts';

const metadata = { creationTimestamp: '2026-01-01T00:00:00Z' };

function available(status: string, since: string, readyReplicas = 0) {
  const conditions = [{ type: 'Available', status, lastTransitionTime: `2026-01-01T${since}Z` }];
  return { metadata, status: { conditions, readyReplicas } };
}

test('only controllers that have been unavailable since their creation have never been ready', () => {
  assert.equal(hasNeverBeenReady(available('False', '00:00:01')), true);
  assert.equal(hasNeverBeenReady(available('False', '00:01:00')), false, 'they are down');
  assert.equal(hasNeverBeenReady(available('False', '00:00:01', 1)), false, 'one is ready');
  assert.equal(hasNeverBeenReady(available('True', '00:00:01')), false);
  assert.equal(hasNeverBeenReady({ metadata }), false, 'nothing is known');
});
