import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeView, encodeView } from '../../../../../src/controller/raft/members/members-view.ts';
import { aMember, aView, NEW_MEMBER } from '../../../../support/raft/members.ts';

const VIEWS = [
  aView(),
  aView(aMember({ role: 'leader', acts: true, isUs: true }), NEW_MEMBER),
  { cluster: undefined, epoch: undefined, term: 0, members: [NEW_MEMBER] },
];

for (const view of VIEWS) {
  test(`a view of ${view.members.length} members is decoded without a change`, () => {
    assert.deepEqual(decodeView(encodeView(view)), view);
  });
}

test('the JSON always has every key', () => {
  for (const member of [aMember(), NEW_MEMBER]) {
    const { members, ...cluster } = JSON.parse(encodeView(aView(member), 2));
    assert.deepEqual(Object.keys(cluster), ['cluster', 'epoch', 'term']);
    assert.deepEqual(Object.keys(members[0]), Object.keys(aMember()));
  }
});

const LINE = encodeView(aView(aMember()));
const OTHERS = [
  '',
  'HTTP/1.1 400 Bad Request',
  '[]',
  '{}',
  LINE.slice(0, -3),
  LINE.replace('"term":7', '"term":"7"'),
  LINE.replace('"alive"', '"well"'),
  LINE.replace('"voter"', '"king"'),
  LINE.replace('"node":', '"name":'),
  LINE.replace(/\[.*\]/, 'null'),
];

for (const [index, text] of OTHERS.entries()) {
  test(`an invalid view is refused (${index})`, () => {
    assert.notEqual(text, LINE);
    assert.equal(decodeView(text), undefined);
  });
}
