import { execute } from '../../test/support/execute.ts';
import { eventually } from './eventually.ts';
import { isOwnCluster } from './own-cluster.ts';

// A test file that is run by hand would otherwise install into the developer's current context.
const { KUBECONFIG, E2E_KUBECONFIG } = process.env;
if (!isOwnCluster() && !(E2E_KUBECONFIG && KUBECONFIG === E2E_KUBECONFIG)) {
  throw new Error('no cluster is chosen for these tests: run them with `make e2e FILES=…`');
}

/**
 * Runs kubectl as a user does: on PATH, for the cluster of KUBECONFIG.
 * @returns its output
 * @throws Error with its output
 */
export function kubectl(...args: readonly string[]): Promise<string> {
  return kubectlWith('', ...args);
}

/** Like `kubectl`, with `input` on its standard input. */
export async function kubectlWith(input: string, ...args: readonly string[]): Promise<string> {
  return (await execute('kubectl', args, { input })).stdout;
}

/** The output of `kubectl get … --output=json`. */
export async function kubectlJson<T>(...args: readonly string[]): Promise<T> {
  return JSON.parse(await kubectl(...args, '--output=json')) as T;
}

/** Creates or changes these objects. */
export function applyObjects(...items: readonly object[]): Promise<string> {
  const list = { apiVersion: 'v1', kind: 'List', items };
  return kubectlWith(JSON.stringify(list), 'apply', '--filename=-');
}

/** Waits until these CRDs are served. `kubectl wait` alone fails on one that has no conditions yet. */
export async function established(...crds: readonly string[]): Promise<void> {
  await eventually('the CRDs are established', () =>
    kubectl('wait', '--for=condition=Established', ...crds),
  );
}
