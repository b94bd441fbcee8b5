import assert from 'node:assert/strict';
import { test } from 'node:test';
import { leading, minted, REFUSED, type Rig, WEB } from '../../../support/delivery/rig.ts';

/** Refuses every connection for as long as the controller pushes. Returns the pauses in between (ms). */
async function refusedPauses(rig: Rig, most = Number.POSITIVE_INFINITY): Promise<number[]> {
  const pauses: number[] = [];
  while (rig.underway(WEB).includes('push') && pauses.length < most) {
    await rig.refuses(WEB);
    pauses.push((await rig.until('push', 'probe', 'mint')) ?? assert.fail('it never tries again'));
  }
  return pauses;
}

test('S13 a container that does not listen yet is retried after tens of ms, then after longer pauses', async () => {
  const rig = await minted({ ttlMs: 600_000 });
  const pauses = await refusedPauses(rig, 14);
  assert.deepEqual(pauses.slice(0, 4), [15, 30, 60, 120]);
  assert.deepEqual(pauses.slice(-2), [1_500, 1_500]);
  assert.deepEqual(
    pauses,
    pauses.toSorted((a, b) => a - b),
  );
});

test('S13 jitter keeps each pause between half and its full length', async () => {
  for (const [random, first, longest] of [
    [0, 10, 1_000],
    [0.999_999, 20, 2_000],
  ] as const) {
    const rig = await minted({ ttlMs: 600_000, random: () => random });
    const pauses = (await refusedPauses(rig, 14)).map(Math.round);
    assert.equal(pauses[0], first);
    assert.equal(pauses.at(-1), longest);
  }
});

test('S13 a container that does not listen is reported once, after about five seconds', async () => {
  const rig = await minted();
  await refusedPauses(rig, 8);
  assert.equal(rig.reports('waiting').length, 0);
  await refusedPauses(rig, 5);
  assert.deepEqual(
    rig.reports('waiting').map(({ symptom }) => symptom),
    [
      {
        reason: 'not-listening',
        address: '10.0.0.1:50000',
        detail: 'ECONNREFUSED',
        isRefused: true,
      },
    ],
  );
});

test('a port whose connections time out is reported after three of them, not after nine', async () => {
  const rig = await minted();
  const reported: number[] = [];
  for (let attempt = 0; attempt < 3; attempt += 1) {
    await rig.advance(3_000);
    await refusedPauses(rig, 1);
    reported.push(rig.reports('waiting').length);
  }
  assert.deepEqual(reported, [0, 0, 1]);
});

test('S11 the same token is pushed until shortly before it expires, and then destroyed', async () => {
  const rig = await leading([WEB]);
  const token = await rig.mints(WEB);
  const start = rig.now;
  await refusedPauses(rig);
  assert.ok(rig.asked('push').every((push) => push.token === token));
  assert.equal(rig.asked('mint').length, 1);
  assert.deepEqual(rig.destroyed(), [token.accessor]);
  assert.ok(rig.now - start >= 55_000 && rig.now - start <= 65_000, `${rig.now - start}`);
});

test('S11 after a token expired without a connection, a probe must connect before the next mint', async () => {
  const rig = await minted();
  await refusedPauses(rig);
  assert.deepEqual(rig.underway(WEB), ['probe']);
  for (let n = 0; n < 50; n += 1) {
    await rig.ends('probe', REFUSED);
    await rig.advance(10_000);
    assert.deepEqual(rig.underway(WEB), ['probe']);
  }
  await rig.ends('probe', { kind: 'listening' });
  assert.deepEqual(rig.underway(WEB), ['mint']);
  await rig.exchanges(WEB);
  await rig.sees(WEB.ended(0));
  assert.equal(rig.reports('delivered').length, 1);
});

test('S11 a token whose mint took most of its TTL is not pushed twice', async () => {
  const rig = await leading([WEB]);
  await rig.advance(9_000);
  await rig.mints(WEB, { ttlMs: 10_000, requestedAt: rig.now - 9_000 });
  await rig.refuses(WEB);
  await rig.advance(20);
  assert.deepEqual(rig.underway(WEB), ['probe']);
});

test('S11 a pod gets at most six mints a minute and thirty an hour, whatever happens', async () => {
  const rig = await leading();
  const mintedAt: number[] = [];
  let pod = WEB;
  await rig.sees(pod);
  const end = rig.now + 3 * 3_600_000;
  while (rig.now < end) {
    if (rig.underway(pod).includes('mint')) {
      mintedAt.push(rig.now);
      await rig.mints(pod);
      await rig.answers(pod, 'bad-push');
    }
    // A new start every 5 s, so that there is no backoff.
    pod = pod.restarted(1);
    await rig.sees(pod);
    await rig.advance(5_000);
  }
  for (const [index, time] of mintedAt.entries()) {
    assert.ok((mintedAt[index + 6] ?? end * 2) - time >= 60_000, 'more than 6 in a minute');
    assert.ok((mintedAt[index + 30] ?? end * 2) - time >= 3_600_000, 'more than 30 in an hour');
  }
  assert.equal(mintedAt.length, 90);
});

test('S11 a pod that reached its limit gets that reason, and is served later', async () => {
  const rig = await leading();
  let pod = WEB;
  for (let n = 0; n < 6; n += 1) {
    await rig.sees(pod);
    await rig.mints(pod);
    await rig.answers(pod, 'token-gone');
    pod = pod.restarted(1);
  }
  await rig.sees(pod);
  assert.equal(rig.reports('waiting').at(-1)?.symptom.reason, 'mint-limit');
  await rig.advance(59_999);
  assert.deepEqual(rig.underway(pod), []);
  await rig.advance(1);
  await rig.exchanges(pod);
});

test('S11 a token whose body was sent is never pushed again', async () => {
  const rig = await minted();
  await rig.resets(WEB);
  await rig.advance(2_000);
  assert.deepEqual([rig.asked('push').length, rig.underway()], [1, ['mint']]);
});
