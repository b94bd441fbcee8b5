import { kubectl } from './kubectl.ts';

/** Common tasks on a cluster, with the usual commands. */

const PATIENCE = '--timeout=3m';

/** Waits until a rollout is complete. `workload` is, for example, `deployment/web`. */
export async function rolledOut(namespace: string, workload: string): Promise<void> {
  await kubectl('rollout', 'status', `--namespace=${namespace}`, workload, PATIENCE);
}

/** Replaces the pods of a workload one after another, and waits for the end. */
export async function restart(namespace: string, workload: string): Promise<void> {
  await kubectl('rollout', 'restart', `--namespace=${namespace}`, workload);
  await rolledOut(namespace, workload);
}

/** Does not wait: see `rolledOut`. */
export async function scale(namespace: string, workload: string, replicas: number): Promise<void> {
  await kubectl('scale', `--namespace=${namespace}`, workload, `--replicas=${replicas}`);
}

/** Deletes a pod at once, like one that hangs. When this returns, its name is free again. */
export async function deletePodByForce(namespace: string, pod: string): Promise<void> {
  await kubectl('delete', 'pod', `--namespace=${namespace}`, pod, '--force', '--grace-period=0');
}

/** Makes a container's first process end, like a crash. The kubelet restarts the container. */
export async function endContainer(
  namespace: string,
  pod: string,
  container: string,
): Promise<void> {
  const where = [`--namespace=${namespace}`, pod, `--container=${container}`];
  try {
    const end = 'process.kill(1, "SIGTERM")';
    await kubectl('exec', ...where, '--', '/usr/bin/node', '--eval', end);
  } catch (error) {
    // This process ends with the container.
    if (!/exit code 137/.test(String(error))) throw error;
  }
}

/**
 * Moves every pod off a node, as far as their disruption budgets allow it, and waits for that. On the only
 * node, their replacements are pending until `uncordon`.
 */
export async function drain(node: string): Promise<void> {
  const everything = ['--ignore-daemonsets', '--delete-emptydir-data', '--force'];
  await kubectl('drain', node, ...everything, PATIENCE);
}

export async function uncordon(node: string): Promise<void> {
  await kubectl('uncordon', node);
}

/** When this returns, the namespaces and everything in them are gone. */
export async function deleteNamespaces(...names: readonly string[]): Promise<void> {
  await kubectl('delete', 'namespace', ...names, '--ignore-not-found', PATIENCE);
}
