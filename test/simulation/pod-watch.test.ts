import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pause } from '../../src/shared/base/clock.ts';
import { asKubeError } from '../../src/shared/kube/api/kube-error.ts';
import { followPods } from '../../src/shared/kube/follow-pods.ts';
import { createApiServer } from '../embedded/api-server/api-server.ts';
import { fewerIfBrief } from '../support/brief.ts';
import { seededRandom } from '../support/seeded-random.ts';
import { microtasksDone, virtualClock } from '../support/virtual-clock.ts';
import { podChurn } from './pod-churn.ts';
import { podKnowledge } from './pod-knowledge.ts';
import { anyClockError, startProcess } from './sim-process.ts';
import { unreliableApi, type Weather } from './unreliable-api.ts';

const SECOND = 1_000;
const MINUTE = 60 * SECOND;

/** A pod watch and an API server in memory, with a network that has faults. */
function world(seed: number) {
  const random = seededRandom(seed);
  const clock = virtualClock(0, microtasksDone);
  const server = createApiServer(clock, random);
  const weather: Weather = { faults: 0, away: false };
  const churn = podChurn(server, random);
  const knowledge = podKnowledge(churn.truth);
  const process = startProcess(clock, random, anyClockError(random));
  const api = unreliableApi({ server, process, random, weather });
  const deps = { pods: api.pods, pageLimit: 3, clock: process.clock, random };
  const start = () => followPods({ ...deps, sink: knowledge.take, report: () => {} });
  return { random, clock, server, weather, churn, knowledge, api, start };
}

type World = ReturnType<typeof world>;

/** Ten minutes of changes, with faults of the API server and the network. */
async function storm({ random, clock, server, weather, churn }: World): Promise<void> {
  const end = clock.now() + 10 * MINUTE;
  while (clock.now() < end) {
    await clock.advanceAsync(random() * 2 * SECOND);
    if (random() < 0.8) churn.change();
    const dice = random();
    if (dice < 0.01) server.expireHistory();
    else if (dice < 0.02) server.endWatches('closed');
    else if (dice < 0.03) server.endWatches('broken');
    else if (dice < 0.04) server.endWatches('expired');
    else if (dice < 0.05) weather.away = true;
    else if (dice < 0.1) weather.away = false;
    else if (dice < 0.12) weather.faults = random() * 0.6;
  }
}

function truthOf({ churn }: World): Map<string, number> {
  return new Map([...churn.truth].map(([uid, { write }]) => [uid, write]));
}

function mostInAMinute(times: readonly number[]): number {
  let [most, from] = [0, 0];
  for (const [to, time] of times.entries()) {
    while ((times[from] ?? time) < time - MINUTE) from++;
    most = Math.max(most, to - from + 1);
  }
  return most;
}

const SEEDS = Number(process.env['SEEDS'] ?? fewerIfBrief(40));

test(`S2 S7 during any series of faults, no change is missed, and no old state follows a newer one (${SEEDS} seeds)`, async () => {
  let [relists, finished] = [0, 0];
  for (let seed = 1; seed <= SEEDS; seed++) {
    const here = world(seed);
    for (let change = 0; change < 40; change++) here.churn.change();
    here.start();
    await storm(here);
    Object.assign(here.weather, { faults: 0, away: false });
    // A hung watch is noticed after 6.5 minutes at most. The second one causes a new list.
    await here.clock.advanceAsync(20 * MINUTE);
    assert.deepEqual(here.knowledge.pods, truthOf(here), `seed ${seed}`);

    for (let change = 0; change < 20; change++) here.churn.change();
    await here.clock.advanceAsync(SECOND);
    assert.deepEqual(here.knowledge.pods, truthOf(here), `seed ${seed}: the watch tells at once`);
    relists += here.knowledge.syncs.started - 1;
    finished += here.knowledge.syncs.finished;
    const most = mostInAMinute(here.api.requestTimes);
    assert.ok(most < 300, `seed ${seed}: ${most} requests in a minute`);
  }
  assert.ok(relists > SEEDS, `the storms caused ${relists} relists`);
  assert.ok(finished > SEEDS);
});

test(`with lists beside a buffered watch, no change is missed, and no old state follows a newer one (${SEEDS} seeds)`, async () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const here = world(seed);
    const { clock, random, weather } = here;
    weather.bufferMs = MINUTE;
    const follower = here.start();
    let isStormy = true;
    void (async () => {
      while (isStormy) {
        if (random() < 0.1) follower.reconnect();
        await follower.catchUp().catch(asKubeError);
        await pause(clock, random() * 10 * SECOND);
      }
    })();
    await storm(here);
    isStormy = false;
    Object.assign(weather, { faults: 0, away: false, bufferMs: undefined });
    await clock.advanceAsync(20 * MINUTE);
    assert.deepEqual(here.knowledge.pods, truthOf(here), `seed ${seed}`);
  }
});

test('S7 after the server was unavailable for a minute, the watch resumes within seconds and misses nothing', async () => {
  for (let seed = 1; seed <= 30; seed++) {
    const here = world(seed);
    here.start();
    await here.clock.advanceAsync(10 * SECOND);
    here.weather.away = true;
    here.server.endWatches('broken');
    const before = here.api.requestTimes.length;
    for (let second = 0; second < 60; second++) {
      here.churn.change();
      await here.clock.advanceAsync(SECOND);
    }
    assert.ok(here.api.requestTimes.length - before < 30, 'there are too many requests');
    here.weather.away = false;
    await here.clock.advanceAsync(6 * SECOND);
    assert.deepEqual(here.knowledge.pods, truthOf(here), `seed ${seed}`);
    assert.equal(here.knowledge.syncs.started, 1, 'no relist: the watch is resumed');
  }
});

test('S2 S3 without changes there is one watch every 90 to 120 s, and no other request', async () => {
  const here = world(1);
  for (let change = 0; change < 40; change++) here.churn.change();
  here.start();
  await here.clock.advanceAsync(MINUTE);
  const before = here.api.requestTimes.length;
  await here.clock.advanceAsync(600 * MINUTE);
  const requests = here.api.requestTimes.length - before;
  assert.ok(requests >= 300 && requests <= 400, `${requests} requests in ten hours`);
});
