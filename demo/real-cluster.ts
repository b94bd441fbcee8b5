import { readFileSync } from 'node:fs';
import { startServers } from '../test/support/installation/servers/servers.ts';
import { startControlPlane } from '../test/support/real/control-plane.ts';
import { deployFile } from '../test/support/real/deploy-file.ts';
import { createAll, objectsIn } from '../test/support/real/kube-objects.ts';
import { provisionKube } from '../test/support/real/provision-kube.ts';
import { ScratchFolder } from '../test/support/real/scratch-folder.ts';
import { allowRollouts, controllerEnvironment, type Servers } from './cluster.ts';

const GUARD = 'helm/kubernetes-vault/files/rollouts/guard.yaml';

/** OpenBao, and kube-apiserver with etcd, in processes of their own. */
export async function realCluster(namespaces: readonly string[]): Promise<Servers> {
  const folder = new ScratchFolder('demo-cluster');
  const options = { roles: [], podNamespaces: [], tls: true, persistent: false, bare: {} };
  const servers = await startServers({ ...options, plane: startControlPlane() });
  const { plane, vault, home } = servers;
  await provisionKube(plane, { namespace: home.namespace, podNamespaces: namespaces });
  await createAll(plane, objectsIn(readFileSync(deployFile(GUARD), 'utf8')));
  await allowRollouts(plane);
  const serviceAccountDir = folder.file('service-account');
  await plane.writeServiceAccountDir(home.namespace, home.serviceAccount, serviceAccountDir);
  const { address: host, port } = plane;
  return {
    title: 'kube-apiserver, etcd and OpenBao',
    api: plane,
    vault,
    controllerEnvironment: controllerEnvironment({ host, port, serviceAccountDir }),
    home,
    vaultAddr: vault.addr,
    vaultCaFile: vault.caFile,
    async stop() {
      await servers[Symbol.asyncDispose]();
      folder.remove();
    },
  };
}
