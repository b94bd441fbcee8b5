/** An upgrade to an init image that nobody has pushed. long/rollouts/broken-upgrade.test.ts has the whole story. */

import { before, test } from 'node:test';
import { messageFor } from '../../test/support/messages.ts';
import { MISSING_IMAGE, ThreeApps, WITHOUT_CHECK } from '../support/broken-upgrade.ts';
import { diagnosed } from '../support/diagnostics.ts';
import type { Team } from './team.ts';

export function brokenUpgrade({ installation, namespace }: Team): void {
  const apps = new ThreeApps(installation.admin, namespace);
  before(diagnosed(() => apps.deploy('@yearly')));

  test('without the check, no running pod is stopped, and helm rollback repairs the new ones', async (t) => {
    await apps.upgrade(`${MISSING_IMAGE} ${WITHOUT_CHECK}`);
    await apps.kubectl('create', 'job', 'now', '--from=cronjob/report');
    await apps.keepServingWith('second');
    t.diagnostic(`all pods were ready after ${await apps.recoversAfterRollback('second')} s`);
    await apps.kubectl('wait', '--for=condition=Complete', 'job/now', '--timeout=2m');
    await apps.event(messageFor('VaultPodReplaced', 'obsolete'));
  });

  test('with the check, Helm fails, and new pods still start', async () => {
    await apps.failsToUpgrade('--timeout=10s');
    await apps.put('third');
    await apps.allServe('third');
  });
}
