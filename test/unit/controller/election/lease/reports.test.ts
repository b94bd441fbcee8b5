import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LeaseCore } from '../../../../../src/controller/election/lease/core.ts';
import {
  DEFAULT_TIMES,
  type LeaseInput,
} from '../../../../../src/controller/election/lease/messages.ts';

/** Returns the reports of each step, which the scripts of the rules leave out. */
function lease() {
  const core = new LeaseCore({ ...DEFAULT_TIMES, identity: 'us', peer: 'us:1' });
  return (now: number, input: LeaseInput) =>
    core
      .step(input, now, 0)
      .flatMap((action) => (action.kind === 'report' ? [action.report] : []))
      .filter(({ kind }) => kind === 'holder' || kind === 'renewed');
}

function heldBy(holder: string | undefined, version: string) {
  const rest = { transitions: 0, peer: undefined, isTakenByProbe: false, claim: undefined };
  return { uid: 'u', version, holder, ...rest };
}

function seen(holder: string | undefined, version: string): LeaseInput {
  return { kind: 'seen', sight: { version, lease: heldBy(holder, version) } };
}

test('S46 each new holder of the Lease is reported once', () => {
  const step = lease();
  assert.deepEqual(step(0, seen('b', '1')), [{ kind: 'holder', holder: 'b', isUs: false }]);
  assert.deepEqual(step(10, seen('b', '2')), []);
  assert.deepEqual(step(20, seen('c', '3')), [{ kind: 'holder', holder: 'c', isUs: false }]);
});

test('S43 each write of the leader is reported with its duration', () => {
  const step = lease();
  step(0, { kind: 'campaign', claim: undefined });
  step(0, seen(undefined, '1'));
  assert.deepEqual(step(30, { kind: 'written', request: 1, lease: heldBy('us', '2') }), [
    { kind: 'renewed', ms: 30 },
    { kind: 'holder', holder: 'us', isUs: true },
  ]);
});
