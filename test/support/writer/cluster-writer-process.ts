/** The built writer of the cluster as a process, with the ConfigMap, account and command of the chart's Deployment. */
import { randomInt } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { parseDocument } from 'yaml';
import { parseExpiry } from '../../../src/shared/wire/expiry.ts';
import { LIST_SECRETS_HEADER } from '../../../src/shared/wire/secret-changes.ts';
import { CLUSTER_WRITER, CLUSTER_WRITER_PORT } from '../../../src/shared/wire/vault-secret.ts';
import type { KubeObject } from '../chart/rendered-chart.ts';
import { post } from '../init/post.ts';
import { builtProgram } from '../installation/programs.ts';
import type { ControlPlane } from '../real/control-plane.ts';
import { freePort } from '../real/process/free-port.ts';
import { ServerProcess } from '../real/process/server-process.ts';
import { ScratchFolder } from '../real/scratch-folder.ts';

const NAMESPACE = 'kubernetes-vault';

export async function startClusterWriter(plane: ControlPlane, vaultAddress: string) {
  const folder = new ScratchFolder('cluster-writer');
  const get = (api: string, kind: string) =>
    plane.request<KubeObject>('GET', `/${api}/namespaces/${NAMESPACE}/${kind}/${CLUSTER_WRITER}`);
  const { containers, volumes } = (await get('apis/apps/v1', 'deployments')).spec.template.spec;
  const { data } = await get('api/v1', 'configmaps');
  // The port for the leader is fixed, so each process needs an address of its own.
  const host = `127.8.${randomInt(256)}.${randomInt(1, 255)}`;
  const port = await freePort(host);
  const { audience } = volumes.find((one: KubeObject) => one.projected).projected.sources[0]
    .serviceAccountToken;
  const token = await plane.serviceAccountToken(NAMESPACE, CLUSTER_WRITER, {
    audiences: [audience],
  });
  const config = parseDocument(
    data['kubernetes-vault.yml'].replaceAll(' /kubernetes-vault/', ` ${folder.path}/`),
  );
  config.setIn(['vault', 'addr'], vaultAddress);
  config.setIn(['health', 'port'], port);
  config.setIn(['vault', 'auth', 'kubernetes', 'tokenFile'], folder.write('jwt', token));
  for (const [name, text] of Object.entries<string>({
    ...data,
    'kubernetes-vault.yml': String(config),
  }))
    folder.write(name, text);
  await plane.writeServiceAccountDir(NAMESPACE, CLUSTER_WRITER, folder.file('account'));

  const log = folder.file('writer.log');
  const writer = new ServerProcess({
    name: CLUSTER_WRITER,
    path: process.execPath,
    args: [
      ...containers[0].command.slice(1, -1),
      builtProgram('kubernetes-vault-writer'),
      folder.path,
    ],
    cwd: folder.path,
    log,
    variables: {
      LISTEN_ADDRESS: host,
      KUBERNETES_SERVICE_HOST: plane.address,
      KUBERNETES_SERVICE_PORT: String(plane.port),
      KUBERNETES_VAULT_SERVICE_ACCOUNT_DIR: folder.file('account'),
    },
  });
  const readiness = async () => (await fetch(`http://${host}:${port}/readyz`)).text();
  await writer.ready(readiness);
  return {
    pid: writer.pid,
    readiness,
    printed: () => readFileSync(log, 'utf8'),
    async report() {
      const headers = { [LIST_SECRETS_HEADER]: 'long' };
      const request = { host, port: CLUSTER_WRITER_PORT, path: '/expiry', method: 'GET', headers };
      return parseExpiry((await post(request)).body);
    },
    async [Symbol.asyncDispose]() {
      await writer.stop();
      folder.remove();
    },
  };
}
