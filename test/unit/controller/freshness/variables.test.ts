import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KubeRequest } from '../../../../src/shared/kube/api/kube-client.ts';
import type { PodNotice } from '../../../../src/shared/kube/events/events-api.ts';
import { kubeletVersions } from '../../../../src/shared/kube/kubelet-versions.ts';
import { decodePod } from '../../../../src/shared/kube/pod-facts.ts';
import { asPod } from '../../../support/kube/pod-json.ts';
import { aLeader } from '../../../support/leader.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

/**
 * A pod with `vault-role`, whose init container has ended, and whose app takes a variable from each of these volumes.
 * @param message why the app waits
 */
function podOn(
  nodeName: string,
  name: string,
  { volumes = ['kubernetes-vault'], exitCode = 0, message = '' } = {},
) {
  const annotations = {
    'pod.boostport.com/vault-role': 'web',
    'pod.boostport.com/vault-init-container': 'init',
  };
  const env = volumes.map((volumeName) => ({ valueFrom: { fileKeyRef: { volumeName } } }));
  const facts = decodePod(
    asPod({
      metadata: { uid: name, name, namespace: 'shop', annotations },
      spec: { nodeName, initContainers: [{ name: 'init' }], containers: [{ name: 'app', env }] },
      status: {
        initContainerStatuses: [{ name: 'init', state: { terminated: { exitCode } } }],
        containerStatuses: [{ name: 'app', state: { waiting: { message } } }],
      },
    }),
  );
  return { kind: 'pod', facts: facts ?? assert.fail() } as const;
}

function aMonitor(versions: Record<string, string>) {
  const clock = virtualClock();
  const asked: string[] = [];
  const notices: PodNotice[] = [];
  const json = async <T>({ query }: KubeRequest) => {
    const node = query?.['fieldSelector']?.replace('metadata.name=', '') ?? '';
    asked.push(node);
    return { items: [{ status: { nodeInfo: { kubeletVersion: versions[node] } } }] } as T;
  };
  const kubeletVersionOf = kubeletVersions({ json }, clock);
  const { pods, leader } = aLeader({ clock, kubeletVersionOf, write: (one) => notices.push(one) });
  pods.take({ kind: 'sync-finished' });
  const lead = () => leader.lead({ signal: new AbortController().signal, isValid: () => true });
  return { clock, asked, notices, pods, lead };
}

test('the leader warns once about each app that has started with variables on an old kubelet', async () => {
  const { clock, asked, notices, pods, lead } = aMonitor({ old: 'v1.33.4', new: 'v1.35.0' });
  pods.take(podOn('old', 'annotated'));
  await clock.advanceAsync(1);
  assert.equal(asked.length, 0, 'a standby asks nothing');
  lead();
  pods.take(podOn('old', 'annotated'));
  pods.take(podOn('old', 'referring', { volumes: ['kubernetes-vault-env'] }));
  pods.take(podOn('old', 'of-another-tool', { volumes: ['settings'] }));
  pods.take(podOn('old', 'held-back', { exitCode: 1 }));
  pods.take(podOn('new', 'served'));
  await clock.advanceAsync(1);
  const [annotated, referring, other] = notices.map(({ pod, message }) => `${pod.name} ${message}`);
  assert.match(annotated ?? '', /^annotated .*this node has 1\.33: .*files with vault-secrets/);
  assert.match(referring ?? '', /^referring .*this node has 1\.33: .*as a volume/);
  assert.equal(other, undefined);
  assert.deepEqual(asked, ['old', 'new']);
});

test("a version that is unknown at first is read again after a minute, with the pod's next change", async () => {
  const versions: Record<string, string> = {};
  const { clock, notices, pods, lead } = aMonitor(versions);
  lead();
  pods.take(podOn('old', 'web'));
  await clock.advanceAsync(60_000);
  assert.equal(notices.length, 0);
  versions['old'] = 'v1.34.3';
  pods.take(podOn('old', 'web'));
  await clock.advanceAsync(1);
  assert.equal(notices.length, 1);
});

test('the leader warns once about each app whose delivered variables the kubelet can’t read', async () => {
  const { clock, notices, pods, lead } = aMonitor({ new: 'v1.37.2' });
  const message = "couldn't parse env file";
  pods.take(podOn('new', 'before-the-term', { message }));
  pods.take(podOn('new', 'recovered', { message }));
  pods.take(podOn('new', 'recovered'));
  lead();
  pods.take(podOn('new', 'web'));
  await clock.advanceAsync(1);
  pods.take(podOn('new', 'web', { message }));
  pods.take(podOn('new', 'web', { message }));
  pods.take(podOn('new', 'own-file', { message, volumes: ['kubernetes-vault', 'settings'] }));
  pods.take(podOn('new', 'undelivered', { message, exitCode: 1 }));
  pods.take(podOn('new', 'other-cause', { message: 'secret "db" not found' }));
  await clock.advanceAsync(1);
  assert.deepEqual(
    notices.map(({ pod, reason }) => `${pod.name} ${reason}`),
    ['before-the-term VaultSecretFailed', 'web VaultSecretFailed'],
  );
});
