import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sameStart } from '../../../../src/shared/kube/init-facts.ts';
import { decodePod, type PodFacts } from '../../../../src/shared/kube/pod-facts.ts';
import { ANNOTATION } from '../../../../src/shared/wire/annotations.ts';
import { asPod } from '../../../support/kube/pod-json.ts';
import { aPod, type PodBuilder } from '../../../support/kube/pods.ts';

function factsOf(pod: PodBuilder): PodFacts {
  const facts = decodePod(pod.build());
  assert.ok(facts);
  return facts;
}

test('all facts of a pod with a running init container are read', () => {
  const pod = aPod({ name: 'web-1', namespace: 'shop', uid: 'u1' })
    .annotated('web', 'init')
    .withInitPort(50_001)
    .withServiceAccount('shopkeeper')
    .withIp('10.0.0.1', 'fd00::1')
    .withInitRunning('2026-01-01T00:00:02Z');
  const facts = factsOf(pod);
  assert.equal(facts.initState.kind, 'running');
  const containerId = facts.initState.kind === 'running' && facts.initState.start.containerId;
  assert.match(String(containerId), /^containerd:/);
  assert.deepEqual(facts, {
    uid: 'u1',
    namespace: 'shop',
    name: 'web-1',
    serviceAccount: 'shopkeeper',
    approle: 'web',
    initContainer: 'init',
    initPort: '50001',
    ourContainer: {
      image: 'kubernetes-vault-init:test',
      address: '',
      createdAt: Date.parse('2026-01-01T00:00:00Z'),
      isInjected: false,
      blocksApp: true,
      imageFault: undefined,
    },
    phase: 'Pending',
    ips: ['10.0.0.1', 'fd00::1'],
    deleting: false,
    hostNetwork: false,
    mirror: false,
    initState: {
      kind: 'running',
      start: { containerId, restartCount: 0, startedAt: '2026-01-01T00:00:02Z' },
      startedAt: Date.parse('2026-01-01T00:00:02Z'),
      sidecarStarted: false,
      isStartDoubtful: false,
      declaredPorts: [50_001],
      previous: undefined,
    },
  });
});

const WITHOUT_PUSH: ReadonlyArray<[string, PodBuilder, Partial<PodFacts>]> = [
  ['S5 no IP yet', aPod().annotated('web').withoutIp(), { ips: [] }],
  ['S5 a pod that is being deleted', aPod().annotated('web').deleting(), { deleting: true }],
  ['S5 no annotation', aPod(), { approle: undefined, initState: { kind: 'absent' } }],
  [
    'S5 an init container that does not run yet',
    aPod().annotated('web'),
    { initState: { kind: 'waiting', declaredPorts: [] } },
  ],
  [
    'S5 a named init container that the pod does not have',
    aPod().annotated('web').withoutInitContainer(),
    { initContainer: 'vault-init', initState: { kind: 'absent' } },
  ],
  ['a mirror pod', aPod().mirror(), { mirror: true }],
  ['a pod in its host’s network', aPod().hostNetwork(), { hostNetwork: true }],
];

for (const [title, pod, expected] of WITHOUT_PUSH) {
  test(`${title} is seen`, () => {
    const facts = factsOf(pod);
    assert.deepEqual(facts, { ...facts, ...expected });
  });
}

test('S8 a second start of the init container differs from the first, whatever the phase', () => {
  const first = aPod().annotated('web').running().withInitRunning();
  const second = factsOf(first.withInitEnded(0).withNewSandbox());
  const before = factsOf(first);
  assert.ok(before.initState.kind === 'running' && second.initState.kind === 'running');
  assert.equal(second.phase, 'Running');
  assert.equal(sameStart(before.initState.start, second.initState.start), false);
  assert.deepEqual(second.initState.previous, {
    containerId: before.initState.start.containerId,
    exitCode: 0,
  });
});

test('S8 a native sidecar needs a push until its startup probe has succeeded', () => {
  const sidecar = aPod().annotated('web').nativeSidecar().withInitRunning();
  const [waits, has] = [factsOf(sidecar), factsOf(sidecar.sidecarStarted())];
  assert.ok(waits.initState.kind === 'running' && has.initState.kind === 'running');
  assert.equal(waits.initState.sidecarStarted, false);
  assert.equal(has.initState.sidecarStarted, true);
});

test('S12 a doubtful status after a restart of the kubelet is recognised', () => {
  const sidecar = aPod().annotated('web').nativeSidecar().withInitRunning();
  const json = sidecar.sidecarStarted().running().build();
  const [status] = json.status['initContainerStatuses'] as Record<string, unknown>[];
  const notReady = { ...json.status, initContainerStatuses: [{ ...status, ready: false }] };
  for (const [what, pod, isStartDoubtful] of [
    ['waits for its first push', sidecar.build(), false],
    ['is started and ready', json, false],
    ['is not started, though its app is', sidecar.running().build(), true],
    ['is started, and not ready', { ...json, status: notReady }, true],
  ] as const) {
    assert.partialDeepStrictEqual(decodePod(asPod(pod))?.initState, { isStartDoubtful }, what);
  }
});

test('the result of an init container is read, with the start that ended', () => {
  const running = aPod().annotated('web').withInitRunning();
  const before = factsOf(running).initState;
  const { initState } = factsOf(running.withInitEnded(3));
  assert.ok(before.kind === 'running' && initState.kind === 'ended');
  assert.equal(initState.exitCode, 3);
  assert.equal(initState.start.containerId, before.start.containerId);
});

test('the reason of a failed init container is read, also while it waits for its next start', () => {
  const pod = aPod().annotated('web', 'init').withInitRunning().withInitEnded(1).build();
  const said = (status: object) => {
    pod.status['initContainerStatuses'] = [{ name: 'init', ...status }];
    return decodePod(pod)?.failure;
  };
  const ended = (message: string, exitCode = 1) => ({
    terminated: { containerID: 'c1', exitCode, message },
  });
  const failure = { containerId: 'c1', reason: 'secret-denied', text: 'the\\x0apolicy' };
  assert.deepEqual(said({ state: ended('secret-denied: the\npolicy') }), failure);
  const waiting = { state: { waiting: {} }, lastState: ended('secret-denied: the\npolicy') };
  assert.deepEqual(said(waiting), failure);
  assert.equal(said({ state: ended('of another program: x') }), undefined);
  assert.equal(said({ state: ended('secret-denied: x', 0) }), undefined);
  const killed = (reason: string) => ({ state: { terminated: { exitCode: 137, reason } } });
  assert.equal(said(killed('OOMKilled'))?.reason, 'out-of-memory');
  assert.equal(said(killed('Error')), undefined);
});

test('only TCP ports of the named init container are declared ports', () => {
  const pod = aPod().annotated('web', 'init').build();
  pod.spec['initContainers'] = [
    { name: 'other', ports: [{ containerPort: 1 }] },
    {
      name: 'init',
      ports: [
        { containerPort: 2 },
        { containerPort: 3, protocol: 'UDP' },
        { containerPort: 5, protocol: 'TCP' },
      ],
    },
  ];
  assert.deepEqual(decodePod(pod)?.initState, { kind: 'waiting', declaredPorts: [2, 5] });
});

test('an annotation longer than any valid one is cut', () => {
  const facts = factsOf(aPod().withAnnotation(ANNOTATION.approle, 'x'.repeat(200_000)));
  assert.equal(facts.approle, `${'x'.repeat(1023)}…`);
});

test('an object without a UID, name or namespace is no pod', () => {
  for (const field of ['uid', 'name', 'namespace']) {
    const pod = aPod().build();
    for (const wrong of [undefined, '']) {
      assert.equal(decodePod({ ...pod, metadata: { ...pod.metadata, [field]: wrong } }), undefined);
    }
  }
});

test('the nulls and empty strings that Go writes count as missing', () => {
  const pod = aPod().annotated('web', 'init').build();
  const terminated = { exitCode: 0, containerID: '', startedAt: null, finishedAt: null };
  pod.spec['serviceAccountName'] = '';
  pod.status['podIP'] = '';
  pod.status['podIPs'] = [{ ip: '' }];
  pod.status['initContainerStatuses'] = [{ name: 'init', restartCount: 0, state: { terminated } }];
  const { serviceAccount, ips, initState } = decodePod(pod) ?? assert.fail();
  assert.deepEqual([serviceAccount, ips], ['default', []]);
  assert.ok(initState.kind === 'ended');
  assert.deepEqual(initState.start, { containerId: undefined, restartCount: 0, startedAt: '' });
});

test('a projected volume whose sources are null names no Secret', () => {
  const pod = aPod().build();
  pod.spec['containers'] = [{ name: 'app', volumeMounts: [{ name: 'empty' }] }];
  pod.spec['volumes'] = [{ name: 'empty', projected: { sources: null } }];
  assert.equal((decodePod(pod) ?? assert.fail()).unserved, undefined);
});

test('annotations with the line end of a YAML block, or with quotes, are corrected', () => {
  const { approle, initContainer, initPort, initState } = factsOf(
    aPod()
      .annotated('web', 'vault-init')
      .withAnnotation(ANNOTATION.approle, '"web"\n')
      .withAnnotation(ANNOTATION.initContainer, ' vault-init\n')
      .withInitRunning(),
  );
  assert.deepEqual([approle, initContainer, initPort], ['web', 'vault-init', undefined]);
  assert.equal(initState.kind, 'running');
});

test('an init container that was killed without a message is seen to have run', () => {
  const lastState = { terminated: { exitCode: 137 } };
  const container = { name: 'vault-init', image: '', imageID: '', ready: false, restartCount: 1 };
  const status = { initContainerStatuses: [{ ...container, lastState }] };
  const pod = { ...aPod().annotated('web').build(), status };
  assert.partialDeepStrictEqual(decodePod(pod)?.initState, { kind: 'waiting', hasRun: true });
});
