import assert from 'node:assert/strict';
import { test } from 'node:test';
import { serverTime } from '../../../../../src/cli/common/configure/old-script.ts';

test("a plan's time is the API server's, however wrong the local clock is", () => {
  const at = (local: string) => serverTime('Sat, 09 Jan 2027 18:00:05 GMT', Date.parse(local));
  assert.equal(at('2027-01-09T18:00:05.250Z'), '2027-01-09T18:00:05.250Z');
  assert.equal(at('1999-01-01T00:00:00Z'), '2027-01-09T18:00:05.000Z');
  assert.equal(at('2099-01-01T00:00:00Z'), '2027-01-09T18:00:05.999Z');
  assert.equal(serverTime(undefined, 0), undefined);
});
