import assert from 'node:assert/strict';
import { dirname } from 'node:path';
import { test } from 'node:test';
import { sources } from '../support/docs/source-text.ts';

test('each folder of src has a README', () => {
  const folders = new Set([...sources('src/**/*.{ts,tsx}').keys()].map(dirname));
  const readmes = sources('src/**/README.md');
  assert.ok(folders.size > 10);
  const lacking = [...folders].filter((folder) => !readmes.has(`${folder}/README.md`));
  assert.deepEqual(lacking, []);
});
