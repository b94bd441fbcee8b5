import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import type { Status } from '../src/status/status.ts';
import { pageOf, statusCommand } from '../test/support/installation/status.ts';
import { loseSandbox, rebootNode } from './cluster/harm.ts';
import { APPS, eventsOf, messagesOf, readyApps, servedEach, tokensWork } from './support/apps.ts';
import { CONTROLLERS, leader, readyControllers } from './support/controllers.ts';
import { diagnosed, diagnosedHook } from './support/diagnostics.ts';
import { eventually } from './support/eventually.ts';
import { kubectl } from './support/kubectl.ts';
import { isOwnCluster } from './support/own-cluster.ts';
import { logOf, podsOf } from './support/pods.ts';
import { quickStart } from './support/quick-start.ts';
import {
  deletePodByForce,
  drain,
  endContainer,
  restart,
  rolledOut,
  scale,
  uncordon,
} from './support/users.ts';
import { vaultCli } from './support/vault-cli.ts';

const NO_SUCH_ROLE = /^Vault has no AppRole "sample-app" .* create it, or correct the annotation/;

before(diagnosedHook(() => quickStart('up')));
after(() => quickStart('down'));

test(
  'S45 the controllers are updated one by one while an app grows from 0 to 50 pods',
  diagnosed(async () => {
    await scaled(0);
    await scale(APPS, 'deployment/sample-app', 50);
    await restart(CONTROLLERS, 'deployment/kubernetes-vault');
    const pods = await readyApps(50);
    await servedEach(pods);
    await readyControllers(3);
  }),
);

test(
  'S41 the leader’s pod is deleted by force, another controller serves the next pods, and `status --web` shows it',
  diagnosed(async (t) => {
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
    const pods = await readyApps(5);
    await servedEach(pods);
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
  }),
);

test(
  'the app’s container restarts, and still has its token',
  diagnosed(async () => {
    const [pod] = await readyApps(5);
    assert.ok(pod);
    const before = await servedEach([pod]);
    await endContainer(APPS, pod.metadata.name, 'sample-app');
    const again = await eventually('its container has started again', async () => {
      const [one] = (await podsOf(APPS, 'app=sample-app')).filter(
        ({ metadata }) => metadata.uid === pod.metadata.uid,
      );
      const app = one?.status.containerStatuses?.[0];
      return one && app?.ready && app.restartCount > 0 ? one : undefined;
    });
    assert.deepEqual(accessorsOf(await servedEach([again])), accessorsOf(before));
    assert.equal((await eventsOf('VaultSecretDelivered')).get(pod.metadata.uid), 1);
  }),
);

test(
  'S14 an init container fails again and again, the log says why, and it recovers',
  diagnosed(async () => {
    await vaultCli('delete', 'auth/approle/role/sample-app');
    await timeOutAfter('5s');
    const failing = await eventually('an init container has failed and run again', async () => {
      const pods = await podsOf(APPS, 'app=sample-app');
      return pods.find(({ status }) => (status.initContainerStatuses?.[0]?.restartCount ?? 0) > 0);
    });
    await eventually('an Event says why', async () => {
      const messages = await messagesOf(failing.metadata.uid, 'VaultSecretFailed');
      return messages.find((words) => NO_SUCH_ROLE.test(words));
    });
    const said = await logOf(failing, { container: 'install', previous: true });
    assert.match(said, /no push after 5s \(TIMEOUT\)/);
    await quickStart('up');
    await rolledOut(APPS, 'deployment/sample-app');
    await tokensWork(await readyApps(5));
    await timeOutAfter('');
    await rolledOut(APPS, 'deployment/sample-app');
  }),
);

test(
  'S8 a pod that has lost its sandbox is served like a new one',
  diagnosed(async (t) => {
    if (!isOwnCluster()) return t.skip('only for a cluster that the tests have started');
    const [pod] = await readyApps(5);
    assert.ok(pod);
    const [before] = await servedEach([pod]);
    await loseSandbox(APPS, pod.metadata.name);
    const again = await replaced(pod.metadata.uid, before?.accessor ?? '');
    await tokensWork([again]);
  }),
);

test(
  'S8 S7 the node reboots: when Vault is set up again, the restarted pods are served',
  diagnosed(async (t) => {
    if (!isOwnCluster()) return t.skip('only for a cluster that the tests have started');
    const before = await servedEach(await readyApps(5));
    await rebootNode();
    // The quick start's Vault loses everything when its pod ends, but still counts as ready.
    await quickStart('up');
    await readyControllers(3);
    const pods = await readyApps(5);
    const now = accessorsOf(await servedEach(pods));
    assert.ok(accessorsOf(before).every((accessor) => !now.includes(accessor)));
    await tokensWork(pods);
  }),
);

test(
  'a node is drained one controller at a time, and everything works when it is back',
  diagnosed(async () => {
    const [pod] = await readyControllers(3);
    const node = await kubectl(
      'get',
      'pod',
      `--namespace=${CONTROLLERS}`,
      pod?.metadata.name ?? '',
      '--output=jsonpath={.spec.nodeName}',
    );
    const drained = drain(node);
    await eventually(
      'one controller is gone, and the disruption budget allows no more',
      async () => {
        const pods = await podsOf(CONTROLLERS, 'app=kubernetes-vault');
        return pods.some(({ status }) => status.phase === 'Pending');
      },
    );
    await uncordon(node);
    await drained;
    await uncordon(node);
    await quickStart('up');
    await readyControllers(3);
    await tokensWork(await readyApps(5));
  }),
);

/** Sets how soon the pods' init containers give up. An empty text means the default. */
async function timeOutAfter(duration: string): Promise<void> {
  const change = duration === '' ? 'TIMEOUT-' : `TIMEOUT=${duration}`;
  const which = [`--namespace=${APPS}`, 'deployment/sample-app', '--containers=install'];
  await kubectl('set', 'env', ...which, change);
}

async function scaled(replicas: number): Promise<void> {
  await scale(APPS, 'deployment/sample-app', replicas);
  await rolledOut(APPS, 'deployment/sample-app');
  await eventually('the other pods are gone', async () => {
    const which = [`--namespace=${APPS}`, '--selector=app=sample-app'];
    const names = await kubectl('get', 'pods', ...which, '--output=name');
    return names.trim().split('\n').filter(Boolean).length === replicas;
  });
}

/** Waits until this pod runs again, with another token than before. */
function replaced(uid: string, accessor: string) {
  return eventually(
    'the pod has another token',
    async () => {
      const pods = await podsOf(APPS, 'app=sample-app');
      const pod = pods.find(({ metadata }) => metadata.uid === uid);
      if (!pod) return undefined;
      const [now] = await servedEach([pod]);
      return now?.accessor !== accessor ? pod : undefined;
    },
    120_000,
  );
}

function accessorsOf(served: readonly { readonly accessor: string }[]): string[] {
  return served.map(({ accessor }) => accessor).toSorted();
}
