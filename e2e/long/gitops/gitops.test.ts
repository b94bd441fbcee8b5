/** The real Flux and the real Argo CD install the files of their guides, with the charts from a real registry. */

import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import { stringify } from 'yaml';
import type { KubeObject } from '../../../test/support/chart/rendered-chart.ts';
import { commandsIn } from '../../../test/support/docs/markdown.ts';
import { untilPolicyIsInEffect } from '../../support/admission.ts';
import { CONTROLLERS } from '../../support/controllers.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import type { Files } from '../../support/git-server.ts';
import {
  afterSync,
  edited,
  GitOpsCluster,
  ORDER,
  removeChart,
  sectionOfPage,
} from '../../support/gitops-cluster.ts';
import { ARGO_CD, FLUX, type GitOpsTool } from '../../support/gitops-tools.ts';
import { kubectl, kubectlJson } from '../../support/kubectl.ts';
import { nothingLeft, objectsOfCluster } from '../../support/leftovers.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { isReady, podsOf } from '../../support/pods.ts';
import { passage, Reader } from '../../support/reader.ts';
import { ROLLBACK, stuckOn } from '../../support/rollout-advice.ts';
import {
  APPLY,
  environmentOf,
  existingVault,
  guide,
  pushImages,
  SHOP,
} from '../../support/shop.ts';
import { TeamApp } from '../../support/team-app.ts';
import { deleteNamespaces, rolledOut } from '../../support/users.ts';

const OWN_VALUES = 'kubernetes-vault/values.own.yaml';
const QUICK = { replicas: 1, rollouts: { interval: '5s' } };
const BINDING = 'mutatingadmissionpolicybinding/kubernetes-vault';
/** A version that the registry and the node get only during a test. */
const NEXT = `99.0.${Date.now()}`;

afterEach(reportIfFailed);

/** Prepares Vault, and stores the page's secrets. */
async function prepare(reader: Reader): Promise<void> {
  await pushImages(reader);
  await reader.types(guide('start/install', 'The access file'));
  await reader.typed(commandsIn(sectionOfPage('Push the charts and set up Vault')));
  reader.writes('values.own.yaml', stringify(QUICK));
  await reader.typed(commandsIn(sectionOfPage('Add the sample app')));
}

/** Two apps beside that of the page: one with `vault-env` and rollouts, and one with a virtual Secret. */
function moreApps(reader: Reader): [api: TeamApp, reports: TeamApp] {
  const [api, reports] = [new TeamApp(reader, 'api'), new TeamApp(reader, 'reports')];
  // By default it rejects an empty key, and these tests need an app that is ready without its secret.
  api.manifest.spec.template.spec.containers[0].env = [{ name: 'REJECTS', value: 'typo' }];
  const { metadata, spec } = reports.manifest.spec.template;
  metadata.annotations = undefined;
  const secretKeyRef = { name: 'from-vault.api', key: 'key' };
  spec.containers[0].env = [{ name: 'KEY', valueFrom: { secretKeyRef } }];
  return [api, reports];
}

function filesOf(apps: readonly TeamApp[]): Files {
  return Object.fromEntries(
    apps.map(({ namespace: name, manifest }) => {
      const namespace = { apiVersion: 'v1', kind: 'Namespace', metadata: { name } };
      return [`shop/${name}.yaml`, `${stringify(namespace)}---\n${stringify(manifest)}`];
    }),
  );
}

/** Waits until the page's app has its variable from Vault, and the one from the writer's Secret. */
async function webHas(theme: string): Promise<void> {
  await afterSync(`web has its password and the theme ${theme}`, async () => {
    const [pod = assert.fail('no pod'), ...others] = await podsOf('shop', 'app=web');
    if (others.length > 0 || !isReady(pod)) return false;
    const { DB_PASSWORD, THEME } = await environmentOf(pod);
    assert.deepEqual([DB_PASSWORD, THEME], ['example', theme]);
    return true;
  });
}

async function secretHas(name: string, key: string, value: string): Promise<void> {
  await afterSync(`the Secret ${name} has ${key}=${value}`, async () => {
    const { data } = await kubectlJson<KubeObject>('get', 'secret', name, SHOP);
    return atob(data[key]) === value;
  });
}

async function namesOf(...query: readonly string[]): Promise<string[]> {
  const each = '{range .items[*]}{.metadata.namespace}/{.metadata.name} {end}';
  const names = await kubectl('get', ...query, '--all-namespaces', `--output=jsonpath=${each}`);
  return names.split(' ').filter((name) => name !== '' && !name.startsWith('kube-system/'));
}

/** The workloads in which the controllers have replaced a missed pod. */
async function healed(): Promise<string[]> {
  const replaced = ['--all-namespaces', '--field-selector=reason=VaultPodReplaced'];
  const { items } = await kubectlJson<KubeObject>('get', 'events', ...replaced);
  const names = items.map(({ involvedObject: it }: KubeObject) => `${it.namespace}/${it.name}`);
  return [...new Set<string>(names)].toSorted();
}

const isBound = async () => (await kubectl('get', BINDING, '--ignore-not-found')) !== '';

async function chartIsGone(): Promise<void> {
  await afterSync('the policies and the controllers are gone', async () => {
    const policies = await namesOf('mutatingadmissionpolicies,mutatingadmissionpolicybindings');
    const pods = await kubectl('get', 'pods', `--namespace=${CONTROLLERS}`, '--output=name');
    return policies.length === 0 && pods === '';
  });
  await untilPolicyIsInEffect(false);
}

/** Waits until all pods of these labels have a container with this image, and one at least is ready. */
async function runs(namespace: string, selector: string, image: string): Promise<void> {
  await afterSync(`${selector} runs ${image}`, async () => {
    const pods = await podsOf(namespace, selector);
    return pods.some(isReady) && pods.every(({ spec }) => JSON.stringify(spec).includes(image));
  });
}

/** Gives the tests of a suite a Vault that is prepared, and an empty cluster with the tool. */
function emptyCluster(tool: GitOpsTool) {
  const reader = new Reader();
  const [api, reports] = moreApps(reader);
  const running = new AsyncDisposableStack();
  let cluster: GitOpsCluster;
  before(
    diagnosed(async () => {
      const objects = await objectsOfCluster();
      running.defer(async () => {
        await Promise.all([
          removeChart(reader),
          deleteNamespaces(api.namespace, reports.namespace),
        ]);
        await nothingLeft(objects);
      });
      running.use(await existingVault(reader));
      await prepare(reader);
      await Promise.all([api.put('first'), reports.put('first')]);
      cluster = running.use(await GitOpsCluster.start(tool, reader));
      await cluster.registry.push('vault-secrets');
    }),
  );
  after(() => running.disposeAsync());
  return { reader, api, reports, cluster: () => cluster };
}

for (const tool of [FLUX, ARGO_CD]) {
  const skip = !isOwnCluster() && 'runs beside the node';

  describe(`${tool.name}, with the page's order`, { skip }, () => {
    const { reader, api, reports, cluster } = emptyCluster(tool);

    test('one commit installs everything, and each part waits for the one before it', async () => {
      await reader.typed('vault kv metadata delete secret/apps/shop/settings');
      const files = cluster().files();
      await cluster().commit({
        ...files,
        ...filesOf([api, reports]),
        'shop-secrets/values.yaml': `${files['shop-secrets/values.yaml']}refresh: 30s\n`,
      });
      await cluster().complains(tool.missingChart);
      assert.deepEqual(await namesOf('deployments'), []);

      await cluster().registry.push('kubernetes-vault');
      await cluster().complains(tool.waitingWriter);
      await afterSync("the writer's log names the missing secret", async () =>
        (await kubectl('logs', SHOP, 'deployment/secrets-writer')).includes('apps/shop/settings'),
      );
      const early = [`${CONTROLLERS}/kubernetes-vault`, 'shop/secrets-writer'];
      assert.deepEqual(await namesOf('deployments'), early);

      await reader.typed('vault kv put secret/apps/shop/settings THEME=dark');
      await cluster().isHealthy();
      await Promise.all([webHas('dark'), api.serves('first'), reports.serves('first')]);
      assert.deepEqual(await healed(), []);
      const printed = await reader.typed(commandsIn(sectionOfPage('Check the result')));
      assert.match(printed, /^DB_PASSWORD: {2}7 characters$.*\D0 failed/ms);
    });

    test('apply recognizes the tool, and leaves the release to it', async () => {
      const releases = () => namesOf('secrets', '--selector=owner=helm');
      const earlier = await releases();
      const printed = await reader.typed(APPLY);
      assert.ok(printed.includes(`${tool.name} manages this installation`), printed);
      assert.deepEqual(await releases(), earlier);
    });

    test('a changed secret rolls out, a wrong one stops, and a rollback in Vault ends that', async () => {
      await api.isRecorded();
      await api.put('second');
      await api.serves('second');
      await api.event(/^VaultRolloutComplete/);
      await api.put('typo');
      await api.event(stuckOn(3));
      await api.serves('second', 1, 1);
      await api.follows(stuckOn(3), ROLLBACK);
      await api.event(/^VaultRolloutStarted .*version 4/);
      await rolledOut(api.namespace, api.target);
      await api.serves('second');
      await cluster().isHealthy();
    });

    test('the writer follows Vault and a new entry, and a sync replaces no pod of an app', async () => {
      const generation = await api.generation();
      await reader.typed('vault kv put secret/apps/shop/settings THEME=light');
      await secretHas('settings', 'THEME', 'light');
      const values = edited(cluster().files()['shop-secrets/values.yaml'], ({ secrets }) => {
        secrets.db = { from: 'secret/apps/shop/db' };
      });
      await cluster().commit({ 'shop-secrets/values.yaml': values });
      await secretHas('db', 'password', 'example');
      await cluster().isHealthy();
      assert.equal(await api.generation(), generation);
    });

    test('a commit to values.own.yaml applies at once, and a wrong value changes nothing until its revert', async () => {
      const [selector, committed] = ['app.kubernetes.io/name=kubernetes-vault', performance.now()];
      await cluster().commit({ [OWN_VALUES]: stringify({ ...QUICK, logLevel: 'debug' }) });
      await runs(CONTROLLERS, selector, '"debug"');
      assert.ok(performance.now() - committed < 120_000, 'it waited for an interval');
      await cluster().isHealthy();

      const pods = () =>
        kubectl(
          'get',
          'pods',
          `--namespace=${CONTROLLERS}`,
          `--selector=${selector}`,
          '--output=jsonpath={.items[*].metadata.ownerReferences[0].name}',
        );
      const [replicaSet] = await afterSync('the old controller is gone', async () => {
        const owners = (await pods()).split(' ');
        return owners.length === 1 && owners;
      });
      await cluster().commit({ [OWN_VALUES]: stringify({ ...QUICK, logLevel: 'loud' }) });
      await cluster().complains(/logLevel/);
      await cluster().revert();
      await cluster().isHealthy();
      assert.equal(await pods(), replicaSet);
    });

    test('a deleted binding is restored', async () => {
      const release = 'kubernetes-vault/release.yaml';
      if (tool === FLUX) {
        const often = edited(cluster().files()[release], ({ spec }) => {
          spec.interval = '5s';
        });
        await cluster().commit({ [release]: often });
        await cluster().isHealthy();
      }
      await kubectl('delete', BINDING);
      await afterSync('the binding is back', isBound);
      if (tool === FLUX) await cluster().revert();
      await cluster().isHealthy();
    });

    test('an upgrade replaces the controllers, and then the writer', async () => {
      const upgrade = (...versions: string[]) => {
        const files = Object.entries(cluster().files(...versions));
        return cluster().commit(
          Object.fromEntries(files.filter(([path]) => path.startsWith('cluster/'))),
        );
      };
      await cluster().registry.push('kubernetes-vault', NEXT);
      await cluster().registry.push('vault-secrets', NEXT);
      if (tool === ARGO_CD) await pushImages(reader, NEXT);
      await upgrade(NEXT);
      if (tool === FLUX) {
        // Flux runs the upgrade check, and tries again until the images are there.
        await cluster().complains(/-pull-controller-image-99-0-/);
        const installed = [
          'deployment,mutatingadmissionpolicy',
          'kubernetes-vault',
          '--output=json',
        ];
        assert.ok(!(await kubectl('get', '-n', CONTROLLERS, ...installed)).includes(NEXT));
        await pushImages(reader, NEXT);
      }
      await runs(
        CONTROLLERS,
        'app.kubernetes.io/name=kubernetes-vault',
        `kubernetes-vault:${NEXT}`,
      );
      await cluster().isHealthy();
      await upgrade(NEXT, NEXT);
      await runs('shop', 'app.kubernetes.io/name=vault-secrets', `kubernetes-vault-init:${NEXT}`);
      await cluster().isHealthy();
      await reports.evict();
      await runs(reports.namespace, 'app=web', `kubernetes-vault-init:${NEXT}`);
      await reports.serves('first');
    });

    test('a pod that is replaced while the chart is deleted gets its secret once the chart is back', async () => {
      const others = edited(
        cluster().files(NEXT, NEXT)[ORDER],
        ({ metadata }) => metadata.name !== 'kubernetes-vault',
      );
      await cluster().commit({ [ORDER]: others });
      await chartIsGone();
      await api.evict();
      await api.serves('');
      await cluster().revert();
      await cluster().isHealthy();
      await api.serves('second');
      assert.deepEqual(await healed(), ['api/web']);
    });

    test('a removal leaves the real Secrets, and no right of the controllers', async () => {
      await cluster().commit({ [ORDER]: undefined });
      await chartIsGone();
      await cluster().isHealthy();
      await afterSync(
        'no workload is left',
        async () => (await namesOf('deployments')).length === 0,
      );
      const ours = '--selector=app.kubernetes.io/instance in (kubernetes-vault,secrets)';
      assert.deepEqual(await namesOf('clusterrolebindings,rolebindings', ours), []);
      await secretHas('settings', 'THEME', 'light');
      await reader.typed(
        commandsIn(passage(guide('how-to/upgrading', 'Remove the chart'))).replace(/^helm .*/m, ''),
      );
    });
  });

  describe(`${tool.name}, without any order`, { skip }, () => {
    const { api, reports, cluster } = emptyCluster(tool);

    test('three apps and a writer that come before the chart get their secrets by themselves', async () => {
      const files = cluster().files();
      const order = edited(files[ORDER], tool.unorder);
      await cluster().commit({ ...files, ...filesOf([api, reports]), [ORDER]: order });
      await cluster().complains(tool.missingChart);
      await api.serves('');
      await afterSync('the other pods exist', async () => (await namesOf('pods')).length === 4);

      await cluster().registry.push('kubernetes-vault');
      await Promise.all([webHas('dark'), api.serves('first'), reports.serves('first')]);
      await cluster().isHealthy();
      assert.deepEqual(await healed(), [
        'api/web',
        'reports/web',
        'shop/secrets-writer',
        'shop/web',
      ]);
    });
  });
}
