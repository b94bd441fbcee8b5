/** A proxy accepts watches, but holds back their events, while lists work. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkWatch } from '../../../../src/controller/election/fitness/watch-check.ts';
import { WatchProgress } from '../../../../src/controller/election/fitness/watch-progress.ts';
import { followPods, podScope } from '../../../../src/shared/kube/follow-pods.ts';
import { podVersions } from '../../../../src/shared/kube/pod-versions.ts';
import { KINDS } from '../../../embedded/api-server/kinds.ts';
import { answer, HANG, inMemoryKube, refusal } from '../../../support/kube/in-memory-kube.ts';
import { aPod, type PodBuilder } from '../../../support/kube/pods.ts';

const WATCH = /watch=true/;
const STARTING_PODS = /podIP/;

const starting = (name: string, uid = name) =>
  aPod({ name, uid }).annotated('web').withIp('10.0.0.1').withInitRunning();

/** Follows these pods. From then on, the proxy buffers every watch. */
async function buffered(...existing: PodBuilder[]) {
  const kube = inMemoryKube();
  const { clock, server, client, faults, requests, putPod: put } = kube;
  const remove = (name: string) =>
    server.delete({ kind: KINDS.pods, namespace: 'default', name }, { gracePeriodSeconds: 0 });
  for (const pod of existing) put(pod);
  const { promise: released, resolve: release } = Promise.withResolvers<void>();
  faults.order({ url: WATCH, fault: { kind: 'buffer', released } });

  const progress = new WatchProgress(clock);
  /** The states of each pod as they were reported, without repetitions. */
  const states: Record<string, string[]> = {};
  const failures: string[] = [];
  const note = (uid: string, state: string) => {
    states[uid] ??= [];
    if (states[uid].at(-1) !== state) states[uid].push(state);
  };
  const follower = followPods({
    ...kube,
    sink(event) {
      if (event.kind === 'pod') note(event.facts.uid, event.facts.phase);
      if (event.kind === 'gone') note(event.uid, 'gone');
    },
    onPosition: (version, isChange) => progress.advanced(version, isChange),
    report: (report) => progress.take(report),
  });
  checkWatch({
    ...kube,
    pods: podVersions(client, podScope({ kind: 'one', name: 'default' }), undefined),
    progress,
    reconnect: follower.reconnect,
    catchUp: follower.catchUp,
    onCatchUpFailed: ({ kind }) => failures.push(kind),
  });
  const pass = (seconds: number) => kube.advanceMs(seconds * 1_000);
  await pass(1);
  /** The lists of whole pods during that time. */
  const listsWithin = async (seconds: number) => {
    const before = requests.length;
    await pass(seconds);
    return requests.slice(before).filter(({ name }) => name === 'list pods');
  };
  return { ...kube, progress, states, failures, put, remove, release, pass, listsWithin };
}

/** The same, once the controller has noticed it because of the pod `first`. */
async function behind(...existing: PodBuilder[]) {
  const world = await buffered(...existing);
  world.put(starting('first'));
  await world.pass(45);
  return world;
}

test('starting pods are reported from lists, and the watch still counts as behind', async () => {
  const { states, progress, server, put, pass } = await behind();
  assert.deepEqual(states['first'], ['Pending']);
  put(starting('second'));
  await pass(5);
  assert.deepEqual(states['second'], ['Pending']);
  await pass(600);
  assert.equal(progress.unfitness()?.reason, 'watch');
  assert.equal(progress.hasReached(String(server.version())), false);
});

test('a pod that starts, fails, is deleted or is replaced is reported once, also after the release', async () => {
  const { states, progress, put, remove, release, pass } = await behind(starting('earlier'));
  for (const name of ['fails', 'deleted', 'replaced']) put(starting(name));
  await pass(5);
  put(starting('first').running());
  put(starting('fails').failed());
  for (const name of ['earlier', 'deleted', 'replaced']) remove(name);
  put(starting('replaced', 'replacement'));
  await pass(5);
  const expected = {
    earlier: ['Pending', 'gone'],
    first: ['Pending', 'Running'],
    fails: ['Pending', 'Failed'],
    deleted: ['Pending', 'gone'],
    replaced: ['Pending', 'gone'],
    replacement: ['Pending'],
  };
  assert.deepEqual(states, expected);
  release();
  await pass(1);
  assert.deepEqual(states, expected);
  assert.equal(progress.unfitness(), undefined);
});

test('a pod that came and went between two lists is never reported as starting', async () => {
  const { states, put, remove, release, pass } = await behind();
  put(starting('deleted'));
  remove('deleted');
  put(starting('started'));
  put(starting('started').running());
  put(aPod({ name: 'without-ip', uid: 'without-ip' }));
  await pass(5);
  release();
  await pass(1);
  assert.deepEqual(states, {
    first: ['Pending'],
    deleted: ['gone'],
    started: ['Running'],
    'without-ip': ['Pending'],
  });
});

test('a slow list does not undo what the released watch has reported meanwhile', async () => {
  const { states, faults, put, release, pass } = await behind();
  faults.order({ url: STARTING_PODS, fault: { kind: 'slow-answer', ms: 8_000 } });
  put(starting('second'));
  await pass(6);
  put(starting('second').running());
  release();
  await pass(10);
  assert.deepEqual(states['second'], ['Pending', 'Running']);
});

test('after the release, the lists end and the watch reports at once', async () => {
  const { states, put, release, pass, listsWithin } = await behind();
  release();
  await pass(1);
  put(starting('first').running());
  await pass(0);
  assert.deepEqual(states['first'], ['Pending', 'Running']);
  assert.deepEqual(await listsWithin(600), []);
});

test('a new list of all pods does not interrupt the alert while pods keep starting', async () => {
  const { progress, states, faults, requests, put, pass } = await behind();
  faults.clear();
  faults.order({ url: WATCH, fault: refusal(410), times: 1 });
  faults.order({ url: WATCH, fault: HANG });
  for (let second = 0; second < 180; second += 1) {
    if (second % 20 === 0) put(starting(`pod-${second}`));
    await pass(1);
    assert.equal(progress.unfitness()?.reason, 'watch', `after ${second} s`);
  }
  assert.equal(requests.filter(({ query }) => query?.['resourceVersionMatch']).length, 2);
  assert.deepEqual(states['pod-160'], ['Pending']);
});

test('in a quiet cluster, the alert ends soon after a new list of all pods', async () => {
  const { progress, faults, pass } = await behind();
  faults.clear();
  faults.order({ url: WATCH, fault: refusal(410), times: 1 });
  await pass(45);
  assert.equal(progress.unfitness(), undefined);
});

test('the lists skip running pods, and each pod that has started costs one lookup', async () => {
  const running = Array.from({ length: 600 }, (_, index) => starting(`old-${index}`).running());
  const { put, listsWithin } = await behind(...running);
  put(starting('first').running());
  const selectors = (await listsWithin(60)).map(({ query }) => query?.['fieldSelector']);
  const others = selectors.filter((selector) => !STARTING_PODS.test(selector ?? ''));
  assert.deepEqual([selectors.length, others], [12 + 1, ['metadata.name=first']]);
});

test('more starting pods than fit on a page are all reported, without any lookup', async () => {
  const { states, put, listsWithin } = await behind();
  for (let index = 0; index < 600; index += 1) put(starting(`pod-${index}`));
  assert.equal((await listsWithin(5)).length, 2);
  assert.equal(Object.keys(states).length, 601);
});

test('slow lists are repeated less often', async () => {
  const { faults, listsWithin } = await behind();
  faults.order({ url: STARTING_PODS, fault: { kind: 'delay', ms: 4_000 } });
  assert.equal((await listsWithin(100)).length, 5);
});

test('a failed lookup is reported, and repeated', async () => {
  const { states, failures, faults, put, pass } = await behind();
  faults.order({ url: /metadata\.name/, fault: refusal(429), times: 1 });
  put(starting('first').running());
  await pass(15);
  assert.deepEqual([failures, states['first']], [['throttled'], ['Pending', 'Running']]);
});

test('a watch that has missed over 10,000 pods is given up for a new list', async () => {
  const { states, faults, requests, pass } = await behind();
  const items = Array.from({ length: 10_001 }, (_, index) => ({
    metadata: { namespace: 'default', name: 'short-lived', uid: `uid-${index}` },
    status: { phase: 'Pending', podIP: '10.0.0.1' },
  }));
  const list = (resourceVersion: string, items: object[]) =>
    answer({ metadata: { resourceVersion }, items });
  faults.order({ url: STARTING_PODS, fault: list('1000', items), times: 1 });
  faults.order({ url: /podIP|metadata\.name/, fault: list('1001', []) });
  await pass(70);
  assert.deepEqual(states['uid-10000'], ['Pending', 'gone']);
  assert.equal(requests.filter(({ query }) => query?.['resourceVersionMatch']).length, 2);
});
