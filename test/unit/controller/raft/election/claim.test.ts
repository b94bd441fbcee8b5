import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  claimText,
  parseClaim,
  supersedes,
} from '../../../../../src/controller/raft/election/claim.ts';

test('S40 a claim is read from the Lease as it was written', () => {
  const claim = { cluster: 'c', epoch: 2, term: 7 };
  assert.equal(claimText(claim), 'c/2/7');
  assert.deepEqual(parseClaim('c/2/7'), claim);
});

for (const tag of ['', 'c/2', '/2/7', 'c/-2/7', 'c/2/7.5', 'c/2/7 ', 'c/2/9999999999999999']) {
  test(`S40 an invalid text is no claim, and supersedes none: '${tag}'`, () => {
    assert.equal(parseClaim(tag), undefined);
    assert.deepEqual([supersedes(tag, 'c/2/1'), supersedes('c/2/9', tag)], [false, false]);
  });
}

for (const [holders, is] of [
  ['c/2/6', true],
  ['c/2/7', false],
  ['c/2/8', false],
  ['c/1/6', false],
  ['c/3/6', false],
  ['d/2/6', false],
] as const) {
  test(`S40 the leader of c/2/7 ${is ? 'supersedes' : 'waits for'} that of ${holders}`, () => {
    assert.equal(supersedes('c/2/7', holders), is);
  });
}
