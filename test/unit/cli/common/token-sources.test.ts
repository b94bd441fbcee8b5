import assert from 'node:assert/strict';
import { test } from 'node:test';
import { tokenIn } from '../../../../src/cli/common/caller/token-sources.ts';
import { decodeText } from '../../../../src/shared/base/user-text.ts';

test('a token in UTF-16 without a byte-order mark is rejected for its encoding', () => {
  assert.equal(
    tokenIn(decodeText(Buffer.from('hvs.x', 'utf16le'))),
    'is not UTF-8: save it as UTF-8',
  );
});
