import assert from 'node:assert/strict';
import { test } from 'node:test';
import { format, inspect } from 'node:util';
import { logDeliveryReport } from '../../../../src/controller/delivery/reporters/log-reporter.ts';
import { createLog } from '../../../../src/shared/base/logger.ts';
import { Secret } from '../../../../src/shared/base/secret.ts';
import { forAnyHistory } from '../../../support/delivery/history.ts';
import { SECRET_MARK } from '../../../support/delivery/rig.ts';

test('S2 S6 S7 S9 S12 S15 no history breaks a rule, and every eligible pod is served once nothing fails', () =>
  forAnyHistory(1_000, async (history) => {
    assert.deepEqual(await history.recover(), []);
  }));

test('S3 S11 when all pods are gone, no state, no timer and no unused secret_id is left', () =>
  forAnyHistory(1_000, async (history) => {
    for (const pod of history.pods.values()) history.remove(pod);
    await history.endAllCalls();
    const { rig } = history;
    assert.deepEqual([rig.remembered(), history.leftOver()], [[], []]);
    assert.equal(rig.clock.nextWake(), undefined);
  }));

test('S41 a controller stops at any point, without a timer or an unsent token left', () =>
  forAnyHistory(400, async (history) => {
    const { rig } = history;
    await rig.stops();
    await history.endAllCalls();
    const unsent = history.leftOver().filter((token) => !rig.sent.has(token));
    assert.deepEqual([rig.isStopped, rig.clock.nextWake(), unsent], [true, undefined, []]);
  }));

test('S18 a secret prints as [secret], however it is printed', () => {
  const secret = new Secret(`${SECRET_MARK}-1`);
  const printed = [
    [secret, secret].join(' and '),
    String(secret),
    JSON.stringify({ secret }),
    inspect({ deep: { er: { secret } } }, { depth: 9, showHidden: true }),
    format('%s %o %O %j', secret, secret, secret, secret),
    Object.entries(secret).join(),
    JSON.stringify(structuredClone(Object.assign({}, secret))),
  ];
  for (const text of printed) assert.ok(!text.includes(SECRET_MARK), text);
  assert.equal(secret.reveal(), `${SECRET_MARK}-1`);
});

test('S18 no log line contains a secret, and each is one line of JSON with a message', async () => {
  const messages = new Set<string>();
  const write = (line: string) => {
    assert.ok(!line.includes(SECRET_MARK), line);
    assert.equal(line.indexOf('\n'), line.length - 1);
    const { msg } = JSON.parse(line) as { msg?: unknown };
    assert.ok(typeof msg === 'string' && msg.length > 5 && !msg.includes('undefined'), line);
    messages.add(msg.slice(0, 12));
  };
  await forAnyHistory(200, ({ rig }) => {
    const logger = createLog('debug', rig.clock, write);
    for (const report of rig.reported) logDeliveryReport(logger, report);
  });
  assert.ok(messages.size > 12, `only ${messages.size} kinds of messages were seen`);
});
