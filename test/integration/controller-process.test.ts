import assert from 'node:assert/strict';
import { test } from 'node:test';
import { examined } from '../support/installation/doctor.ts';
import { initWithin, startingWhen } from '../support/installation/image.ts';
import { sharedInstallation } from '../support/installation/installation.ts';
import { builtProgram } from '../support/installation/programs.ts';
import { EXCHANGED, type PushReceived, receiver } from '../support/installation/receiver.ts';
import { Program } from '../support/program.ts';
import { scrape } from '../support/telemetry/scrape.ts';
import { until } from '../support/until.ts';

const home = await sharedInstallation({ proxied: true });

test('S41 after SIGTERM, it finishes pushes in flight, exits with 0, and loses nothing for the next leader', async () => {
  const controller = await home.controller();
  const received: PushReceived[] = [];
  const slow = receiver((push) => void received.push(push));
  const inFlight = await home.pod({ image: slow.image });
  const listens = Promise.withResolvers<void>();
  const waiting = await home.pod({ image: startingWhen(listens.promise, initWithin) });
  await until('a push is in flight', () => received.length > 0);
  await controller.says({ uid: waiting.uid, msg: /^minted/ });

  const code = controller.stop();
  await controller.says({ msg: /^stopping/ });
  listens.resolve();
  const unseen = await home.pod();
  received[0]?.answer(200, EXCHANGED);
  assert.equal(await code, 0);
  assert.equal(controller.said({ uid: inFlight.uid, msg: /^pushed/ }).length, 1);
  received[0]?.exit(0);
  assert.deepEqual(controller.said({ uid: unseen.uid, msg: /^minted/ }), []);

  const next = await home.controller();
  await Promise.all([inFlight, waiting, unseen].map((pod) => pod.served()));
  assert.equal(slow.pushes.length, 1);
  assert.deepEqual(next.said({ uid: inFlight.uid }), []);
  assert.equal(await next.stop(), 0);
});

test('the log, the doctor and a metric say whether any pod can get any AppRole', async () => {
  const warning = /is not set: anyone .* any AppRole/;
  for (const [count, config] of [{}, { authorization: undefined }].entries()) {
    const controller = await home.controller(config);
    const { text } = await scrape(home.endpoints.metrics);
    const { findings } = await examined(home, { config });
    assert.equal(await controller.stop(), 0);
    assert.equal(controller.said({ msg: warning }).length, count);
    assert.equal(findings.filter((finding) => warning.test(finding)).length, count);
    assert.ok(text.includes(`\nkubernetesvault_authorization_unrestricted ${count}\n`));
  }
});

test('SIGUSR1 opens no debugger in the controller, and does not end it', async () => {
  const controller = await home.controller();
  controller.signal('SIGUSR1');
  await home.servedPod();
  assert.equal(await controller.stop(), 0);
  assert.doesNotMatch(controller.printed, /debugger|inspector/i);
});

/** Keeps 40 MB alive, replaces it eight times, and logs how much the heap has grown. */
const CHURN = `process.on('SIGUSR2', () => {
  const alive = Array.from({ length: 5_000 }, () => Array(1_000).fill(0.5));
  const before = process.memoryUsage().heapUsed;
  let peak = before;
  for (let i = 0; i < 40_000; i += 1) {
    alive[i % 5_000] = Array(1_000).fill(0.5);
    if (i % 100 === 0) peak = Math.max(peak, process.memoryUsage().heapUsed);
  }
  console.log(JSON.stringify({ msg: 'churned', growth: peak / before }));
});`;

test('the controller collects its garbage early, even with memory to spare', async () => {
  const preload = `data:text/javascript,${encodeURIComponent(CHURN)}`;
  const NODE_OPTIONS = `--max-old-space-size=4096 --max-semi-space-size=1 --import=${preload}`;
  const controller = await home.controller({}, { environment: { NODE_OPTIONS } });
  controller.signal('SIGUSR2');
  // The churn is a second of pure computing, which a busy machine stretches beyond the usual wait for a log line.
  const { growth } = await controller.says({ msg: /^churned/ }, 300_000);
  assert.equal(await controller.stop(), 0);
  assert.ok(Number(growth) < 2.5, `the heap grew ${Number(growth)} times`);
});

const WRONG = `vault:
  addr: nowhere
  wrappingTTL: a while
kubernetes:
  watchNamespac: shop
`;

test('it exits with 2 if the configuration has mistakes, and reports all of them with their lines', async () => {
  const file = home.write('wrong.yml', WRONG);
  const program = run(['--config', file]);
  assert.equal(await program.ended, 2);
  const mistakes = ['2:9: vault.addr', '3:16: vault.wrappingTTL', '5:3: kubernetes.watchNamespac'];
  for (const mistake of mistakes) {
    assert.ok(program.printed.includes(`${file}:${mistake}`), program.printed);
  }
  for (const missing of ['vault.token', 'kubernetes.serviceNamespace', 'kubernetes.service']) {
    assert.ok(program.printed.includes(missing), program.printed);
  }
});

/** Command lines, and their exit codes. */
const ENDS: readonly [string[], number, RegExp][] = [
  [['version'], 0, /^\d+\.\d+\.\d+/],
  [['--help'], 0, /--config <file>/],
  [['--log-level', 'loud'], 2, /debug, info, warn, error/],
  [['-config', '/nowhere/kubernetes-vault.yml'], 2, /\/nowhere\/kubernetes-vault.yml/],
  [['serve'], 2, /unknown command/],
];

for (const [args, code, words] of ENDS) {
  test(`"kubernetes-vault ${args.join(' ')}" exits with ${code}`, async () => {
    const program = run(args);
    assert.equal(await program.ended, code);
    assert.match(program.printed, words);
  });
}

test('without access to an API server, it exits with 1 and says why', async () => {
  const text =
    'vault: {addr: "http://127.0.0.1:1", token: some-token}\nkubernetes: {watchNamespace: shop, serviceNamespace: home, service: us}\n';
  const program = run([], { KUBERNETES_VAULT_LOCAL_CONFIG: text });
  assert.equal(await program.ended, 1);
  assert.match(program.printed, /cannot find the API server/);
});

function run(args: readonly string[], environment: Readonly<Record<string, string>> = {}): Program {
  const file = builtProgram('kubernetes-vault');
  return new Program({ name: 'kubernetes-vault', file, args, environment });
}
