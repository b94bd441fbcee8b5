import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { elements, fields } from '../../../../src/shared/base/json.ts';
import type { KubeErrorKind } from '../../../../src/shared/kube/api/kube-error.ts';
import { collectionAt } from '../../../../src/shared/kube/collections.ts';
import { createPodsApi, podScope } from '../../../../src/shared/kube/follow-pods.ts';
import {
  type Collection,
  listPage,
  type WatchEvent,
  watchOnce,
} from '../../../../src/shared/kube/list-watch.ts';
import { decodePod, type PodFacts } from '../../../../src/shared/kube/pod-facts.ts';
import { inMemoryKube, refusal } from '../../../support/kube/in-memory-kube.ts';
import { aPod } from '../../../support/kube/pods.ts';
import { liveBytes } from '../../../support/live-bytes.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

const { signal } = new AbortController();
const SHOP = podScope({ kind: 'one', name: 'shop' });
const TEAMS = podScope({ kind: 'matching', regex: /^team-/iu });

/** The pods of a server whose answer arrives in these pieces. */
function arriving(...pieces: readonly Buffer[]): Collection<PodFacts> {
  async function* stream() {
    yield* pieces;
  }
  return createPodsApi({ stream }, TEAMS, undefined, decodePod);
}

async function list(pods: Collection<PodFacts>): Promise<PodFacts[]> {
  const all: PodFacts[] = [];
  await listPage(pods, {}, (facts) => all.push(facts), signal);
  return all;
}

async function watch(pods: Collection<PodFacts>, jitter = 0) {
  const events: string[] = [];
  const onEvent = ({ type, version, object }: WatchEvent<PodFacts>) =>
    events.push(`${type} ${version} ${object?.name ?? '-'}`);
  const timing = { clock: virtualClock(), random: () => jitter };
  const deps = { ...timing, version: '4', provenAfterMs: 1, onProven() {}, onEvent };
  return { events, ...(await watchOnce(pods, deps, signal)) };
}

const json = (value: unknown) => Buffer.from(JSON.stringify(value));
const line = (type: unknown, object: unknown) =>
  Buffer.from(`${JSON.stringify({ type, object })}\n`);
const page = (items: unknown) => json({ metadata: { resourceVersion: '7' }, items });

const POD = aPod({ name: 'ü€😀', namespace: 'team-a' }).annotated('web');
const FOREIGN = aPod({ namespace: 'other' }).atVersion(6).build();
const BOOKMARK = line('BOOKMARK', { metadata: { resourceVersion: '9' } });

test('S1 S2 S5 a watch reports its whole events, wherever its bytes are split or end', async () => {
  const stream = Buffer.concat([
    line('ADDED', POD.atVersion(5).build()),
    line('MODIFIED', FOREIGN),
    line('ADDED', { metadata: { resourceVersion: '8', name: 7 } }),
    BOOKMARK,
    line('DELETED', POD.atVersion(10).build()),
  ]);
  const all = ['ADDED 5 ü€😀', 'MODIFIED 6 -', 'ADDED 8 -', 'BOOKMARK 9 -', 'DELETED 10 ü€😀'];
  for (let cut = 1; cut <= stream.length; cut++) {
    const head = stream.subarray(0, cut);
    const split = await watch(arriving(head, stream.subarray(cut)));
    assert.deepEqual([split.events, split.error], [all, undefined]);
    const { events, error } = await watch(arriving(head));
    assert.deepEqual(events, all.slice(0, head.toString().split('\n').length - 1));
    assert.equal(error?.kind, head.at(-1) === 0x0a ? undefined : 'unreachable');
  }
});

test('a pod that breaks its type is named, and can be skipped so that the list and the watch go on', async () => {
  const odd = { ...POD.atVersion(5).build(), spec: { initContainers: [null] } };
  const next = POD.atVersion(6).build();
  const skipped: string[] = [];
  const skipping = (...pieces: Buffer[]) => ({
    ...arriving(...pieces),
    onUnreadable: (name: string) => void skipped.push(name),
  });
  await assert.rejects(list(arriving(page([odd, next]))), {
    kind: 'malformed',
    message: /team-.*\/ü/,
  });
  assert.equal((await list(skipping(page([odd, next])))).length, 1);
  const { events, error } = await watch(skipping(line('ADDED', odd), line('ADDED', next)));
  assert.deepEqual(skipped, Array(2).fill(`${odd.metadata['namespace']}/ü€😀`));
  assert.deepEqual([events, error], [['ADDED 5 -', 'ADDED 6 ü€😀'], undefined]);
});

const LAST_EVENTS: ReadonlyArray<[Buffer, KubeErrorKind]> = [
  [line('ERROR', { code: 410, message: 'too old resource version' }), 'gone'],
  [line('ERROR', { code: 504, message: 'Too large resource version' }), 'server'],
  [line('ERROR', { code: 429 }), 'throttled'],
  [line('ERROR', { code: 403 }), 'forbidden'],
  [line('ERROR', null), 'server'],
  [Buffer.from('{"type":\n'), 'malformed'],
  [Buffer.from('[]\n'), 'malformed'],
  [line('CHANGED', { metadata: { resourceVersion: '9' } }), 'malformed'],
  [line('ADDED', undefined), 'malformed'],
  [line('BOOKMARK', { metadata: { resourceVersion: 9 } }), 'malformed'],
];

for (const [last, kind] of LAST_EVENTS) {
  test(`S2 ${last.toString().trim()} ends a watch as ${kind}, after the events before it`, async () => {
    const { events, error } = await watch(arriving(Buffer.concat([BOOKMARK, last, BOOKMARK])));
    assert.deepEqual([events.length, error?.kind], [1, kind]);
  });
}

test('any bytes become events or a KubeError that does not repeat them', async () => {
  const marker = 'hvs.a-secret-in-a-body';
  await fc.assert(
    fc.asyncProperty(fc.uint8Array({ maxLength: 200 }), fc.jsonValue(), async (bytes, object) => {
      const junk = Buffer.concat([Buffer.from(bytes), Buffer.from(`${marker}\n`)]);
      const { error } = await watch(arriving(line('ADDED', object), junk));
      assert.equal(error?.message.includes(marker), false);
    }),
  );
});

test('a page can be split at any byte, and is an error if it ends there', async () => {
  const whole = page([POD.build(), POD.build()]);
  for (let cut = 0; cut < whole.length; cut++) {
    const head = whole.subarray(0, cut);
    await assert.rejects(list(arriving(head)), { kind: 'malformed' });
    assert.equal((await list(arriving(head, whole.subarray(cut)))).length, 2);
  }
});

test('an answer that is no list is malformed', async () => {
  const others = [7, [], { kind: 'Status' }, { metadata: { resourceVersion: 7 }, items: [] }];
  for (const body of [...others.map(json), page([1])]) {
    await assert.rejects(list(arriving(body)), { kind: 'malformed', retryable: true });
  }
});

test('S5 a list skips pods of other namespaces, and items that are not pods', async () => {
  for (const items of [[FOREIGN], null, [], [{}], [{ metadata: null }], [[]]]) {
    assert.deepEqual(await list({ ...arriving(page(items)), onUnreadable() {} }), []);
  }
});

for (const [scope, path, rule] of [
  [SHOP, '/api/v1/namespaces/shop/pods', /403 no .*a Role in namespace shop with .*list, watch/],
  [TEAMS, '/api/v1/pods', /403 no .*a ClusterRole with .*list, watch/],
] as const) {
  test(`S3 requests for ${path} have the selector and a timeout with jitter, and name missing rights`, async () => {
    const { client, faults, requests } = inMemoryKube();
    const pods = createPodsApi(client, scope, 'vault=yes', decodePod);
    faults.order({ fault: refusal(403) });
    await assert.rejects(list(pods), rule);
    for (const jitter of [0, 1]) assert.match(String((await watch(pods, jitter)).error), rule);
    assert.deepEqual(
      requests.map((one) => [
        one.path,
        one.query?.['labelSelector'],
        one.query?.['timeoutSeconds'],
      ]),
      [undefined, '90', '120'].map((timeout) => [path, 'vault=yes', timeout]),
    );
  });
}

test("a decoder does not get a tenant's list of 100,000 objects, but a command does", async () => {
  const pod = { ...POD.build(), terms: Array(100_000).fill({}) };
  const lengths: number[] = [];
  const decode: Collection<PodFacts>['decode'] = (json) =>
    void lengths.push(elements(fields(json)['terms']).length);
  const event = Buffer.from(`${JSON.stringify({ type: 'ADDED', object: pod })}\n`);
  await list({ ...arriving(page([pod])), decode });
  await watch({ ...arriving(event), decode });
  await list(collectionAt<PodFacts>(arriving(page([pod])).client, '/api/v1/pods', decode));
  assert.deepEqual(lengths, [0, 0, 100_000]);
});

test('only the facts of a page stay in memory, even with a long annotation', async () => {
  const large = (_: unknown, index: number) =>
    POD.annotated(`${index}`.padEnd(50_000, 'x')).build();
  const pods = arriving(page(Array.from({ length: 300 }, large)));
  const before = liveBytes();
  const facts = await list(pods);
  const each = (liveBytes() - before) / facts.length;
  assert.ok(facts.length === 300 && each < 10_000, `${each} bytes for each pod of 50 kB`);
});
