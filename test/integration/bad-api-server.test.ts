import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assertFinds, examined } from '../support/installation/doctor.ts';
import { startInstallation } from '../support/installation/installation.ts';
import { createTestCa } from '../support/real/test-ca.ts';
import { answeringServer, json } from '../support/servers/answering-server.ts';
import { balancer } from '../support/servers/balancer.ts';
import { faultyProxy } from '../support/servers/faulty-proxy.ts';
import { until } from '../support/until.ts';

test('a controller serves a pod and writes its Event, and the doctor works, although one of three API servers has lost etcd', async () => {
  await using home = await startInstallation();
  const { plane, home: own } = home.servers;
  const ca = await createTestCa();
  const https = await ca.issue('api', ['127.0.0.1']);
  const lost = json({ kind: 'Status', message: 'etcdserver: request timed out' }, 500);
  await using bad = await answeringServer(() => lost, { https });
  await using good = await faultyProxy(plane.url, plane.caPem, {
    tls: { cert: https.certPem, key: https.keyPem },
  });
  await using front = await balancer([bad.origin, good.url, good.url]);
  const account = home.file('account-behind-balancer');
  await plane.writeServiceAccountDir(own.namespace, own.serviceAccount, account, ca.caPem);
  const environment = {
    KUBERNETES_SERVICE_PORT: String(front.port),
    KUBERNETES_VAULT_SERVICE_ACCOUNT_DIR: account,
  };

  const controller = await home.controller({}, { environment });
  await home.servedPod();
  await until('the pod has its Event', async () => {
    const events = await plane.request('GET', '/api/v1/namespaces/shop/events');
    return JSON.stringify(events).includes('VaultSecretDelivered');
  });
  // A running controller could take the turn that leads to the bad server.
  await controller.stop();
  front.turnTo(0);
  const { findings } = await examined(home, { environment });
  assertFinds(findings, /^warning kubernetes\.api: one node .* works, but not another/);
  assert.deepEqual(
    findings.filter((one) => one.includes('etcdserver')),
    [],
  );
  assert.ok(bad.requests.length > 0);
  assert.ok(bad.requests.length <= bad.connections(), 'no connection to it is used twice');
});
