import { readFileSync } from 'node:fs';
import { parse } from 'yaml';
import type { KubeObject } from '../test/support/chart/rendered-chart.ts';
import type { PodsEndpoint } from '../test/support/kubelet/pod-writer.ts';
import { deployFile } from '../test/support/real/deploy-file.ts';
import type { OpenBao } from '../test/support/real/openbao.ts';
import type { PreparedVault } from '../test/support/vault/like-setup.ts';

/** Both servers, made ready for controllers and pods. */
export interface Cluster extends Servers, PreparedVault {
  /** For each namespace and each workload, by its name, a pod with the init container that the admission policy adds. */
  readonly admitted: ReadonlyMap<string, KubeObject>;
}

/** A Kubernetes API that is ready for a controller, and an empty Vault. */
export interface Servers {
  /** What a person calls them. */
  readonly title: string;
  /** The Kubernetes API, as its administrator. */
  readonly api: PodsEndpoint;
  /** Vault, as its administrator. */
  readonly vault: Pick<OpenBao, 'request'>;
  /** What the controller's pod would find in its environment. */
  readonly controllerEnvironment: Readonly<Record<string, string>>;
  /** The controller's own namespace and Service. */
  readonly home: { readonly namespace: string; readonly service: string };
  readonly vaultAddr: string;
  /** Holds the PEM of the CA that verifies Vault. */
  readonly vaultCaFile: string;
  /** Ends both servers. */
  stop(): Promise<void>;
}

/** What a controller needs to know about its API server, and that pods on loopback are meant. */
export function controllerEnvironment(server: {
  readonly host: string;
  readonly port: number;
  readonly serviceAccountDir: string;
}): Readonly<Record<string, string>> {
  return {
    KUBERNETES_SERVICE_HOST: server.host,
    KUBERNETES_SERVICE_PORT: String(server.port),
    KUBERNETES_VAULT_SERVICE_ACCOUNT_DIR: server.serviceAccountDir,
    KUBERNETES_VAULT_ALLOW_LOOPBACK_PODS: 'true',
  };
}

export const MERGE_PATCH = 'application/merge-patch+json';

/** Gives the controllers the permissions that the component `rollouts` adds. */
export async function allowRollouts(api: PodsEndpoint): Promise<void> {
  const component = readFileSync(deployFile('components/rollouts/kustomization.yaml'), 'utf8');
  const [{ target, patch }] = parse(component).patches;
  const path = `/apis/rbac.authorization.k8s.io/v1/clusterroles/${target.name}`;
  const { rules } = await api.request<KubeObject>('GET', path);
  const added = parse(patch).map(({ value }: KubeObject) => value);
  await api.request('PATCH', path, { rules: [...rules, ...added] }, MERGE_PATCH);
}
