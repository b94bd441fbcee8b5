import assert from 'node:assert/strict';
import { test } from 'node:test';
import { listedKvEngine } from '../../../../src/cli/common/caller/mount-list.ts';

const MOUNTS = {
  'teams/kv/': { type: 'kv', options: { version: '2' } },
  'old/': { type: 'kv', options: null },
  'public/': { type: 'kv', config: { listing_visibility: 'unauth' } },
  'database/': { type: 'database' },
};

test('the list stands in for a lookup only for a KV engine in which the token has a right', () => {
  const versionAt = (path: string) => listedKvEngine(MOUNTS, path)?.kvVersion;
  assert.deepEqual(['teams/kv/db', 'old/db'].map(versionAt), [2, 1]);
  for (const path of ['public/db', 'database/creds/web', 'teams/kv2/db', 'child/old/db'])
    assert.equal(listedKvEngine(MOUNTS, path), undefined, path);
});
