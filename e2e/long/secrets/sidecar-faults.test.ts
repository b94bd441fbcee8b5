/** A sidecar that hangs, is slow or has crashed costs its app nothing. The kubelet's probes and signals decide that. */

import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import type { KubeObject } from '../../../test/support/chart/rendered-chart.ts';
import { FORMER_VERSION, formerImages } from '../../../test/support/former/former-dist.ts';
import { podAskingFor } from '../../../test/support/inject/pods.ts';
import { messageFor } from '../../../test/support/messages.ts';
import { quoting } from '../../../test/support/quoting.ts';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { CREATE_SHOP, type Postgres, startPostgres } from '../../../test/support/real/postgres.ts';
import { kill, stallUntilSigterm } from '../../cluster/harm.ts';
import { importImages } from '../../cluster/import-images.ts';
import { ADDRESSES } from '../../cluster/layout.ts';
import { dropProbes } from '../../cluster/network.ts';
import { CONTROLLERS } from '../../support/controllers.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { eventsIn } from '../../support/events.ts';
import { eventually } from '../../support/eventually.ts';
import { applyObjects, kubectl, kubectlWith } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { isReady, logOf, type PodSeen, podsOf } from '../../support/pods.ts';
import { postgresVariables } from '../../support/postgres-variables.ts';
import { Reader } from '../../support/reader.ts';
import {
  environmentOf,
  existingVault,
  guide,
  IDLE_APP,
  inApp,
  installBySetup,
  SHOP,
  uninstall,
  warningOf,
} from '../../support/shop.ts';

const SIDECAR = 'kubernetes-vault';
const RESTART = { 'on-change': 'restart' };
const NO_RESTART = { 'on-expiry': 'ignore' };
const KV = 'secret/apps/shop/key';
const MISSED_PROBES = quoting('src/pod/sidecar/pod-end.ts', 'missed probes');
const WRITTEN = quoting('src/pod/init-container.ts', 'the credential is written');
const STOPPED_ANSWERING = messageFor('VaultSecretFailed', 'silent, after it has answered');
const NO_CONTROLLER = quoting(
  'src/pod/server/reverse-connector.ts',
  'no controller seems to be running',
);
/** A liveness probe fails within 200 s, and a busy node then needs time to restart the sidecar. */
const PATIENCE_MS = 360_000;
const POLL_MS = 1_000;

const admin = new Reader();
afterEach(reportIfFailed);
let vault: OpenBao;
let postgres: Postgres;

const userOf = (role: string) =>
  `DB_USER = database/creds/${role}#username\nDB_PASSWORD = database/creds/${role}#password`;

const logIn = ({ DB_USER: username, DB_PASSWORD: password }: KubeObject) =>
  postgres.query({ username, password }, 'SELECT * FROM orders;', 1);

/** The restarts of the sidecar and of the app. */
function restartsOf({ status }: PodSeen): number[] {
  const { initContainerStatuses = [], containerStatuses = [] } = status;
  return [...initContainerStatuses, ...containerStatuses].map((one) => one.restartCount);
}

function once(name: string, what: string, is: (pod: PodSeen) => boolean): Promise<PodSeen> {
  const find = async () => (await podsOf('shop', `app=${name}`)).find(is);
  return eventually(`${name} ${what}`, find, PATIENCE_MS, POLL_MS);
}

function readyAfter(name: string, sidecarRestarts: number): Promise<PodSeen> {
  const is = (pod: PodSeen) => isReady(pod) && restartsOf(pod)[0] === sidecarRestarts;
  return once(name, `is ready after ${sidecarRestarts} restarts of its sidecar`, is);
}

interface Changes {
  /** More fields for the app's container. */
  readonly app?: object;
  /** Replaces the sidecar's image, as if the chart pinned it. */
  readonly image?: string;
  /** Makes the sidecar's liveness and startup probes give up within seconds. */
  readonly hasQuickProbes?: boolean;
}

function quickenProbes({ livenessProbe, startupProbe, env }: KubeObject): void {
  Object.assign(livenessProbe, { periodSeconds: 2, timeoutSeconds: 2 });
  Object.assign(startupProbe, { timeoutSeconds: 1, failureThreshold: 20 });
  env.find(({ name }: KubeObject) => name === 'LIVENESS_PERIOD').value = '2s';
}

async function create(name: string, annotations: object, changes: Changes = {}): Promise<PodSeen> {
  const { app, image, hasQuickProbes } = changes;
  const asking = podAskingFor(
    { env: userOf('shop.web'), ...annotations },
    { containers: [{ ...IDLE_APP, ...app }] },
  );
  const metadata = { ...asking.metadata, namespace: 'shop', name, labels: { app: name } };
  const dryRun = ['create', '--dry-run=server', '--output=json', '--filename=-'];
  const pod = JSON.parse(await kubectlWith(JSON.stringify({ ...asking, metadata }), ...dryRun));
  if (image) pod.spec.initContainers[0].image = image;
  if (hasQuickProbes) quickenProbes(pod.spec.initContainers[0]);
  await applyObjects({ ...pod, metadata: { ...metadata, annotations: pod.metadata.annotations } });
  return await once(name, 'exists', () => true);
}

async function run(name: string, annotations: object, changes?: Changes): Promise<PodSeen> {
  await create(name, annotations, changes);
  return await readyAfter(name, 0);
}

/** Harms a pod, and checks that its app keeps its database user through one restart of the sidecar. */
async function survives(pod: PodSeen, harm: () => Promise<unknown>): Promise<PodSeen> {
  const user = await environmentOf(pod);
  await harm();
  const resumed = await readyAfter(pod.metadata.name, 1);
  assert.equal((await environmentOf(resumed)).DB_USER, user.DB_USER);
  await logIn(user);
  return resumed;
}

async function assertDeletionRevokes(pod: PodSeen): Promise<void> {
  const user = await environmentOf(pod);
  await kubectl('delete', SHOP, 'pod', pod.metadata.name);
  const isRefused = () =>
    logIn(user).then(
      () => false,
      (error: Error) => /password authentication failed/.test(error.message),
    );
  await eventually('the user is dropped', isRefused);
}

function eventsOf({ metadata }: PodSeen): Promise<string[]> {
  return eventsIn('shop', `involvedObject.uid=${metadata.uid}`);
}

const scaleControllers = (replicas: number) =>
  kubectl('scale', '-n', CONTROLLERS, 'deployment/kubernetes-vault', `--replicas=${replicas}`);

async function stopControllers(): Promise<void> {
  await scaleControllers(0);
  const areGone = async () =>
    (await kubectl('get', 'pods', '-n', CONTROLLERS, '-l', 'pod-template-hash', '-o=name')) === '';
  await eventually('no controller runs', areGone);
}

describe('faults of the sidecar', { skip: !isOwnCluster() && 'runs programs on the node' }, () => {
  const formerImage = `docker.io/library/kubernetes-vault-init:${FORMER_VERSION}`;
  let untouched: PodSeen[];

  before(
    diagnosed(async () => {
      [vault, postgres] = await Promise.all([existingVault(admin), startPostgres(ADDRESSES.node)]);
      await postgres.run(CREATE_SHOP);
      admin.exports(postgresVariables(postgres));
      admin.writes('access.yaml', 'cluster: prod\n');
      await installBySetup(admin, '-f access.yaml');
      await admin.types(guide('how-to/database', 'Connect Vault to the database'));
      admin.writes('access.yaml', 'cluster: prod\ndatabase-roles: [database]\n');
      await admin.typed('kubernetes-vault apply -f access.yaml --registry "$REGISTRY"');
      await kubectl('create', 'namespace', 'shop');
      await kubectl('wait', SHOP, '--for=create', 'serviceaccount/default');
      for (const archive of await formerImages())
        if (archive.includes('-init')) await importImages(archive);

      untouched = await Promise.all([
        run('throttled', RESTART),
        run('pinned', RESTART, { image: formerImage }),
      ]);
      const limit = { name: SIDECAR, resources: { limits: { cpu: '10m' } } };
      const patch = JSON.stringify({ spec: { initContainers: [limit] } });
      await kubectl('patch', SHOP, 'pod/throttled', '--subresource=resize', `--patch=${patch}`);
    }),
  );
  after(async () => {
    await uninstall(admin);
    await Promise.all([vault[Symbol.asyncDispose](), postgres[Symbol.asyncDispose]()]);
  });

  describe('side by side', { concurrency: true }, () => {
    test('a stopped sidecar is restarted and resumes, and the deletion of its pod revokes the lease', async () => {
      const pod = await run('stopped', NO_RESTART);
      const resumed = await survives(pod, () => kill('shop', 'stopped', SIDECAR, 'SIGSTOP'));
      assert.deepEqual(restartsOf(resumed), [1, 0]);
      await assertDeletionRevokes(resumed);
    });

    test('with restart, a stopped sidecar costs the app at most two restarts', async () => {
      const pod = await run('restarting', RESTART);
      const resumed = await survives(pod, () => kill('shop', 'restarting', SIDECAR, 'SIGSTOP'));
      assert.ok((restartsOf(resumed)[1] ?? Infinity) <= 2, restartsOf(resumed).join());
    });

    test("a stopped sidecar with the last release's image is restarted and resumes", async () => {
      const pod = await run('former', NO_RESTART, { image: formerImage });
      await survives(pod, () => kill('shop', 'former', SIDECAR, 'SIGSTOP'));
    });

    test("a sidecar that wakes up at the probe's SIGTERM keeps the lease", async () => {
      const pod = await run('slow', NO_RESTART);
      await survives(pod, () => stallUntilSigterm('shop', 'slow', SIDECAR, PATIENCE_MS));
    });

    test("a working sidecar that the kubelet can't reach keeps the lease", async () => {
      const pod = await run('unreachable', NO_RESTART);
      await survives(pod, async () => {
        await using _dropping = await dropProbes(pod.status.podIP ?? '', 50_000);
        await once('unreachable', 'has a new sidecar', (one) => restartsOf(one)[0] === 1);
      });
      assert.match(await logOf(pod, { container: SIDECAR, previous: true }), MISSED_PROBES);
    });

    test('a sidecar that stays unreachable keeps the lease through its startup probe too, and revokes it when the pod is deleted', async () => {
      const pod = await run('cut-off', NO_RESTART, { hasQuickProbes: true });
      const user = await environmentOf(pod);
      await using _dropping = await dropProbes(pod.status.podIP ?? '', 50_000);
      await once('cut-off', 'has its third sidecar', (one) => restartsOf(one)[0] === 2);
      assert.match((await eventsOf(pod)).join(), /failed startup probe/);
      await logIn(user);
      await eventually('the sidecar has resumed', async () =>
        WRITTEN.test(await logOf(pod, { container: SIDECAR })),
      );
      await assertDeletionRevokes(pod);
    });

    test('a pod that is deleted while its sidecar misses liveness probes still revokes the lease', async () => {
      const pod = await run('deleted', NO_RESTART);
      await using _dropping = await dropProbes(pod.status.podIP ?? '', 50_000);
      const hasFailedTwice = async () =>
        (await eventsOf(pod)).filter((one) => one.includes('Liveness probe failed')).length >= 2;
      await eventually('two probes have failed', hasFailedTwice, PATIENCE_MS, POLL_MS);
      await assertDeletionRevokes(pod);
    });

    test('a sidecar that hangs while it waits for a secret gets an Event that says so', async () => {
      const env = 'KEY = secret/apps/shop/late#key';
      const pod = await create('waiting', { env });
      await warningOf(pod, 'VaultSecretFailed', /shop\/late/);
      await kill('shop', 'waiting', SIDECAR, 'SIGSTOP');
      await admin.typed('vault kv put secret/apps/shop/late key=here');
      const isReported = async () => STOPPED_ANSWERING.test((await eventsOf(pod)).join('\n'));
      await eventually('the Event reports the silence', isReported, PATIENCE_MS, POLL_MS);
      await kubectl('delete', SHOP, 'pod', 'waiting');
      await run('waiting', { env });
    });

    test('a pod whose app takes most of its grace period to stop still revokes the lease', async () => {
      const lifecycle = { preStop: { sleep: { seconds: 21 } } };
      await assertDeletionRevokes(await run('lingering', RESTART, { app: { lifecycle } }));
    });

    test('with restart, a pod whose dead lease is replaced stays unready until its app has restarted', async () => {
      const { data } = await vault.request<KubeObject>('GET', 'database/roles/shop.web');
      const role = 'database/roles/shop.other';
      await vault.request('POST', role, data);
      await run('revoked', { ...RESTART, env: userOf('shop.other'), refresh: '30s' });
      await vault.request('POST', role, { creation_statements: ['SELECT 1 / 0;'] });
      await vault.request('POST', 'sys/leases/revoke-prefix/database/creds/shop.other');
      await once('revoked', 'is unready', (pod) => !isReady(pod));
      await vault.request('POST', role, data);
      const pod = await once('revoked', 'is ready', isReady);
      assert.deepEqual(restartsOf(pod), [0, 1]);
      await logIn(await environmentOf(pod));
    });
  });

  test("meanwhile, nothing was restarted in a pod whose sidecar has 10m of CPU, or the last release's image", async () => {
    for (const { metadata } of untouched) {
      const [pod = assert.fail()] = await podsOf('shop', `app=${metadata.name}`);
      assert.deepEqual([restartsOf(pod), isReady(pod)], [[0, 0], true]);
    }
  });

  test('new pods say within a minute that no controller is running, and start when the controllers return', async () => {
    await stopControllers();
    const secrets = 'user = database/creds/shop.web#username';
    const pods = await Promise.all([
      create('early', { secrets }),
      create('ordinary', { secrets, renew: 'false' }),
    ]);
    const areExplained = async () => {
      const describing = pods.map(({ metadata }) =>
        kubectl('describe', SHOP, 'pod', metadata.name),
      );
      return (await Promise.all(describing)).every((text) => NO_CONTROLLER.test(text));
    };
    await eventually('kubectl describe shows the cause', areExplained, 60_000, POLL_MS);
    await scaleControllers(1);
    for (const { metadata } of pods) {
      const pod = await readyAfter(metadata.name, 1);
      assert.doesNotMatch((await eventsOf(pod)).join(), /Back-off/);
      const files = await inApp(pod, "fs.readdirSync('/var/run/secrets/boostport.com')");
      assert.doesNotMatch(JSON.stringify(files), /controllers/);
    }
  });

  test('sidecars that have crashed without a token get one when the controllers return: at once, or with restart on request', async () => {
    await kubectl('delete', SHOP, 'pods', '--all');
    await admin.typed(`vault kv put ${KV} value=first`);
    const env = `KEY = ${KV}#value`;
    const pods = await Promise.all([run('plain', { env }), run('asked', { ...RESTART, env })]);
    await stopControllers();
    await admin.typed('vault token revoke -mode=path auth/prod-pods/');
    for (const { metadata } of pods) await kill('shop', metadata.name, SIDECAR, 'SIGKILL');
    for (const pod of pods) await readyAfter(pod.metadata.name, 1);
    await warningOf(
      pods[0],
      'ProbeWarning',
      quoting('src/shared/wire/problems/reported-by-pods.ts', 'no valid Vault token'),
    );

    await admin.typed(`vault kv put ${KV} value=second`);
    await scaleControllers(1);
    await readyAfter('plain', 2);
    assert.match(await logOf(pods[0], { container: SIDECAR }), WRITTEN);
    await readyAfter('asked', 1);
    await kubectl('annotate', SHOP, 'pod/asked', 'pod.boostport.com/vault-refresh-at=now');
    const hasNewValue = async () => (await environmentOf(pods[1])).KEY === 'second';
    await eventually('the app has the new value', hasNewValue, PATIENCE_MS, POLL_MS);
    await readyAfter('asked', 2);
  });
});
