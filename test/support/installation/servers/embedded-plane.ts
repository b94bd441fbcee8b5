import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { systemClock } from '../../../../src/base/clock.ts';
import { systemRandom } from '../../../../src/base/random.ts';
import { createApiServer } from '../../../embedded/api-server/api-server.ts';
import { apiHandler } from '../../../embedded/api-server/handler.ts';
import { ADMIN, rbacOf } from '../../../embedded/api-server/rbac.ts';
import { serveHttp } from '../../../embedded/http-server.ts';
import { AdminClient } from '../../real/admin-client.ts';
import { type ControlPlane, writeServiceAccount } from '../../real/control-plane.ts';
import { ScratchFolder } from '../../real/scratch-folder.ts';
import { createTestCa } from '../../real/test-ca.ts';

/** Access to a Kubernetes API for tests, whether it is kube-apiserver's or the embedded one. */
export type Plane = Pick<
  ControlPlane,
  | 'url'
  | 'address'
  | 'port'
  | 'caPem'
  | 'caFile'
  | 'adminToken'
  | 'request'
  | 'serviceAccountToken'
  | 'writeServiceAccountDir'
  | 'killApiServer'
  | 'startApiServer'
  | 'forgetHistory'
> &
  AsyncDisposable;

const ADDRESS = '127.0.0.1';

/** Starts the embedded API server in this process, over https, with RBAC. */
export async function startEmbeddedPlane(): Promise<Plane> {
  const folder = new ScratchFolder('embedded-plane');
  const ca = await createTestCa('Kubernetes test CA');
  const { certPem: cert, keyPem: key } = await ca.issue('kube-apiserver', [ADDRESS]);
  const adminToken = secret();
  const users = new Map([[adminToken, ADMIN]]);
  const core = createApiServer(systemClock, systemRandom);
  const http = await serveHttp(apiHandler(core, rbacOf(core, users)), { tls: { cert, key } });
  const serviceAccountToken = async (namespace: string, name: string) => {
    const token = secret();
    users.set(token, `system:serviceaccount:${namespace}:${name}`);
    return token;
  };
  const caFile = folder.file('ca.crt');
  writeFileSync(caFile, ca.caPem);
  const admin = new AdminClient(http.url, { authorization: `Bearer ${adminToken}` }, ca.caPem);
  return {
    url: http.url,
    address: ADDRESS,
    port: http.port,
    caPem: ca.caPem,
    caFile,
    adminToken,
    request: (method, path, body, contentType?: string) =>
      admin.request(method, path, body, { 'content-type': contentType ?? contentTypeOf(method) }),
    serviceAccountToken,
    async writeServiceAccountDir(namespace, name, directory, caPem = ca.caPem) {
      writeServiceAccount(directory, {
        token: await serviceAccountToken(namespace, name),
        'ca.crt': caPem,
        namespace,
      });
    },
    killApiServer: () => http.stop(),
    startApiServer: () => http.start(),
    forgetHistory: async () => core.expireHistory(),
    async [Symbol.asyncDispose]() {
      await http.stop();
      folder.remove();
    },
  };
}

function contentTypeOf(method: string): string {
  return method === 'PATCH' ? 'application/strategic-merge-patch+json' : 'application/json';
}

function secret(): string {
  return randomBytes(16).toString('hex');
}
