/** A StatefulSet's only pod, while RBAC doesn't let the controllers see the quota that would keep it from returning. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parse } from 'yaml';
import type { KubeObject } from '../../test/support/chart/rendered-chart.ts';
import { messageFor } from '../../test/support/messages.ts';
import { DOCTOR } from '../support/controllers.ts';
import { kubectl, kubectlJson } from '../support/kubectl.ts';
import { TeamApp } from '../support/team-app.ts';
import type { Team } from './team.ts';

const ROLES = ['clusterrole/kubernetes-vault-rollouts', 'clusterrole/kubernetes-vault-healing'];

export function deniedLists(team: Team): void {
  test('the only pod keeps serving, and gets the new value once the rule in the Event is granted and the quota allows', async (t) => {
    const app = new TeamApp(team.reader, team.namespace, 'StatefulSet');
    const uids = async () => (await app.pods()).map(({ metadata }) => metadata.uid);
    await app.put('first');
    await app.deploy();
    await app.serves('first');
    const running = await uids();
    await team.kubectl('create', 'quota', 'frozen', '--hard=pods=0');
    await team.kubectl('wait', 'quota/frozen', '--for=jsonpath={.status.used.pods}=1');

    const reduced = new Map<string, object[]>();
    for (const role of ROLES) {
      const { rules } = await kubectlJson<KubeObject>('get', role);
      t.after(() => setRules(role, rules));
      const others = rules.filter((rule: KubeObject) => !rule.resources.includes('resourcequotas'));
      reduced.set(role, others);
      await setRules(role, others);
    }
    await app.until('the doctor reports the missing permission', async () =>
      /list resourcequotas.*not allowed/s.test(await team.reader.typed(DOCTOR)),
    );

    await app.put('second');
    const event = await app.event(messageFor('VaultRolloutBlocked', 'no-permission', 'RBAC'));
    assert.deepEqual([await uids(), await app.generation()], [running, 1]);

    const [role = '', others = []] = [...reduced][0] ?? [];
    await setRules(role, [
      ...others,
      parse(/\{apiGroups.*\}/.exec(event)?.[0] ?? assert.fail(event)),
    ]);
    await app.event(/exceeds its ResourceQuota frozen/);
    assert.deepEqual(await uids(), running);
    await app.serves('first');

    await team.kubectl('delete', 'quota/frozen');
    await app.serves('second');
  });
}

function setRules(role: string, rules: readonly object[]): Promise<string> {
  // As Helm, so that its next upgrade meets no conflict.
  return kubectl(
    'patch',
    role,
    '--field-manager=helm',
    '--type=merge',
    `--patch=${JSON.stringify({ rules })}`,
  );
}
