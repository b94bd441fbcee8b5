/** A chart that knows nothing of Vault takes its Secret from there, on the installation by `setup`. */

import assert from 'node:assert/strict';
import { existsSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { after, afterEach, before, describe, test } from 'node:test';
import type { KubeObject } from '../../../test/support/chart/rendered-chart.ts';
import { workload } from '../../../test/support/inject/pods.ts';
import { keyRef, mounting, podWith } from '../../../test/support/inject/references.ts';
import { messageFor } from '../../../test/support/messages.ts';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { findBinary } from '../../../test/support/real/process/binaries.ts';
import { createTestCa } from '../../../test/support/real/test-ca.ts';
import { kill, rebootNode } from '../../cluster/harm.ts';
import { enforceNetworkPolicies } from '../../cluster/network-policies.ts';
import { PAUSE } from '../../cluster/node-images.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { eventually } from '../../support/eventually.ts';
import { applyObjects, kubectl, kubectlJson } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { isReady, type PodSeen, podsOf } from '../../support/pods.ts';
import { Reader } from '../../support/reader.ts';
import {
  existingVault,
  IDLE_APP,
  inApp,
  installBySetup,
  readyPod,
  SHOP,
  UPGRADE,
  uninstall,
  warningOf,
} from '../../support/shop.ts';

const CHART = join(import.meta.dirname, '../../charts/postgres');
const WAIT = `${SHOP} --wait --timeout=3m`;

const reader = new Reader();
afterEach(reportIfFailed);
let vault: OpenBao;

/** The values with which the chart runs this machine's PostgreSQL. */
function programValues(): object {
  const names = ['initdb', 'postgres', 'pgbench'] as const;
  const paths = names.map((name) => findBinary(name));
  const folders = paths.flatMap((path) => [dirname(path), dirname(realpathSync(path))]);
  const system = ['/bin', '/lib', '/lib64', '/usr', '/etc/passwd'].filter(existsSync);
  return {
    image: PAUSE,
    programs: Object.fromEntries(names.map((name, index) => [name, paths[index]])),
    hostPaths: [...new Set([...system, ...folders])],
  };
}

/** Waits until PostgreSQL is ready after at least so many restarts. */
function readyDatabase(restarts: number): Promise<PodSeen> {
  const ready = async () => {
    const [pod] = await podsOf('shop', 'app=db');
    const count = pod?.status.containerStatuses?.[0]?.restartCount ?? -1;
    return pod && isReady(pod) && count >= restarts && pod;
  };
  return eventually(`PostgreSQL is ready after ${restarts} restarts`, ready, 180_000);
}

/** A Deployment whose app has the key `key` of a Secret in a variable, in a folder, and in a file mounted by subPath. */
function appWith(secret: string): KubeObject {
  const volumeMounts = [
    { name: 'files', mountPath: '/files' },
    { name: 'files', mountPath: '/single', subPath: 'key' },
  ];
  const app = { ...IDLE_APP, env: [keyRef('KEY', 'key', { name: secret })], volumeMounts };
  return workload('Deployment', podWith(mounting({ secret: { secretName: secret } }, app)));
}

function valuesIn(pod: PodSeen): Promise<KubeObject> {
  const files = "['/files/key', '/single'].map((path) => fs.readFileSync(path, 'utf8'))";
  return inApp(pod, `[process.env.KEY, ...${files}]`);
}

describe('a Secret from Vault', { skip: !isOwnCluster() && 'runs programs on the node' }, () => {
  before(
    diagnosed(async () => {
      vault = await existingVault(reader);
      await installBySetup(reader);
      await reader.typed(`${UPGRADE} --set injection.env.SECRETS_REFRESH=2s
        kubectl create namespace shop`);
    }),
  );
  after(async () => {
    await uninstall(reader);
    await vault[Symbol.asyncDispose]();
  });

  test('PostgreSQL takes its password and TLS key behind its NetworkPolicy, a hook Job logs in, and only Helm has a Secret', async () => {
    await using _enforcer = await enforceNetworkPolicies();
    const ca = await createTestCa();
    const { certPem, keyPem } = await ca.issue('db', ['db']);
    const password = 'a $(password) with "quotes"';
    const data = { password, 'tls.crt': certPem, 'tls.key': keyPem, 'ca.crt': ca.caPem };
    await vault.request('POST', 'secret/data/apps/shop/db', { data });
    reader.writes('programs.json', JSON.stringify(programValues()));
    await reader.typed(
      `helm install db '${CHART}' -f programs.json --set existingSecret=from-vault.db ${WAIT}`,
    );

    assert.match(await kubectl('logs', SHOP, 'job/db-login', '-c', 'login'), /processed: 1\/1/);
    assert.match(
      await kubectl('logs', SHOP, 'db-0', '-c', 'kubernetes-vault'),
      /uses a reverse connection/,
    );
    const inServer = ['exec', SHOP, 'db-0', '--container=postgres', '--'];
    assert.equal(await kubectl(...inServer, 'printenv', 'PGPASSWORD'), `${password}\n`);
    const wrongLogin = `echo 'SELECT 1;' | PGPASSWORD=wrong '${findBinary('pgbench')}' -h 127.0.0.1 -n -f -`;
    await assert.rejects(
      kubectl(...inServer, 'sh', '-c', wrongLogin),
      /password authentication failed/,
    );
    const { spec } = await kubectlJson<KubeObject>('get', SHOP, 'statefulset/db');
    assert.equal(spec.template.metadata.annotations, undefined);
    assert.equal(
      await kubectl('get', 'secrets', SHOP, '--output=name'),
      'secret/sh.helm.release.v1.db.v1\n',
    );
  });

  test('the hook logs in again after an upgrade and a rollback, which leave the server running', async () => {
    const { metadata } = await readyDatabase(0);
    await reader.typed(`helm upgrade db '${CHART}' --reuse-values ${WAIT}
      helm rollback db 1 ${WAIT}`);
    assert.equal((await readyDatabase(0)).metadata.uid, metadata.uid);
  });

  test('an app waits for its secret, follows a change, and keeps the last value of a deleted secret', async () => {
    await applyObjects(appWith('from-vault.api'));
    const waiting = await eventually('the pod exists', async () =>
      (await podsOf('shop', 'app=web')).at(0),
    );
    await warningOf(waiting, 'VaultSecretFailed', /from-vault.api needs .*apps\/shop\/api/);
    await reader.typed('vault kv put secret/apps/shop/api key=first');
    await kubectl('rollout', 'status', SHOP, 'deployment/web', '--timeout=2m');
    assert.deepEqual(await valuesIn(waiting), ['first', 'first', 'first']);
    const [started] = await podsOf('shop', 'app=web');
    assert.equal(started?.status.initContainerStatuses?.[0]?.restartCount, 0);

    await reader.typed('vault kv put secret/apps/shop/api key=second');
    await eventually('the folder follows', async () => (await valuesIn(waiting))[1] === 'second');
    await reader.typed('vault kv delete secret/apps/shop/api');
    await warningOf(waiting, 'VaultSecretStale', messageFor('VaultSecretStale', 'missing'));
    await kill('shop', waiting.metadata.name, 'web', 'SIGKILL');
    const restarted = await eventually('the app has restarted', () =>
      valuesIn(waiting).then(
        (values) => values[0] === 'second' && values,
        () => undefined,
      ),
    );
    assert.deepEqual(restarted, ['second', 'second', 'second']);
    await kubectl('delete', SHOP, 'deployment/web', '--cascade=foreground');
  });

  test('a manifest from `inject` runs, stays the same when injected again, and can name another Secret', async () => {
    reader.writes('web.json', JSON.stringify(appWith('from-vault.old')));
    await reader.typed(`vault kv put secret/apps/shop/old key=old
      vault kv put secret/apps/shop/new key=new
      kubernetes-vault inject -f web.json > injected.json
      kubectl apply --server-side -f injected.json`);
    assert.deepEqual(await valuesIn(await readyPod()), ['old', 'old', 'old']);
    await reader.typed(`kubernetes-vault inject -f injected.json | cmp - injected.json
      sed s/from-vault.old/from-vault.new/g web.json | kubernetes-vault inject | kubectl apply --server-side -f -`);
    assert.deepEqual(await valuesIn(await readyPod()), ['new', 'new', 'new']);
    await kubectl('delete', SHOP, 'deployment/web', '--cascade=foreground');
  });

  test('after a reboot of the node, PostgreSQL has its key again', async () => {
    await rebootNode();
    await readyDatabase(1);
    await reader.typed(`helm test db ${SHOP} --timeout=3m`);
  });
});
