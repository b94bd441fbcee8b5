/** A chart and an app name `from-vault.NAME` as their Secret. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { messageFor } from '../../test/support/messages.ts';
import { findBinary } from '../../test/support/real/process/binaries.ts';
import { kill } from '../cluster/harm.ts';
import { eventually } from '../support/eventually.ts';
import { appWith, installPostgres, valuesIn } from '../support/from-vault.ts';
import { podsOf } from '../support/pods.ts';
import { warningOf } from '../support/shop.ts';
import type { Team } from './team.ts';

export function fromVault(team: Team): void {
  const { developer, namespace } = team;

  test('PostgreSQL takes its password and TLS key behind its NetworkPolicy, a hook Job logs in, and no Secret holds them', async () => {
    const password = 'a $(password) with "quotes"';
    await installPostgres(developer, password);
    assert.match(await team.kubectl('logs', 'job/db-login', '-c', 'login'), /processed: 1\/1/);
    assert.match(
      await team.kubectl('logs', 'db-0', '-c', 'kubernetes-vault'),
      /uses a reverse connection/,
    );
    const inServer = ['exec', 'db-0', '--container=postgres', '--'];
    assert.equal(await team.kubectl(...inServer, 'printenv', 'PGPASSWORD'), `${password}\n`);
    const wrongLogin = `echo 'SELECT 1;' | PGPASSWORD=wrong '${findBinary('pgbench')}' -h 127.0.0.1 -n -f -`;
    await assert.rejects(
      team.kubectl(...inServer, 'sh', '-c', wrongLogin),
      /password authentication failed/,
    );
    const { spec } = JSON.parse(await team.kubectl('get', 'statefulset/db', '--output=json'));
    assert.equal(spec.template.metadata.annotations, undefined);
    assert.equal(
      await team.kubectl('get', 'secrets', '--output=name'),
      'secret/registry\nsecret/sh.helm.release.v1.db.v1\n',
    );
  });

  test('an app waits for its secret, follows a change, and keeps the last value of a deleted secret', async () => {
    await team.apply(appWith('from-vault.api'));
    const waiting = await eventually('the pod exists', async () =>
      (await podsOf(namespace, 'app=web')).at(0),
    );
    await warningOf(
      waiting,
      'VaultSecretFailed',
      new RegExp(`from-vault.api needs .*apps/${namespace}/api`),
    );
    await developer.typed('vault kv put secret/apps/shop/api key=first');
    await team.kubectl('rollout', 'status', 'deployment/web', '--timeout=2m');
    assert.deepEqual(await valuesIn(waiting), ['first', 'first', 'first']);
    const [started] = await podsOf(namespace, 'app=web');
    assert.equal(started?.status.initContainerStatuses?.[0]?.restartCount, 0);

    await developer.typed('vault kv put secret/apps/shop/api key=second');
    await eventually('the folder follows', async () => (await valuesIn(waiting))[1] === 'second');
    await developer.typed('vault kv delete secret/apps/shop/api');
    await warningOf(waiting, 'VaultSecretStale', messageFor('VaultSecretStale', 'missing'));
    await kill(namespace, waiting.metadata.name, 'web', 'SIGKILL');
    const restarted = await eventually('the app has restarted', () =>
      valuesIn(waiting).then(
        (values) => values[0] === 'second' && values,
        () => undefined,
      ),
    );
    assert.deepEqual(restarted, ['second', 'second', 'second']);
  });
}
