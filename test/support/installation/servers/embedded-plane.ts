import { randomBytes } from 'node:crypto';
import { systemClock, systemRandom } from '../../../../src/shared/base/clock.ts';
import { createApiServer } from '../../../embedded/api-server/api-server.ts';
import { apiHandler } from '../../../embedded/api-server/handler.ts';
import { ADMIN, rbacOf } from '../../../embedded/api-server/rbac.ts';
import type { Handler } from '../../../embedded/exchange.ts';
import { serveHttp } from '../../../embedded/http-server.ts';
import { Plane } from '../../real/plane.ts';
import { ScratchFolder } from '../../real/scratch-folder.ts';
import { createTestCa } from '../../real/test-ca.ts';

const ADDRESS = '127.0.0.1';

/**
 * Starts the embedded API server in this process, over https, with RBAC.
 * @param extend can answer the requests that this server doesn't support
 */
export async function startEmbeddedPlane(extend = (api: Handler) => api): Promise<Plane> {
  const ca = await createTestCa('Kubernetes test CA');
  const { certPem: cert, keyPem: key } = await ca.issue('kube-apiserver', [ADDRESS]);
  const adminToken = secret();
  const users = new Map([[adminToken, ADMIN]]);
  const core = createApiServer(systemClock, systemRandom);
  const handler = extend(apiHandler(core, rbacOf(core, users)));
  const http = await serveHttp(handler, { tls: { cert, key } });
  class EmbeddedPlane extends Plane {
    killApiServer = http.stop;
    startApiServer = http.start;
    forgetHistory = async () => core.expireHistory();

    async serviceAccountToken(namespace: string, name: string): Promise<string> {
      const token = secret();
      users.set(token, `system:serviceaccount:${namespace}:${name}`);
      return token;
    }
  }
  const access = { address: ADDRESS, port: http.port, caPem: ca.caPem, adminToken };
  return new EmbeddedPlane(access, new ScratchFolder('embedded-plane'));
}

function secret(): string {
  return randomBytes(16).toString('hex');
}
