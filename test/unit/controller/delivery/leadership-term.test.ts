import assert from 'node:assert/strict';
import { test } from 'node:test';
import { leading, minted, Rig, WEB } from '../../../support/delivery/rig.ts';

const SECOND = WEB.named('web-2').at('10.0.0.2');

const ENDS: readonly [how: string, end: (term: Rig['term']) => void][] = [
  ['S43 a term that has ended', (term) => term.abort.abort()],
  [
    'S44 a term that ran out while the process was paused',
    (term) => Object.assign(term, { isOver: true }),
  ],
];

for (const [how, end] of ENDS) {
  test(`${how} starts nothing, whether Vault or the watch is heard first`, async () => {
    for (const first of [[], [SECOND.asking('db')]]) {
      const rig = await leading([WEB]);
      end(rig.term);
      await rig.sees(...first);
      await rig.mints(WEB);
      await rig.advance(60_000);
      assert.deepEqual(
        [rig.underway(), rig.asked('push'), rig.destroyed()],
        [[], [], ['accessor-1']],
      );
    }
  });

  test(`${how} sends no push that connects afterwards, and its token is destroyed`, async () => {
    const rig = await minted();
    const push = rig.first('push');
    end(rig.term);
    push.connect();
    await rig.advance();
    assert.deepEqual(
      [rig.sent.size, rig.destroyed(), rig.reports('waiting')],
      [0, ['accessor-1'], []],
    );
    await rig.leads();
    await rig.exchanges(WEB);
  });

  test(`${how} is ignored if it begins only then`, async () => {
    const [rig, term] = [new Rig(), { abort: new AbortController(), isOver: false }];
    end(term);
    await rig.leads(term);
    await rig.sees(WEB);
    assert.deepEqual(rig.underway(), []);
  });

  test(`${how} does not affect the next one, which has discarded its unsent tokens`, async () => {
    const rig = await minted();
    const { term } = rig;
    await rig.leads();
    end(term);
    await rig.exchanges(WEB);
    assert.deepEqual([rig.sent.size, rig.destroyed()], [1, ['accessor-1']]);
  });
}

test('S41 with nothing in flight a controller stops at once, and ignores a later term', async () => {
  const rig = await leading();
  await rig.stops();
  await rig.leads();
  await rig.sees(WEB);
  assert.deepEqual([rig.isStopped, rig.underway()], [true, []]);
});

test('S41 a push that is still connecting is finished first, although the term ends', async () => {
  const rig = await minted();
  await rig.stops();
  assert.equal(rig.isStopped, false);
  await rig.answers(WEB, 'exchanged');
  await rig.sees(WEB.ended(0));
  assert.deepEqual([rig.isStopped, rig.reports('delivered').length], [true, 1]);
});

const MOMENTS = ['during the mint', 'while it connects', 'between two connections'];
for (const [moment, when] of MOMENTS.entries()) {
  test(`S41 a controller that is stopped ${when} destroys the unsent token first`, async () => {
    const rig = moment === 0 ? await leading([WEB]) : await minted();
    if (moment === 2) await rig.refuses(WEB);
    await rig.stops();
    if (moment === 0) await rig.mints(WEB);
    if (moment === 1) await rig.refuses(WEB);
    assert.deepEqual([rig.isStopped, rig.destroyed()], [false, ['accessor-1']]);
    await rig.ends('destroy', undefined);
    assert.deepEqual([rig.isStopped, rig.underway()], [true, []]);
  });
}

test('S41 pushes that take too long are aborted, and no timer is left', async () => {
  const rig = await minted();
  await rig.sees(SECOND);
  await rig.mints(SECOND);
  await rig.connects(SECOND);
  await rig.stops();
  await rig.advance(4_999);
  assert.deepEqual([rig.isStopped, rig.underway()], [false, ['push', 'push']]);
  await rig.advance(1);
  assert.deepEqual([rig.isStopped, rig.underway(), rig.destroyed()], [true, [], ['accessor-1']]);
  assert.equal(rig.clock.nextWake(), undefined);
});

test('S44 a process that is paused during its hand-over sends nothing after the time limit', async () => {
  const rig = await minted();
  await rig.stops();
  rig.clock.advance(5_001);
  await rig.connects(WEB);
  assert.deepEqual([rig.sent.size, rig.destroyed()], [0, ['accessor-1']]);
});
