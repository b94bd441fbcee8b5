/** A developer with the ClusterRole `edit` recovers each kind of workload with the commands of a single Event. */

import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import type { WorkloadRevisions } from '../../../src/controller/status/status.ts';
import { admitDeveloper } from '../../support/developer.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { Reader } from '../../support/reader.ts';
import {
  CHECK,
  DELETE_POD,
  HELD_BACK,
  ROLLBACK,
  stuckOn,
  UNDO,
} from '../../support/rollout-advice.ts';
import { TeamInstallation } from '../../support/team-installation.ts';

const reader = new Reader();
const installation = new TeamInstallation(reader);
afterEach(reportIfFailed);

/** Returns an app whose rollout is stuck on a typo, the Event about that, and the app's developer. */
async function stuckApp(
  namespace: string,
  kind: string,
  spec: { readonly replicas?: number; readonly podManagementPolicy?: string } = {},
) {
  const [app, developer] = [installation.app(namespace, kind, spec), new Reader(reader)];
  await app.prepare();
  await Promise.all([app.deploy(), admitDeveloper(developer, namespace)]);
  await app.serves('first', spec.replicas);
  await app.isRecorded();
  await app.put('typo');
  return { app, developer, event: await app.event(stuckOn(2)) };
}

describe('the way back', {
  concurrency: 3,
  skip: !isOwnCluster() && 'runs Vault on the node',
}, () => {
  before(
    diagnosed(async () => {
      await installation.install();
      await installation.hurryRollouts();
    }),
  );
  after(() => installation[Symbol.asyncDispose]());

  for (const [namespace, kind, spec] of [
    ['stateless', 'Deployment', { replicas: 1 }],
    ['daemon', 'DaemonSet', {}],
    ['single', 'StatefulSet', { replicas: 1 }],
    ['ordered', 'StatefulSet', { replicas: 2 }],
    ['parallel', 'StatefulSet', { replicas: 2, podManagementPolicy: 'Parallel' }],
  ] as const) {
    test(`the Event leads the ${kind} in "${namespace}" back to the old value`, async () => {
      const { app, developer, event } = await stuckApp(namespace, kind, spec);
      const commands = [UNDO, DELETE_POD].flatMap((command) => command.exec(event) ?? []);
      await developer.typed(commands.join('\n'));
      await app.serves('first', 'replicas' in spec ? spec.replicas : 1);
      await app.event(HELD_BACK);
    });
  }

  test('the status leads a paused Deployment back', async () => {
    const { app, developer } = await stuckApp('paused', 'Deployment');
    await app.kubectl('rollout', 'pause', app.target);
    await app.event(/^VaultRolloutBlocked .*paused/);
    // A new leader lists the workload only after its first check.
    const steps = await app.until('the status has a way back', async () => {
      const status = await reader.typed('kubernetes-vault status -o json || true');
      const workloads: readonly WorkloadRevisions[] = JSON.parse(status).revisions.workloads;
      return workloads.find((one) => one.namespace === app.namespace)?.lastGood?.steps;
    });
    await developer.typed(steps.map(({ command }) => command).join('\n'));
    await app.serves('first');
  });

  test("the Event's check passes before its rollback, and fails for someone who reads it later", async () => {
    const { app, event } = await stuckApp('checked', 'StatefulSet');
    const [, check = '', version] = CHECK.exec(event) ?? assert.fail(event);
    const expected = new RegExp(`^current_version +${version}$`, 'm');
    assert.match(await reader.typed(check), expected);
    await app.follows(stuckOn(2), ROLLBACK);
    await app.serves('first');
    assert.doesNotMatch(await reader.typed(check), expected);
  });
});
