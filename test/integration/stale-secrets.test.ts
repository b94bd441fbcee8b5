import assert from 'node:assert/strict';
import { mkdtempSync } from 'node:fs';
import { test } from 'node:test';
import type { Status } from '../../src/controller/status/status.ts';
import { PROBE_WARNING_STATUS } from '../../src/shared/wire/secret-problem.ts';
import { encodeToken } from '../../src/shared/wire/termination.ts';
import { post } from '../support/init/post.ts';
import { assertFinds, examined } from '../support/installation/doctor.ts';
import { type Image, initProcess } from '../support/installation/image.ts';
import { sharedInstallation } from '../support/installation/installation.ts';
import type { Pod } from '../support/installation/pod.ts';
import { statusCommand } from '../support/installation/status.ts';
import { aPod } from '../support/kube/pods.ts';
import { messageFor } from '../support/messages.ts';
import { Program } from '../support/program.ts';
import { isRefused } from '../support/real/admin-client.ts';
import { freePort } from '../support/real/process/free-port.ts';
import { readSamples, sampleOf } from '../support/telemetry/read-metrics.ts';
import { until } from '../support/until.ts';

const home = await sharedInstallation({ roles: ['web', 'restarts', 'swapped', 'locked-out'] });
const { vault, plane } = home.servers;
const port = await freePort();
const url = `http://127.0.0.1:${port}`;
const controller = await home.controller({ status: { port } });

const EVENTS = '/api/v1/namespaces/shop/events';
const allow = (...paths: string[]) => {
  const policy = paths.map((path) => `path "${path}" { capabilities = ["read", "update"] }`);
  return vault.request('PUT', 'sys/policies/acl/shop', { policy: policy.join('\n') });
};
await vault.request('POST', 'sys/mounts/shop', { type: 'kv', options: { version: '1' } });
await vault.request('POST', 'shop/db', { password: 'correct-horse' });
await vault.request('POST', 'auth/approle/role/web', { token_policies: 'default,shop' });

/** As `TYPE REASON MESSAGE`. */
async function eventsOf(pod: Pick<Pod, 'uid'>): Promise<string[]> {
  type List = { items: { type: string; reason: string; message: string }[] };
  const path = `${EVENTS}?fieldSelector=involvedObject.uid=${pod.uid}`;
  const { items } = await plane.request<List>('GET', path);
  return items.map(({ type, reason, message }) => `${type} ${reason} ${message}`);
}

function eventOf(pod: Pick<Pod, 'name' | 'uid'>, text: RegExp): Promise<string> {
  const find = async () => (await eventsOf(pod)).find((event) => text.test(event));
  return until(`${pod.name} has an Event ${text}`, find, 20_000);
}

const scraped = async () => await (await fetch(home.endpoints.metrics)).text();
const status = async () => (await (await fetch(`${url}/status.json`)).json()) as Status;
const probe = ({ ip }: Pod) =>
  post({ host: ip, port: home.initPort, path: '/readyz', method: 'GET' });
const answers = (pod: Pod, wanted: number) =>
  until(`the probe is answered with ${wanted}`, () =>
    probe(pod).then((reply) => reply.status === wanted && reply),
  );

async function sidecarPod(
  role: string,
  variables: object,
  image: Image = initProcess,
): Promise<Pod> {
  const environment = { KEEP_RENEWING: 'true', ...variables };
  const pod = await home.pod({ role, image, environment, but: (one) => one.nativeSidecar() });
  await answers(pod, 200);
  await pod.report((one) => one.sidecarStarted().running());
  await eventOf(pod, /VaultSecretDelivered/);
  return pod;
}

test('a secret that Vault begins to deny is named in an Event, the metric, the status and by the doctor', async () => {
  await allow('shop/db');
  const pod = await sidecarPod('web', {
    VAULT_SECRETS: 'db = shop/db#password',
    SECRETS_REFRESH: '1s',
  });
  const doctor = () => examined(home, { args: ['pod', pod.name] });
  const { findings } = await doctor();
  assertFinds(findings, /^ok pod\.secrets/);
  assertFinds(findings, /^(ok|skipped) pod\.network/);
  // The leader's next round is then 30 s away, so only the kubelet's Event can bring it back in time.
  await until('the leader has asked', async () => {
    const { time, expiring } = await status();
    return expiring.checked !== null && expiring.checked < time;
  });

  await allow('shop/other');
  const { body } = await answers(pod, PROBE_WARNING_STATUS);
  await plane.request('POST', EVENTS, {
    metadata: { name: 'of-the-kubelet' },
    involvedObject: { kind: 'Pod', namespace: 'shop', name: pod.name.split('/')[1], uid: pod.uid },
    type: 'Warning',
    reason: 'ProbeWarning',
    message: `Readiness probe warning: Probe terminated redirects, Response body: ${body}`,
  });
  const event = await eventOf(pod, /^Warning VaultSecretStale db: Vault denies/);
  const labels = { reason: 'denied', impact: 'at-risk' };
  assert.equal(sampleOf(await scraped(), 'pods_with_stale_secrets', labels), 1);
  assertFinds((await doctor()).findings, /^warning pod\.secrets denied: db: Vault denies/);
  const command = statusCommand(['--url', url]);
  await command.ended;
  assert.match(
    command.printed,
    /^! .* not kept current\n.*! 1 pod: db: Vault denies .*→ .*grant.*role web, for \d/s,
  );
  assert.doesNotMatch(event + command.printed, /correct-horse|shop\/db/);

  await home.users.remove(pod.builder);
  await until('the sample is gone', async () =>
    readSamples(await scraped()).every(({ name }) => !name.includes('stale')),
  );
});

test("an app's expired variable gets an Event with the three choices, and a warning from the doctor", async () => {
  const token = { accessor: 'a', ttlSeconds: 600, secretTtlSeconds: 0, use: 'none' } as const;
  const message = encodeToken({ ...token, expiring: ['DB_USER'] });
  const started = aPod({ name: 'with-variable', namespace: 'shop' })
    .annotated('web')
    .withInitRunning();
  const { metadata, spec, status } = started.withInitEnded(0, message).running().build();
  const fileKeyRef = { volumeName: 'kubernetes-vault', path: '.vault-env', key: 'DB_USER' };
  const env = [{ name: 'DB_USER', valueFrom: { fileKeyRef } }];
  const pods = '/api/v1/namespaces/shop/pods';
  const created = await plane.request<{ metadata: { uid: string } }>('POST', pods, {
    metadata: { name: 'with-variable', annotations: metadata['annotations'] },
    spec: {
      ...spec,
      containers: [{ name: 'app', image: 'app:test', env }],
      volumes: [{ name: 'kubernetes-vault', emptyDir: {} }],
    },
  });
  const path = `${pods}/with-variable`;
  await plane.request('PATCH', `${path}/status`, { status }, 'application/merge-patch+json');
  await eventOf(
    { name: 'shop/with-variable', uid: created.metadata.uid },
    /^Warning VaultSecretStale DB_USER: a secret expired .*rollout .*restart .*vault-on-expiry: ignore/,
  );
  const { findings } = await examined(home);
  assertFinds(findings, /^warning pods\.variables shop\/with-variable: DB_USER: a secret expired/);
  await plane.request('DELETE', `${path}?gracePeriodSeconds=0`);
});

test('a pod without a sidecar is told at its start which secret expires, and again when it has', async () => {
  await allow('auth/token/create');
  const pod = await home.servedPod({
    environment: { VAULT_SECRETS: 'child.json = auth/token/create ttl=10m' },
  });
  const reportTtl = (seconds: number) => {
    const text = JSON.stringify(pod.builder.build().status);
    const status = JSON.parse(text.replace(/secret-ttl=\d+/, `secret-ttl=${seconds}`));
    const path = `/api/v1/namespaces/${pod.name.replace('/', '/pods/')}/status`;
    return plane.request('PATCH', path, { status }, 'application/merge-patch+json');
  };
  await reportTtl(600);
  await eventOf(
    pod,
    messageFor(
      'VaultSecretStale',
      'secret-expires',
      /^Warning VaultSecretStale /,
      'child.json',
      'vault-renew',
    ),
  );
  await reportTtl(0);
  await eventOf(pod, /^Warning VaultSecretStale child\.json: a secret expired at/);
  const { code, findings } = await examined(home, { args: ['pod', pod.name] });
  assertFinds(findings, /^failed pod\.secrets secret-not-renewed: child\.json/);
  assert.equal(code, 1);
  const ofAll = await examined(home);
  assertFinds(ofAll.findings, new RegExp(`^warning pods\\.secrets ${pod.name}: child\\.json`));
});

test('the doctor accepts a pod that asks only for rollouts of a real Secret', async () => {
  await plane.request('POST', '/api/v1/namespaces/shop/pods', {
    metadata: { name: 'consumer', annotations: { 'pod.boostport.com/vault-on-change': 'rollout' } },
    spec: { containers: [{ name: 'app', image: 'app', envFrom: [{ secretRef: { name: 'db' } }] }] },
  });
  const { code, findings } = await examined(home, { args: ['pod', 'shop/consumer'] });
  assertFinds(findings, /^ok pod\.annotations/);
  assert.equal(code, 0);
});

for (const [how, isPushed] of [
  ['finds its app running', false],
  ['answers a push with done', true],
] as const) {
  test(`a restarted sidecar that goes on with its token and ${how} causes no warning, and leaves no secret_id`, async () => {
    const runs: { program: Program; args: Parameters<Image> }[] = [];
    // The test reports the restart itself, as a kubelet does that misses the moment in between.
    const unwatched = () => ({ ended: new Promise<number>(() => {}) });
    const image: Image = (...args) => {
      const program = initProcess(...args);
      if (program instanceof Program) runs.push({ program, args });
      return unwatched();
    };
    const pod = await sidecarPod(
      'restarts',
      { STATE_PATH: mkdtempSync(home.file('state-')) },
      image,
    );
    const { accessor } = pod.token();
    const { program, args } = runs[0] ?? assert.fail('the sidecar has not run');
    program.signal('SIGKILL');
    await program.ended;
    // Before the app has started, the status does not suggest that the sidecar may have its credential.
    if (isPushed) await pod.report((one) => one.pending().withInitEnded(137));
    // The start is reported last, because the sidecar rejects a push while it checks its saved token.
    image(...args);
    await answers(pod, 200);
    await pod.start(unwatched);
    if (isPushed) await controller.says({ uid: pod.uid, msg: /the credential is written/ });
    await pod.report((one) => one.sidecarStarted().running());
    await until('it no longer waits', async () => (await status()).waiting.count === 0);
    await until('no secret_id is left', () =>
      isRefused(vault.request('LIST', 'auth/approle/role/restarts/secret-id'), 404),
    );
    assert.equal(pod.token().accessor, accessor);
    assert.deepEqual(
      controller
        .said({ uid: pod.uid })
        .filter(({ level }) => level === 'warn' || level === 'error'),
      [],
    );
    assert.deepEqual(
      (await eventsOf(pod)).filter((event) => !event.startsWith('Normal')),
      [],
    );
    assert.equal(
      sampleOf(await scraped(), 'server_secret_push_failures_total', { approle: 'restarts' }),
      0,
    );
  });
}

for (const [role, next, what] of [
  ['swapped', 'default,swapped-2', 'takes the new token'],
  ['locked-out', 'default', 'keeps the old token, and reports the denial'],
] as const) {
  test(`a sidecar whose policy is deleted restarts once for a push, and with the policies ${next} ${what}`, async () => {
    const policy = `path "shop/${role}" { capabilities = ["read"] }`;
    for (const name of [role, `${role}-2`]) {
      await vault.request('PUT', `sys/policies/acl/${name}`, { policy });
    }
    const setPolicies = (token_policies: string) =>
      vault.request('POST', `auth/approle/role/${role}`, { token_policies });
    await setPolicies(role);
    await vault.request('POST', `shop/${role}`, { key: 'one' });
    const pod = await sidecarPod(role, {
      VAULT_SECRETS: `key = shop/${role}#key`,
      SECRETS_REFRESH: '1s',
      WRITE_TOKEN: 'true',
      VAULT_ADDR: vault.addr,
      STATE_PATH: mkdtempSync(home.file('state-')),
    });
    const { accessor } = pod.token();
    // On a busy machine, the first start can be slow enough for a warning.
    const ofFirstStart = await eventsOf(pod);

    await setPolicies(next);
    await vault.request('DELETE', `sys/policies/acl/${role}`);
    await vault.request('POST', `shop/${role}`, { key: 'two' });
    assert.equal(await pod.ended(), 3);
    await pod.start();
    const isBetter = role === 'swapped';
    if (isBetter) await until('the file has the new value', () => pod.file('key') === 'two');
    else
      assert.match(
        (await answers(pod, PROBE_WARNING_STATUS)).body,
        messageFor('VaultSecretStale', 'denied'),
      );
    assert.equal(pod.token().accessor !== accessor, isBetter);
    assert.match(
      pod.printed,
      isBetter ? /had lost its permissions/ : /still denied after a new login/,
    );
    await vault.request('POST', 'auth/token/lookup-accessor', { accessor });
    await pod.report((one) => one.sidecarStarted().running());
    await until('it no longer waits', async () => (await status()).waiting.count === 0);
    const ofRestart = (await eventsOf(pod)).filter((event) => !ofFirstStart.includes(event));
    assert.doesNotMatch(ofRestart.join(), /VaultSecretFailed|Intercept/);
  });
}
