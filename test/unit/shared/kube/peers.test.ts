import assert from 'node:assert/strict';
import { test } from 'node:test';
import { messageOf } from '../../../../src/shared/base/errors.ts';
import { followPeers, type Peer } from '../../../../src/shared/kube/peers.ts';
import { KINDS } from '../../../embedded/api-server/kinds.ts';
import type { ObjectInput } from '../../../embedded/api-server/object.ts';
import { DROP, inMemoryKube, kinds, refusal } from '../../../support/kube/in-memory-kube.ts';
import { namingLog } from '../../../support/telemetry/recorded-log.ts';

const namespace = 'default';
/** The requests to refuse, so that no source is closed, or the first, two, or all. */
const CLOSED = [/^$/, /endpointslices/, /Selector/, /./] as const;

function following(refused: RegExp = CLOSED[0], code = 403) {
  const kube = inMemoryKube();
  kube.faults.order({ url: refused, fault: refusal(code) });
  const seen: string[] = [];
  const { logger, reports } = namingLog({
    closed: /^info: cannot find other controllers via .*; trying /,
    'all-closed': /^warn: cannot find other controllers: /,
    failing: /^warn: cannot find other controllers via /,
    recovered: /^info: can find other controllers via .* again$/,
  });
  const follower = followPeers(
    kube.client,
    { namespace, service: 'kv' },
    kube,
    (peers) => seen.push(peers.map(({ ip, podName = '?' }) => `${podName}@${ip}`).join(' ')),
    logger,
  );
  return { ...kube, seen, reports, follower };
}

const target = (name: string, kind = 'Pod') => ({ targetRef: { kind, name } });

function slice(name: string, ...endpoints: readonly object[]) {
  const labels = { 'kubernetes.io/service-name': 'kv' };
  return { metadata: { namespace, name, labels }, endpoints };
}

const ENDPOINTS = {
  metadata: { namespace, name: 'kv' },
  subsets: [
    { addresses: [{ ip: '10.0.0.2', ...target('b') }], notReadyAddresses: [{ ip: '10.0.0.1' }] },
  ],
};

test('S46 peers are followed by the EndpointSlices of their Service, whether they are ready or not', async () => {
  const { server, advanceMs, seen, reports } = following();
  const kind = KINDS.endpointslices;
  server.create(
    kind,
    namespace,
    slice('one', { addresses: ['10.0.0.1'], conditions: { ready: false } }),
  );
  server.create(kind, namespace, { metadata: { namespace, name: 'of-another-service' } });
  server.create(kind, namespace, slice('two', { addresses: ['10.0.0.2'], ...target('b') }));
  server.delete({ kind, namespace, name: 'one' }, {});
  await advanceMs(0);
  assert.deepEqual(seen, ['', '?@10.0.0.1', '?@10.0.0.1 b@10.0.0.2', 'b@10.0.0.2']);
  assert.deepEqual(reports, []);
});

test('a peer has the UID, the node and the readiness of its pod', async () => {
  const kube = inMemoryKube();
  const a = { addresses: ['10.0.0.1'], targetRef: { kind: 'Pod', name: 'a', uid: 'u' } };
  const conditions = { ready: true, serving: false };
  const endpoints = [{ ...a, nodeName: 'node-1', conditions }, { addresses: ['10.0.0.2'] }];
  kube.server.create(KINDS.endpointslices, namespace, slice('one', ...endpoints));
  let seen: readonly Peer[] = [];
  const { logger } = namingLog({});
  followPeers(kube.client, { namespace, service: 'kv' }, kube, (peers) => (seen = peers), logger);
  await kube.advanceMs(0);
  assert.deepEqual(
    seen.map(({ podUid, nodeName, isUnready }) => [podUid, nodeName, isUnready]),
    [
      ['u', 'node-1', true],
      [undefined, undefined, false],
    ],
  );
});

const SETS: ReadonlyArray<[string, readonly ObjectInput[], string]> = [
  ['none', [slice('one')], ''],
  ['null for none', [{ ...slice('one'), endpoints: null }], ''],
  ['an address twice', [1, 2].map((n) => slice(`${n}`, { addresses: ['10.0.0.1'] })), '?@10.0.0.1'],
  [
    'a pod of both families',
    [
      slice('six', { addresses: ['fd00::1'], ...target('a') }),
      slice('four', { addresses: ['10.0.0.1'], ...target('a') }),
    ],
    'a@10.0.0.1',
  ],
  [
    'an address that went to another pod',
    [slice('one', ...['a', 'b'].map((name) => ({ addresses: ['10.0.0.1'], ...target(name) })))],
    'a@10.0.0.1',
  ],
  [
    'something that is no pod',
    [slice('one', { addresses: ['10.0.0.1'], ...target('n', 'Node') })],
    '?@10.0.0.1',
  ],
  ['host names', [slice('one', { addresses: ['a.example', '10.0.0.1', ''] })], '?@10.0.0.1'],
  ['nonsense', [slice('one', { addresses: 'x' }, { addresses: [7, null] }, [])], ''],
];

for (const [title, slices, expected] of SETS) {
  test(`each peer is listed once: ${title}`, async () => {
    const { server, advanceMs, seen } = following();
    for (const one of slices) server.create(KINDS.endpointslices, namespace, one);
    await advanceMs(0);
    assert.equal(seen.at(-1), expected);
  });
}

for (const [title, refused, code] of [
  ['are forbidden', /endpointslices/, 403],
  ['do not exist', /endpointslices/, 404],
  ['can be listed but not watched', /endpointslices.*watch/, 403],
] as const) {
  test(`if EndpointSlices ${title}, Endpoints are followed instead`, async () => {
    const { server, advanceMs, seen, reports } = following(refused, code);
    await advanceMs(0);
    server.create(KINDS.endpoints, namespace, ENDPOINTS);
    await advanceMs(0);
    assert.deepEqual([seen.at(-1), kinds(reports)], ['?@10.0.0.1 b@10.0.0.2', ['closed']]);
  });
}

test('with the original’s rights, Endpoints are read every ten seconds', async () => {
  const { server, advanceMs, seen, reports } = following(CLOSED[2]);
  await advanceMs(9_999);
  server.create(KINDS.endpoints, namespace, ENDPOINTS);
  await advanceMs(1);
  assert.deepEqual(seen, ['', '?@10.0.0.1 b@10.0.0.2']);
  assert.deepEqual(kinds(reports), ['closed', 'closed']);
});

test('without any access, each source is reported once with its rule, and all are tried again', async () => {
  const { server, faults, advanceMs, pauses, seen, reports } = following(CLOSED[3]);
  await advanceMs(60_000);
  assert.deepEqual(pauses('list endpointslices'), [30_000, 30_000]);
  assert.deepEqual(kinds(reports), ['closed', 'closed', 'all-closed']);
  assert.match(
    reports.map(({ error }) => messageOf(error)).join('\n'),
    /\[endpointslices\].*\n.*\[endpoints\].*\nget endpoints.*a Role in namespace default/,
  );
  faults.clear();
  await advanceMs(40_000);
  assert.deepEqual(seen, ['']);
  faults.order({ fault: refusal(403), times: 1 });
  server.endWatches('closed');
  await advanceMs(0);
  assert.equal(reports.length, 4, 'a right that is taken away later is reported again');
});

test('other errors do not change the source, and are reported once, and when they end', async () => {
  for (const refused of CLOSED.slice(0, 3)) {
    const { server, faults, advanceMs, reports } = following(refused);
    await advanceMs(0);
    reports.length = 0;
    faults.order({ fault: DROP, times: 3 });
    server.endWatches('broken');
    await advanceMs(30_000);
    assert.deepEqual(kinds(reports), ['failing', 'recovered']);
  }
});

test('after its disposal no watch or timer is left', async () => {
  for (const refused of CLOSED) {
    const { server, clock, advanceMs, follower } = following(refused);
    await advanceMs(0);
    follower[Symbol.dispose]();
    await advanceMs(0);
    assert.deepEqual([server.watchCount(), clock.nextWake()], [0, undefined]);
  }
});
