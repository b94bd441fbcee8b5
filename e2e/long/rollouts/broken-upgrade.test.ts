/** Upgrades that go wrong, with the default intervals and a CronJob that runs every minute. */

import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import { adviceFor, messageFor } from '../../../test/support/messages.ts';
import { PAUSE } from '../../cluster/node-images.ts';
import { onEachNode } from '../../cluster/workers.ts';
import { MISSING_IMAGE, ThreeApps, WITHOUT_CHECK } from '../../support/broken-upgrade.ts';
import { CONTROLLERS, scrapeControllers } from '../../support/controllers.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { eventually } from '../../support/eventually.ts';
import { kubectl } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { isReady, podsOf } from '../../support/pods.ts';
import { Reader } from '../../support/reader.ts';
import { guide, UPGRADE, warningOf } from '../../support/shop.ts';
import { TeamInstallation } from '../../support/team-installation.ts';

const UNUSABLE = messageFor('VaultSecretFailed', 'init-image-unavailable', '9.9.9');

const reader = new Reader();
const installation = new TeamInstallation(reader);
const apps = new ThreeApps(reader, 'shop');
afterEach(reportIfFailed);

/** Returns the report as one line. Helm keeps the failed pod, which `scrapeControllers` would take for a controller. */
async function failedHelmTest(): Promise<string> {
  const report = await reader.typed(`! helm test kubernetes-vault -n ${CONTROLLERS} --logs 2>&1`);
  await kubectl('delete', '-n', CONTROLLERS, 'pod/kubernetes-vault-doctor');
  return report.replace(/\s+/g, ' ');
}

async function stuckPodsAreCounted(reason: string): Promise<void> {
  const series = new RegExp(
    `^kubernetesvault_pods_stuck\\{reason="${reason}",fixed_by="platform".* [1-9]`,
    'm',
  );
  await eventually(`the platform team's alert has the reason ${reason}`, async () =>
    series.test((await scrapeControllers()).join('\n')),
  );
}

describe('a broken upgrade', { skip: !isOwnCluster() && 'runs Vault on the node' }, () => {
  before(
    diagnosed(async () => {
      await installation.install();
      await kubectl('create', 'namespace', 'shop');
      await apps.deploy('* * * * *');
    }),
  );
  after(() => installation[Symbol.asyncDispose]());

  test('as the guide says, the upgrade to a missing init image changes nothing', async (t) => {
    await apps.failsToUpgrade();
    await apps.put('second');
    await apps.allServe('second');
    assert.doesNotMatch(await apps.kubectl('events'), /9\.9\.9/);
    t.diagnostic(`all pods were ready after ${await apps.recoversAfterRollback('second')} s`);
  });

  test('without the check, no running pod is stopped, and everything names our container', async () => {
    await apps.upgrade(`${MISSING_IMAGE} ${WITHOUT_CHECK}`);
    await apps.keepServingWith('third');
    // Until the kubelet reports the failed pull, the Deployment's rollout looks like any other.
    const newPod = (await podsOf('shop', 'app=front')).find((pod) => !isReady(pod));
    await warningOf(newPod ?? assert.fail(), 'VaultSecretFailed', /9\.9\.9/);
    // The leader judges rollouts once a second, so the pod's Event can come first.
    const status = await eventually('status offers no undo', async () => {
      const shown = await reader.typed('kubernetes-vault status');
      return !shown.includes('rollout undo') && shown;
    });
    assert.match(status.replace(/\s+/g, ' '), UNUSABLE);
    assert.match(await failedHelmTest(), UNUSABLE);
    await stuckPodsAreCounted('init-image-unavailable');
  });

  test('after helm rollback, every pod is ready or has completed', async (t) => {
    t.diagnostic(`all pods were ready after ${await apps.recoversAfterRollback('third')} s`);
    await apps.event(messageFor('VaultPodReplaced', 'obsolete', 'report-'));
  });

  test('a mistyped address takes down a pod that is replaced, and the correction repairs it', async (t) => {
    // The new controllers don't become ready, so Helm would wait in vain.
    await reader.typed(
      `${UPGRADE.replace(' --wait', '')} --set vault.addr=${installation.vault.addr.replace(/\d+$/, '999')}`,
    );
    await apps.untilNewPodsGet(/:999/);
    await apps.kubectl('delete', 'pod/db-0');
    await apps.event(/^VaultSecretFailed .*:999/);
    t.diagnostic(`all pods were ready after ${await apps.recoversAfterRollback('third')} s`);
    await apps.event(messageFor('VaultPodReplaced', 'obsolete', 'db-0'));
  });

  test('an image that would run as root is treated like a missing one', async (t) => {
    const image = 'registry.example/team/kubernetes-vault-init:9.9.9-root';
    await onEachNode(['ctr', '--namespace=k8s.io', 'images', 'tag', '--force', PAUSE, image]);
    await apps.upgrade(`${MISSING_IMAGE}-root ${WITHOUT_CHECK}`);
    await apps.keepServingWith('fourth', 'init-image-broken');
    t.diagnostic(`all pods were ready after ${await apps.recoversAfterRollback('fourth')} s`);
  });

  test('without healing, the Event says to delete the pod, and that repairs it', async () => {
    await reader.typed(`echo 'healing: { enabled: false }' >> values.own.yaml && ${UPGRADE}`);
    await apps.kubectl('delete', 'cronjob/report', '--cascade=foreground');
    await apps.upgrade(`${MISSING_IMAGE} ${WITHOUT_CHECK}`);
    await apps.kubectl('delete', 'pod/db-0');
    await eventually('db-0 is back', async () => (await podsOf('shop', 'app=db')).length === 1);
    await reader.types(guide('how-to/upgrading', 'Roll back'));
    await apps.event(adviceFor('VaultSecretFailed', 'init-container-obsolete'));
    await stuckPodsAreCounted('init-container-obsolete');
    const report = await failedHelmTest();
    assert.match(report, messageFor('VaultSecretFailed', 'init-container-obsolete', 'shop/db-0'));
    assert.match(
      await reader.types(guide('how-to/upgrading', 'Replace the pods that are stuck')),
      /shop +db-0/,
    );
    await apps.kubectl('delete', 'pod/db-0');
    await apps.allServe('fourth');
  });
});
