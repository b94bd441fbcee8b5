/** Pods that came before the chart, where healing holds back: the advice must work. */

import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import { blocksIn } from '../../../test/support/docs/markdown.ts';
import { adviceFor } from '../../../test/support/messages.ts';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { budgetFor } from '../../support/budget.ts';
import { CONTROLLERS } from '../../support/controllers.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { eventually } from '../../support/eventually.ts';
import { applyObjects, kubectl } from '../../support/kubectl.ts';
import { annotatedPod, app, healed, STUCK } from '../../support/missed-pods.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { type PodSeen, podsOf, readyPods } from '../../support/pods.ts';
import { passage, Reader } from '../../support/reader.ts';
import {
  ALL_NAMESPACES,
  existingVault,
  guide,
  IDLE_APP,
  installBySetup,
  UPGRADE,
  uninstall,
  warningOf,
} from '../../support/shop.ts';
import { deleteNamespaces } from '../../support/users.ts';

const reader = new Reader();
afterEach(reportIfFailed);
let vault: OpenBao;

const ANNOTATED = annotatedPod('shop');
const BUDGET = budgetFor('shop', 'held');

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

describe('healing', { skip: !isOwnCluster() && 'runs Vault on the node' }, () => {
  let held: PodSeen;
  before(
    diagnosed(async () => {
      vault = await existingVault(reader);
      await reader.typed(`
        kubectl create namespace shop
        vault kv put secret/apps/shop/api key=real`);
      await applyObjects(
        app('held', 'Deployment', ANNOTATED),
        app('once', 'Job', STUCK, { backoffLimit: 0 }),
        BUDGET,
        ...TIGHT,
      );
      [held] = (await readyPods('shop', 'app=held', 1)) as [PodSeen];
      // The doctor fails while a missed pod is left.
      await installBySetup(reader, ALL_NAMESPACES).catch((error) =>
        assert.match(String(error), /pods\.waiting/),
      );
    }),
  );
  after(async () => {
    await Promise.all([uninstall(reader), deleteNamespaces('tight')]);
    await vault[Symbol.asyncDispose]();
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
    await healed('shop', 'once', 1);
  });

  test('a disruption budget holds a pod back, and the command in its warning heals it', async () => {
    const command = 'kubectl -n shop rollout restart deployment/held';
    await warningOf(
      held,
      'VaultSecretFailed',
      adviceFor('VaultSecretFailed', 'healing-budget', command),
    );
    await reader.typed(command);
    await healed('shop', 'held', 1);
    const report = await reader.typed(`helm test kubernetes-vault -n ${CONTROLLERS} --logs`);
    assert.match(report, /✓ healing\.guard/);
  });

  test('the guard can be removed only when healing is off', async () => {
    const guards = () => kubectl('get', 'validatingadmissionpolicies', '--output=name');
    await reader.types(guide('reference/healing', 'The guard'));
    assert.match(await guards(), /healing/);
    const disabling = passage(guide('reference/healing', 'Disable pod deletion'));
    const [canDelete = ''] = blocksIn(disabling, 'sh');
    assert.equal(await reader.typed(canDelete), 'yes\n');
    await reader.typed(`echo 'healing: { enabled: false }' >> values.own.yaml && ${UPGRADE}`);
    await assert.rejects(reader.typed(canDelete), { stdout: 'no\n' });
    await reader.types(guide('reference/healing', 'The guard'));
    assert.doesNotMatch(await guards(), /healing/);
  });
});
