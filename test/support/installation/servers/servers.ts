import { type ControlPlane, startControlPlane } from '../../real/control-plane.ts';
import { type OpenBao, startOpenBao, startOpenBaoPersistent } from '../../real/openbao.ts';
import type { Plane } from '../../real/plane.ts';
import { type Installed, provisionKube } from '../../real/provision-kube.ts';
import { type ProvisionedVault, provisionVault } from '../../real/provision-vault.ts';
import { createTestCa } from '../../real/test-ca.ts';
import { type FaultyProxy, faultyProxy } from '../../servers/faulty-proxy.ts';
import { startEmbeddedPlane } from './embedded-plane.ts';

export interface ServerOptions {
  /** AppRoles and namespaces to create. */
  readonly roles: readonly string[];
  readonly podNamespaces: readonly string[];
  /** Vault uses https. */
  readonly tls: boolean;
  /** Vault keeps its state through a restart. */
  readonly persistent: boolean;
  /** Uses kube-apiserver, which ends with the installation. By default the API server is embedded. */
  readonly plane?: Promise<ControlPlane>;
  /** Vault writes an audit log. */
  readonly audit?: boolean;
  /** Leaves the servers empty. The test sets them up, with these names for the controller. */
  readonly bare?: { readonly namespace?: string; readonly name?: string };
}

/**
 * A Kubernetes API and a real Vault, set up for a controller as in the quick start, with proxies in front of
 * them.
 */
export interface Servers extends AsyncDisposable, ProvisionedVault {
  readonly plane: Plane;
  readonly vault: OpenBao;
  readonly kubeProxy: FaultyProxy & { readonly caPem: string };
  readonly vaultProxy: FaultyProxy;
  /** The controller's own namespace, service account and Service. */
  readonly home: {
    readonly namespace: string;
    readonly serviceAccount: string;
    readonly service: string;
  };
}

/** Of the controller's namespace and objects in all manifests. */
const NAME = 'kubernetes-vault';

export async function startServers(options: ServerOptions): Promise<Servers> {
  const { tls, persistent, audit = false } = options;
  await using undo = new AsyncDisposableStack();
  const started = [
    options.plane ?? startPlane(),
    persistent ? startOpenBaoPersistent({ tls, audit }) : startOpenBao({ tls, audit }),
  ] as const;
  // If one cannot be started, the other one must still be ended.
  for (const server of await Promise.allSettled(started)) {
    if (server.status === 'fulfilled') undo.use(server.value);
  }
  const [plane, vault] = await Promise.all(started);
  const [{ serviceAccount, service, ...provisioned }, kubeProxy, vaultProxy] = await Promise.all([
    provision(plane, vault, options),
    startKubeProxy(plane),
    faultyProxy(vault.addr, vault.caPem),
  ]);
  undo.use(kubeProxy);
  undo.use(vaultProxy);
  const kept = undo.move();
  return {
    plane,
    vault,
    kubeProxy,
    vaultProxy,
    home: { namespace: options.bare?.namespace ?? NAME, serviceAccount, service },
    ...provisioned,
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}

/** With `API_SERVER=real`, kube-apiserver replaces the embedded API server. */
function startPlane(): Promise<Plane> {
  return process.env['API_SERVER'] === 'real' ? startControlPlane() : startEmbeddedPlane();
}

async function provision(
  plane: Plane,
  vault: OpenBao,
  { roles, podNamespaces, bare }: ServerOptions,
): Promise<Installed & ProvisionedVault> {
  if (bare) {
    const { name = NAME } = bare;
    return { serviceAccount: name, service: name, token: vault.rootToken, roleIds: new Map() };
  }
  const [installed, provisioned] = await Promise.all([
    provisionKube(plane, { namespace: NAME, podNamespaces }),
    provisionVault(vault, { roles }),
  ]);
  return { ...installed, ...provisioned };
}

async function startKubeProxy({ url, caPem, address }: Plane): Promise<Servers['kubeProxy']> {
  const own = await createTestCa('proxy test CA');
  const { certPem: cert, keyPem: key } = await own.issue('proxy', [address]);
  return { ...(await faultyProxy(url, caPem, { tls: { cert, key } })), caPem: own.caPem };
}
