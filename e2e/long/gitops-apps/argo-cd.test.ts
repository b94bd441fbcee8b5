/** What the Events and the manual advise for apps that the real Argo CD syncs has a result that lasts. */

import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, afterEach, before, describe, test } from 'node:test';
import { parse, stringify } from 'yaml';
import { version } from '../../../src/shared/base/version.ts';
import type { KubeObject } from '../../../test/support/chart/rendered-chart.ts';
import { WRITER_CHART } from '../../../test/support/chart/writer-chart.ts';
import { blocksIn } from '../../../test/support/docs/markdown.ts';
import { SHOWN_SETTINGS, shownWorkloads } from '../../../test/support/docs/shown-workloads.ts';
import { workload } from '../../../test/support/inject/pods.ts';
import { adviceFor, messageFor } from '../../../test/support/messages.ts';
import { replaceFile } from '../../../test/support/real/scratch-folder.ts';
import {
  patch,
  refresh,
  startArgoCd,
  startSync,
  sync,
  untilApplication,
  untilHealthy,
} from '../../support/argo-cd.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { eventually } from '../../support/eventually.ts';
import { type Files, type GitServer, startGitServer } from '../../support/git-server.ts';
import { imageOf } from '../../support/images.ts';
import { applyObjects, kubectl, kubectlJson } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { podsOf, readyPods } from '../../support/pods.ts';
import { passage, Reader } from '../../support/reader.ts';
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
import { environmentOf, guide, IDLE_APP, shownIn } from '../../support/shop.ts';
import type { TeamApp } from '../../support/team-app.ts';
import { TeamInstallation } from '../../support/team-installation.ts';
import { rolledOut } from '../../support/users.ts';

const SELF_HEAL = { automated: { selfHeal: true } };
const EXITS = ['/usr/bin/node', '--version'];
const reader = new Reader();
const installation = new TeamInstallation(reader);
afterEach(reportIfFailed);
const running = new AsyncDisposableStack();
/** Each Application has a repository of its own, and a namespace with its name. */
const repositories = new Map<string, GitServer>();

async function createApplication(name: string, files: Files, more: object): Promise<void> {
  const git = running.use(await startGitServer());
  repositories.set(name, git);
  installation.namespaces.add(name);
  await git.commit(files);
  await applyObjects({
    apiVersion: 'argoproj.io/v1alpha1',
    kind: 'Application',
    metadata: { name, namespace: 'argocd' },
    spec: {
      project: 'default',
      destination: { name: 'in-cluster', namespace: name },
      source: { repoURL: git.url, path: '.', targetRevision: 'main' },
      ...more,
    },
  });
}

async function commit(name: string, files: Files): Promise<string> {
  const hash = await (repositories.get(name) ?? assert.fail(name)).commit(files);
  await refresh(name);
  return hash;
}

async function syncs(name: string, request?: object): Promise<void> {
  const { phase, message } = await sync(name, request);
  assert.equal(phase, 'Succeeded', message);
}

const filesOf = (app: TeamApp): Files => ({ 'web.yaml': stringify(app.manifest) });

async function start(name: string, kind?: string, syncOptions: string[] = []): Promise<TeamApp> {
  const app = installation.app(name, kind);
  await app.prepare();
  app.dependsOnDatabase();
  await createApplication(name, filesOf(app), { syncPolicy: { ...SELF_HEAL, syncOptions } });
  await app.isRecorded();
  return app;
}

/** Commits a release with this variable, and waits until Argo CD has applied it. */
async function release(app: TeamApp, name: string, value: string): Promise<void> {
  app.manifest.spec.template.spec.containers[0].env = [{ name, value }];
  const hash = await commit(app.namespace, filesOf(app));
  await untilApplication(
    app.namespace,
    'has synced the release',
    ({ status }) => status.history.at(-1).revision === hash,
  );
}

/** The app gets this value, self-heal finds nothing to do, and a sync replaces no pod. */
async function lasts(app: TeamApp, value: string): Promise<void> {
  await app.serves(value);
  const before = await app.template();
  assert.equal((await refresh(app.namespace)).status.sync.status, 'Synced');
  await syncs(app.namespace);
  assert.equal(await app.template(), before);
  await app.serves(value);
}

/** Gets an app stuck on a wrong value, presses Rollback, and returns the Event that follows. */
async function rollBackDuringWrongValue(app: TeamApp): Promise<string> {
  await release(app, 'RELEASE', 'next');
  await rolledOut(app.namespace, app.target);
  await app.put('typo');
  await app.event(stuckOn(2));
  // Argo CD offers a Rollback only without automatic syncs. Its API server then writes this request.
  await patch(app.namespace, { spec: { syncPolicy: { automated: null } } });
  const { revision, source } = (await refresh(app.namespace)).status.history[0];
  await syncs(app.namespace, { revision, source, syncStrategy: { apply: {} } });
  return await app.event(messageFor('VaultRolloutStuck', 'pod-unready, new release'));
}

function types(event: string, command: RegExp): Promise<string> {
  return reader.typed(command.exec(event)?.[0] ?? assert.fail(`no ${command}: ${event}`));
}

/** A chart with the subchart vault-secrets, and with an app and a Helm hook that both need one of its Secrets. */
function parentChart(
  namespace: string,
  secret: string,
  [onJob, onApp]: readonly object[] = [],
): Files {
  const envFrom = [{ secretRef: { name: secret } }];
  const using = (kind: string, name: string, container: object, annotations: object = {}) => {
    const pod = {
      metadata: { labels: { name } },
      spec: { containers: [{ ...container, envFrom }] },
    };
    return stringify({ ...workload(kind, pod), metadata: { name, annotations } });
  };
  const migration = { ...IDLE_APP, command: EXITS };
  const dependencies = [
    { name: 'vault-secrets', version: version(), condition: 'vault-secrets.enabled' },
  ];
  const writer = {
    image: imageOf('kubernetes-vault-init'),
    secrets: { [secret]: { from: `secret/apps/${namespace}/${secret}` } },
  };
  const subchart = globSync('**/*.*', { cwd: WRITER_CHART }).map((path) => [
    `charts/vault-secrets/${path}`,
    readFileSync(join(WRITER_CHART, path), 'utf8'),
  ]);
  return {
    ...Object.fromEntries(subchart),
    'Chart.yaml': stringify({ apiVersion: 'v2', name: 'parent', version: '1.0.0', dependencies }),
    'values.yaml': stringify({ 'vault-secrets': writer }),
    'templates/job.yaml': using('Job', 'migrate', migration, {
      'helm.sh/hook': 'pre-upgrade',
      ...onJob,
    }),
    'templates/web.yaml': using('Deployment', 'web', IDLE_APP, onApp),
  };
}

/** Installs or upgrades such a chart with Helm, without Argo CD. */
function helmUpgrade(namespace: string, chart: Files, flags = ''): Promise<string> {
  for (const [path, text] of Object.entries(chart)) replaceFile(reader.path(namespace, path), text);
  return reader.typed(
    `helm upgrade --install parent ./${namespace} -n ${namespace} --create-namespace --reset-values --wait ${flags}`,
  );
}

async function hookWaitsFor(namespace: string, secret: string): Promise<void> {
  const reason = '-o=jsonpath={.items[*].status.containerStatuses[*].state.waiting.message}';
  await eventually(`the Job waits for the Secret ${secret}`, async () =>
    (await kubectl('get', 'pods', `-n=${namespace}`, '-l=name=migrate', reason)).includes(
      `secret "${secret}" not found`,
    ),
  );
}

async function hookHasRunWith(namespace: string, secret: string): Promise<void> {
  const { spec, status } = await kubectlJson<KubeObject>('get', 'job/migrate', `-n=${namespace}`);
  assert.equal(spec.template.spec.containers[0].envFrom[0].secretRef.name, secret);
  assert.equal(status.succeeded, 1);
}

describe('Argo CD', {
  concurrency: 4,
  skip: !isOwnCluster() && 'needs a Vault and Argo CD beside the node',
}, () => {
  before(
    diagnosed(async () => {
      running.use(installation);
      for (const name of ['pre-install', 'pre-upgrade']) installation.namespaces.add(name);
      await installation.install();
      await installation.hurryRollouts(SHOWN_SETTINGS);
      running.use(await startArgoCd());
    }),
  );
  after(() => running.disposeAsync());

  test('every workload of the manual and the examples is admitted', async () => {
    const items = shownWorkloads('shown');
    const files = { 'all.yaml': items.map((one) => stringify(one)).join('---\n') };
    await kubectl('create', 'namespace', 'shown');
    await createApplication('shown', files, {});
    await syncs('shown');
    const names = await kubectl('get', 'all', '--namespace=shown', '--output=name');
    assert.equal(names.match(/\/shown-\d+$/gm)?.length, items.length);
  });

  test('after a Rollback during a wrong value, a sync and the undo lead back', async () => {
    const app = await start('undone');
    const event = await rollBackDuringWrongValue(app);
    assert.match(
      event,
      adviceFor('VaultRolloutStuck', 'pod-unready, new release, after a Rollback'),
    );
    await syncs(app.namespace);
    await patch(app.namespace, { spec: { syncPolicy: SELF_HEAL } });
    await types(event, UNDO);
    await app.event(HELD_BACK);
    await lasts(app, 'first');
  });

  test('after a Rollback during a wrong value, the commands for Vault and a restart repair the app', async () => {
    const app = await start('corrected');
    const event = await rollBackDuringWrongValue(app);
    await types(event, ROLLBACK);
    await types(event, RESTART);
    await app.serves('first');
    await patch(app.namespace, { spec: { syncPolicy: SELF_HEAL } });
    await refresh(app.namespace);
    await untilHealthy(app.namespace);
    await lasts(app, 'first');
  });

  for (const [kind, option] of [
    ['Deployment', 'ServerSideApply=true'],
    ['StatefulSet', 'ServerSideApply=false'],
  ] as const) {
    test(`in a ${kind} with ${option}, an undo lasts, and so does a restart`, async () => {
      const app = await start(kind.toLowerCase(), kind, [option]);
      await app.kubectl('create', 'configmap', 'database', '--from-literal=REJECTS=second');
      await app.put('second');
      await app.follows(stuckOn(2), UNDO);
      if (kind === 'StatefulSet')
        await app.follows(messageFor('VaultRolloutStuck', 'pod-to-delete'), DELETE_POD);
      await app.event(HELD_BACK);
      await lasts(app, 'first');
      await app.kubectl('delete', 'configmap', 'database');
      await app.follows(HELD_BACK, RESTART);
      await lasts(app, 'second');
    });
  }

  test('a revert in Git takes a failing release back, and the waiting version rolls out', async () => {
    const app = await start('reverted');
    await release(app, 'REJECTS', '*');
    await app.until('the release has crashed', async () =>
      (await app.pods()).some(({ status }) => status.containerStatuses?.[0]?.restartCount),
    );
    await app.put('second');
    assert.match(await app.event(FAILING_RELEASE), /\bGit\b.*Argo CD/);
    await repositories.get(app.namespace)?.revert();
    await refresh(app.namespace);
    await lasts(app, 'second');
  });

  test('resume lasts, and so does a rollback in Vault', async () => {
    const app = await start('paused');
    await app.kubectl('rollout', 'pause', app.target);
    await app.put('typo');
    await app.follows(messageFor('VaultRolloutBlocked', 'paused', /^VaultRolloutBlocked /), RESUME);
    await app.follows(stuckOn(2), ROLLBACK);
    await app.event(/^VaultRolloutComplete/);
    await lasts(app, 'first');
  });

  test("with the manual's sync waves, a hook gets a subchart's Secret of the same commit", async () => {
    const name = 'parent';
    const section = passage(guide('how-to/own-writer', 'As a subchart'));
    const waves = blocksIn(section, 'yaml').map((block) => parse(block).annotations);
    const object = (target: string) => kubectlJson<KubeObject>('get', target, `-n=${name}`);
    await kubectl('create', 'namespace', name);
    for (const secret of ['first', 'second'])
      await reader.typed(`vault kv put secret/apps/parent/${secret} KEY=${secret}`);

    await createApplication(name, parentChart(name, 'first'), {});
    await startSync(name);
    await untilApplication(name, 'waits for the Job', ({ status }) =>
      /hook batch\/Job\/migrate/.test(status.operationState.message),
    );
    assert.equal(await kubectl('get', 'deployments', `-n=${name}`), '');
    // This is what the button Terminate does.
    await patch(name, { status: { operationState: { phase: 'Terminating' } } });

    for (const secret of ['first', 'second']) {
      await commit(name, parentChart(name, secret, waves));
      await syncs(name);
      await untilHealthy(name);
      const [app = assert.fail('no pod')] = await podsOf(name, 'name=web');
      assert.equal((await environmentOf(app)).KEY, secret);
      const job = await object('job/migrate');
      assert.equal(job.spec.template.spec.containers[0].envFrom[0].secretRef.name, secret);
      assert.ok(job.status.completionTime <= app.metadata.creationTimestamp);
    }
  });

  test("with Helm alone, a pre-upgrade hook gets a subchart's Secret only from an earlier upgrade", async () => {
    const name = 'pre-upgrade';
    const upgrade = (secret: string, flags?: string) =>
      helmUpgrade(name, parentChart(name, secret), flags);
    for (const secret of ['first', 'second'])
      await reader.typed(`vault kv put secret/apps/${name}/${secret} KEY=${secret}`);
    await upgrade('first');
    await assert.rejects(upgrade('second', '--timeout=15s'), /pre-upgrade hooks failed/);
    await hookWaitsFor(name, 'second');

    await upgrade('first', `--set vault-secrets.secrets.second.from=secret/apps/${name}/second`);
    await upgrade('second');
    await hookHasRunWith(name, 'second');
  });

  test('with Helm alone, a pre-install hook gets its Secret only from a separate release', async () => {
    const name = 'pre-install';
    const chart = parentChart(name, 'first', [{ 'helm.sh/hook': name }]);
    await reader.typed(`vault kv put secret/apps/${name}/first KEY=first`);
    await assert.rejects(helmUpgrade(name, chart, '--timeout=15s'), /failed pre-install/);
    await hookWaitsFor(name, 'first');

    await reader.typed(`helm uninstall parent -n ${name}
      helm install secrets '${WRITER_CHART}' -n ${name} --wait \\
        --set image=${imageOf('kubernetes-vault-init')},secrets.first.from=secret/apps/${name}/first`);
    await helmUpgrade(name, chart, '--set vault-secrets.enabled=false');
    await hookHasRunWith(name, 'first');
  });

  for (const [name, what, hasInitContainer] of [
    ['bare', 'a bare Pod', false],
    ['bare-init', 'a bare Pod with an init container', true],
  ] as const) {
    test(`${what} that names a virtual Secret is in sync only with the reference's settings`, async () => {
      const secretName = 'from-vault.api';
      const podWith = (variable: string): Files => {
        const container = {
          ...IDLE_APP,
          env: [{ name: variable, valueFrom: { secretKeyRef: { name: secretName, key: 'key' } } }],
          volumeMounts: [{ name: 'api', mountPath: '/etc/api', subPath: 'key' }],
        };
        const initContainers = hasInitContainer
          ? [{ ...container, name: 'migrate', command: EXITS }]
          : undefined;
        const spec = {
          initContainers,
          containers: [container],
          volumes: [{ name: 'api', secret: { secretName } }],
        };
        const metadata = { name: 'web', labels: { app: 'web' } };
        return { 'web.yaml': stringify({ apiVersion: 'v1', kind: 'Pod', metadata, spec }) };
      };
      const environment = async () => {
        const [pod = assert.fail('no pod')] = await readyPods(name, 'app=web', 1);
        return await environmentOf(pod);
      };
      await kubectl('create', 'namespace', name);
      await reader.typed(`vault kv put secret/apps/${name}/api key=first`);
      await createApplication(name, podWith('KEY'), {});
      await syncs(name);
      assert.equal((await environment()).KEY, 'first');
      assert.equal((await refresh(name)).status.sync.status, 'OutOfSync');
      assert.match((await sync(name)).message, /pod updates may not change fields/);

      await patch(name, shownIn(guide('how-to/charts', 'A bare Pod under Argo CD')));
      assert.equal((await refresh(name)).status.sync.status, 'Synced');
      await syncs(name);

      await commit(name, podWith('RENAMED'));
      assert.equal((await refresh(name)).status.sync.status, 'Synced');
      await kubectl('delete', 'pod/web', `-n=${name}`);
      await untilApplication(
        name,
        'misses its Pod',
        ({ status }) => status.sync.status !== 'Synced',
      );
      await syncs(name);
      assert.equal((await environment()).RENAMED, 'first');
      await untilHealthy(name);
    });
  }
});
