/** The life of one installation: the quick start is set up, disrupted in every way, and removed. */

import assert from 'node:assert/strict';
import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { after, afterEach, test } from 'node:test';
import { NAMESPACES } from '../../../quick-start/cluster.ts';
import type { Status } from '../../../src/controller/status/status.ts';
import { blocksIn } from '../../../test/support/docs/markdown.ts';
import { pageOf, statusCommand } from '../../../test/support/installation/status.ts';
import { messageFor } from '../../../test/support/messages.ts';
import { quoting } from '../../../test/support/quoting.ts';
import { loseSandbox, rebootNode } from '../../cluster/harm.ts';
import { APPS, eventsOf, readyApps, servedEach, tokensWork } from '../../support/apps.ts';
import { CONTROLLERS, leader, readyControllers } from '../../support/controllers.ts';
import { reportIfFailed } from '../../support/diagnostics.ts';
import { eventually } from '../../support/eventually.ts';
import { kubectl } from '../../support/kubectl.ts';
import { nothingLeft, objectsOfCluster } from '../../support/leftovers.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { podSecurityOf } from '../../support/pod-security.ts';
import { logOf, type PodSeen, podsOf } from '../../support/pods.ts';
import { quickStart } from '../../support/quick-start.ts';
import { passage, Reader } from '../../support/reader.ts';
import {
  deletePodByForce,
  drain,
  endContainer,
  restart,
  rolledOut,
  scale,
  uncordon,
} from '../../support/users.ts';
import { vaultCli } from '../../support/vault-cli.ts';

const ROOT = join(import.meta.dirname, '../../..');
const TOKEN = /\b(?:hvs|s)\.[A-Za-z0-9_-]{20,}/;
const NO_SUCH_ROLE = messageFor('VaultSecretFailed', 'role-missing', '"sample-app"');

const cluster = await objectsOfCluster();
const reader = new Reader();

afterEach(reportIfFailed);
after(() => quickStart('down'));

// The other files install with `up`.
test('the commands of `up --dry-run` give each of an app’s five pods its own valid token', async () => {
  mkdirSync(reader.path('dist'));
  symlinkSync(join(ROOT, 'dist/command.mjs'), reader.path('dist/command.mjs'));
  reader.installs('make', 'true');
  reader.installs('node', `'${process.execPath}'`);
  const commands = (await quickStart('up', '--dry-run')).replace(/^== .*/gm, '');
  assert.doesNotMatch(await reader.typed(`exec 2>&1\n${commands}`), TOKEN, 'it shows a token');
  const pods = await readyApps(5);
  await tokensWork(pods);
  for (const pod of pods) {
    const [words = '', ...others] = await eventsOf(pod, 'VaultSecretDelivered');
    assert.deepEqual(others, [], pod.metadata.name);
    assert.match(words, /"sample-app"/);
  }
});

test('the app with one annotation has used a role that the controller created for its namespace', async () => {
  const [pod] = await podsOf(APPS, 'app=annotated-app');
  assert.ok(pod);
  assert.match(await logOf(pod, { container: 'app' }), /^GREETING: +5 characters$/m);
  const role = 'auth/quick-start-pods/role/sample-app';
  assert.match(await vaultCli('read', '-field=token_policies', role), /quick-start-own-folder/);
  const doctor = ['deploy/kubernetes-vault', '--', 'kubernetes-vault', 'doctor'];
  const report = await kubectl('exec', `--namespace=${CONTROLLERS}`, ...doctor);
  assert.match(report, /^0 failed, /m);
  assert.match(
    report,
    quoting(
      'src/cli/doctor/vault/namespace-roles.ts',
      "Vault's copy of the cluster's keys is current",
    ),
  );
});

test('everything runs under Pod Security `restricted`', async () => {
  assert.deepEqual(await podSecurityOf(...NAMESPACES), ['restricted']);
});

test('after them, `up` changes no pod', async () => {
  const before = [await readyApps(5), await readyControllers(3)].flat();
  const said = await quickStart('up');
  assert.match(said, /^GREETING: +5 characters$/m);
  const now = [await readyApps(5), await readyControllers(3)].flat();
  assert.deepEqual(now.map(uidOf).toSorted(), before.map(uidOf).toSorted());
});

test('its status names the leader, and says that the five pods are served', async () => {
  const said = await quickStart('status');
  assert.ok(said.includes((await leader()).metadata.name), said);
  assert.match(said, /^sample-app: 5 of 5 /m);
});

test('after Vault has lost its data, `status` says so, and `up` gives the apps new tokens', async () => {
  await kubectl('delete', 'pods', '--namespace=vault', '--selector=app=vault');
  await assert.rejects(quickStart('status'), quoting('quick-start/status.ts', 'has lost its data'));
  await quickStart('up');
  await tokensWork(await readyApps(5));
});

test('the guide’s tour shows a secret, a role, a delivery to each new pod, and a failover', async () => {
  symlinkSync(join(ROOT, 'quick-start'), reader.path('quick-start'));
  const tour = passage({ page: 'docs/start/quick-start.md', heading: 'Explore the installation' });
  const [look = '', grow = '', failOver = ''] = blocksIn(tour, 'sh');
  assert.match(await reader.typed(look), /^GREETING: +5 characters$.*^sample-app$/ms);
  assert.match(await reader.typed(grow), /VaultSecretDelivered +pod\/sample-app-/);
  await servedEach(await readyApps(10));

  const { name } = (await leader()).metadata;
  // `status` exits with 1 until the deleted controller's replacement is ready.
  const commands = failOver.replace('LEADER', name).replace(/\n$/, ' || [ $? = 1 ]');
  const leaders = /\S+(?= {2,}leader\b)/g;
  const [first, second] = (await reader.typed(commands)).match(leaders) ?? [];
  assert.equal(first, name);
  assert.equal(second, (await leader()).metadata.name);
  assert.notEqual(second, first);
  await readyControllers(3);
});

test('S45 the controllers are updated one by one while an app grows from 0 to 50 pods', async () => {
  await scaled(0);
  await scale(APPS, 'deployment/sample-app', 50);
  await restart(CONTROLLERS, 'deployment/kubernetes-vault');
  await servedEach(await readyApps(50));
  await readyControllers(3);
});

test('S41 the leader’s pod is deleted by force, another controller serves the next pods, and `status --web` shows it', async (t) => {
  await scaled(0);
  const first = await leader();
  const { PATH = '', KUBECONFIG = '', HOME = '' } = process.env;
  const web = statusCommand(['--web'], { PATH, KUBECONFIG, HOME });
  t.after(() => web.signal('SIGTERM'));
  const page = await pageOf(web);
  const status = async () => (await (await fetch(`${page}status.json`)).json()) as Status;
  assert.equal((await status()).source, first.metadata.name);
  await scale(APPS, 'deployment/sample-app', 5);
  await deletePodByForce(CONTROLLERS, first.metadata.name);
  await servedEach(await readyApps(5));
  assert.notEqual((await leader()).metadata.uid, first.metadata.uid);
  await readyControllers(3);
  const shown = await eventually('the status has followed the controllers', async () => {
    const now = await status();
    const answering = now.controllers.filter(({ credentials }) => credentials.length > 0);
    return answering.length === 3 && now.expiring.checked ? now : undefined;
  });
  assert.equal(shown.source, (await leader()).metadata.name);
  assert.ok(shown.leader?.previous && shown.deliveries.length > 0);
  assert.equal(shown.expiring.gap, null);
});

test('the app’s container restarts, and still has its token', async () => {
  const [pod] = await readyApps(5);
  assert.ok(pod);
  const before = await servedEach([pod]);
  await endContainer(APPS, pod.metadata.name, 'sample-app');
  const again = await eventually('its container has started again', async () => {
    const one = (await podsOf(APPS, 'app=sample-app')).find((it) => uidOf(it) === uidOf(pod));
    const app = one?.status.containerStatuses?.[0];
    return one && app?.ready && app.restartCount > 0 ? one : undefined;
  });
  assert.deepEqual(await servedEach([again]), before);
  assert.equal((await eventsOf(pod, 'VaultSecretDelivered')).length, 1);
});

test('S14 an init container fails again and again, the log says why, and it recovers', async () => {
  await vaultCli('delete', 'auth/approle/role/sample-app');
  await timeOutAfter('5s');
  const failing = await eventually('an init container has failed and run again', async () => {
    const pods = await podsOf(APPS, 'app=sample-app');
    return pods.find(({ status }) => (status.initContainerStatuses?.[0]?.restartCount ?? 0) > 0);
  });
  await eventually('an Event says why', async () => {
    const messages = await eventsOf(failing, 'VaultSecretFailed');
    return messages.find((words) => NO_SUCH_ROLE.test(words));
  });
  const said = await logOf(failing, { container: 'install', previous: true });
  assert.match(
    said,
    quoting('src/pod/login/push/log-in-by-push.ts', 'no push after', / 5s \(TIMEOUT\)/),
  );
  await quickStart('up');
  await rolledOut(APPS, 'deployment/sample-app');
  await tokensWork(await readyApps(5));
  await timeOutAfter('');
  await rolledOut(APPS, 'deployment/sample-app');
});

test('S8 a pod that has lost its sandbox is served like a new one', async (t) => {
  if (!isOwnCluster()) return t.skip('only for a cluster that the tests have started');
  const [pod] = await readyApps(5);
  assert.ok(pod);
  const [before] = await servedEach([pod]);
  await loseSandbox(APPS, pod.metadata.name);
  const hasAnother = async () => (await servedEach([pod]))[0] !== before;
  await eventually('the pod has another token', hasAnother, 120_000);
  await tokensWork([pod]);
});

test('S8 S7 the node reboots: when Vault is set up again, the restarted pods are served', async (t) => {
  if (!isOwnCluster()) return t.skip('only for a cluster that the tests have started');
  const before = await servedEach(await readyApps(5));
  await rebootNode();
  // The quick start's Vault loses everything when its pod ends, but still counts as ready.
  await quickStart('up');
  await readyControllers(3);
  const pods = await readyApps(5);
  const now = await servedEach(pods);
  assert.ok(before.every((accessor) => !now.includes(accessor)));
  await tokensWork(pods);
});

test('a node is drained one controller at a time, and everything works when it is back', async () => {
  const [pod] = await readyControllers(3);
  const node = pod?.spec.nodeName ?? '';
  const drained = drain(node);
  await eventually('one controller is gone, and the disruption budget allows no more', async () => {
    const pods = await podsOf(CONTROLLERS, 'app=kubernetes-vault');
    return pods.some(({ status }) => status.phase === 'Pending');
  });
  await uncordon(node);
  await drained;
  await uncordon(node);
  await quickStart('up');
  await readyControllers(3);
  await tokensWork(await readyApps(5));
});

test('it leaves nothing behind, and can be removed twice', async () => {
  await quickStart('down');
  await nothingLeft(cluster);
  await quickStart('down');
});

test('an image that can’t be pulled ends in advice', async () => {
  await assert.rejects(
    quickStart('up', '--image-prefix=localhost/not-loaded'),
    quoting('quick-start/advice.ts', 'build and load the images'),
  );
  await quickStart('down');
  await nothingLeft(cluster);
});

function uidOf({ metadata }: PodSeen): string {
  return metadata.uid;
}

/** Sets how soon the pods' init containers give up. An empty text means the default. */
async function timeOutAfter(duration: string): Promise<void> {
  const change = duration === '' ? 'TIMEOUT-' : `TIMEOUT=${duration}`;
  const which = [`--namespace=${APPS}`, 'deployment/sample-app', '--containers=install'];
  await kubectl('set', 'env', ...which, change);
}

async function scaled(replicas: number): Promise<void> {
  await scale(APPS, 'deployment/sample-app', replicas);
  await rolledOut(APPS, 'deployment/sample-app');
  const areOthersGone = async () => {
    const which = [`--namespace=${APPS}`, '--selector=app=sample-app'];
    const names = await kubectl('get', 'pods', ...which, '--output=name');
    return names.trim().split('\n').filter(Boolean).length === replicas;
  };
  // A busy node takes as long to stop 50 pods as to start them.
  await eventually('the other pods are gone', areOthersGone, 300_000, 1_000);
}
