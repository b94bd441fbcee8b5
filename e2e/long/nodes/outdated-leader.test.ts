/** The leader stops no pod while its release or its watch of pods is out of date. */

import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import { messageFor } from '../../../test/support/messages.ts';
import { quoting } from '../../../test/support/quoting.ts';
import { relay } from '../../../test/support/servers/balancer.ts';
import { tcpPeer } from '../../../test/support/servers/tls-peer.ts';
import { ADDRESSES } from '../../cluster/layout.ts';
import { SecondApiServer } from '../../cluster/second-api-server.ts';
import { ThreeApps } from '../../support/broken-upgrade.ts';
import { CONTROLLERS, readyControllers, scrapeControllers } from '../../support/controllers.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { eventually } from '../../support/eventually.ts';
import { kubectl } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { isReady, logOf, podsOf } from '../../support/pods.ts';
import { Reader } from '../../support/reader.ts';
import { UPGRADE } from '../../support/shop.ts';
import { TeamInstallation } from '../../support/team-installation.ts';

const ONCE_A_YEAR = '0 0 1 1 *';
const RECONNECTS = quoting('src/bin/controller/pod-watch.ts', 'reconnects to the API server');
const CANNOT_KEEP_UP = quoting('src/shared/wire/unfit.ts', 'keep up with the changes of pods');
const WAITS_FOR_WATCH = quoting(
  'src/shared/wire/problems/workloads/rollouts.ts',
  'watch of pods has caught up',
);

const reader = new Reader();
const installation = new TeamInstallation(reader);
const apps = new ThreeApps(reader, 'shop');
const secondServer = new SecondApiServer();
afterEach(reportIfFailed);

const secondsSince = (start: number) => Math.round((performance.now() - start) / 1_000);

async function readyUids(selector: string): Promise<string[]> {
  return (await podsOf('shop', selector)).filter(isReady).map(({ metadata }) => metadata.uid);
}

async function status(): Promise<string> {
  return (await reader.typed('kubernetes-vault status || true')).replace(/\s+/g, ' ');
}

/** The alert KubernetesVaultWatchBehind fires if this lasts. */
async function isLeaderBehind(): Promise<boolean> {
  const series = [/^kubernetesvault_watch_behind 1/m, /^kubernetesvault_election_acting 1/m];
  return (await scrapeControllers()).some((page) => series.every((one) => one.test(page)));
}

async function assertNoControllerRestarted(): Promise<void> {
  const path = '{.items[*].status.containerStatuses[*].restartCount}';
  assert.equal(
    (await kubectl('get', 'pods', '-n', CONTROLLERS, `-o=jsonpath=${path}`)).trim(),
    '0 0 0',
  );
}

describe('an outdated leader', { skip: !isOwnCluster() && 'runs servers on the node' }, () => {
  before(
    diagnosed(async () => {
      await secondServer.start();
      await installation.install();
      const extraEnv = [
        { name: 'KUBERNETES_SERVICE_HOST', value: ADDRESSES.node },
        { name: 'KUBERNETES_SERVICE_PORT', value: String(secondServer.balancerPort) },
      ];
      await reader.typed(`echo 'extraEnv: ${JSON.stringify(extraEnv)}' >> values.own.yaml`);
      await installation.hurryRollouts();
      installation.namespaces.add('shop');
      await kubectl('create', 'namespace', 'shop');
      await apps.deploy(ONCE_A_YEAR);
    }),
  );
  after(async () => {
    await using _ = secondServer;
    await installation[Symbol.asyncDispose]();
  });

  test('a restart of the API server raises no alarm', async () => {
    await secondServer.restart();
    await apps.put('second');
    await apps.allServe('second');
    assert.equal(await isLeaderBehind(), false);
    await assertNoControllerRestarted();
  });

  test("while the controllers' API server can't read pods, none is stopped, and they move to the other server", async (t) => {
    const before = await readyUids('app=db');
    const stalledAt = performance.now();
    secondServer.podsDelayMs = 45_000;
    await apps.put('third');
    await eventually('the leader is behind', isLeaderBehind, 120_000, 1_000);
    t.diagnostic(`the leader was behind after ${secondsSince(stalledAt)} s`);
    await eventually('status shows the cause and the waiting rollout', async () => {
      const text = await status();
      return CANNOT_KEEP_UP.test(text) && WAITS_FOR_WATCH.test(text);
    });
    for (const pod of await readyControllers(3))
      await eventually('each controller reconnects', async () =>
        RECONNECTS.test(await logOf(pod, { container: CONTROLLERS })),
      );
    assert.deepEqual(await readyUids('app=db'), before);

    const movedAt = performance.now();
    secondServer.balancesTo = 'first';
    await apps.allServe('third');
    t.diagnostic(`all pods served ${secondsSince(movedAt)} s after the other server was available`);
    assert.equal(await isLeaderBehind(), false);
    await assertNoControllerRestarted();
  });

  test('after an upgrade with a mistyped address, no rollout starts, and status advises the rollback', async (t) => {
    const before = await readyUids('');
    const mistyped = installation.vault.addr.replace(/\d+$/, '999');
    // The new controllers don't become ready, so Helm would wait in vain.
    await reader.typed(`${UPGRADE.replace(' --wait', '')} --set vault.addr=${mistyped}`);
    await apps.untilNewPodsGet(/:999/);
    await apps.put('fourth');
    const blocked = messageFor('VaultRolloutBlocked', 'other-address');
    await apps.event(blocked);
    const text = await eventually('status shows both workloads', async () => {
      const now = await status();
      return (
        /deployment\/front/.test(now) && /statefulset\/db/.test(now) && /:999/.test(now) && now
      );
    });
    assert.match(text, /upgrading\.md#roll-back/);
    assert.doesNotMatch(text, /rollout undo/);
    assert.deepEqual(await readyUids(''), before);
    t.diagnostic(`all pods were ready after ${await apps.recoversAfterRollback('fourth')} s`);
  });

  test('after an upgrade with a correct new address, rollouts go on', async () => {
    const address = new URL(installation.vault.addr);
    const former = new URL(address);
    await using other = await tcpPeer((client) => relay(client, former), ADDRESSES.node);
    address.port = String(other.port);
    await installation.hurryRollouts(`--set vault.addr=${address.origin}`);
    await apps.put('fifth');
    await apps.allServe('fifth');
    assert.match(
      await apps.kubectl('get', 'pod/db-0', '--output=json'),
      new RegExp(`:${other.port}"`),
    );
  });
});
