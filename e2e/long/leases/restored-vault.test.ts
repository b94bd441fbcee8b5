/**
 * Vault is restored from a snapshot that precedes a `rotate-root` and the pods' leases. It has then forgotten users that
 * still work, and can't log in to PostgreSQL to create new ones. Any pod that is stopped now does not come back.
 */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import { type OpenBao, startOpenBaoPersistent } from '../../../test/support/real/openbao.ts';
import { type Prometheus, startPrometheus } from '../../../test/support/real/prometheus.ts';
import { monitoringFile } from '../../../test/support/telemetry/monitoring-files.ts';
import { ADDRESSES } from '../../cluster/layout.ts';
import { readyControllers } from '../../support/controllers.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { Reader } from '../../support/reader.ts';
import { LASTING, LostLeases, PAIR, SINGLE } from '../../support/rotation/lost-leases.ts';
import {
  type App,
  appWithLease,
  leasePath,
  RotationRig,
  workloadOf,
} from '../../support/rotation/rig.ts';
import { administer, uninstall } from '../../support/shop.ts';

const ALONE: App = { ...appWithLease('alone'), replicas: 1 };
/** The restore also takes back a version of this secret, which must not stop the pod. */
const API_KEY = 'secret/apps/shop/api';
const DAEMON: App = {
  name: 'daemon',
  kind: 'DaemonSet',
  replicas: 1,
  annotations: {
    ...appWithLease('daemon').annotations,
    'pod.boostport.com/vault-secrets': `key = ${API_KEY}#key`,
  },
};
const QUORUM: App = { ...appWithLease('quorum'), kind: 'StatefulSet', replicas: 3 };
const APPS = [ALONE, PAIR, QUORUM, SINGLE, DAEMON];
/** These can try a new pod without going down. */
const UNAIDED = [ALONE, PAIR, QUORUM];
const OUTAGE_MS = 15 * 60_000;

const reader = new Reader();
afterEach(reportIfFailed);
const servers = new AsyncDisposableStack();
let vault: OpenBao;
let rig: RotationRig;
let prometheus: Prometheus;

describe('a restored Vault that can create no user', {
  skip: !isOwnCluster() && 'runs programs on the node',
}, () => {
  before(
    diagnosed(async () => {
      vault = servers.use(await startOpenBaoPersistent({ address: ADDRESSES.node, tls: true }));
      await administer(reader, vault);
      rig = servers.use(
        await RotationRig.start(
          reader,
          vault,
          APPS.map(({ name }) => name),
          LASTING,
        ),
      );
      const targets = (await readyControllers(3)).map(({ status }) => `${status.podIP}:9102`);
      prometheus = servers.use(
        await startPrometheus({
          global: { scrape_interval: '15s', evaluation_interval: '15s' },
          rule_files: [monitoringFile('alerts.yaml')],
          scrape_configs: [{ job_name: 'kubernetes-vault', static_configs: [{ targets }] }],
        }),
      );
    }),
  );
  after(async () => {
    await uninstall(reader);
    await servers.disposeAsync();
  });

  test('costs no request and no quorum in 15 minutes, an alert names the cause, and the apps recover after the repair', async (t) => {
    await reader.typed(`vault kv put ${API_KEY} key=first
      vault operator raft snapshot save vault.snap
      vault kv put ${API_KEY} key=second
      vault write -f database/rotate-root/shop`);
    await using apps = await LostLeases.serve(rig, APPS);
    await reader.typed('vault operator raft snapshot restore vault.snap');
    await apps.serveUntil('Vault is locked out of PostgreSQL', () =>
      vault.request('GET', leasePath(ALONE.name)).then(
        () => false,
        (error: unknown) => /password authentication failed/.test(String(error)),
      ),
    );

    const end = Date.now() + OUTAGE_MS;
    await apps.serveUntil('15 minutes have passed', () => Date.now() > end, 2 * OUTAGE_MS);
    await apps.assertNoAdviceToDelete(t);
    for (const app of APPS) {
      const { labels, annotations } = await alertAbout(app);
      t.diagnostic(JSON.stringify({ labels, annotations }));
      assert.deepEqual([labels['severity'], labels['secret']], ['critical', 'revoked']);
      assert.equal(labels['reason'], UNAIDED.includes(app) ? 'no-secrets' : 'last-pod');
      assert.ok(annotations['summary']?.includes(workloadOf(app)));
    }

    await rig.setAdminPassword();
    await apps.recoverUnaided(t, UNAIDED);
    await apps.recoverBy(SINGLE, async () => reader.typed(await apps.commandInEvent(SINGLE)));
    await apps.recoverBy(DAEMON, async () => {
      const { description = '' } = (await alertAbout(DAEMON)).annotations;
      await reader.typed(/kubectl [^`]*/.exec(description)?.[0] ?? assert.fail(description));
    });
  });
});

async function alertAbout(app: App) {
  const [alert, ...others] = (await prometheus.alerts()).filter(
    ({ state, labels }) =>
      state === 'firing' &&
      labels['alertname'] === 'KubernetesVaultSecretsExpiring' &&
      labels['workload'] === workloadOf(app),
  );
  assert.deepEqual(others, []);
  return alert ?? assert.fail(`no alert fires for ${workloadOf(app)}`);
}
