import assert from 'node:assert/strict';
import { test } from 'node:test';
import { replayFilter } from '../../../../../../src/controller/raft/gossip/wire/keyring.ts';

test('a nonce is remembered until the given number of others has come', () => {
  const replays = replayFilter(2);
  const ask = (bytes: readonly number[]) =>
    bytes.map((byte) => {
      const nonce = Uint8Array.of(byte, 0xff);
      const isReplay = replays.has(nonce);
      replays.add(nonce);
      return isReplay;
    });
  assert.deepEqual(ask([1, 1, 2, 1, 2]), [false, true, false, true, true]);
  assert.deepEqual(ask([3, 2, 3, 1]), [false, true, true, false]);
});
