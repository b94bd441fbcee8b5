/** A controller on its own notices that its watch of pods is behind. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkWatch } from '../../../../src/controller/election/fitness/watch-check.ts';
import { WatchProgress } from '../../../../src/controller/election/fitness/watch-progress.ts';
import { followPods, podScope } from '../../../../src/shared/kube/follow-pods.ts';
import { podVersions } from '../../../../src/shared/kube/pod-versions.ts';
import { KINDS } from '../../../embedded/api-server/kinds.ts';
import { DROP, HANG, inMemoryKube, refusal } from '../../../support/kube/in-memory-kube.ts';
import { aPod } from '../../../support/kube/pods.ts';

const WATCH = /watch=true/;
const READ = /limit=1$/;

async function watching() {
  const kube = inMemoryKube();
  const { clock, server, client } = kube;
  const startPod = (name: string) => {
    const pod = aPod({ name, uid: name }).annotated('web').pending().build();
    server.put(KINDS.pods, { ...pod, spec: { ...pod.spec, nodeName: 'node-1' } });
  };
  startPod('old');
  const progress = new WatchProgress(clock);
  const seen = { pods: new Set<string>(), reconnects: 0, failures: 0 };
  const follower = followPods({
    ...kube,
    sink: (event) => event.kind === 'pod' && seen.pods.add(event.facts.uid),
    onPosition: (version, isChange) => progress.advanced(version, isChange),
    report(report) {
      progress.take(report);
      if (report.kind === 'failing') seen.failures += 1;
    },
  });
  checkWatch({
    ...kube,
    pods: podVersions(client, podScope({ kind: 'one', name: 'default' }), undefined),
    progress,
    reconnect() {
      seen.reconnects += 1;
      follower.reconnect();
    },
    catchUp: async () => 0,
    onCatchUpFailed: () => {},
  });
  /** Any object raises the version of a list, even one that is not watched. */
  const pass = async (seconds: number) => {
    for (let second = 0; second < seconds; second += 1) {
      kube.putPod(aPod({ namespace: 'other', name: 'other' }));
      await kube.advanceMs(1_000);
    }
  };
  /** The next watches are accepted by a server that sends nothing. */
  const stall = async (times: number) => {
    kube.faults.order({ url: WATCH, fault: HANG, times });
    server.endWatches('closed');
    await pass(1);
  };
  await pass(10);
  return { ...kube, progress, seen, startPod, pass, stall };
}

test('a quiet cluster causes no reconnection, and at most six small lists a minute', async () => {
  const { seen, requests, pass } = await watching();
  await pass(600);
  assert.equal(seen.reconnects, 0);
  assert.ok(requests.filter(({ name }) => name === 'list pod versions').length <= 60);
});

test('a busy cluster is not searched for starting pods', async () => {
  const { seen, requests, pass, startPod } = await watching();
  for (let count = 0; count < 20; count += 1) {
    startPod(`pod-${count}`);
    await pass(10);
  }
  assert.equal(seen.reconnects, 0);
  assert.ok(!requests.some(({ query }) => query?.['fieldSelector']?.includes('nodeName')));
});

test('a watch that misses a starting pod is reopened, and the controller stays ready', async () => {
  const { progress, seen, startPod, pass, stall } = await watching();
  await stall(1);
  startPod('new');
  await pass(46);
  assert.deepEqual(seen, { pods: new Set(['old', 'new']), reconnects: 1, failures: 0 });
  assert.equal(progress.unfitness(), undefined);
});

test('while reconnecting does not help, the controller is unfit, and tries less and less often', async () => {
  const { progress, seen, faults, startPod, pass, stall } = await watching();
  await stall(Infinity);
  startPod('new');
  await pass(300);
  assert.equal(progress.unfitness()?.detail, 'its watch of pods stands still');
  assert.ok(seen.reconnects >= 5 && seen.reconnects <= 10, `${seen.reconnects} reconnections`);
  faults.clear();
  await pass(66);
  assert.equal(progress.unfitness(), undefined);
});

test('an API server that keeps the watch open but lists no pods makes the controller unfit', async () => {
  const { progress, seen, faults, pass } = await watching();
  const repair = faults.order({ url: READ, fault: { kind: 'delay', ms: 45_000 } });
  await pass(46);
  assert.match(progress.unfitness()?.detail ?? '', /doesn't list pods/);
  assert.ok(seen.reconnects > 0);
  repair();
  await pass(15);
  assert.equal(progress.unfitness(), undefined);
});

test('a restart of the API server, a rate limit and a failing search are no reason to reconnect', async () => {
  const { seen, faults, server, pass } = await watching();
  await pass(9);
  for (const [order, seconds] of [
    [{ fault: DROP }, 18],
    [{ url: READ, fault: refusal(429) }, 120],
    [{ url: /nodeName/, fault: HANG }, 120],
  ] as const) {
    const repair = faults.order(order);
    server.endWatches('broken');
    await pass(seconds);
    repair();
    await pass(10);
  }
  assert.equal(seen.reconnects, 0);
});

test('a change from before a restore of etcd is not awaited for ever', async () => {
  const { progress, pass } = await watching();
  progress.expect('1000000');
  await pass(25);
  assert.equal(progress.unfitness(), undefined);
});

test('a watch that moves may lag for 30 s, and is then behind until a change arrives in time', () => {
  const { clock } = inMemoryKube();
  const progress = new WatchProgress(clock);
  let second = 100;
  /** Pods change once a second. Returns for how many seconds the controller was unfit. */
  const lagging = (lagSeconds: number, seconds: number) =>
    Array.from({ length: seconds }, () => {
      progress.advanced(String(second - lagSeconds), true);
      progress.expect(String(second));
      const unfitness = progress.unfitness();
      second += 1;
      clock.advance(1_000);
      return unfitness;
    }).filter(Boolean).length;
  assert.equal(lagging(25, 200), 0);
  lagging(45, 80);
  assert.equal(lagging(45, 200), 200);
  assert.equal(lagging(0, 10), 0);
});

test('bookmarks that repeat a version are no progress', () => {
  const { clock } = inMemoryKube();
  const progress = new WatchProgress(clock);
  progress.advanced('1', false);
  progress.expect('2');
  clock.advance(5_000);
  progress.advanced('1', false);
  assert.equal(progress.unfitness()?.reason, 'watch');
});
