import assert from 'node:assert/strict';
import { createServer as createTcpServer, type Server } from 'node:net';
import { test } from 'node:test';
import { createServer as createTlsServer } from 'node:tls';
import { assertFinds, examined, examinedAsText } from '../../support/installation/doctor.ts';
import type { Image } from '../../support/installation/image.ts';
import { idle, initProcess } from '../../support/installation/image.ts';
import {
  type PodWish,
  sharedInstallation,
  startInstallation,
} from '../../support/installation/installation.ts';
import type { Pod } from '../../support/installation/pod.ts';
import { exchanging } from '../../support/installation/receiver.ts';
import { messageFor } from '../../support/messages.ts';
import { startControlPlane } from '../../support/real/control-plane.ts';
import { createTestCa } from '../../support/real/test-ca.ts';
import { until } from '../../support/until.ts';

const home = await sharedInstallation({ plane: startControlPlane() });
const otherCa = await createTestCa('another CA');

/** A pod with our init container, which waits for a push. */
async function listeningPod(): Promise<Pod> {
  const pod = await home.pod({ image: initProcess });
  await until('the init container listens', () => pod.printed.includes(`:${home.initPort}`));
  return pod;
}

/** Another server on the init container's port. */
function elsewise(server: Server): Image {
  return (place, printed) => {
    server.on('connection', (socket) => socket.unref().on('error', () => {}));
    server.listen(place.port, place.ip).unref();
    return idle(place, printed);
  };
}

const PORTS: readonly [what: string, Image, finding: RegExp][] = [
  [
    'no one listens',
    idle,
    /^failed pod\.port: .* refuses connections .*ECONNREFUSED.* → check its log/,
  ],
  [
    'someone ends every connection',
    elsewise(createTcpServer((socket) => socket.once('data', () => socket.resetAndDestroy()))),
    /^failed pod\.port: .* accepts connections, but closes them .* → check service meshes/,
  ],
  [
    'no TLS is spoken',
    elsewise(createTcpServer((socket) => socket.end('HTTP/1.1 400 Bad Request\r\n\r\n'))),
    /^failed pod\.port: .* accepts connections, but the TLS handshake fails .* → point the annotations at/,
  ],
  [
    'nothing is said',
    elsewise(createTcpServer()),
    /^failed pod\.port: .* TCP connected, but the TLS handshake timed out after 3 s → check whether the pod hangs/,
  ],
];

for (const [what, image, finding] of PORTS) {
  test(`the doctor reports on a pod's port where ${what}`, async () => {
    const pod = await home.pod({ image });
    const { code, findings } = await examined(home, { args: ['pod', pod.name] });
    assertFinds(findings, finding);
    assert.equal(code, 1);
  });
}

test('the doctor recognises our init container by its certificate, and no other TLS server', async () => {
  const { certPem: cert, keyPem: key } = await otherCa.issue('mesh', ['mesh.example']);
  const ours = await listeningPod();
  const others = await home.pod({ image: elsewise(createTlsServer({ cert, key })) });
  const right = await examined(home, { args: ['pod', ours.name] });
  assertFinds(right.findings, /^ok pod\.port: kubernetes-vault-init answers/);
  const wrong = await examined(home, { args: ['pod', others.name] });
  assertFinds(
    wrong.findings,
    /^failed pod\.port: something else uses TLS at .*issued by a CA, for DNS:mesh\.example/,
  );
});

const FIRST: readonly [what: string, PodWish, first: RegExp][] = [
  [
    'is not authorized, while no one listens either',
    { role: 'office', image: idle },
    messageFor(
      'VaultSecretFailed',
      'not-authorized',
      /^shop\/\S+: pod\.authorization: .*"office".*\n {2}→ .*authorization\.rules/,
    ),
  ],
  [
    'names what is no role',
    { role: 'no role', image: idle },
    messageFor('VaultSecretFailed', 'bad-role-name', /^shop\/\S+: pod\.annotations: .*"no role"/),
  ],
];

for (const [what, wish, first] of FIRST) {
  test(`for a pod that ${what}, the doctor names the first problem first`, async () => {
    const pod = await home.pod(wish);
    const { code, printed } = await examinedAsText(home, { args: ['pod', pod.name] });
    assert.match(printed, first);
    assert.equal(code, 1);
  });
}

test('for a pod that is not served, the doctor says that there is no leader', async () => {
  const pod = await listeningPod();
  const { code, printed: read } = await examinedAsText(home, { args: ['pod', pod.name] });
  assert.match(
    read,
    /^shop\/\S+: kubernetes\.election: the pod is waiting because there is no leader/,
  );
  assert.equal(code, 1);
});

test('the doctor says what an init container that does not run waits for, and which pods do not exist', async () => {
  const pod = await home.createPod();
  const { findings } = await examined(home, { args: ['pod', pod.name] });
  assertFinds(findings, /^failed pod\.init-container: .* is not running: PodInitializing/);
  const none = await examined(home, { args: ['pod', 'shop/nobody'] });
  assert.equal(none.code, 1);
  assert.ok(none.findings.at(-1)?.startsWith('failed pod.exists: there is no pod nobody'));
});

test('the doctor shows the controller’s last Event about a pod, and that a served pod has what it needs', async () => {
  const controller = await home.controller();
  const served = await home.servedPod({ image: exchanging().image });
  await controller.says({ msg: /^delivered/, pod: served.name });
  const environment = home.servers.plane.laptop();
  const visit = { args: ['pod', served.name, '--as', 'kubernetes-vault'], environment };
  const last = messageFor('VaultSecretDelivered', 'delivered', /^ok pod\.last-event: .*"web"/);
  const told = await until('its Event is there', async () => {
    const { findings } = await examined(home, visit);
    return findings.some((one) => last.test(one)) ? findings : undefined;
  });
  const ended = 'ok pod.init-container: it has succeeded: the pod has its credential';
  assert.ok(told.includes(ended), told.join('\n'));
});

test('the doctor names restartPolicy for a KEEP_RENEWING that the pod’s spec does not show', async () => {
  await using own = await startInstallation();
  const controller = await own.controller();
  const pod = await own.pod({ image: initProcess, environment: { KEEP_RENEWING: 'true' } });
  await controller.says({ msg: /^pushed/, uid: pod.uid });
  const { findings } = await examined(own, { args: ['pod', pod.name] });
  assert.match(findings.join('\n'), /^failed pod\.port: .*KEEP_RENEWING.*restartPolicy: Always/m);
});

test('S18 it prints no secret', () => {
  assert.deepEqual(home.leaks(), []);
});
