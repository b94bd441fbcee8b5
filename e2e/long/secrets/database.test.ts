/** The how-to pages on databases as they are typed, on the installation by `setup` and a real PostgreSQL. */

import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import type { KubeObject } from '../../../test/support/chart/rendered-chart.ts';
import { podAskingFor, workload } from '../../../test/support/inject/pods.ts';
import { messageFor } from '../../../test/support/messages.ts';
import { quoting } from '../../../test/support/quoting.ts';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { CREATE_SHOP, type Postgres, startPostgres } from '../../../test/support/real/postgres.ts';
import { until } from '../../../test/support/until.ts';
import { kill, loseSandbox } from '../../cluster/harm.ts';
import { ADDRESSES } from '../../cluster/layout.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { applyObjects, kubectl } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { logOf } from '../../support/pods.ts';
import { postgresVariables } from '../../support/postgres-variables.ts';
import { Reader } from '../../support/reader.ts';
import {
  environmentOf,
  existingVault,
  guide,
  IDLE_APP,
  inApp,
  installBySetup,
  manifestOf,
  readyPod,
  SHOP,
  shownIn,
  UPGRADE,
  uninstall,
  warningOf,
} from '../../support/shop.ts';
import { endContainer } from '../../support/users.ts';

const EACH_POD = guide('how-to/database', 'A user for each pod');

const ROLE = 'database/roles/shop.web';
const USER =
  'DB_USER = database/creds/shop.web#username\nDB_PASSWORD = database/creds/shop.web#password';

const reader = new Reader();
afterEach(reportIfFailed);
let vault: OpenBao;
let postgres: Postgres;

const logIn = ({ DB_USER: username, DB_PASSWORD: password }: KubeObject) =>
  postgres.query({ username, password }, 'SELECT * FROM orders;', 1);

async function leasesOfWeb(): Promise<string[]> {
  const path = 'sys/leases/lookup/database/creds/shop.web';
  return (await vault.request<KubeObject>('LIST', path)).data.keys;
}

describe('database users', { skip: !isOwnCluster() && 'runs programs on the node' }, () => {
  before(
    diagnosed(async () => {
      [vault, postgres] = await Promise.all([existingVault(reader), startPostgres(ADDRESSES.node)]);
      await postgres.run(`${CREATE_SHOP} SET ROLE admin; CREATE USER web IN ROLE shop;`);
      reader.exports(postgresVariables(postgres));
      await installBySetup(reader);
      reader.writes('values.own.yaml', 'injection: { env: { SECRETS_REFRESH: 2s } }\n');
      await reader.typed(`${UPGRADE}
        kubectl create namespace shop`);
    }),
  );
  after(async () => {
    await uninstall(reader);
    await Promise.all([vault[Symbol.asyncDispose](), postgres[Symbol.asyncDispose]()]);
  });

  test('with database-roles, the guide’s app gets a user that can log in', async () => {
    await reader.types(guide('how-to/database', 'Connect Vault to the database'));
    reader.writes('access.yaml', 'database-roles: [database]\n');
    await reader.typed('kubernetes-vault apply -f access.yaml --registry "$REGISTRY"');
    await reader.types(EACH_POD);
    await logIn(await environmentOf(await readyPod()));
  });

  test('a database user in variables is announced, outlives a killed sidecar, and is named when it has ended', async () => {
    await kubectl('delete', SHOP, 'deployment/web', '--cascade=foreground');
    // A restore is never denied, so it stands for a workload from before the policy.
    const restored = workload(
      'Deployment',
      podAskingFor({ env: USER }, { containers: [IDLE_APP] }),
    );
    restored.metadata.labels = { 'velero.io/restore-name': 'old' };
    await applyObjects(restored);
    const pod = await readyPod();
    await warningOf(
      pod,
      'ProbeWarning',
      messageFor('VaultSecretStale', 'variable-expires', 'DB_USER, DB_PASSWORD', 'vault-on-change'),
    );
    const user = await environmentOf(pod);

    await kill('shop', pod.metadata.name, 'kubernetes-vault', 'SIGKILL');
    await readyPod('1 0');
    await logIn(user);
    assert.equal((await leasesOfWeb()).length, 1);
    assert.equal(await inApp(pod, "fs.existsSync('/var/run/kubernetes-vault/state')"), false);

    await vault.request('POST', 'sys/leases/revoke-prefix/database/creds/shop.web');
    await warningOf(
      pod,
      'VaultSecretStale',
      messageFor('VaultSecretStale', 'variable-expired', 'DB_USER, DB_PASSWORD'),
    );
    assert.doesNotMatch(
      await kubectl('events', SHOP, `--for=pod/${pod.metadata.name}`),
      /VaultSecretFailed|Intercept/,
    );
  });

  test('after its sandbox is lost, the app starts with a user that can log in, although creating one takes 3 s', async () => {
    const { data } = await vault.request<KubeObject>('GET', ROLE);
    const slowly = ['SELECT pg_sleep(3);', ...data.creation_statements];
    await vault.request('POST', ROLE, { creation_statements: slowly });
    await kubectl('delete', SHOP, 'deployment/web', '--cascade=foreground');
    await applyObjects(
      workload(
        'Deployment',
        podAskingFor({ env: USER, 'on-expiry': 'ignore' }, { containers: [IDLE_APP] }),
      ),
    );
    const { metadata } = await readyPod();
    for (const restarts of ['1 1', '2 2']) {
      await loseSandbox('shop', metadata.name);
      const pod = await readyPod(restarts);
      await logIn(await environmentOf(pod));
      assert.doesNotMatch(
        await logOf(pod, { container: 'kubernetes-vault' }),
        quoting('src/pod/secrets/refresh/app-variables.ts', 'the old values'),
      );
      await until('the pod has one lease', async () => (await leasesOfWeb()).length === 1);
    }
    await vault.request('POST', ROLE, { creation_statements: data.creation_statements });
  });

  test('an app that crashes after its user was revoked waits for the next user, with variables or with only files', async () => {
    const withFiles = podAskingFor({ secrets: USER }, { containers: [IDLE_APP] });
    const files = async (pod: KubeObject) => {
      const read = (name: string) =>
        inApp(pod, `fs.readFileSync('/var/run/secrets/boostport.com/${name}', 'utf8')`);
      return { DB_USER: await read('DB_USER'), DB_PASSWORD: await read('DB_PASSWORD') };
    };
    const crashes = async (before: string, after: string, userOf: typeof environmentOf) => {
      const pod = await readyPod(before);
      const { data } = await vault.request<KubeObject>('GET', ROLE);
      await vault.request('POST', ROLE, { creation_statements: ['SELECT 1 / 0;'] });
      await vault.request('POST', 'sys/leases/revoke-prefix/database/creds/shop.web');
      await warningOf(pod, 'VaultSecretStale', messageFor('VaultSecretStale', 'revoked'));
      await kill('shop', pod.metadata.name, 'web', 'SIGKILL');
      await warningOf(pod, 'Failed', /subPath .*"kubernetes-vault-state"/);
      await vault.request('POST', ROLE, { creation_statements: data.creation_statements });
      await logIn(await userOf(await readyPod(after)));
    };
    await crashes('2 2', '2 3', environmentOf);
    await kubectl('delete', SHOP, 'deployment/web', '--cascade=foreground');
    await applyObjects(workload('Deployment', withFiles));
    await crashes('0 0', '0 1', files);
  });

  test('the app follows a new database user and a rotated password: it alone restarts, with its grace period', async () => {
    await reader.typed(`vault write database/roles/shop.web default_ttl=50s max_ttl=50s
      kubectl delete ${SHOP} deployment/web --cascade=foreground
      sed 's/on-change: rollout/on-change: restart/' web.yaml | kubectl apply -f -`);
    const expiring = await environmentOf(await readyPod());
    const next = await environmentOf(await readyPod('0 1'));
    assert.notEqual(next.DB_USER, expiring.DB_USER);
    await logIn(next);

    const livenessProbe = { httpGet: { port: 8080 }, periodSeconds: 1 };
    reader.writes('web.yaml', manifestOf(shownIn(EACH_POD), { livenessProbe }));
    await reader.types(guide('how-to/database', 'Use one fixed database user'));
    const pod = await readyPod();
    const first = await environmentOf(pod);
    await logIn(first);

    await endContainer('shop', pod.metadata.name, 'kubernetes-vault');
    await readyPod('1 0');
    await reader.typed('vault write -f database/rotate-role/shop.fixed');
    const restarted = await readyPod('1 1');
    assert.deepEqual(
      [restarted.metadata.uid, restarted.status.podIP],
      [pod.metadata.uid, pod.status.podIP],
    );
    await logIn(await environmentOf(restarted));
    await assert.rejects(logIn(first), /password authentication failed/);
    assert.match(await logOf(pod, { container: 'web', previous: true }), /probed\nSIGTERM\n$/);
  });

  test('a rotated password with a quote is reported as broken, and the advice repairs it', async () => {
    const pod = await readyPod('1 1');
    const rotateWith = async (charset: string) => {
      const policy = `length = 20\nrule "charset" { charset = "${charset}" }`;
      await vault.request('POST', 'sys/policies/password/shop', { policy });
      const { data } = await vault.request<KubeObject>('GET', 'database/static-roles/shop.fixed');
      // Without hashing, the quote would break Vault's own statement.
      const connection = { password_policy: 'shop', password_authentication: 'scram-sha-256' };
      await vault.request('POST', `database/config/${data.db_name}`, connection);
      await reader.typed('vault write -f database/rotate-role/shop.fixed');
    };
    await rotateWith("'");
    await warningOf(
      pod,
      'VaultSecretStale',
      messageFor('VaultSecretStale', 'replacement-has-quote', 'DB_PASSWORD'),
    );
    await rotateWith('abcdefgh');
    await logIn(await environmentOf(await readyPod('1 2')));
  });
});
