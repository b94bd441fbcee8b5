import assert from 'node:assert/strict';
import { before, describe, test } from 'node:test';
import type { Finding } from '../../../../src/cli/doctor/finding.ts';
import { inShort } from '../../../support/doctor/findings.ts';
import { initProcess } from '../../../support/installation/image.ts';
import type { Pod } from '../../../support/installation/pod.ts';
import { quoting } from '../../../support/quoting.ts';
import { named } from '../../../support/real/kube-objects.ts';
import { startPrometheus } from '../../../support/real/prometheus.ts';
import { readSamples, sampleOf } from '../../../support/telemetry/read-metrics.ts';
import { scrape } from '../../../support/telemetry/scrape.ts';
import { until } from '../../../support/until.ts';
import { goInit } from './go-init.ts';
import { mintAsGo, OLD_PORT, pushAsGo } from './go-push.ts';
import { oldInstallation } from './old-installation.ts';
import { readAsSidekick } from './vault-sidekick.ts';

const old = await oldInstallation('quick-start');
await old.plane.request('POST', '/api/v1/namespaces/default/endpoints', {
  metadata: { name: 'kubernetes-vault' },
  subsets: [
    {
      addresses: [{ ip: '10.0.0.1' }, { ip: '10.0.0.2' }],
      notReadyAddresses: [{ ip: '10.0.0.3' }],
      ports: [{ port: 80 }],
    },
  ],
});
let controller = await old.start();
const waiting = await old.pod();

/** Its metrics over https, with the certificate from the intermediate CA. */
async function metrics(): Promise<string> {
  const ca = old.oldVault.rootCaPem;
  return (await scrape(old.home.endpoints.secureMetrics, { ca })).text;
}

const LEASES = quoting(
  ['src/shared/kube/api/kube-error.ts', 'src/shared/kube/lease-api.ts'],
  'the service account needs',
  / /,
  'a Role in namespace',
  / default with \{apiGroups: \[coordination\.k8s\.io\], resources: \[leases\], verbs: \[get, list, watch, create, patch\]\}/,
);

test('with only the original’s rights, it serves no pod, and its log and readiness name the missing rule', async () => {
  await until('it says which rule', async () => {
    const readiness = await old.readiness();
    const others = ['config', 'vault-token', 'pods'].map((name) => `[+]${name} ok\n`);
    if (readiness.startsWith(`${others.join('')}[-]election failed: `)) {
      return LEASES.test(readiness);
    }
    throw new Error(readiness);
  });
  const lines = await until('it has logged why', () =>
    controller.printed.match(/^.*"level":"error".*$/gm),
  );
  assert.match(lines[0] ?? '', LEASES);
  assert.doesNotMatch(controller.printed, /"minted/);
});

test('with only the original’s rights, the doctor reports the Lease as a failure, and the rest as warnings', async () => {
  const doctor = await old.start('doctor', '--output', 'json');
  assert.equal(await doctor.ended, 1);
  const { findings } = JSON.parse(doctor.printed) as { findings: readonly Finding[] };
  const failed = findings.filter(({ result }) => result === 'failed').map(inShort);
  assert.match(
    failed[0] ?? '',
    quoting(
      'src/cli/doctor/cluster/kubernetes.ts',
      /^failed kubernetes\.rights get leases: .* → /,
      'grant',
      / /,
      'a Role in namespace',
      / default with \{apiGroups: \["coordination\.k8s\.io"\], resources: \[leases\], verbs: \[get\]\}/,
    ),
  );
  assert.deepEqual(
    failed.filter((one) => !one.startsWith('failed kubernetes.rights ')),
    [],
  );
  const warned = findings.filter(({ result }) => result === 'warning').map(inShort);
  for (const missed of ['create events', 'list endpointslices', 'vault.role sample-app']) {
    assert.ok(
      warned.some((one) => one.includes(missed)),
      warned.join('\n'),
    );
  }
});

test('the original’s right to get Endpoints is enough to count the controllers', async () => {
  const counted = async () => sampleOf(await metrics(), 'kubernetes_discovered_nodes_total');
  await until('all three are counted', async () => (await counted()) === 3);
});

test('once the guide’s rules are added, it serves all pods without a restart, in the form that vault-sidekick reads', async () => {
  await old.addRulesOfTheGuide();
  await old.isReady();
  assert.equal(await waiting.ended(), 0);
  const replicas = named(old.objects, 'Deployment', 'sample-app').spec.replicas;
  const pods = [waiting];
  while (pods.length < replicas) pods.push(await old.pod());
  await Promise.all(pods.map((pod) => pod.served()));
  const tokens = pods.map((pod) => readAsSidekick(pod.file('vault-token')));
  for (const { method, token = '', vaultUrl } of tokens) {
    assert.deepEqual([method, vaultUrl], ['token', old.vault.addr]);
    await old.vault.requestAs(token, 'GET', 'auth/token/lookup-self');
  }
  assert.equal(new Set(tokens.map(({ token }) => token)).size, replicas);
  assert.doesNotMatch(controller.printed, /"level":"error".*destroy/);
  assert.doesNotMatch(
    controller.printed,
    quoting('src/bin/parts/controller.ts', /"level":"error".*/, 'fatal error'),
  );
});

test('the original’s series continue, and those of gossip exist without samples', async () => {
  const text = await metrics();
  const ofRole = { approle: 'sample-app' };
  assert.equal(sampleOf(text, 'vault_secret_id_requests_total', ofRole), 5);
  assert.equal(sampleOf(text, 'server_secret_pushes_total', ofRole), 5);
  assert.equal(sampleOf(text, 'vault_certificate_renewal_requests_total'), 1);
  for (const name of [
    'vault_token_renewal_requests_total',
    'vault_token_renewal_request_failures_total',
    'vault_certificate_renewal_request_failures_total',
  ]) {
    assert.equal(sampleOf(text, name), 0, name);
  }
  assert.equal(sampleOf(text, 'raft_leader_changes_seen_total'), 1);
  for (const what of ['joined', 'left', 'failed', 'reaped']) {
    assert.ok(text.includes(`# TYPE kubernetesvault_gossip_nodes_${what}_total counter`), text);
  }
  assert.deepEqual(
    readSamples(text).filter(({ name }) => name.includes('_gossip_')),
    [],
  );
});

/** The number of series in the answers to the original's panels and alerts. */
const ASKED: readonly [query: string, series: number][] = [
  ['sum by (approle) (kubernetesvault_server_secret_pushes_total) > 0', 1],
  ['sum(kubernetesvault_vault_secret_id_requests_total) == 5', 1],
  ['sum(increase(kubernetesvault_vault_token_renewal_request_failures_total[1h])) > 0', 0],
  ['max(kubernetesvault_raft_nodes_total)', 1],
  ['kubernetesvault_raft_leader_changes_seen_total == 1', 1],
  ['kubernetesvault_kubernetes_discovered_nodes_total', 1],
  ['sum by (node) (rate(kubernetesvault_gossip_nodes_failed_total[5m]))', 0],
];

test('a real Prometheus answers the queries of the original’s dashboards', async () => {
  const ca = old.home.write('root-ca.pem', old.oldVault.rootCaPem);
  const targets = [new URL(old.home.endpoints.secureMetrics).host];
  const common = { scheme: 'https', static_configs: [{ targets }], tls_config: { ca_file: ca } };
  await using prometheus = await startPrometheus({
    global: { scrape_interval: '1s' },
    scrape_configs: [{ job_name: 'kubernetes-vault', ...common }],
  });
  await until('it has scraped', async () => (await prometheus.query('up == 1')).length === 1);
  for (const [query, series] of ASKED) {
    assert.equal((await prometheus.query(query)).length, series, query);
  }
});

test('SIGTERM ends it with 0, and its log contains no secret', async () => {
  controller.signal('SIGTERM');
  assert.equal(await controller.ended, 0);
  const secrets = [old.oldVault.token, readAsSidekick(waiting.file('vault-token')).token ?? ''];
  for (const [name, printed] of old.home.printed.all()) {
    for (const secret of secrets) assert.ok(!printed.includes(secret), name);
  }
});

describe('with init containers of the original', () => {
  before(async () => {
    controller = await old.start();
    await old.isReady();
  });

  test('S12 an empty 200 before the exchange counts as pushed, and the container gets no other push while it runs', async () => {
    const { promise: held, resolve: release } = Promise.withResolvers<void>();
    const slow = goInit({ vault: old.vault, held });
    const pod = await old.pod(slow.image);
    await saysOnce(pod, /^pushed$/);
    assert.deepEqual(await pushes(), { all: 1, failed: 0 });
    assert.equal(said(pod.name, /^delivered/).length, 0);

    await old.home.users.change(pod.builder, {
      annotations: { note: 'it changes, and still runs' },
    });
    const quick = goInit({ vault: old.vault });
    const other = await old.pod(quick.image);
    assert.equal(await other.ended(), 0);
    await saysOnce(other, /^delivered/);
    assert.equal(slow.pushes.length, 1);

    release();
    assert.equal(await pod.ended(), 0);
    await saysOnce(pod, /^delivered/);
    assert.deepEqual([slow.pushes.length, quick.pushes.length], [1, 1]);
    assert.deepEqual(await pushes(), { all: 2, failed: 0 });
    assert.equal(slow.pushes[0]?.vaultCAs, null);
  });

  test('S12 if it accepted a push and then failed, that is reported, and its next start gets another secret_id', async () => {
    const { promise: held, reject: fail } = Promise.withResolvers<void>();
    const bad = goInit({ vault: old.vault, held });
    const pod = await old.pod(bad.image);
    await saysOnce(pod, /^pushed$/);
    fail(new Error('it cannot log in'));
    assert.equal(await pod.ended(), 1);
    await until('its end is told', () => said(pod.name, /exit code 1/).length > 0);

    const good = goInit({ vault: old.vault });
    await pod.start(good.image);
    assert.equal(await pod.ended(), 0);
    await saysOnce(pod, /^delivered/);
    assert.notEqual(good.pushes[0]?.token, bad.pushes[0]?.token);
    assert.deepEqual([bad.pushes.length, good.pushes.length], [1, 1]);
  });

  test('S22 while a controller of the original pushes, too, all pods are served, and no interception is reported', async () => {
    const images = [initProcess, initProcess, goInit(old).image, goInit(old).image];
    const pods = await Promise.all(images.map(() => old.createPod()));
    const codes = pods.map(async (pod, index) => {
      const started = pod.start(images[index]);
      const ended = started.then(() => pod.ended());
      await Promise.all([pushToo(pod, ended), ended]);
      return await ended;
    });
    assert.deepEqual(await Promise.all(codes), [0, 0, 0, 0]);
    assert.doesNotMatch(controller.printed, /"level":"error"/);
  });
});

/** The controller's log about a pod. */
function said(pod: string, msg: RegExp): string[] {
  const lines = controller.printed.split('\n').filter((line) => line.includes(`"pod":"${pod}"`));
  return lines.filter((line) => msg.test(JSON.parse(line).msg));
}

async function pushes(): Promise<{ all: number | undefined; failed: number | undefined }> {
  const text = await metrics();
  const role = { approle: 'sample-app' };
  const all = sampleOf(text, 'server_secret_pushes_total', role);
  return { all, failed: sampleOf(text, 'server_secret_push_failures_total', role) ?? 0 };
}

async function saysOnce({ name }: Pod, msg: RegExp): Promise<void> {
  await until(`the log of ${name} has ${msg}`, () => said(name, msg).length === 1);
}

/** Pushes to the pod like an original controller that runs, too, until the pod has been served. */
async function pushToo({ ip }: Pod, ended: Promise<number>): Promise<void> {
  const push = await mintAsGo(old.vault);
  let isOver = false;
  void ended.then(() => {
    isOver = true;
  });
  await until('it is pushed to', async () => {
    if (!isOver) await pushAsGo(ip, OLD_PORT, push);
    return true;
  });
}
