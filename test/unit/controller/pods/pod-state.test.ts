import assert from 'node:assert/strict';
import { test } from 'node:test';
import { renderStatus } from '../../../../src/cli/status/terminal.ts';
import { decodePodState } from '../../../../src/controller/pods/pod-state.ts';
import { listOtherPods } from '../../../../src/controller/status/collect/other-pods.ts';
import { parseFilter } from '../../../../src/controller/status/status.ts';
import { decodePod } from '../../../../src/shared/kube/pod-facts.ts';
import { leading } from '../../../support/delivery/rig.ts';
import { listWaiting } from '../../../support/delivery/waiting.ts';
import { asPod, ENDED, type PodJson } from '../../../support/kube/pod-json.ts';
import { aPod, type PodBuilder } from '../../../support/kube/pods.ts';
import { aPodStore } from '../../../support/leader.ts';
import { aStatus } from '../../../support/status.ts';

const MISSING = 'secret-missing: Vault has no secret at secret/shop/gone';
const SILENT_EXIT = { reason: 'init-container-not-running', exitCode: 139 };

const running = (name = 'job') =>
  aPod({ name, namespace: 'shop' }).annotated('web').withInitRunning();
const JOB = running();
const SIDECAR = JOB.nativeSidecar().running();

function factsOf(pod: PodBuilder | PodJson) {
  return decodePod(asPod('build' in pod ? (pod as PodBuilder).build() : pod)) ?? assert.fail();
}

/** The pod's last init container has exited, and the kubelet now delays its restart. */
function backingOff(pod: PodJson): PodJson {
  const statuses = pod.status['initContainerStatuses'] as { state: object }[];
  const last = statuses.at(-1) ?? assert.fail();
  const state = { waiting: { reason: 'CrashLoopBackOff' } };
  const initContainerStatuses = [
    ...statuses.slice(0, -1),
    { ...last, state, lastState: last.state },
  ];
  return { ...pod, status: { ...pod.status, initContainerStatuses } };
}

/** The app has run, and its pod has then failed. */
function failedLater(pod: PodBuilder): PodJson {
  const json = pod.running().build();
  return { ...json, status: { ...json.status, phase: 'Failed' } };
}

const crashing = (cause: object) => ({ kind: 'crashing', cause });
const failed = (cause: object | undefined) => ({ kind: 'failed', cause });

const CASES: Record<string, [PodBuilder | PodJson, object]> = {
  'has yet to start its init container': [aPod().annotated('web'), { kind: 'waiting' }],
  'runs its init container': [JOB, { kind: 'waiting' }],
  'has its secrets': [JOB.withInitEnded(0).running(), { kind: 'started' }],
  'has just crashed without a word': [JOB.withInitEnded(139), crashing(SILENT_EXIT)],
  'backs off without a word': [backingOff(JOB.withInitEnded(139).build()), crashing(SILENT_EXIT)],
  'backs off with a reason': [
    backingOff(JOB.withInitEnded(1, MISSING).build()),
    crashing({ reason: 'secret-missing' }),
  ],
  'restarts its sidecar for a new token': [SIDECAR.withInitEnded(1), { kind: 'waiting' }],
  'has a sidecar that backs off': [
    backingOff(SIDECAR.withInitEnded(139).build()),
    crashing(SILENT_EXIT),
  ],
  "has a Job's sidecar that backs off": [
    backingOff(JOB.withInitEnded(0).followedBy(JOB.withInitEnded(139))),
    crashing(SILENT_EXIT),
  ],
  'has failed with a reason': [
    JOB.withInitEnded(1, MISSING).failed(),
    { ...failed({ reason: 'secret-missing' }), at: Date.parse(ENDED) },
  ],
  'has failed without a word': [JOB.withInitEnded(139).failed(), failed(SILENT_EXIT)],
  'has failed without our container': [
    aPod().annotated('web').withoutInitContainer().failed(),
    failed({ reason: 'init-container-absent' }),
  ],
  'was evicted before it started': [aPod().annotated('web').failed(), failed(undefined)],
  'has an app that failed': [failedLater(JOB.withInitEnded(0)), failed(undefined)],
  'had its sidecar killed after its app failed': [
    failedLater(SIDECAR.withInitEnded(137)),
    failed(undefined),
  ],
  'has succeeded': [JOB.withInitEnded(0).succeeded(), { kind: 'succeeded' }],
  'is being deleted': [JOB.withInitEnded(1, MISSING).failed().deleting(), { kind: 'terminating' }],
};

for (const [name, [pod, expected]] of Object.entries(CASES)) {
  test(`the state of a pod that ${name}`, () => {
    assert.partialDeepStrictEqual(decodePodState(factsOf(pod)), expected);
  });
}

test('an init container that crashes without a word is stuck at once', async () => {
  const { controller, clock } = await leading([]);
  controller.take({ kind: 'pod', facts: factsOf(backingOff(JOB.withInitEnded(139).build())) });
  const [problem] = listWaiting(controller.waitingPods(), clock);
  assert.partialDeepStrictEqual(problem, { severity: 'problem', owner: 'app' });
  assert.match(problem?.message ?? '', /139/);
});

async function listed(store: ReturnType<typeof aPodStore>, filter = '') {
  const { clock } = await leading([]);
  return await listOtherPods(store.all(), parseFilter(filter), new Set(), {
    clock,
    isChecked: () => true,
  });
}

test('a failed pod is shown with its cause, apart from those that have ended otherwise', async () => {
  const store = aPodStore();
  const pods = [
    JOB.withInitEnded(1, MISSING).failed(),
    failedLater(running('app').withInitEnded(0)),
    running('done').withInitEnded(0).succeeded(),
    running('old').deleting(),
  ];
  for (const pod of pods) store.take({ kind: 'pod', facts: factsOf(pod) });
  const status = aStatus('a', 'a', await listed(store));
  const printed = renderStatus(status, { isFiltered: true, colours: false });
  assert.match(printed, /^! 1 matching pod has failed/);
  assert.match(printed, /Failed pods\n! 1 pod: .*\n.*shop\/gone.*delete the pod.*\n.*shop\/job, /);
  assert.doesNotMatch(printed, /will start/);
  assert.match(printed, /app has failed, but not .*\n.*old is terminating\n.*done has finished/);
});

test('thousands of failed pods form one group, which lasts for as long as a list finds them', async () => {
  const store = aPodStore();
  const listFinds = (count: number) => {
    store.take({ kind: 'sync-started' });
    for (let at = 0; at < count; at += 1) {
      const facts = factsOf(running(`job-${at}`).withInitEnded(1, MISSING).failed());
      store.take({ kind: 'failed-earlier', facts });
    }
    store.take({ kind: 'sync-finished' });
  };
  listFinds(2_000);
  assert.partialDeepStrictEqual((await listed(store)).failed, { groups: [{ count: 2_000 }] });
  listFinds(1);
  assert.equal((await listed(store)).failed.count, 1);
  assert.equal((await listed(store, 'pod:other')).failed.count, 0);
});
