import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { DoctorDeps } from '../../../../../src/cli/doctor/deps.ts';
import { about } from '../../../../../src/cli/doctor/finding.ts';
import { askAboutPod } from '../../../../../src/cli/doctor/pod/reported-problems.ts';
import { decodePodWithTokenClaim } from '../../../../../src/controller/pods/token-claim.ts';
import { groupPods } from '../../../../../src/controller/status/collect/groups.ts';
import { encryptedStatusRoute } from '../../../../../src/controller/status/encrypted-status.ts';
import { parseFilter, type Status } from '../../../../../src/controller/status/status.ts';
import { systemClock } from '../../../../../src/shared/base/clock.ts';
import { LEASE_ANNOTATION } from '../../../../../src/shared/kube/leader-lease.ts';
import { startHealthServer } from '../../../../../src/shared/telemetry/health.ts';
import { answeringWithoutLists } from '../../../../support/doctor/answering-client.ts';
import { inShort } from '../../../../support/doctor/findings.ts';
import { freePort } from '../../../../support/real/process/free-port.ts';
import { recordedLog } from '../../../../support/telemetry/recorded-log.ts';

const POD = {
  metadata: {
    namespace: 'shop',
    name: 'db-0',
    uid: 'db-0',
    ownerReferences: [
      { apiVersion: 'apps/v1', kind: 'StatefulSet', name: 'db', uid: 'db', controller: true },
    ],
  },
  spec: { containers: [{ name: 'app', envFrom: [{ secretRef: { name: 'login' } }] }] },
};

/** Each section also has a neighbor with a similar name. */
async function read(filter: string): Promise<Status> {
  const groups = (...names: string[]) =>
    groupPods(
      names
        .map((name) => ({ namespace: 'shop', name, role: '' }))
        .filter(parseFilter(filter))
        .map((subject) => {
          const words = { message: subject.name, topic: subject.name, remedy: 'fix it' };
          return { ...words, subject, reason: 'some', since: 0, severity: 'problem', owner: 'app' };
        }),
    );
  const writer = (namespace: string, entry: string) => {
    const problem = { reason: 'some', entries: [entry], remedy: 'fix it', commands: [] };
    return { namespace, problems: [{ ...problem, message: `${entry} of ${namespace}` }] };
  };
  const deployments = [
    writer('shop', 'login'),
    writer('shop', 'other'),
    writer('platform', 'shop/login'),
    writer('platform', 'login'),
  ];
  return {
    ...{ source: 'kv-0', leader: { pod: 'kv-0' }, controllers: [], deliveries: [] },
    waiting: groups('db-01'),
    stale: groups('db-0', 'db-01'),
    expiring: { ...groups(), checked: '' },
    rollouts: groups('statefulset/db', 'statefulset/db-2'),
    writers: { deployments },
  } as unknown as Status;
}

test('doctor pod shows what the leader reports about the pod, its workload and its real Secrets', async () => {
  const health = { port: await freePort(), address: '127.0.0.1', portKey: '' };
  const route = encryptedStatusRoute(read, () => 'key');
  using _ = await startHealthServer(health, [], recordedLog().logger, route);
  const annotations = {
    [LEASE_ANNOTATION.statusKey]: 'key',
    [LEASE_ANNOTATION.peer]: '127.0.0.1:1',
  };
  const lease = { metadata: { annotations }, spec: { holderIdentity: 'kv-0_a' } };
  const kubernetes = { serviceNamespace: 'kv', service: 'kv' };
  const settings = { health, kubernetes, rollouts: { enabled: true } };
  const { waiting, running, others } = await askAboutPod(
    { settings, clock: systemClock } as unknown as DoctorDeps,
    answeringWithoutLists(lease),
    { finding: about('').ok(''), isLeaderless: false },
    { pod: decodePodWithTokenClaim(POD) ?? assert.fail(), json: POD, selected: true },
  );
  assert.deepEqual([waiting, running.map(({ message }) => message)], [undefined, ['db-0']]);
  assert.deepEqual(others.map(inShort), [
    'warning pod.rollout some: statefulset/db → fix it',
    'warning pod.secrets Secret login: login of shop → fix it',
    'warning pod.secrets Secret login: shop/login of platform → fix it',
  ]);
});
