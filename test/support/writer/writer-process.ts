import assert from 'node:assert/strict';
import { parseExpiry } from '../../../src/shared/wire/expiry.ts';
import type { AppRole } from '../init/app-role.ts';
import { InitContainer, type InitOptions } from '../init/init-container.ts';
import { post } from '../init/post.ts';
import { until } from '../until.ts';

/**
 * Starts the built writer with the role `shop` and a refresh of a second, and pushes its credential.
 * @param volume holds the list, and the service account's token and CA
 */
export async function startWriterProcess(
  approle: AppRole,
  volume: string,
  apiServer: { readonly address: string; readonly port: number },
  dist?: string,
  environment: Readonly<Record<string, string>> = {},
  node?: InitOptions['node'],
) {
  const container = await InitContainer.listening({
    dist,
    node,
    environment: {
      VAULT_ROLE_ID: approle.roleId('shop'),
      KEEP_RENEWING: 'true',
      SECRETS_REFRESH: '1s',
      TEMPLATES_PATH: volume,
      KUBERNETES_VAULT_SERVICE_ACCOUNT_DIR: volume,
      KUBERNETES_SERVICE_HOST: apiServer.address,
      KUBERNETES_SERVICE_PORT: String(apiServer.port),
      ...environment,
    },
  });
  await container.push(await approle.push('shop'));
  const get = (path: string) =>
    post({ host: container.host, port: container.port, path, method: 'GET' });
  const isReady = async () => (await get('/livez/secrets')).status === 200;
  return Object.assign(container, {
    get,
    isReady,
    answerTo: async (path: string) => (await get(path)).body,
    ready: () =>
      until('the writer is ready', async () => (await isReady()) || assert.fail(container.printed)),
    reports: (...expected: string[]) =>
      until('the writer reports its problems', async () => {
        const { problems = [] } = parseExpiry((await get('/expiry')).body);
        const found = problems.map(({ reason, names, keys = [], editors = [] }) =>
          `${reason}: ${[...names, ...keys, ...editors].join()}`.replaceAll('Secret ', ''),
        );
        return assert.deepEqual(found, expected) ?? true;
      }),
  });
}
