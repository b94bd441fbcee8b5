import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

const CHANGELOG = new URL('../../../CHANGELOG.md', import.meta.url);

test('the changelog has at most 3,000 words', () => {
  const words = readFileSync(CHANGELOG, 'utf8').trim().split(/\s+/).length;
  assert.ok(
    words <= 3_000,
    `it has ${words}: shorten earlier versions, but keep their upgrade steps`,
  );
});
