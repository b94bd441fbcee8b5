/** Rollouts with the real controller of Argo Rollouts, and the commands in their Events with its real kubectl plugin. */
import assert from 'node:assert/strict';
import { dirname, join } from 'node:path';
import { after, afterEach, before, describe, test } from 'node:test';
import { messageFor } from '../../../test/support/messages.ts';
import { quoting } from '../../../test/support/quoting.ts';
import { findBinary } from '../../../test/support/real/process/binaries.ts';
import { ServerProcess } from '../../../test/support/real/process/server-process.ts';
import { replaceFile, ScratchFolder } from '../../../test/support/real/scratch-folder.ts';
import { CONTROLLERS } from '../../support/controllers.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { applyObjects, established, kubectl } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { isReady, logOf } from '../../support/pods.ts';
import { Reader } from '../../support/reader.ts';
import { FAILING_RELEASE, HELD_BACK, ROLLBACK, stuckOn } from '../../support/rollout-advice.ts';
import type { TeamApp } from '../../support/team-app.ts';
import { TeamInstallation } from '../../support/team-installation.ts';

const CANARY = { canary: { steps: [{ setWeight: 50 }, { pause: {} }] } };
const ABORTED = messageFor('VaultRolloutBlocked', 'aborted');
const COMPLETE = /^VaultRolloutComplete /;
const RESTART = /kubectl patch .*?}'/;
const UNDO = /kubectl argo rollouts undo .*?\)/;
const command = (verb: string) => new RegExp(`kubectl argo rollouts ${verb} web -n [\\w-]+`);

const reader = new Reader();
const installation = new TeamInstallation(reader);
afterEach(reportIfFailed);
const definitions = () =>
  ['rollout', 'experiment', 'analysis-run', 'analysis-template', 'cluster-analysis-template'].map(
    (kind) => `--filename=${join(dirname(findBinary('argo-rollouts')), `${kind}-crd.yaml`)}`,
  );

async function startArgo(): Promise<ServerProcess> {
  await kubectl('create', ...definitions());
  await established('crd', '--all');
  reader.installs('kubectl-argo-rollouts', findBinary('kubectl-argo-rollouts'));
  const folder = new ScratchFolder('argo-rollouts');
  replaceFile(folder.file('config'), await kubectl('config', 'view', '--raw', '--flatten'));
  const args = [`--kubeconfig=${folder.file('config')}`, '--leader-elect=false'];
  return ServerProcess.start('argo-rollouts', args, folder, async () => true);
}

function rolloutIn(namespace: string, spec: object): TeamApp {
  const app = installation.app(namespace, 'Deployment', spec, 'rollout/web');
  Object.assign(app.manifest, { apiVersion: 'argoproj.io/v1alpha1', kind: 'Rollout' });
  return app;
}

async function start(app: TeamApp, filter?: string): Promise<void> {
  await app.deploy(filter);
  await app.serves('first', app.manifest.spec.replicas);
  await app.isRecorded();
}

const argo = (verb: string, { namespace }: TeamApp) =>
  reader.typed(`kubectl argo rollouts ${verb} web -n ${namespace}`);

/** Waits until the Rollout pauses with ready pods that have exactly these values. */
async function pausesWith(app: TeamApp, ...values: string[]): Promise<void> {
  await app.until(`it pauses with ${values.join()}`, async () => {
    const pods = await app.pods();
    const logs = pods.map((pod) => logOf(pod, { container: 'web' }).catch(String));
    const found = (await Promise.all(logs)).map((log) => log.trim()).sort();
    const phase = await app.kubectl('get', app.target, '-o=jsonpath={.status.phase}');
    return phase === 'Paused' && pods.every(isReady) && found.join() === values.join();
  });
}

describe('Argo Rollouts', { skip: !isOwnCluster() && 'runs the controller on the node' }, () => {
  let controller: ServerProcess | undefined;
  before(
    diagnosed(async () => {
      await installation.install();
      controller = await startArgo();
      // The chart grants the right to Rollouts once it finds their CRD.
      await installation.hurryRollouts();
    }),
  );
  after(async () => {
    await installation[Symbol.asyncDispose]();
    await controller?.kill();
    await kubectl('delete', '--ignore-not-found', ...definitions());
  });

  describe('side by side', { concurrency: true }, () => {
    test('a canary pauses with the new value, an abort holds it back, and a retry delivers it', async () => {
      const app = rolloutIn('canary', { replicas: 2, strategy: CANARY });
      await app.prepare();
      await start(app);
      const applied = await reader.typed('kubectl replace --dry-run=server -f canary.json 2>&1');
      assert.doesNotMatch(applied, /Warning/);
      await app.put('second');
      await pausesWith(app, 'first', 'second');
      await argo('abort', app);
      await app.event(ABORTED);
      await app.serves('first', 2);
      await app.evict();
      await app.serves('first', 2);
      await app.follows(ABORTED, command('retry rollout'));
      await pausesWith(app, 'first', 'second');
      await argo('promote', app);
      await app.serves('second', 2);
      await app.event(COMPLETE);
      assert.match(await app.kubectl('events', `--for=${app.target}`), /VaultRolloutComplete/);
      assert.doesNotMatch((await app.events()).join(), /VaultRolloutStuck|NotFollowed/);
      const doctor = `kubectl exec -n ${CONTROLLERS} deploy/kubernetes-vault -- kubernetes-vault doctor`;
      assert.match(
        await reader.typed(`${doctor} || true`),
        quoting('src/cli/doctor/cluster/rollouts.ts', 'dry run on the', / Rollout/),
      );
    });

    test('a wrong value stops at the preview of a blue-green Rollout from inject, and the advice leads out', async () => {
      const blueGreen = {
        activeService: 'web',
        autoPromotionEnabled: false,
        scaleDownDelaySeconds: 1,
        abortScaleDownDelaySeconds: 1,
      };
      const app = rolloutIn('blue-green', { replicas: 1, strategy: { blueGreen } });
      await app.prepare();
      await applyObjects({
        apiVersion: 'v1',
        kind: 'Service',
        metadata: { name: 'web', namespace: app.namespace },
        spec: { selector: { app: 'web' }, ports: [{ port: 80 }] },
      });
      await start(app, 'kubernetes-vault inject -f -');
      await app.put('typo');
      await app.follows(stuckOn(2), command('abort'));
      await app.event(ABORTED);
      await app.serves('first');
      await argo('undo', app);
      await app.event(HELD_BACK);
      await app.evict();
      await app.serves('first');
      await app.follows(HELD_BACK, ROLLBACK);
      await pausesWith(app, 'first', 'first');
      await argo('promote', app);
      await app.event(COMPLETE);
      await app.serves('first');
    });

    test('a new value leaves an aborted release alone, and the advised undo or restart lets it roll', async () => {
      const app = rolloutIn('release', { replicas: 1, strategy: CANARY });
      const abortsRelease = async (release: string, value: string, next: string) => {
        app.manifest.spec.template.metadata.labels.release = release;
        await app.deploy();
        await pausesWith(app, value, value);
        await argo('abort', app);
        await app.serves(value);
        await app.put(next);
      };
      await app.prepare();
      await start(app);
      await abortsRelease('two', 'first', 'second');
      await app.follows(FAILING_RELEASE, UNDO);
      await pausesWith(app, 'first', 'second');
      await argo('promote --full', app);
      await app.serves('second');
      assert.equal(await app.kubectl('get', 'pods', '--selector=release', '--output=name'), '');
      await abortsRelease('three', 'second', 'third');
      await app.follows(/^VaultRolloutBlocked .*version 3\b/, RESTART);
      await pausesWith(app, 'second', 'third');
    });

    test('after a failure that follows the promotion, the advice leads back without a pause', async () => {
      const app = rolloutIn('promoted', { replicas: 1, strategy: CANARY });
      app.checksAtStart('[ ! -e /dev/shm/broken ] || exit 1');
      await app.prepare();
      await start(app);
      await app.put('second');
      await pausesWith(app, 'first', 'second');
      await argo('promote', app);
      await app.serves('second');
      const [pod] = await app.pods();
      const breaks = ['/bin/sh', '-c', ': > /dev/shm/broken; kill 1'];
      // The container may end before the command does.
      await app.kubectl('exec', `${pod?.metadata.name}`, '--', ...breaks).catch(String);
      const isStuck = /^VaultRolloutStuck .* --full$/;
      await app.follows(isStuck, UNDO);
      await app.until('it pauses on the way back', async () => {
        return (await app.kubectl('get', app.target, '-o=jsonpath={.status.phase}')) === 'Paused';
      });
      await app.follows(isStuck, /kubectl argo rollouts promote .*/);
      await app.serves('first');
    });

    test('a paused Rollout and one with workloadRef say why nothing rolls', async () => {
      const app = rolloutIn('paused', { replicas: 1, strategy: { canary: {} } });
      await app.prepare();
      await start(app);
      await argo('pause', app);
      await app.put('second');
      await app.follows(
        messageFor('VaultRolloutBlocked', 'paused, Argo Rollout'),
        command('promote'),
      );
      await app.serves('second');

      const { metadata, spec } = app.manifest;
      const workloadRef = { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' };
      await app.kubectl('delete', app.target);
      await applyObjects(
        { ...workloadRef, name: undefined, metadata, spec: { ...spec, replicas: 0, strategy: {} } },
        { ...app.manifest, spec: { ...spec, template: undefined, workloadRef } },
      );
      await app.event(messageFor('VaultSecretNotFollowed', 'workload-ref'));
    });
  });
});
