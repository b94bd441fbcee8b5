import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Answer } from '../../../quick-start/kubectl.ts';
import { FakeCluster, failing, ISSUER, listing, printing } from './fake-cluster.ts';

test('up shows each step with its reason, command and result, and then a pod', async () => {
  const { code, printed } = await new FakeCluster().run('up', async () => true);
  assert.equal(code, 0, printed);
  assert.match(printed, /\] Enable the AppRole .*: pods log in .*\n +\$ .* enable approle\n +done/);
  assert.match(
    printed,
    /apply -k .*annotated-app\n +skipped: it needs Kubernetes 1.36\. .* AppRole instead/,
  );
  assert.match(printed, /describe pod .*\n…\nEvents:\n.*Delivered\n\n.* logs .*\n.*Accessor:/);
});

test('up gives Vault the cluster’s keys, and policies with the accessors of its mounts', async () => {
  const cluster = new FakeCluster();
  await cluster.run('up --yes');
  const stored = (path: string) => cluster.pod('vault')?.vault?.stored.get(path) ?? '';
  const { data } = JSON.parse(stored('auth/quick-start-accounts/config'));
  assert.deepEqual(data.jwt_validation_pubkeys, [ISSUER.publicKeyPem.trim()]);
  assert.match(stored('policy/quick-start-own-role-id'), /accessor-of-quick-start-accounts\.name/);
  assert.match(stored('policy/quick-start-own-folder'), /accessor-of-quick-start-pods\.metadata/);
});

test('if the cluster publishes no keys, up says so, and starts the sample app alone', async () => {
  const cluster = new FakeCluster();
  cluster.intercept = (line) => {
    if (line.endsWith('/jwks')) return failing('Error from server (NotFound): no such resource');
    return line.startsWith('get --raw') ? printing('mutatingadmissionpolicies') : undefined;
  };
  const { code, printed } = await cluster.run('up --yes');
  assert.equal(code, 0, printed);
  assert.match(printed, /annotated-app\n +skipped: the API server does not publish .* instead/);
});

for (const [verb, change] of Object.entries({ up: 'create', down: 'remove' })) {
  test(`${verb} names the cluster, and changes nothing without agreement`, async () => {
    const cluster = new FakeCluster();
    const { code, printed } = await cluster.run(verb, async () => false);
    assert.equal(code, 1);
    assert.match(printed, /^Cluster: https:\/\/test \(context test\)\s+✗ nothing was changed/);
    const question = new RegExp(`no terminal to ask on: This will ${change} the .*\n.*--yes`);
    assert.match((await cluster.run(verb)).printed, question);
    for (const call of cluster.calls) assert.match(call, /^(config view|version)/);
  });

  test(`${verb} --dry-run shows the commands, and runs none`, async () => {
    const cluster = new FakeCluster();
    assert.match((await cluster.run(`${verb} --dry-run`)).printed, /(\$ kubectl .*){4}/s);
    assert.deepEqual(cluster.calls, []);
  });

  test(`${verb} leaves a namespace alone that someone else created`, async () => {
    const cluster = new FakeCluster();
    const foreign = { kind: 'Namespace', metadata: { name: 'vault' } };
    cluster.objects.push(foreign);
    const { printed } = await cluster.run(`${verb} --yes`);
    assert.match(printed, /✗ not created by this program: namespace vault\n.*\n.*kubectl label /);
    assert.deepEqual(cluster.objects, [foreign]);
  });
}

test('no command in a pod gets empty input', async () => {
  for (const line of ['up --yes', 'up --yes --secured']) {
    const cluster = new FakeCluster();
    cluster.intercept = (call, input) =>
      / -i /.test(call) && !input ? assert.fail(call) : undefined;
    assert.equal((await cluster.run(line)).code, 0);
  }
});

test('down leaves the cluster role of a Helm release alone', async () => {
  const cluster = new FakeCluster();
  const labels = { 'app.kubernetes.io/managed-by': 'Helm' };
  cluster.objects.push({ kind: 'ClusterRole', metadata: { name: 'vault-token-review', labels } });
  assert.match((await cluster.run('down --yes')).printed, /✗ created by Helm/);
  assert.equal(cluster.objects.length, 1);
});

test('one kind of installation does not replace the other', async () => {
  const cluster = new FakeCluster();
  await cluster.run('up --secured --yes');
  assert.match((await cluster.run('up --yes')).printed, /✗ this cluster has the secured quick/);
});

test('missing rights are reported all at once, before any change', async () => {
  const cluster = new FakeCluster();
  cluster.intercept = (line) => (/namespaces|clusterroles/.test(line) ? printing('no') : undefined);
  assert.match(
    (await cluster.run('up --yes')).printed,
    /required permissions: create namespaces\n.*--context/,
  );
  assert.match((await cluster.run('up --secured --yes')).printed, /spaces, create clusterroles/);
  assert.deepEqual(cluster.objects, []);
});

/** Runs `up` on a cluster that answers some commands in another way, always or a few times. */
function upWith(commands: string, answer: Answer, times = 1_000) {
  const cluster = new FakeCluster();
  cluster.intercept = (line) => (line.startsWith(commands) && times-- > 0 ? answer : undefined);
  return cluster.run('up --yes');
}

for (const [stderr, remedy] of [
  ['The connection to the server localhost:8080 was refused', /kubectl cluster-info/],
  ['dial tcp 127.0.0.1:6443: connect: connection refused', /kubectl cluster-info/],
  ['dial tcp: lookup kube.example on 10.0.0.1:53: no such host', /kubectl cluster-info/],
  ['error: context "x" does not exist', /get-contexts/],
  ['error: You must be logged in to the server (Unauthorized)', /log in to the cluster again/],
  ['Error from server (Forbidden): pods "vault" is forbidden', /cluster admin/],
  ['exec: "bao": executable file not found in $PATH', /--vault-cli/],
  ['command terminated with exit code 127', /failed: .* auth list .*--vault-cli/s],
  ['command terminated with exit code 2', /failed: .* auth enable .*run this again/s],
] as const) {
  test(`this error is reported at once, with what helps: ${stderr}`, async () => {
    const { code, printed, seconds } = await upWith('exec', failing(stderr));
    assert.deepEqual([code, seconds, printed.includes(stderr)], [1, 0, true]);
    assert.match(printed, remedy);
  });
}

// A pod still counts as ready for a moment after a reboot of its node.
for (const stderr of [
  'error: unable to upgrade connection: container not found ("vault")',
  'kubectl was ended by SIGTERM, because it took more than 120 s',
  'Error from server: error dialing backend: EOF',
  'Error from server (NotFound): pods "vault-1" not found',
  'Get "https://10.0.0.1:10250/containerLogs/vault": connect: connection refused',
  'dial tcp 127.0.0.1:8200: connect: connection refused; command terminated with exit code 2',
]) {
  test(`this error is retried until the time is up: ${stderr}`, async () => {
    assert.equal((await upWith('exec', failing(stderr), 5)).code, 0);
    const { code, seconds } = await upWith('exec', failing(stderr));
    assert.deepEqual([code, seconds], [1, 180]);
  });
}

function rollout(change: object, ...containerStatuses: readonly object[]) {
  const metadata = { name: 'app', generation: 2 };
  const status = { observedGeneration: 2, replicas: 3, updatedReplicas: 3, ...change };
  const pod = { kind: 'Pod', metadata: { name: 'app-1' }, status: { containerStatuses } };
  return listing({ kind: 'Deployment', metadata, spec: { replicas: 3 }, status }, pod);
}
const waiting = (reason: string, image = 'x:1') =>
  rollout({}, { name: 'main', image, state: { waiting: { reason } } });
const refused = (message: string) =>
  rollout({ conditions: [{ type: 'ReplicaFailure', status: 'True', message }] });

for (const [what, answer, patience, told] of [
  ['no Deployment', listing(), 180, /more than 180 s: .*\n.*rollout status .*\n.*--timeout/],
  ['too few pods', rollout({ availableReplicas: 2 }), 180, /180 s: 2 of 3 are ready/],
  ['an old pod', rollout({ availableReplicas: 3, replicas: 4 }), 180, /180 s/],
  ['an old status', rollout({ availableReplicas: 3, observedGeneration: 1 }), 180, /180 s/],
  ['our image missing', waiting('ErrImagePull', 'x/kubernetes-vault-init:1'), 30, /-init\.tar/],
  ['Vault’s image missing', waiting('ImagePullBackOff'), 30, /✗ .* image x:1 .*--vault-image/s],
  ['crashes', waiting('CrashLoopBackOff'), 30, /kubectl logs -n app app-1 -c main --previous/],
  ['a quota', refused('exceeded quota'), 30, /✗ the cluster refuses .*: exceeded quota/],
  ['OpenShift’s constraints', refused('any security context constraint'), 30, /oc adm policy/],
  ['no API server', failing('Unable to connect to the server: EOF'), 30, /kubectl cluster-info/],
] as const) {
  test(`a rollout with ${what} is waited for, and reported after ${patience} s`, async () => {
    const brief = await upWith('get deployments', answer, 5);
    assert.deepEqual([brief.code, brief.printed.match(/ … /g)?.length], [0, 1]);
    const { code, printed, seconds } = await upWith('get deployments', answer);
    assert.deepEqual([code, seconds], [1, patience]);
    assert.match(printed, told);
  });
}

function lease(secondsAgo: number): Answer {
  const renewTime = new Date(-secondsAgo * 1_000).toISOString();
  const spec = { holderIdentity: 'c2_0b6e4f5e', renewTime, leaseDurationSeconds: 5 };
  return printing(JSON.stringify({ spec }));
}

/** The status of an installation in which the commands with these words have another answer. */
async function statusWith(words: string, answer: Answer) {
  const cluster = new FakeCluster();
  await cluster.run('up --yes');
  cluster.intercept = (line) => {
    assert.match(line, /^(config view|version|get|logs|exec .* -- bao (list|read)) /);
    if (line.includes(words)) return answer;
    // It has expired, but by less than clocks may differ.
    return line.startsWith('get lease') ? lease(30) : undefined;
  };
  return cluster.run('status');
}

test('status shows what runs, who leads, and each app’s token and last Event about it', async () => {
  const events = Object.entries({ VaultSecretDelivered: 2, VaultSecretFailed: 1, Pulled: 3 });
  const about = { message: 'text', involvedObject: { name: 'sample-app' } };
  const items = events.map(([reason, at]) => ({ ...about, reason, lastTimestamp: new Date(at) }));
  const { code, printed } = await statusWith('get events', listing(...items));
  const [, , ...lines] = printed.replace(/[\w-]{36}/, 'A').split('\n');
  assert.deepEqual(lines, [
    '✓ Vault: 1 of 1 are ready',
    '✓ Vault has the AppRole sample-app',
    '✓ controllers: 1 of 1 are ready',
    '✓ c2 is the leader',
    '✓ sample app: 1 of 1 are ready',
    '✓ sample-app: has the token with accessor A · VaultSecretDelivered: text',
  ]);
  assert.equal(code, 0);
});

for (const [words, answer, finding, remedy] of [
  ['get namespaces', printing(''), 'the quick start is not installed here', 'run `up`'],
  ['bao read', failing('command terminated with exit code 2'), 'Vault is empty', 'run `up` again'],
  ['exec', failing('container not found'), 'Vault does not answer', 'kubectl logs -n vault'],
  ['app=kubernetes-vault', listing(), 'controllers: the Deployment is not there', 'doctor'],
  ['get lease', printing(''), 'there is no leader: no controller holds the Lease', 'doctor'],
  ['get lease', lease(120), 'there is no leader: c2 no longer renews the Lease', 'doctor'],
  ['logs', failing(''), 'sample-app: Running, has no token', 'doctor pod sample-app/sample-app'],
  ['bao list', printing('[]'), 'sample-app: Vault no longer knows its token', 'run `up` again'],
] as const) {
  test(`status fails, and says what to do: ${finding}`, async () => {
    const { code, printed } = await statusWith(words, answer);
    assert.match(printed, new RegExp(`^[^✗]*✗ ${finding}[^✓✗]*${remedy}[^✗]*$`));
    assert.equal(code, 1);
  });
}
