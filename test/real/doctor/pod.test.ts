import assert from 'node:assert/strict';
import { createServer as createTcpServer, type Server } from 'node:net';
import { after, before, test } from 'node:test';
import { createServer as createTlsServer } from 'node:tls';
import { examined, examinedAs } from '../../support/installation/doctor.ts';
import type { Image, Place } from '../../support/installation/image.ts';
import {
  type Installation,
  type PodWish,
  startInstallation,
} from '../../support/installation/installation.ts';
import { laptopWith } from '../../support/installation/kubeconfig.ts';
import { builtProgram } from '../../support/installation/programs.ts';
import { exchanging } from '../../support/installation/receiver.ts';
import { Program } from '../../support/program.ts';
import { startControlPlane } from '../../support/real/control-plane.ts';
import { createTestCa, type TestCa } from '../../support/real/test-ca.ts';
import { until } from '../../support/until.ts';

let home: Installation;
let otherCa: TestCa;
const open = new AsyncDisposableStack();

before(async () => {
  home = open.use(await startInstallation({ plane: startControlPlane(), roles: ['web'] }));
  otherCa = await createTestCa('another CA');
});

after(() => open.disposeAsync());

const never = new Promise<number>(() => {});

/** The init container's program, which waits for a push. */
const waiting: Image = ({ name, environment }, printed) => {
  const file = builtProgram('kubernetes-vault-init');
  const program = new Program({ name, file, environment });
  printed.add(name, () => program.printed);
  open.defer(() => program.signal('SIGTERM'));
  return program;
};

/** Another server on the init container's port. */
function elsewise(make: (place: Place) => Server): Image {
  return (place) => {
    const sockets = new Set<{ destroy(): void }>();
    const server = make(place).on('connection', (socket) => {
      sockets.add(socket);
      socket.on('error', () => {});
    });
    server.listen(place.port, place.ip);
    open.defer(() => {
      for (const socket of sockets) socket.destroy();
      server.close();
    });
    return { ended: never };
  };
}

const PORTS: readonly [what: string, Image, finding: RegExp][] = [
  [
    'no one listens',
    () => ({ ended: never }),
    /^failed pod\.port: .* refuses connections .*ECONNREFUSED.* → check its log/,
  ],
  [
    'someone ends every connection',
    elsewise(() =>
      createTcpServer((socket) => socket.once('data', () => socket.resetAndDestroy())),
    ),
    /^failed pod\.port: .* accepts connections, but closes them .* → check service meshes/,
  ],
  [
    'no TLS is spoken',
    elsewise(() => createTcpServer((socket) => socket.end('HTTP/1.1 400 Bad Request\r\n\r\n'))),
    /^failed pod\.port: .* accepts connections, but the TLS handshake fails .* → point the annotations at/,
  ],
  [
    'nothing is said',
    elsewise(() => createTcpServer()),
    /^failed pod\.port: .* accepts connections, but the TLS handshake fails \(no answer within 3 s\)/,
  ],
];

for (const [what, image, finding] of PORTS) {
  test(`the doctor reports on a pod's port where ${what}`, async () => {
    const pod = await home.pod({ image });
    const { code, findings } = await examined(home, { args: ['pod', pod.name] });
    assert.equal(findings.filter((one) => finding.test(one)).length, 1, findings.join('\n'));
    assert.equal(code, 1);
  });
}

test('the doctor recognises our init container by its certificate, and no other TLS server', async () => {
  const [ours, others] = ['ours', 'others'];
  const { certPem: cert, keyPem: key } = await otherCa.issue('mesh', ['mesh.example']);
  await home.pod({ name: ours, image: waiting });
  await home.pod({ name: others, image: elsewise(() => createTlsServer({ cert, key })) });
  const printed = () => home.printed.all().get(`shop/${ours}`) ?? '';
  await until('the init container listens', () => printed().includes(`:${home.initPort}`));
  const right = await examined(home, { args: ['pod', `shop/${ours}`] });
  assert.ok(
    right.findings.some((one) => /^ok pod\.port: kubernetes-vault-init answers/.test(one)),
    right.findings.join('\n'),
  );
  const wrong = await examined(home, { args: ['pod', `shop/${others}`] });
  assert.ok(
    wrong.findings.some((one) =>
      /^failed pod\.port: something else uses TLS at .*issued by a CA, for DNS:mesh\.example/.test(
        one,
      ),
    ),
    wrong.findings.join('\n'),
  );
});

const FIRST: readonly [what: string, PodWish, first: RegExp][] = [
  [
    'is not authorized, while no one listens either',
    { role: 'office', image: () => ({ ended: never }) },
    /^shop\/\S+: pod\.authorization: no authorization rule .* "office"\n {2}→ add a rule/,
  ],
  [
    'names what is no role',
    { role: 'no role', image: () => ({ ended: never }) },
    /^shop\/\S+: pod\.annotations: "no role" is not a valid AppRole name/,
  ],
];

for (const [what, wish, first] of FIRST) {
  test(`for a pod that ${what}, the doctor names the first problem first`, async () => {
    const pod = await home.pod(wish);
    const { code, printed } = await examinedAs(home, '--output', 'table', {
      args: ['pod', pod.name],
    });
    assert.match(printed, first);
    assert.equal(code, 1);
  });
}

test('for a pod that is not served, the doctor says that there is no leader', async () => {
  const pod = await home.pod({ name: 'unserved', image: waiting });
  const printed = () => home.printed.all().get('shop/unserved') ?? '';
  await until('the init container listens', () => printed().includes(`:${home.initPort}`));
  const { code, printed: read } = await examinedAs(home, '--output', 'table', {
    args: ['pod', pod.name],
  });
  assert.match(
    read,
    /^shop\/unserved: kubernetes\.election: the pod is waiting because there is no leader/,
  );
  assert.equal(code, 1);
});

test('the doctor says what an init container that does not run waits for, and which pods do not exist', async () => {
  const pod = await home.createPod();
  const { findings } = await examined(home, { args: ['pod', pod.name] });
  assert.ok(
    findings.some((one) =>
      /^failed pod\.init-container: .* is not running: PodInitializing/.test(one),
    ),
    findings.join('\n'),
  );
  const none = await examined(home, { args: ['pod', 'shop/nobody'] });
  assert.equal(none.code, 1);
  assert.ok(none.findings.at(-1)?.startsWith('failed pod.exists: there is no pod nobody'));
});

test('the doctor shows the controller’s last Event about a pod, and that a served pod has what it needs', async () => {
  const controller = await home.controller();
  const served = await (await home.pod({ image: exchanging().image })).served();
  await controller.says({ msg: /^delivered/, pod: served.name });
  const environment = laptopWith(home, home.servers.plane.adminToken);
  const visit = { args: ['pod', served.name, '--as', 'kubernetes-vault'], environment };
  const last = /^ok pod\.last-event: A credential of role "web" was delivered/;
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
  const image: Image = (place, printed) =>
    waiting({ ...place, environment: { ...place.environment, KEEP_RENEWING: 'true' } }, printed);
  const pod = await own.pod({ image });
  await controller.says({ msg: /^pushed/, uid: pod.uid });
  const { findings } = await examined(own, { args: ['pod', pod.name] });
  assert.match(findings.join('\n'), /^failed pod\.port: .*KEEP_RENEWING.*restartPolicy: Always/m);
});

test('S18 it prints no secret', () => {
  assert.deepEqual(home.leaks(), []);
});
