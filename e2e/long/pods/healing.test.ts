/** Pods that came before the chart heal by themselves, and the advice works where healing holds back. */

import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import type { KubeObject } from '../../../test/support/chart/rendered-chart.ts';
import { podAskingFor, workload } from '../../../test/support/inject/pods.ts';
import { adviceFor, messageFor } from '../../../test/support/messages.ts';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { CONTROLLERS, readyControllers } from '../../support/controllers.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { eventually } from '../../support/eventually.ts';
import { imageOf } from '../../support/images.ts';
import { applyObjects, kubectl } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { isReady, type PodSeen, podsOf, readyPods } from '../../support/pods.ts';
import { Reader } from '../../support/reader.ts';
import {
  environmentOf,
  existingVault,
  guide,
  IDLE_APP,
  installBySetup,
  SHOP,
  UPGRADE,
  uninstall,
  warningOf,
} from '../../support/shop.ts';
import { deleteNamespaces } from '../../support/users.ts';

const reader = new Reader();
afterEach(reportIfFailed);
let vault: OpenBao;

const ANNOTATED = podAskingFor(
  { env: 'KEY = secret/apps/shop/api#key' },
  { containers: [IDLE_APP] },
);
const env = [{ name: 'KEY', valueFrom: { secretKeyRef: { name: 'from-vault.api', key: 'key' } } }];
const STUCK = podAskingFor({}, { containers: [{ ...IDLE_APP, env }] });

function app(name: string, kind: string, pod: KubeObject, spec: object = {}): KubeObject {
  const object = JSON.parse(
    JSON.stringify(workload(kind, pod)).replace(/"(app|name)":"web"/g, `"$1":"${name}"`),
  );
  return { ...object, spec: { ...object.spec, ...spec } };
}

const BUDGET = {
  apiVersion: 'policy/v1',
  kind: 'PodDisruptionBudget',
  metadata: { name: 'held', namespace: 'shop' },
  spec: { minAvailable: 1, selector: { matchLabels: { app: 'held' } } },
};

const SMALL = { ...IDLE_APP, resources: { requests: { memory: '16Mi' } } };
/** The quota has room for the app, but not for our container. */
const TIGHT = [
  { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'tight' } },
  {
    apiVersion: 'v1',
    kind: 'ResourceQuota',
    metadata: { name: 'memory', namespace: 'tight' },
    spec: { hard: { 'requests.memory': '48Mi' } },
  },
  app('small', 'Deployment', {
    metadata: { ...ANNOTATED.metadata, namespace: 'tight' },
    spec: { containers: [SMALL] },
  }),
];

async function healed(name: string, count: number): Promise<void> {
  const pods = await eventually(
    `${name} has healed`,
    async () => {
      const all = await podsOf('shop', `app=${name}`);
      return (
        all.length === count &&
        all.every((pod) => isReady(pod) && pod.status.initContainerStatuses) &&
        all
      );
    },
    180_000,
  );
  for (const pod of pods) assert.equal((await environmentOf(pod)).KEY, 'real');
}

describe('healing', { skip: !isOwnCluster() && 'runs Vault on the node' }, () => {
  let held: PodSeen;
  before(
    diagnosed(async () => {
      vault = await existingVault(reader);
      await reader.typed(`
        kubectl create namespace shop
        vault kv put secret/apps/shop/api key=real
        helm install secrets deploy/helm/vault-secrets ${SHOP} --set image=${imageOf('kubernetes-vault-init')} \\
          --set secrets.api.from=secret/apps/shop/api`);
      await applyObjects(
        app('web', 'Deployment', ANNOTATED, { replicas: 2 }),
        app('db', 'StatefulSet', STUCK, { replicas: 2 }),
        app('agent', 'DaemonSet', ANNOTATED),
        app('migrate', 'Job', STUCK),
        app('held', 'Deployment', ANNOTATED),
        app('once', 'Job', STUCK, { backoffLimit: 0 }),
        BUDGET,
        ...TIGHT,
      );
      [held] = (await readyPods('shop', 'app=held', 1)) as [PodSeen];
      await readyPods('shop', 'app in (web, agent)', 3);
      // The doctor fails while a missed pod is left.
      await installBySetup(reader).catch((error) => assert.match(String(error), /pods\.waiting/));
    }),
  );
  after(async () => {
    await Promise.all([uninstall(reader), deleteNamespaces('tight')]);
    await vault[Symbol.asyncDispose]();
  });

  test('each kind of workload gets its secret, and so does a writer', async () => {
    await Promise.all([
      healed('web', 2),
      healed('db', 2),
      healed('agent', 1),
      healed('migrate', 1),
    ]);
    await kubectl('wait', SHOP, '--for=create', 'secret/api', '--timeout=2m');
    for (const one of ['deployment/web', 'statefulset/db', 'daemonset/agent', 'job/migrate']) {
      await eventually(`${one} has its Event`, async () =>
        messageFor('VaultPodReplaced', 'replaced').test(await kubectl('describe', SHOP, one)),
      );
    }
  });

  test('a replacement that a quota refuses is reported, and comes when the quota has room', async () => {
    const command = 'kubectl -n tight get events --field-selector reason=FailedCreate';
    const warning = adviceFor('VaultPodNotReplaced', 'no-replacement', command);
    const events = () => kubectl('events', '--namespace=tight', '--for=deployment/small');
    await eventually(
      'the Deployment has a warning',
      async () => warning.test(await events()),
      120_000,
    );
    assert.match(await reader.typed(command), /exceeded quota: memory/);
    await kubectl('delete', '--namespace=tight', 'resourcequota/memory');
    await eventually(
      'a new pod exists',
      async () => (await podsOf('tight', 'app=small'))[0],
      120_000,
    );
  });

  test('a Job without another attempt is held back, and the advice in its warning heals it', async () => {
    const [pod = assert.fail()] = await podsOf('shop', 'app=once');
    const command = 'kubectl -n shop delete job once';
    await warningOf(
      pod,
      'VaultSecretFailed',
      adviceFor('VaultSecretFailed', 'healing-last-attempt', command),
    );
    await reader.typed(command);
    await applyObjects(app('once', 'Job', STUCK, { backoffLimit: 0 }));
    await healed('once', 1);
  });

  test('the metric counts each replaced pod', async () => {
    const scrape = ({ status }: PodSeen) =>
      fetch(`http://${status.podIP}:9102/metrics`).then((response) => response.text());
    const texts = await Promise.all(
      (await readyControllers(3, 'app.kubernetes.io/name=kubernetes-vault')).map(scrape),
    );
    const counts = texts.map((text) =>
      Number(/^kubernetesvault_missed_pods_replaced_total (\d+)/m.exec(text)?.[1] ?? 0),
    );
    // Two pods of web, and one each of db, agent, migrate, small and the writer. db-1 never came before db-0 had healed.
    assert.equal(
      counts.reduce((sum, count) => sum + count),
      7,
    );
  });

  test('a disruption budget holds a pod back, and the command in its warning heals it', async () => {
    const command = 'kubectl -n shop rollout restart deployment/held';
    await warningOf(
      held,
      'VaultSecretFailed',
      adviceFor('VaultSecretFailed', 'healing-budget', command),
    );
    await reader.typed(command);
    await healed('held', 1);
    const report = await reader.typed(`helm test kubernetes-vault -n ${CONTROLLERS} --logs`);
    assert.match(report, /✓ healing\.guard/);
  });

  test('the guard can be removed only when healing is off', async () => {
    const guards = () => kubectl('get', 'validatingadmissionpolicies', '--output=name');
    await reader.types(guide('reference/healing', 'The guard'));
    assert.match(await guards(), /healing/);
    await reader.typed(`echo 'healing: { enabled: false }' >> values.own.yaml && ${UPGRADE}`);
    await reader.types(guide('reference/healing', 'The guard'));
    assert.doesNotMatch(await guards(), /healing/);
  });
});
