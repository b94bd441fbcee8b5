/** Pods that the admission policy has missed heal by themselves. */

import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { messageFor } from '../../test/support/messages.ts';
import { scrapeControllers } from '../support/controllers.ts';
import { imageOf } from '../support/images.ts';
import { annotatedPod, app, healed, STUCK } from '../support/missed-pods.ts';
import { readyPods } from '../support/pods.ts';
import type { Team } from './team.ts';

/** Creates workloads before the chart is installed. */
export async function missPods(team: Team): Promise<void> {
  const { reader, namespace } = team;
  const annotated = annotatedPod(namespace);
  await team.create();
  await team.put('api', { key: 'real' });
  await reader.typed(`helm install secrets deploy/helm/vault-secrets -n shop \\
    --set image=${imageOf('kubernetes-vault-init')},secrets.api.from=${team.folder}/api`);
  await team.apply(
    app('web', 'Deployment', annotated, { replicas: 2 }),
    app('db', 'StatefulSet', STUCK, { replicas: 2 }),
    app('agent', 'DaemonSet', annotated),
    app('migrate', 'Job', STUCK),
  );
  for (const pod of await readyPods(namespace, 'app in (web, agent)', 3))
    assert.equal(pod.status.initContainerStatuses, undefined);
}

export function healing(team: Team): void {
  after(() => team.remove());

  test('each kind of workload gets its secret, and so does a writer', async () => {
    for (const [name, count] of Object.entries({ web: 2, db: 2, agent: 1, migrate: 1 })) {
      await healed(team.namespace, name, count);
      await team.event(name, messageFor('VaultPodReplaced', 'replaced'));
    }
    await team.kubectl('wait', '--for=create', 'secret/api', '--timeout=2m');
  });

  test('the metric counts each replaced pod', async () => {
    const texts = await scrapeControllers();
    const counts = texts.map((text) =>
      Number(/^kubernetesvault_missed_pods_replaced_total (\d+)/m.exec(text)?.[1] ?? 0),
    );
    // Two pods of web, and one each of db, agent, migrate and the writer. db-1 never came before db-0 had healed.
    assert.equal(
      counts.reduce((sum, count) => sum + count),
      6,
    );
  });
}
