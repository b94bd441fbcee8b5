/** A StatefulSet of one with a PodDisruptionBudget recovers when Vault is corrected, with the default intervals. */

import assert from 'node:assert/strict';
import { after, afterEach, before, describe, type TestContext, test } from 'node:test';
import { ANNOTATION } from '../../../src/shared/wire/annotations.ts';
import { budgetFor } from '../../support/budget.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { applyObjects } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { isReady, logOf } from '../../support/pods.ts';
import { Reader } from '../../support/reader.ts';
import { stuckOn } from '../../support/rollout-advice.ts';
import type { TeamApp } from '../../support/team-app.ts';
import { TeamInstallation } from '../../support/team-installation.ts';

const MAX_RECOVERY_SECONDS = 180;

const reader = new Reader();
const installation = new TeamInstallation(reader);
afterEach(reportIfFailed);

function appIn(namespace: string, check = ':'): TeamApp {
  const app = installation.app(namespace, 'StatefulSet');
  app.checksAtStart(check);
  return app;
}

async function start(app: TeamApp): Promise<TeamApp> {
  await app.prepare();
  await applyObjects(budgetFor(app.namespace, 'web'));
  await app.deploy();
  await app.serves('first');
  await app.isRecorded();
  return app;
}

async function goesDownWith(app: TeamApp, value: string): Promise<void> {
  await app.put(value);
  await app.until(`the only pod has "${value}", and is not ready`, async () => {
    const [pod] = await app.pods();
    return pod && !isReady(pod) && (await logOf(pod, { container: 'web' })).trim() === value;
  });
}

async function recovers(
  t: TestContext,
  app: TeamApp,
  correction: string,
  value: string,
): Promise<void> {
  const correctedAt = performance.now();
  await reader.typed(correction);
  await app.serves(value);
  const seconds = Math.round((performance.now() - correctedAt) / 1_000);
  t.diagnostic(`it served ${seconds} s after ${correction}`);
  assert.ok(seconds < MAX_RECOVERY_SECONDS);
  await app.event(/^VaultPodReplaced /);
  await app.event(/^VaultRolloutComplete /);
}

const rollback = (app: TeamApp): string => `vault kv rollback -version=1 ${app.secret}`;

describe('an app’s only pod', {
  concurrency: true,
  skip: !isOwnCluster() && 'runs Vault on the node',
}, () => {
  before(diagnosed(() => installation.install()));
  after(() => installation[Symbol.asyncDispose]());

  test('crashes with a typo, serves again after vault kv rollback, and gets the next good value', async (t) => {
    const app = await start(appIn('crashing'));
    await goesDownWith(app, 'typo');
    await app.event(stuckOn(2));
    await recovers(t, app, rollback(app), 'first');
    await app.put('second');
    await app.serves('second');
  });

  test('stays unready without a crash, and serves again after an immediate rollback', async (t) => {
    const app = appIn('unready', '[ "$KEY" = first ] || { sleep 1d & wait; }');
    const [container] = app.manifest.spec.template.spec.containers;
    container.readinessProbe = container.startupProbe;
    delete container.startupProbe;
    await goesDownWith(await start(app), 'wrong');
    await recovers(t, app, rollback(app), 'first');
  });

  test('fails with a new user name, and serves again once the password is written too', async (t) => {
    const app = appIn('pair', '[ "$PASSWORD" = "of-$KEY" ] || exit 1');
    const path = `secret/apps/${app.namespace}/password`;
    app.manifest.spec.template.metadata.annotations[ANNOTATION.env] += `\nPASSWORD = ${path}#value`;
    await reader.typed(`vault kv put ${path} value=of-first`);
    await goesDownWith(await start(app), 'second');
    await app.event(stuckOn(2));
    await recovers(t, app, `vault kv put ${path} value=of-second`, 'second');
  });
});
