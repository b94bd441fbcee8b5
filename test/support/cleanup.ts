/** What the tests of `cleanup` share: a cluster that has only namespaces and pods, and the logins that fill Vault. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { summary } from '../../src/cli/cleanup/report.ts';
import { quoting } from './quoting.ts';
import type { OpenBao } from './real/openbao.ts';
import type { Administrator } from './setup.ts';
import { NAMESPACE_ROLE } from './vault/service-accounts.ts';

/** Gives an administrator the built program, and the kubeconfig of an API server with the UID that `planFor` uses. */
export async function clusterFor({ folder, environment }: Administrator) {
  const name = 'prod';
  const state = {
    uid: `uid-of-${name}`,
    namespaces: ['kube-system'],
    terminating: [] as string[],
    /** Each of these namespaces has a pod. */
    withPods: [] as string[],
    withVaultSecrets: [] as string[],
    /** Returns a status to fail a request with. */
    onRequest: (_path: string): number | undefined => undefined,
  };
  const answerTo = (path: string) => {
    if (path === 'namespaces/kube-system') return { metadata: { uid: state.uid } };
    const pods = state.withPods.filter((one) => ['pods', `namespaces/${one}/pods`].includes(path));
    if (path.endsWith('/vaultsecrets')) pods.push(...state.withVaultSecrets);
    const items =
      path === 'namespaces'
        ? [
            ...state.namespaces.map((name) => ({ metadata: { name } })),
            ...state.terminating.map((name) => ({
              metadata: { name, deletionTimestamp: '2026-01-01T00:00:00Z' },
            })),
          ]
        : pods.map((namespace) => ({ metadata: { namespace, name: 'web' } }));
    return { metadata: { resourceVersion: '1' }, items };
  };
  const server = createServer(({ url = '' }, response) => {
    const path = url.replace(/^\/api\/v1\/|\?.*/g, '');
    const code = state.onRequest(path);
    response.writeHead(code ?? 200, { 'content-type': 'application/json' });
    response.end(JSON.stringify(code ? { kind: 'Status', code } : answerTo(path)));
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const kubeconfig = {
    'current-context': name,
    contexts: [{ name, context: { cluster: name, user: name } }],
    clusters: [{ name, cluster: { server: `http://127.0.0.1:${port}` } }],
    users: [{ name, user: {} }],
  };
  environment['KUBECONFIG'] = folder.write('kubeconfig', JSON.stringify(kubeconfig));
  return Object.assign(state, { [Symbol.dispose]: () => server.close().closeAllConnections() });
}

export interface Answer {
  readonly data: Record<string, unknown>;
  readonly auth: { readonly client_token: string; readonly entity_id: string };
}

/** Returns a pod's token. Like the controllers, it creates the role only if there is none. */
export async function logIn(vault: OpenBao, role: string, cluster = 'prod'): Promise<string> {
  const path = `auth/${cluster}-pods/role/${role}`;
  const shape = { ...NAMESPACE_ROLE, token_policies: `${cluster}-own-folder` };
  await vault.request('GET', path).catch(() => vault.request('POST', path, shape));
  const { role_id } = (await vault.request<Answer>('GET', `${path}/role-id`)).data;
  const { secret_id } = (await vault.request<Answer>('POST', `${path}/secret-id`, {})).data;
  const keys = { role_id, secret_id };
  const { auth } = await vault.request<Answer>('POST', `auth/${cluster}-pods/login`, keys);
  return auth.client_token;
}

/** The names of a cluster's roles, and the IDs of all tokens, entities and aliases. */
export async function contentsOf(vault: OpenBao, cluster = 'prod') {
  const list = (path: string): Promise<string[]> =>
    vault.request<{ data: { keys?: string[] } }>('LIST', path).then(
      ({ data }) => data.keys?.toSorted() ?? [],
      (error) => (error.status === 404 ? [] : Promise.reject(error)),
    );
  return {
    roles: await list(`auth/${cluster}-pods/role`),
    tokens: await list('auth/token/accessors'),
    entities: await list('identity/entity/id'),
    aliases: await list('identity/entity-alias/id'),
  };
}

type Counts = Readonly<Record<'roles' | 'tokens' | 'entities' | 'namespaces', number>>;

/** Matches the line with which `cleanup` reports a removal, and then `rest`. */
export function removalOf({ roles, tokens, entities, namespaces }: Counts, rest?: RegExp): RegExp {
  const owned = (length: number) =>
    Array.from({ length }, (_, index) => ({ role: `team-${index % namespaces}` }));
  const removed = quoting('src/cli/cleanup/run-cleanup.ts', 'Removed');
  const what = summary({ roles: owned(roles), tokens: owned(tokens), aliases: owned(entities) });
  return new RegExp(`${removed.source} ${what}\\.${rest?.source ?? ''}`, rest?.flags);
}
