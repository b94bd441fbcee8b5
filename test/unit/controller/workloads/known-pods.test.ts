/** A consistent read confirms what the watch has reported about a workload's pods. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { WatchProgress } from '../../../../src/controller/election/fitness/watch-progress.ts';
import { podConfirmer } from '../../../../src/controller/workloads/act/known-pods.ts';
import { KINDS } from '../../../embedded/api-server/kinds.ts';
import { inMemoryKube, refusal } from '../../../support/kube/in-memory-kube.ts';
import { aPod } from '../../../support/kube/pods.ts';
import { recordedLog } from '../../../support/telemetry/recorded-log.ts';

const WEB = { app: 'web', watched: 'yes' };

/** The watch has reported the pods web-0 and web-1, and reports nothing more. */
function aWorkload() {
  const kube = inMemoryKube();
  const put = (name: string, labels: Record<string, string> = WEB) => {
    const { uid, resourceVersion } = kube.putPod(
      aPod({ name, uid: name }).labelled(labels),
    ).metadata;
    return { uid, resourceVersion, labels: Object.entries(labels) };
  };
  const pods = [put('web-0'), put('web-1')];
  const progress = new WatchProgress(kube.clock);
  const catchUp = () => progress.advanced(String(kube.server.version()), true);
  catchUp();
  const { logger } = recordedLog(kube.clock);
  const confirmPods = podConfirmer({ kube: kube.client, logger, progress, podSelector: 'watched' });
  const confirm = () =>
    confirmPods({ namespace: 'default', selector: 'app=web', pods }, new AbortController().signal);
  return { ...kube, put, pods, progress, catchUp, confirm };
}

type Workload = ReturnType<typeof aWorkload>;

const CASES: readonly [what: string, change: (it: Workload) => unknown, isConfirmed: boolean][] = [
  ['nothing has changed', () => {}, true],
  ["another workload's pod has changed", ({ put }) => put('db', { ...WEB, app: 'db' }), true],
  ['a pod that is not watched has changed', ({ put }) => put('web-2', { app: 'web' }), true],
  [
    'the selector omits a known pod',
    ({ put, pods }) => pods.push(put('old', { app: 'old' })),
    true,
  ],
  ['a pod has changed', ({ put }) => put('web-1'), false],
  ['a pod is new', ({ put }) => put('web-2'), false],
  ['a pod is gone', ({ server }) => server.remove(KINDS.pods, 'default', 'web-1'), false],
  [
    'the watch has delivered a change since the decision',
    ({ put, catchUp }) => put('web-1') && catchUp(),
    false,
  ],
  ['the read fails', ({ faults }) => faults.order({ fault: refusal(504) }), false],
];

for (const [what, change, isConfirmed] of CASES) {
  test(`the pods are ${isConfirmed ? '' : 'not '}confirmed if ${what}`, async () => {
    const workload = aWorkload();
    change(workload);
    assert.equal(await workload.confirm(), isConfirmed);
  });
}

test('all pages are read', async () => {
  const { put, pods, catchUp, confirm } = aWorkload();
  for (let count = 2; count < 600; count += 1) pods.push(put(`web-${count}`));
  catchUp();
  assert.equal(await confirm(), true);
});

test('a watch that does not deliver the change is behind, and then no read is sent', async () => {
  const { put, confirm, advanceMs, progress, requests } = aWorkload();
  put('web-1');
  await confirm();
  await advanceMs(5_000);
  assert.equal(progress.unfitness()?.reason, 'watch');
  assert.equal(await confirm(), false);
  assert.equal(requests.length, 1);
});
