/** Under Flux's drift correction, each command that a rollout's Event prints has a result that lasts. */

import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import { stringify } from 'yaml';
import { ANNOTATION } from '../../../src/shared/wire/annotations.ts';
import { SHOWN_SETTINGS, shownWorkloads } from '../../../test/support/docs/shown-workloads.ts';
import { adviceFor, messageFor } from '../../../test/support/messages.ts';
import { quoting } from '../../../test/support/quoting.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { followRepository, reconcile, startFlux } from '../../support/flux-controllers.ts';
import { type GitServer, startGitServer } from '../../support/git-server.ts';
import { kubectl } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { isReady } from '../../support/pods.ts';
import { Reader } from '../../support/reader.ts';
import {
  DELETE_POD,
  FAILING_RELEASE,
  HELD_BACK,
  RESTART,
  RESUME,
  ROLLBACK,
  stuckOn,
  UNDO,
} from '../../support/rollout-advice.ts';
import type { TeamApp } from '../../support/team-app.ts';
import { TeamInstallation } from '../../support/team-installation.ts';
import { rolledOut } from '../../support/users.ts';

const reader = new Reader();
const installation = new TeamInstallation(reader);
afterEach(reportIfFailed);
const running = new AsyncDisposableStack();
/** Each app has a repository of its own, and a Kustomization with the name of its namespace. */
const repositories = new Map<TeamApp, GitServer>();
const lastCommits = new Map<TeamApp, string>();

async function commit(app: TeamApp): Promise<void> {
  const git = repositories.get(app) ?? assert.fail(app.namespace);
  lastCommits.set(app, await git.commit({ 'web.yaml': stringify(app.manifest) }));
}

function sync(app: TeamApp): Promise<void> {
  return reconcile(app.namespace, lastCommits.get(app) ?? assert.fail(app.namespace));
}

async function start(namespace: string, kind?: string, prepare = 'true'): Promise<TeamApp> {
  const app = installation.app(namespace, kind);
  await reader.typed(prepare);
  await app.prepare();
  app.dependsOnDatabase();
  const git = running.use(await startGitServer());
  repositories.set(app, git);
  await commit(app);
  // No interval ends during a test, so each test decides when Flux corrects drift.
  await followRepository(namespace, git.url, '24h', { interval: '24h', prune: true });
  await sync(app);
  await app.isRecorded();
  return app;
}

async function release(app: TeamApp, env: Record<string, string>): Promise<void> {
  app.manifest.spec.template.spec.containers[0].env = Object.entries(env).map(([name, value]) => ({
    name,
    value,
  }));
  await commit(app);
  await sync(app);
}

async function failingRelease(app: TeamApp, REJECTS: string): Promise<void> {
  await release(app, { REJECTS });
  await app.until('the release has crashed', async () =>
    (await app.pods()).some(({ status }) => status.containerStatuses?.[0]?.restartCount),
  );
}

/** The app gets this value, and three syncs replace no pod. */
async function lasts(app: TeamApp, value: string, unready = 0): Promise<void> {
  await app.serves(value, 1, unready);
  const before = await app.template();
  for (let count = 0; count < 3; count += 1) await sync(app);
  assert.equal(await app.template(), before);
  await app.serves(value, 1, unready);
}

async function lastsAsVersion(app: TeamApp, value: string, version: number): Promise<void> {
  await app.event(new RegExp(`^VaultRolloutStarted .*version ${version}`));
  await rolledOut(app.namespace, app.target);
  await lasts(app, value);
}

describe('Flux', {
  concurrency: 5,
  skip: !isOwnCluster() && 'needs a Vault and Flux beside the node',
}, () => {
  before(
    diagnosed(async () => {
      running.use(installation);
      await installation.install();
      await installation.hurryRollouts(SHOWN_SETTINGS);
      running.use(await startFlux());
    }),
  );
  after(() => running.disposeAsync());

  // Without this, the other tests would also pass if a sync did nothing.
  test('a sync removes a field that kubectl has added', async () => {
    const app = await start('drifted');
    await app.kubectl('set', 'env', app.target, 'DRIFT=true');
    assert.match(await app.template(), /DRIFT/);
    await sync(app);
    assert.doesNotMatch(await app.template(), /DRIFT/);
  });

  test('every workload of the manual and the examples is admitted', async () => {
    installation.namespaces.add('shown');
    await kubectl('create', 'namespace', 'shown');
    const git = running.use(await startGitServer());
    const items = shownWorkloads('shown');
    const hash = await git.commit({ 'all.yaml': items.map((one) => stringify(one)).join('---\n') });
    await followRepository('shown', git.url, '24h', { interval: '24h', prune: true });
    await reconcile('shown', hash);
    const names = await kubectl('get', 'all', '--namespace=shown', '--output=name');
    assert.equal(names.match(/\/shown-\d+$/gm)?.length, items.length);
  });

  test('a commit with an error is denied, and even force leaves the app running', async () => {
    const app = await start('denied');
    const force = ['--type=merge', '--patch={"spec":{"force":true}}'];
    await kubectl('patch', '--namespace=flux-system', 'kustomization/denied', ...force);
    const uids = async () => (await app.pods()).map(({ metadata }) => metadata.uid);
    const before = await uids();
    app.manifest.spec.template.metadata.annotations[ANNOTATION.onChange] = 'Rollout';
    await commit(app);
    await assert.rejects(sync(app), /vault-on-change must be/);
    app.manifest.spec.template.metadata.annotations[ANNOTATION.onChange] = 'rollout';
    await commit(app);
    await sync(app);
    assert.deepEqual(await uids(), before);
  });

  for (const kind of ['Deployment', 'StatefulSet']) {
    test(`in a ${kind}, undo keeps version 2 after a release and a wrong version 3, and so does a rollback`, async () => {
      const app = await start(kind.toLowerCase(), kind);
      await app.put('second');
      await app.event(/^VaultRolloutComplete/);
      await release(app, { RELEASE: 'next' });
      await rolledOut(app.namespace, app.target);
      await app.put('typo');
      await app.follows(stuckOn(3), UNDO);
      if (kind === 'StatefulSet')
        await app.follows(messageFor('VaultRolloutStuck', 'pod-to-delete'), DELETE_POD);
      await app.event(HELD_BACK);
      await lasts(app, 'second');
      await app.follows(HELD_BACK, ROLLBACK);
      await lastsAsVersion(app, 'second', 4);
    });
  }

  test('an undo to a revision that a restart has made lasts', async () => {
    const app = await start('restarted');
    await app.kubectl('rollout', 'restart', app.target);
    await rolledOut(app.namespace, app.target);
    await app.put('typo');
    await app.event(stuckOn(2));
    const earlier = new Set((await app.pods()).map(({ metadata }) => metadata.name));
    await app.kubectl('rollout', 'restart', app.target);
    const { metadata } = await app.until('the restart has made a pod', async () =>
      (await app.pods()).find((pod) => !earlier.has(pod.metadata.name)),
    );
    await app.until('that pod has crashed', async () =>
      (await app.pods()).some(
        (pod) =>
          pod.metadata.uid === metadata.uid && pod.status.containerStatuses?.[0]?.restartCount,
      ),
    );
    await app.follows(stuckOn(2), UNDO);
    await app.event(HELD_BACK);
    await lasts(app, 'first');
  });

  test('restart takes a version that was held back, and it stays even when all annotations go', async () => {
    const app = await start('early');
    await app.kubectl('create', 'configmap', 'database', '--from-literal=REJECTS=second');
    await app.put('second');
    await app.follows(stuckOn(2), UNDO);
    await lasts(app, 'first');
    await app.kubectl('delete', 'configmap', 'database');
    await app.follows(HELD_BACK, RESTART);
    await lasts(app, 'second');
    const revert = { op: 'replace', path: '/spec/template', value: app.manifest.spec.template };
    await app.kubectl('patch', app.target, '--type=json', `--patch=[${JSON.stringify(revert)}]`);
    await rolledOut(app.namespace, app.target);
    await lasts(app, 'second');
    await app.follows(/^VaultVersionKept/, ROLLBACK);
    await lastsAsVersion(app, 'first', 3);
  });

  test('restart repairs a release that needs the new version', async () => {
    const app = await start('needy');
    await failingRelease(app, 'first');
    await app.put('second');
    await app.follows(FAILING_RELEASE, RESTART);
    await lasts(app, 'second');
  });

  test('the page on leaks works while a release is failing, and a revert in Git ends that', async () => {
    const app = await start('shop');
    const step = (heading: string) =>
      reader.types({ page: 'docs/how-to/leaked-secret.md', heading });
    await failingRelease(app, '*');
    await step('1. Write a new value, and destroy the old ones');
    await app.event(/^VaultVersionLost/);
    // `status` exits with 1 while there is a problem.
    const status = () => reader.typed('kubernetes-vault status').catch(String);
    const users = () => step('4. See who still has the old value');
    assert.match(await users(), quoting('src/cli/uses/run-uses.ts', 'by a rollout', / .* 1$/m));
    const holder = (await app.pods()).find(isReady)?.metadata.name;
    assert.match(
      await status(),
      messageFor('VaultVersionLost', 'version-lost', 'version 1', app.secret, String(holder)),
    );
    assert.match(
      await app.event(FAILING_RELEASE),
      adviceFor('VaultRolloutBlocked', 'failing-release, new release, from Git'),
    );
    await step('5. Delete the pods that remain');
    await lasts(app, 'new-value', 1);
    assert.match(await users(), quoting('src/cli/uses/run-uses.ts', 'by a rollout', / .* 2$/m));
    assert.doesNotMatch(await status(), messageFor('VaultVersionLost', 'version-lost', app.secret));
    await release(app, {});
    await lasts(app, 'new-value');
  });

  test('resume and undelete last', async () => {
    const app = await start('paused');
    await app.kubectl('rollout', 'pause', app.target);
    await app.put('second');
    await app.follows(messageFor('VaultRolloutBlocked', 'paused', /^VaultRolloutBlocked /), RESUME);
    await lasts(app, 'second');
    await reader.typed(`vault kv delete ${app.secret}`);
    await app.follows(/^VaultSecretDeleted/, /vault kv undelete .*/);
    await app.evict();
    await lasts(app, 'second');
  });

  test('with delete_version_after, the Event has a command that replaces a deleted wrong version', async () => {
    const app = await start(
      'expiring',
      'Deployment',
      'vault kv metadata put -delete-version-after=24h secret/apps/expiring/api',
    );
    await app.put('typo');
    await app.event(stuckOn(2));
    await reader.typed(`vault kv delete ${app.secret}`);
    await app.follows(/^VaultSecretDeleted/, /vault kv get .*/);
    await lastsAsVersion(app, 'first', 3);
  });
});
