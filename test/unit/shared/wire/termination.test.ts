import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeFailure, InitError, parseFailure } from '../../../../src/shared/wire/termination.ts';

test('a long message keeps its reason within the last 4,096 bytes, which the kubelet reads', () => {
  for (const letter of ['a', 'é', '😀']) {
    const text = encodeFailure(new InitError('secret-denied', `first ${letter.repeat(5_000)}`));
    const kept = Buffer.from(text).subarray(-4_096).toString();
    assert.equal(kept, text);
    assert.equal(parseFailure(kept)?.reason, 'secret-denied');
    assert.match(kept, /^secret-denied: first .+the rest is in the container's log/);
  }
});

test('a message that just fits is not cut', () => {
  const message = 'a'.repeat(4_096 - 'secret-denied: '.length);
  assert.equal(encodeFailure(new InitError('secret-denied', message)), `secret-denied: ${message}`);
});
