import assert from 'node:assert/strict';
import { test } from 'node:test';
import { followClusterKeys } from '../../../../../src/controller/raft/election/cluster-keys-file.ts';
import { parseClusterKeys } from '../../../../../src/shared/base/cluster-keys.ts';
import { recordedLog } from '../../../../support/telemetry/recorded-log.ts';
import { virtualClock } from '../../../../support/virtual-clock.ts';

const OLD = Buffer.alloc(32, 1).toString('base64');
const NEW = Buffer.alloc(32, 2).toString('base64');
const OTHER_KEYS = 'info: loaded the new cluster keys';

/** Follows a file that had the old key when the configuration was read, and has `state.text` now. */
function following(text: string | Error = OLD) {
  const clock = virtualClock();
  const log = recordedLog(clock);
  const state = { text };
  const read = async (path: string) => {
    assert.equal(path, '/the/keys');
    if (state.text instanceof Error) throw state.text;
    return state.text;
  };
  const keyFile = { path: '/the/keys', keys: parseClusterKeys(OLD) };
  const file = followClusterKeys(keyFile, { read, clock, random: () => 0.5 }, log.logger);
  const keys = () => file.keys()?.map((key) => key.export().toString('base64'));
  const hold = async (other: string | Error) => {
    state.text = other;
    await clock.advanceAsync(3_000);
  };
  return { clock, log, file, keys, hold };
}

test('the keys of the configuration are used until the file is read again', async () => {
  const { keys, log, clock } = following();
  assert.deepEqual(keys(), [OLD]);
  await clock.advanceAsync(60_000);
  assert.deepEqual([keys(), log.lines], [[OLD], []]);
});

test('a rotation in the file adds the new key, moves it to the front, and removes the old one', async () => {
  const { keys, hold, log } = following();
  for (const held of [[OLD, NEW], [NEW, OLD], [NEW]]) {
    await hold(held.join('\n'));
    assert.deepEqual(keys(), held);
  }
  assert.deepEqual(log.lines, [OTHER_KEYS, OTHER_KEYS, OTHER_KEYS]);
});

test('keys that have changed since the configuration was read are used and logged', async () => {
  const { keys, clock, log } = following(NEW);
  await clock.advanceAsync(0);
  assert.deepEqual([keys(), log.lines], [[NEW], [OTHER_KEYS]]);
});

for (const [what, text, said] of [
  ['damaged', `${NEW}\nnonsense`, 'has an invalid key on line 2 (expected 32 bytes in base64)'],
  ['empty', '', 'holds no key'],
  ['gone', new Error('ENOENT'), 'ENOENT'],
] as const) {
  test(`a file that is ${what} does not change the keys, and is logged once`, async () => {
    const { keys, hold, log } = following();
    await hold(text);
    await hold(text);
    assert.deepEqual(keys(), [OLD]);
    assert.deepEqual(log.lines, [
      `error: cannot use the changed key file /the/keys, so the old keys stay in use: ${said}`,
    ]);
    await hold(OLD);
    assert.equal(log.lines.length, 1, 'the keys have not changed');
    await hold(NEW);
    assert.deepEqual([keys(), log.lines.slice(1)], [[NEW], [OTHER_KEYS]]);
  });
}

test('the log never contains a part of a key', async () => {
  const { hold, log } = following();
  await hold(`${NEW}\n${OLD.slice(1)}`);
  await hold(NEW);
  assert.equal(log.written.length, 2);
  for (const line of log.written) {
    assert.ok(!line.includes(OLD.slice(1, 20)) && !line.includes(NEW.slice(1, 20)), line);
  }
});

test('after the end the file is not read any more', async () => {
  const { keys, hold, file, clock } = following();
  file[Symbol.dispose]();
  await hold(NEW);
  assert.deepEqual([keys(), clock.nextWake()], [[OLD], undefined]);
});

test('without a configured file there are no keys', () => {
  const clock = virtualClock();
  const read = () => assert.fail('it was read');
  const file = followClusterKeys(
    undefined,
    { read, clock, random: () => 0.5 },
    recordedLog().logger,
  );
  assert.equal(file.keys(), undefined);
  file[Symbol.dispose]();
});
