import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HeadStart, MAX_HEAD_START_MS } from '../../../../src/cli/common/caller/head-start.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

const REQUEST = { name: 'list', method: 'GET', path: 'sys/internal/ui/mounts' } as const;

function sendEarly(send: (signal: AbortSignal | undefined) => Promise<string>, close = () => {}) {
  const clock = virtualClock();
  const headStart = new HeadStart(clock);
  const held = headStart.holding({ send: (_, options) => send(options?.signal), close });
  return { clock, headStart, answer: held.send(REQUEST) };
}

for (const [workMs, expected] of [
  [MAX_HEAD_START_MS, 'answer 1'],
  [MAX_HEAD_START_MS + 1, 'answer 2'],
] as const) {
  test(`after ${workMs} ms of work, the command gets ${expected}`, async () => {
    let sent = 0;
    const { clock, headStart, answer } = sendEarly(async () => `answer ${++sent}`);
    clock.advance(workMs);
    headStart.release();
    assert.equal(await answer, expected);
  });
}

test('a command that ends without Vault ends the request and its connection, and gets no failure', async () => {
  const events: string[] = [];
  const send = async (signal: AbortSignal | undefined) => {
    signal?.addEventListener('abort', () => events.push('aborted'));
    throw new Error('unreachable');
  };
  const { clock, headStart, answer } = sendEarly(send, () => events.push('closed'));
  answer.catch(() => events.push('failed'));
  headStart[Symbol.dispose]();
  await clock.advanceAsync(1);
  assert.deepEqual(events.toSorted(), ['aborted', 'closed']);
});
