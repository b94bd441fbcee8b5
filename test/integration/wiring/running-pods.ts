import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:https';
import { connect } from 'node:net';
import { test } from 'node:test';
import { ANNOTATION } from '../../../src/shared/wire/annotations.ts';
import { FROM_LEADER_HEADER, LEADER_WITHOUT_VAULT } from '../../../src/shared/wire/expiry.ts';
import { encodeFailing, LIST_FAILING_HEADER } from '../../../src/shared/wire/failing-secrets.ts';
import { LIST_SECRETS_HEADER } from '../../../src/shared/wire/secret-changes.ts';
import { PROBE_WARNING_PREFIX } from '../../../src/shared/wire/secret-problem.ts';
import { encodeToken } from '../../../src/shared/wire/termination.ts';
import { CLUSTER_WRITER_PORT } from '../../../src/shared/wire/vault-secret.ts';
import { NO_VERSION, type VersionReport } from '../../../src/shared/wire/versions.ts';
import { sendJson } from '../../embedded/exchange.ts';
import { serveHttp } from '../../embedded/http-server.ts';
import type { KubeObject } from '../../support/chart/rendered-chart.ts';
import { idle } from '../../support/installation/image.ts';
import { EXCHANGED } from '../../support/installation/receiver.ts';
import { CANNOT_PULL, exited, injectedPod } from '../../support/kube/injected-pod.ts';
import { aPod, type PodBuilder } from '../../support/kube/pods.ts';
import {
  aClusterWriter,
  aClusterWritersPod,
  aWriter,
  inWriter,
} from '../../support/kube/writers.ts';
import { freePort } from '../../support/real/process/free-port.ts';
import { IDENTITY } from '../../support/servers/tls-peer.ts';
import {
  create,
  home,
  kubeProxy,
  list,
  plane,
  pushedPod,
  untilEvent,
  vault,
  vaultProxy,
} from './cluster.ts';
import { advanceSeconds, advanceUntil, localLeader } from './local-controller.ts';

const tls = { cert: IDENTITY.certificate, key: IDENTITY.key };
const POD = aPod({ namespace: 'shop', name: 'web-1' });
const ROLLING = POD.withAnnotation(ANNOTATION.onChange, 'rollout').running();
const MISSED = POD.withAnnotation(ANNOTATION.secrets, 'db = kv/db');

/** Creates a Deployment with this one pod, whose app also uses the real Secret `db`. */
async function deploy(
  builder: PodBuilder,
  ready = 'True',
  name = 'web',
  change?: (pod: KubeObject) => void,
): Promise<void> {
  const pod: KubeObject = builder.labelled({ 'pod-template-hash': '7d4b9c6f5' }).build();
  const apiVersion = 'apps/v1';
  pod.metadata.name = `${name}-1`;
  pod.metadata.ownerReferences = [
    { apiVersion, kind: 'ReplicaSet', name: `${name}-7d4b9c6f5`, controller: true },
  ];
  pod.spec.containers[0].envFrom = [{ secretRef: { name: 'db' } }];
  change?.(pod);
  const initEnd = pod.status.initContainerStatuses?.[0]?.state.terminated;
  if (initEnd) initEnd.finishedAt = new Date();
  if (pod.status.phase === 'Running') pod.status.conditions = [{ type: 'Ready', status: ready }];
  // The embedded API server doesn't date a patch, and a rollout without a date doesn't count against the cluster's limit.
  const managedFields = [{ manager: 'kubernetes-vault', operation: 'Update', time: new Date() }];
  await create({
    apiVersion,
    kind: 'Deployment',
    metadata: { namespace: 'shop', name, managedFields },
    spec: { replicas: 1, template: { metadata: { annotations: pod.metadata.annotations } } },
    status: { replicas: 1, updatedReplicas: 1 },
  });
  await create(pod);
}

/** A pod with rollouts whose init container has reported this, and a token that Vault doesn't know. */
function reporting(report: Partial<VersionReport>, ttlSeconds = 60): PodBuilder {
  const empty = {
    vaultNamespace: undefined,
    replaceAfterSeconds: undefined,
    unfollowed: [],
    versions: [],
  };
  const message = encodeToken(
    { accessor: 'unknown', ttlSeconds, secretTtlSeconds: report.leases?.seconds },
    { ...empty, ...report },
  );
  return ROLLING.annotated('web').withInitRunning().withInitEnded(0, message);
}

test('a missed pod is replaced, but only while Vault works', async () => {
  await using leader = await localLeader(home, { healing: { enabled: true } });
  // The health check still passes, so the idle leader doesn't know of this failure.
  const repair = vaultProxy.faults.order({ url: /auth/, fault: { kind: 'answer', status: 500 } });
  await deploy(MISSED);
  await untilEvent('web-1', 'VaultSecretFailed', /once they can use Vault/);
  const isDeleted = async () => 'deletionTimestamp' in (await list('/api/v1/pods'))[0].metadata;
  assert.equal(await isDeleted(), false);

  repair();
  await untilEvent('web', 'VaultPodReplaced');
  assert.equal(await isDeleted(), true);
  assert.equal(await leader.metric('missed_pods_replaced_total'), 1);
});

test('a missed pod is not replaced while the watch has missed a change of its workload', async () => {
  await deploy(MISSED);
  const repair = kubeProxy.faults.order({ url: /pods\?.*watch=true/, fault: { kind: 'hang' } });
  await using leader = await localLeader(home, { healing: { enabled: true } });
  const [{ metadata }] = await list('/api/v1/pods');
  const sibling = MISSED.running().build();
  await create({ ...sibling, metadata: { ...metadata, name: 'web-2' } });
  await untilEvent('web-1', 'VaultSecretFailed', /watch of pods has caught up/);
  assert.equal(await leader.metric('missed_pods_replaced_total'), 0);
  repair();
  await untilEvent('web', 'VaultPodReplaced');
});

test('a pod with an image that the policy no longer adds is reported and replaced', async () => {
  await using leader = await localLeader(home, { healing: { enabled: true } });
  const { metadata, spec, status } = injectedPod(CANNOT_PULL);
  await deploy(POD, 'False', 'web', (pod) => {
    Object.assign(pod, { spec: { ...pod.spec, ...spec }, status });
    pod.metadata.annotations = metadata?.annotations;
  });
  await untilEvent('web-1', 'VaultSecretFailed', /cannot be pulled/);
  await untilEvent('web-1', 'VaultSecretFailed', /now sets init:corrected/);
  await untilEvent('web', 'VaultPodReplaced');
  assert.equal(await leader.metric('obsolete_pods_replaced_total'), 1);
});

test('an image is no longer blamed for a crash once it works in another pod', async () => {
  await using leader = await localLeader(home);
  const deployWith = (name: string, init: object) => {
    const { metadata, spec, status } = injectedPod(init);
    return deploy(POD, 'False', name, (pod) => {
      Object.assign(pod, { spec: { ...pod.spec, ...spec }, status });
      pod.metadata.annotations = metadata?.annotations;
    });
  };
  const isBlamed = async () => JSON.stringify(await leader.status()).includes('init-image-broken');
  await deployWith('web', exited(1));
  await advanceUntil('the image is blamed', isBlamed);
  await deployWith('api', exited(0));
  await advanceUntil('the image is not blamed', async () => !(await isBlamed()));
});

test('by default, there is no healing, no rollout and no care for tokens', async () => {
  const requests = () => [
    kubeProxy.callsTo(/deployments\/web|configmaps/).length,
    vaultProxy.callsTo(/-accessor$/).length,
  ];
  const before = requests();
  await using leader = await localLeader(home);
  await deploy(MISSED);
  const served = reporting({}).build();
  await create({ ...served, metadata: { ...served.metadata, name: 'served' } });
  await advanceSeconds(40);
  assert.deepEqual(requests(), before);
  assert.equal((await leader.status()).rollouts, undefined);
});

for (const mount of ['apps', 'teams']) {
  test(`a token from the mount ${mount} is revoked when its pod is deleted, but not when it loses its label`, async () => {
    await using leader = await localLeader(home, {
      tokens: { keepAlive: true },
      vault: { appRoleMount: 'apps' },
      namespaceRoles: { mount: 'teams', reversePort: 0 },
      kubernetes: { podSelector: 'app' },
      authorization: undefined,
    });
    const loggedIn = async () => {
      const { pod, push } = await pushedPod({
        role: 'shop',
        but: (it) => (mount === 'teams' ? it.withNamespaceRole() : it),
      });
      assert.equal(push.appRoleMount, mount);
      const { data } = await vault.requestAs<KubeObject>(
        push.token.reveal(),
        'POST',
        'sys/wrapping/unwrap',
      );
      const { auth } = await vault.request<KubeObject>('POST', `auth/${mount}/login`, {
        role_id: 'id',
        secret_id: data.secret_id,
      });
      await pod.report((it) =>
        it.withInitEnded(0, encodeToken({ accessor: auth.accessor, ttlSeconds: 3_600 })),
      );
      return { pod: pod.builder, token: auth.client_token };
    };
    const [unlabelled, deleted] = [await loggedIn(), await loggedIn()];
    await home.users.change(unlabelled.pod, { labels: { app: null } });
    await home.users.remove(deleted.pod);
    await advanceSeconds(2);
    assert.equal(await leader.metric('pod_token_actions_total', { action: 'revoked' }), 1);
    await assert.rejects(home.lookedUp(deleted.token), { status: 403 });
    await home.lookedUp(unlabelled.token);
  });
}

test("a group's folder and paths are polled, instead of the namespace's folder", async () => {
  const paths = { folder: 'kv/group', read: ['kv/read/db'], write: ['kv/write/db'] };
  const groups = [{ name: 'previews', namespaces: ['shop'], ...paths }];
  await using _leader = await localLeader(home, {
    rollouts: { enabled: true, interval: '6s' },
    namespaceRoles: { mount: 'teams', folder: 'kv/own', groups, reversePort: 0 },
  });
  const granted = ['group/db', 'read/db', 'write/db'];
  const names = [...granted, 'own/shop/db'];
  const versions = names.map((name) => ({ mount: 'kv/', name, isOptional: true, ...NO_VERSION }));
  await deploy(reporting({ versions }));
  await advanceSeconds(15);
  const polled = vaultProxy
    .callsTo(/^kv\/metadata/)
    .map(({ url }) => url.replace('/v1/kv/metadata/', ''));
  assert.deepEqual(new Set(polled), new Set(granted));
});

test("a namespace's own secrets are polled at the interval, and a new version starts a rollout", async () => {
  const both = ['shop', 'billing'];
  const paths = both.map((name) => ({ namespaces: [name], prefixes: [`kv/listed/${name}`] }));
  const grants = both.map((name) => ({ namespaces: [name], read: [`kv/granted/${name}/db`] }));
  await using leader = await localLeader(home, {
    kubernetes: { watchNamespace: 'shop' },
    rollouts: { enabled: true, interval: '6s', paths },
    namespaceRoles: { mount: 'teams', folder: 'kv/own', grants, reversePort: 0 },
  });
  const secretsOf = (namespace: string) =>
    ['granted', 'listed', 'own'].map((folder) => `${folder}/${namespace}/db`);
  const versions = both
    .flatMap(secretsOf)
    .map((name) => ({ mount: 'kv/', name, isOptional: true, ...NO_VERSION }));
  await deploy(reporting({ versions }));
  const polled = () =>
    vaultProxy.callsTo(/^kv\/metadata/).map(({ url }) => url.replace('/v1/kv/metadata/', ''));
  await advanceSeconds(5);
  const before = polled().length;
  await advanceSeconds(10);
  assert.deepEqual(
    polled().slice(before).sort(),
    secretsOf('shop').flatMap((name) => [name, name]),
  );
  for (const kind of ['configmaps', 'deployments', 'events']) {
    assert.match(
      kubeProxy.callsTo(new RegExp(`/${kind}\\?`)).at(-1)?.url ?? '',
      /namespaces\/shop/,
    );
  }

  await vault.request('POST', 'kv/data/own/shop/db', { data: { password: 'new' } });
  await untilEvent('web', 'VaultRolloutStarted');
  const [{ spec }] = await list('/apis/apps/v1/deployments');
  assert.match(spec.template.metadata.annotations[ANNOTATION.versions], /own\/shop\/db/);
  assert.equal(await leader.metric('rollouts_started_total', { cause: 'version' }), 1);
  assert.equal(await leader.metric('rollout_workloads', { state: 'rolling' }), 1);
  assert.partialDeepStrictEqual((await leader.status()).rollouts?.groups, [
    { reason: 'rolling', count: 1 },
  ]);

  const [first] = await list('/api/v1/pods');
  const metadata = {
    ...first.metadata,
    ...spec.template.metadata,
    name: 'web-2',
    labels: { 'pod-template-hash': '5c8f7b6d9' },
    ownerReferences: [{ ...first.metadata.ownerReferences[0], name: 'web-5c8f7b6d9' }],
  };
  await create({ ...first, apiVersion: 'v1', kind: 'Pod', metadata });
  await advanceUntil(
    'the revisions are compared',
    async () => (await leader.status()).revisions?.count === 1,
  );
});

const SHOP_PATHS = [{ namespaces: ['shop'], prefixes: ['kv/shop'] }];

function lacking(names: readonly string[]): PodBuilder {
  return reporting({
    versions: names.map((name) => ({ mount: 'kv/', name, isOptional: true, ...NO_VERSION })),
  });
}

test('checks keep to their ceiling, and the metrics and the status show the delay', async () => {
  const rollouts = { enabled: true, interval: '5s', maxChecksPerSecond: 1, paths: SHOP_PATHS };
  await using leader = await localLeader(home, { rollouts });
  await deploy(lacking(Array.from({ length: 20 }, (_, at) => `shop/many/${at}`)));
  const checks = () => vaultProxy.callsTo(/^kv\/metadata\/shop\/many/).length;
  const before = await advanceUntil('the checks have begun', checks);
  await advanceSeconds(10);
  assert.equal(checks() - before, 10);
  assert.ok(Number(await leader.metric('oldest_check_age_seconds', { kind: 'secrets' })) >= 10);
  assert.equal(await leader.metric('rollout_workloads', { state: 'unchecked' }), 1);
  assert.partialDeepStrictEqual((await leader.status()).oldestChecks, [{ kind: 'secrets' }]);
});

test('a workload beyond the limit of a change waits for its turn', async () => {
  const rollouts = { enabled: true, interval: '5s', maxConcurrent: 1, paths: SHOP_PATHS };
  await using leader = await localLeader(home, { rollouts });
  for (const name of ['web', 'api']) await deploy(lacking(['shop/mail']), 'True', name);
  await advanceSeconds(5);
  await vault.request('POST', 'kv/data/shop/mail', { data: { password: 'new' } });
  const started = () => leader.metric('rollouts_started_total', { cause: 'version' });
  await advanceUntil('a rollout starts', started);
  await advanceSeconds(5);
  assert.deepEqual([await started(), (await leader.status()).rollouts?.waitingForTurn], [1, 1]);
});

test('a lost token is reported, and starts a rollout of a pod with a lease', async () => {
  const rollouts = { enabled: true, minLifetime: '20m' };
  await using leader = await localLeader(home, { rollouts, tokens: { keepAlive: true } });
  await deploy(reporting({ leases: { paths: ['database/creds/web'], seconds: 1_800 } }));
  await untilEvent('web', 'VaultRolloutStarted');
  assert.equal(await leader.metric('rollouts_started_total', { cause: 'lease' }), 1);
  await untilEvent('web-1', 'VaultSecretStale', /was revoked/);
  assert.equal((await leader.status()).expiring.count, 1);
});

test('a revoked lease that no rollout rotates is reported with the reason, and its pod is replaced', async () => {
  const path = 'database/creds/web';
  const paths = [{ namespaces: ['shop'], prefixes: [path] }];
  await using leader = await localLeader(home, {
    rollouts: { enabled: true, interval: '6s', paths },
    healing: { enabled: true },
  });
  const allow = kubeProxy.faults.order({
    method: 'DELETE',
    fault: { kind: 'answer', status: 403 },
  });
  const leaseMarks = [{ path, digest: 'unlisted' }];
  await deploy(reporting({ leases: { paths: [path], seconds: 1_800 }, leaseMarks }, 0), 'False');
  // An app's last pod stays until it has been unready for two minutes.
  await advanceSeconds(120);
  await untilEvent('web-1', 'VaultSecretStale', /was revoked.*their request has failed/);
  assert.equal((await leader.status()).rotations?.count, 1);
  const labels = {
    app_namespace: 'shop',
    workload: 'deployment/web',
    secret: 'revoked',
    reason: 'refused',
    subject: '',
  };
  assert.equal(await leader.metric('pods_not_replaced', labels), 1);
  allow();
  await untilEvent('web', 'VaultPodReplaced');
  assert.equal(await leader.metric('expiring_pods_replaced_total'), 1);
});

test("in a lease mount, the leader lists only the namespace's own roles, and a revocation starts a rollout", async () => {
  await using _leader = await localLeader(home, {
    rollouts: { enabled: true, interval: '6s', leaseMounts: ['database'] },
  });
  const paths = ['database/creds/shop-eu.web', 'database/creds/shop.web'];
  const leaseMarks = paths.map((path) => ({ path, digest: 'unlisted' }));
  await deploy(reporting({ leases: { paths, seconds: 7_200 }, leaseMarks }, 0));
  await untilEvent('web', 'VaultRolloutStarted');
  const listed = vaultProxy
    .callsTo(/^sys\/leases\/lookup\/database\/creds\/shop/)
    .map(({ url }) => url);
  assert.deepEqual(
    [...new Set(listed)],
    ['/v1/sys/leases/lookup/database/creds/shop.web/?list=true'],
  );
});

test('a bare pod whose lease is about to end counts for the critical alert', async () => {
  await using leader = await localLeader(home, {
    rollouts: { enabled: true },
    healing: { enabled: true },
  });
  await create(reporting({ leases: { paths: ['database/creds/web'], seconds: 900 } }, 0).build());
  await advanceSeconds(720);
  await untilEvent('web-1', 'VaultSecretStale', /expires at/);
  assert.equal(await leader.metric('pods_expiring_unreplaced'), 1);
});

test("the leader's polls tell a sidecar whether a restart would get it a token", async () => {
  await using _leader = await localLeader(home);
  let told: unknown;
  await using sidecar = await serveHttp(
    ({ headers }, responder) => {
      told = headers[FROM_LEADER_HEADER];
      sendJson(responder, 200, {});
    },
    { tls },
  );
  const pod = POD.annotated('web').nativeSidecar().withInitPort(sidecar.port).withIp('127.0.0.1');
  await create(pod.withInitRunning().sidecarStarted().running().build());
  await advanceUntil('the sidecar is polled', () => told === 'true');
  using outage = new DisposableStack();
  outage.defer(vaultProxy.faults.order({ fault: { kind: 'answer', status: 503 } }));
  await advanceUntil('it hears of the outage', () => told === LEADER_WITHOUT_VAULT);
  outage.dispose();
  await advanceUntil('it hears of the recovery', () => told === 'true');
});

test("a writer's warning makes the leader ask it at once, and a changed Secret starts a rollout", async () => {
  await using leader = await localLeader(home, { rollouts: { enabled: true } });
  let [polls, changedAt] = [0, 0];
  await using sidecar = await serveHttp(
    ({ headers }, responder) => {
      if (headers[FROM_LEADER_HEADER]) polls += 1;
      sendJson(responder, 200, {
        secrets: headers[LIST_SECRETS_HEADER] && [['shop/db', changedAt, 0]],
      });
    },
    { tls },
  );
  await deploy(ROLLING);
  await create(aWriter());
  const pod = aPod({ namespace: 'shop', name: 'writer' }).annotated('web').nativeSidecar();
  const started = pod
    .withInitPort(sidecar.port)
    .withIp('127.0.0.1')
    .withInitRunning()
    .sidecarStarted();
  const { metadata } = await create(inWriter(started.running().build()));
  await advanceSeconds(3);
  assert.equal(polls, 1);
  assert.equal(await leader.metric('oldest_check_age_seconds', { kind: 'sidecars' }), 2);
  assert.equal(await leader.metric('oldest_check_overdue', { kind: 'sidecars' }), 0);
  assert.partialDeepStrictEqual((await leader.status()).oldestChecks, [{ kind: 'sidecars' }]);

  changedAt = Date.now();
  await plane.request('POST', '/api/v1/namespaces/shop/events', {
    metadata: { name: 'warning' },
    involvedObject: { uid: metadata.uid },
    reason: 'ProbeWarning',
    message: PROBE_WARNING_PREFIX,
  });
  await advanceSeconds(3);
  assert.equal(polls, 2);
  await untilEvent('web', 'VaultRolloutStarted');
  assert.equal(await leader.metric('rollouts_started_total', { cause: 'secret' }), 1);
  await advanceUntil(
    'the writer is listed',
    async () => (await leader.status()).writers?.count === 1,
  );
});

test("the cluster's writer starts a rollout, although its namespace isn't watched", async () => {
  const [host, namespace] = ['127.9.7.7', 'kubernetes-vault'];
  const others = Array.from({ length: 20_000 }, (_, at) => [`billing/database-login-${at}`, 0, 0]);
  let changedAt = 0;
  await using _writer = await serveHttp(
    ({ headers }, responder) => {
      const isLong = headers[LIST_SECRETS_HEADER] === 'long';
      sendJson(responder, 200, { secrets: isLong && [...others, ['shop/db', changedAt, 0]] });
    },
    { tls, host, port: CLUSTER_WRITER_PORT },
  );
  await deploy(ROLLING);
  await create(aClusterWriter(namespace));
  await create(aClusterWritersPod(namespace, host));
  await using leader = await localLeader(home, {
    kubernetes: { watchNamespace: 'shop' },
    rollouts: { enabled: true },
    realSecrets: { enabled: true },
  });
  await advanceUntil(
    'the writer is ready',
    async () => (await leader.status()).writers.healthy === 1,
  );
  changedAt = Date.now();
  await untilEvent('web', 'VaultRolloutStarted');
});

test("without rollouts, a writer's longest list of failures reaches another namespace", async () => {
  await using leader = await localLeader(home);
  const secrets = [...Array.from({ length: 4_000 }, (_, at) => `shop/secret-${at}`), 'billing/db'];
  const failing = encodeFailing(
    new Map(
      secrets.map((one) => [
        one,
        [{ reason: 'denied', names: [`Secret ${one}`], time: Date.now(), entry: {} }],
      ]),
    ),
  );
  await using sidecar = await serveHttp(
    ({ headers }, responder) =>
      sendJson(responder, 200, headers[LIST_FAILING_HEADER] ? { failing } : {}),
    { tls },
  );
  const pod = aPod({ namespace: 'shop', name: 'writer' }).annotated('web').nativeSidecar();
  const listening = pod.withInitPort(sidecar.port).withIp('127.0.0.1').withInitRunning();
  await create(inWriter(listening.sidecarStarted().running().build()));
  const { involvedObject } = await untilEvent('db', 'VaultSecretStale');
  assert.deepEqual(involvedObject, {
    apiVersion: 'v1',
    kind: 'Secret',
    namespace: 'billing',
    name: 'db',
  });
  assert.equal(
    await leader.metric('app_stale_secrets', { reason: 'denied', app_namespace: 'billing' }),
    1,
  );
});

test('a sidecar that admits no connections gets its push and its poll through its own', async () => {
  const reversePort = await freePort();
  await using leader = await localLeader(home, { namespaceRoles: { mount: 'teams', reversePort } });
  const methods: unknown[] = [];
  const server = createServer(tls, ({ method }, response) => {
    methods.push(method);
    response.end(JSON.stringify(method === 'POST' ? EXCHANGED : { tokenMs: -1 }));
  });
  const but = (it: PodBuilder) =>
    it.withNamespaceRole().connectingTo(`127.0.0.1:${reversePort}`).nativeSidecar();
  const pod = await home.pod({ name: 'closed', image: idle, but });
  const connectToLeader = async () => {
    const socket = connect({ host: '127.0.0.1', port: reversePort, localAddress: pod.ip });
    await once(socket, 'connect');
    server.emit('connection', socket);
  };
  await connectToLeader();
  await advanceUntil('it gets a push', () => methods.length);
  await connectToLeader();
  await pod.report((it) => it.sidecarStarted().running());
  await untilEvent('closed', 'VaultSecretStale');
  assert.deepEqual(methods, ['POST', 'GET']);
  const labels = { reason: 'token-renewal-failing', impact: 'at-risk' };
  assert.equal(await leader.metric('pods_with_stale_secrets', labels), 1);
  assert.equal((await leader.status()).expiring.count, 1);
});

test('a lack of memory shows in the log, the metrics and the status', async () => {
  await using leader = await localLeader(home);
  leader.memory.usedBytes = 250e6;
  await advanceSeconds(60);
  assert.match(leader.log.join(), /238 of its container's 256 MiB/);
  assert.equal(await leader.metric('memory_used_bytes', { kind: 'container' }), 250e6);
  assert.ok((await leader.status()).controllers[0]?.memory?.[0]?.warning);
});

test('the checks of secrets back off while Vault answers 429', async () => {
  const paths = [{ namespaces: ['shop'], prefixes: ['kv/limited'] }];
  await using _leader = await localLeader(home, {
    rollouts: { enabled: true, interval: '6s', paths },
  });
  const names = Array.from({ length: 8 }, (_, index) => `limited/${index}`);
  const versions = names.map((name) => ({ mount: 'kv/', name, isOptional: true, ...NO_VERSION }));
  await deploy(reporting({ versions }));
  const checks = () => vaultProxy.callsTo(/^kv\/metadata\/limited/).length;
  await advanceUntil('all secrets are checked', () => checks() >= names.length);

  vaultProxy.faults.order({ fault: { kind: 'answer', status: 429 } });
  await advanceSeconds(7);
  const before = checks();
  await advanceSeconds(20);
  const sent = checks() - before;
  assert.ok(sent >= 1 && sent <= 4, `${sent} checks in 20 s`);
});
