import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { systemClock, systemRandom } from '../src/shared/base/clock.ts';
import { type Handler, sendJson } from '../test/embedded/exchange.ts';
import { startVault } from '../test/embedded/vault-server/start-vault.ts';
import { startEmbeddedPlane } from '../test/support/installation/servers/embedded-plane.ts';
import { AdminClient } from '../test/support/real/admin-client.ts';
import { provisionKube } from '../test/support/real/provision-kube.ts';
import { ScratchFolder } from '../test/support/real/scratch-folder.ts';
import { createTestCa } from '../test/support/real/test-ca.ts';
import { allowRollouts, controllerEnvironment, type Servers } from './cluster.ts';

const HOST = '127.0.0.1';
const NAMESPACE = 'kubernetes-vault';

/** Both servers within this process, on ports of their own, over https as in production. */
export async function embeddedCluster(namespaces: readonly string[]): Promise<Servers> {
  const folder = new ScratchFolder('demo-cluster');
  const api = await startEmbeddedPlane(withRolloutApis);
  const provision = { namespace: NAMESPACE, podNamespaces: namespaces };
  const { serviceAccount, service } = await provisionKube(api, provision);
  await allowRollouts(api);
  const serviceAccountDir = folder.file('service-account');
  await api.writeServiceAccountDir(NAMESPACE, serviceAccount, serviceAccountDir);

  const ca = await createTestCa('demo CA');
  const { certPem: cert, keyPem: key } = await ca.issue('demo', [HOST]);
  const vaultCaFile = folder.file('vault-ca.crt');
  writeFileSync(vaultCaFile, ca.caPem);
  const rootToken = randomBytes(16).toString('hex');
  const options = { clock: systemClock, random: systemRandom, tls: { cert, key }, rootToken };
  const { http } = await startVault(options);
  const vault = new AdminClient(`${http.url}/v1/`, { 'x-vault-token': rootToken }, ca.caPem);
  return {
    title: 'embedded Kubernetes API and Vault',
    api,
    vault,
    controllerEnvironment: controllerEnvironment({ host: HOST, port: api.port, serviceAccountDir }),
    home: { namespace: NAMESPACE, service },
    vaultAddr: http.url,
    vaultCaFile,
    async stop() {
      await Promise.all([api[Symbol.asyncDispose](), http.stop()]);
      folder.remove();
    },
  };
}

/** The embedded API server has no ConfigMaps, disruption budgets or admission policies, which rollouts ask for. */
function withRolloutApis(api: Handler): Handler {
  return (request, responder) => {
    const { url } = request;
    // The leader checks with a dry run that the guard denies it any other change of a workload.
    if (url.includes('dryRun')) {
      const message = 'the controllers of kubernetes-vault may change only one annotation';
      return sendJson(responder, 422, { kind: 'Status', code: 422, message });
    }
    if (/\/(configmaps|poddisruptionbudgets)\b/.test(url))
      return sendJson(responder, 200, { metadata: { resourceVersion: '1' }, items: [] });
    api(request, responder);
  };
}
