import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkHiddenFiles } from '../../../../../src/cli/doctor/pod/hidden-files.ts';
import { examineLastEvent, findPod } from '../../../../../src/cli/doctor/pod/one-pod.ts';
import { checkMounts, checkSteps } from '../../../../../src/cli/doctor/pod/pod-steps.ts';
import { checkPort } from '../../../../../src/cli/doctor/pod/port.ts';
import type { SeenCertificate, TlsProbe } from '../../../../../src/cli/doctor/probe.ts';
import { FinalKubeError } from '../../../../../src/shared/kube/api/kube-error.ts';
import { podScope } from '../../../../../src/shared/kube/follow-pods.ts';
import { decodePod } from '../../../../../src/shared/kube/pod-facts.ts';
import { answering } from '../../../../support/doctor/answering-client.ts';
import { inShort } from '../../../../support/doctor/findings.ts';
import { GATE_MOUNT } from '../../../../support/inject/pods.ts';
import { asPod } from '../../../../support/kube/pod-json.ts';
import { aPod } from '../../../../support/kube/pods.ts';

const NAME = { namespace: 'default', name: 'pod' };
const POD = aPod().annotated('web').build();
const FORBIDDEN = new FinalKubeError('forbidden', 'list', '403 no');
const listOf = (...items: object[]) => ({ items });

test('one pod is read with its status, and whether the selector matches it', async () => {
  const client = answering(listOf(POD), listOf());
  const [exists, found] = await findPod(client, NAME, 'app=other');
  assert.equal(inShort(exists), 'ok pod.exists: default/pod exists, in phase Pending');
  assert.equal(found?.selected, false);
  const options = { authorization: undefined, allowLoopback: false };
  const [, , container] = checkSteps(found, podScope({ kind: 'one', name: 'default' }), options, 0);
  assert.match(container?.reason ?? '', /is not running: PodInitializing$/);
  const query = { fieldSelector: 'metadata.name=pod', labelSelector: 'app=other' };
  assert.deepEqual(client.requests[1]?.query, query);
});

test('a pod that does not exist or cannot be read is reported as such', async () => {
  const [absent] = await findPod(answering(listOf()), NAME, undefined);
  assert.match(inShort(absent), /^failed .* there is no pod pod in namespace default/);
  const [unread] = await findPod(answering(FORBIDDEN), NAME, undefined);
  assert.match(inShort(unread), /^failed .* cannot be read: list: 403 no/);
});

const at = (minute: number) => new Date(minute * 60_000).toISOString();
const EVENTS = listOf(
  { reason: 'Pulled', message: 'an image', lastTimestamp: at(3) },
  { reason: 'VaultSecretFailed', message: 'late', lastTimestamp: at(2), count: 3 },
  { reason: 'VaultSecretFailed', message: 'early', lastTimestamp: at(1) },
);

for (const [answer, says] of [
  [EVENTS, /^warning pod\.last-event: late \(2m ago, 3 times\) → follow this advice/],
  [listOf({ reason: 'VaultSecretDelivered', message: 'done' }), /^ok .*: done \(once\)$/],
  [listOf({ reason: 'toString' }, {}), /^ok .* not recorded an Event for it yet/],
  [FORBIDDEN, /^skipped \S+ no permission to list Events; .* kubectl describe pod -n default pod/],
] as const) {
  test(`the last Event of the controller is shown: ${says.source}`, async () => {
    const pod = decodePod(POD) ?? assert.fail();
    assert.match(inShort(await examineLastEvent(answering(answer), pod, 4 * 60_000)), says);
  });
}

test('a failure that the pod has recovered from is no warning', async () => {
  const pod = decodePod(POD) ?? assert.fail();
  const finding = await examineLastEvent(answering(EVENTS), pod, 4 * 60_000, true);
  assert.match(inShort(finding), /^ok pod\.last-event: the pod has recovered from this: late/);
});

function shown(change: Partial<SeenCertificate>): TlsProbe {
  const certificate = { untrusted: 'x', chain: [], names: 'DNS:mesh' };
  return {
    kind: 'connected',
    certificate: { ...certificate, selfSigned: true, isFor: () => true, ...change },
  };
}

type Failed = Exclude<TlsProbe, { kind: 'connected' }>;

function failing(kind: Failed['kind'], problem: Failed['problem']): TlsProbe {
  return { kind, problem, detail: 'w' };
}

const PORTS: readonly [TlsProbe, says: RegExp][] = [
  [shown({}), /^ok pod\.port: kubernetes-vault-init answers at 10\.0\.0\.1:50000$/],
  [
    shown({ selfSigned: false }),
    /^failed .* something else uses TLS at .* issued by a CA, for DNS:mesh/,
  ],
  [shown({ isFor: () => false }), /^failed .* something else uses TLS at .* self-signed/],
  [
    failing('no-connection', 'refused'),
    /^failed .* refuses connections \(w\) → check its log.*network policy/,
  ],
  [
    failing('no-connection', 'tcp-timeout'),
    /^failed .* does not answer at all \(w\) → check network policies/,
  ],
  [
    failing('no-tls', 'reset'),
    /^failed .* accepts connections, but closes them \(w\) → check service meshes/,
  ],
  [
    failing('no-tls', 'not-tls'),
    /^failed .* the TLS handshake fails .* → point the annotations at/,
  ],
  [
    failing('no-tls', 'tls-timeout'),
    /^failed .* at 10\.0\.0\.1:50000, w → check whether the pod hangs/,
  ],
];

for (const [probe, says] of PORTS) {
  test(`S13 the check of the port says ${says.source}`, () => {
    assert.match(inShort(checkPort({ ip: '10.0.0.1', port: 50_000 }, probe, true)), says);
  });
}

test('a silent port is a failure unless a reverse connection may still stand in', () => {
  const target = { ip: '10.0.0.1', port: 50_000, connectsFrom: ['10.0.0.1'] };
  const result = (hasNotConnected: boolean) =>
    checkPort(target, failing('no-connection', 'tcp-timeout'), true, hasNotConnected).result;
  assert.deepEqual([result(false), result(true)], ['warning', 'failed']);
});

test('from a laptop, an unreachable port is no failure', () => {
  const probe = failing('no-connection', 'tcp-timeout');
  const told = inShort(checkPort({ ip: 'fd00::1', port: 50_000 }, probe, false));
  assert.match(
    told,
    /^warning pod\.port: from here, \[fd00::1\]:50000 does not answer.* → if the controller cannot/,
  );
});

function pod(restartPolicy: string | undefined, mount: object) {
  const volumeMounts = [{ name: 'credentials' }, { name: 'ca', readOnly: true }];
  const init = { name: 'vault', restartPolicy, volumeMounts };
  return asPod({
    spec: { initContainers: [init], containers: [{ name: 'web', volumeMounts: [mount] }] },
  });
}

test('a container that mounts a file of the sidecar by subPath is named, with the remedy', () => {
  const json = pod('Always', { name: 'credentials', subPath: 'db.json' });
  assert.match(
    checkMounts(json, 'vault').map(inShort).join(),
    /^warning pod\.mounts: web: .*never sees a renewed file → mount the whole volume/,
  );
});

test('whole volumes, other volumes, and ordinary init containers cause no finding', () => {
  const part = { name: 'credentials', subPath: 'db.json' };
  for (const json of [
    pod('Always', { name: 'credentials' }),
    pod('Always', { name: 'credentials', subPath: '..files' }),
    pod('Always', { ...GATE_MOUNT, name: 'credentials' }),
    pod('Always', { name: 'ca', subPath: 'ca.crt' }),
    pod(undefined, part),
    {},
  ]) {
    assert.deepEqual(checkMounts(json, 'vault'), []);
  }
});

const CRASH = { terminated: { exitCode: 128 } };

for (const [what, mountPath, status, isSuspected] of [
  ['has crashed', '/app', { state: CRASH }, true],
  ['waits for its restart', '/app', { lastState: CRASH }, true],
  ['cannot be created', '/app', { state: { waiting: { reason: 'CreateContainerError' } } }, true],
  ['has recovered', '/app', { lastState: CRASH, ready: true }, false],
  ['has completed', '/app', { state: { terminated: { exitCode: 0 } }, lastState: CRASH }, false],
  ['has not started', '/app', {}, false],
  ['crashes without that mount', '/data', { state: CRASH }, false],
] as const) {
  test(`vault-folder is ${isSuspected ? 'a' : 'no'} possible cause if a container ${what}`, () => {
    const json = asPod({
      metadata: { annotations: { 'pod.boostport.com/vault-folder': '/app/' } },
      spec: { containers: [{ name: 'web', volumeMounts: [{ name: 'files', mountPath }] }] },
      status: { containerStatuses: [{ name: 'web', ...status }] },
    });
    assert.match(
      checkHiddenFiles(json, { ...NAME, initContainer: 'vault' })
        .map(inShort)
        .join(),
      isSuspected ? /^warning pod\.mounts web: .*vault-folder hides .* \/app → / : /^$/,
    );
  });
}
