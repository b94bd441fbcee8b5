import { hash } from 'node:crypto';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';

/** Addresses in the cluster's network. */
export const ADDRESSES = {
  node: '10.77.0.1',
  pods: '10.77.64.0/19',
  services: '10.96.0.0/16',
  kubernetes: '10.96.0.1',
  dns: '10.96.0.10',
} as const;

/** The DNS Service leads from port 53 to this one, as on OpenShift it leads to 5353. */
export const DNS_POD_PORT = 1053;
export const NODE_NAME = 'node-1';
export const API_SERVER = `https://${ADDRESSES.node}:6443`;
/**
 * The folder with all of the cluster's files. It is always the same one, so that the next run finds the
 * leftovers of a killed one. It also has the containers' files, so it should not be on overlayfs.
 */
export function stateFolder(): string {
  return resolve(process.env['E2E_STATE'] || join(tmpdir(), 'kubernetes-vault-e2e'));
}

/**
 * The name of the cgroup of all containers, in each hierarchy. Cgroups are the machine's, so the name stands for
 * the folder's whole path: `a/state` and `b/state` are two clusters.
 */
export function cgroupName(): string {
  return `kubernetes-vault-${hash('sha256', stateFolder()).slice(0, 12)}`;
}

/** A path in the cluster's folder. */
export function inState(...names: readonly string[]): string {
  return join(stateFolder(), ...names);
}

/** The file with the output of one of the node's programs. */
export function logOf(program: string): string {
  return inState('logs', `${program}.log`);
}

export const files = {
  /** For a user with all rights. */
  adminKubeconfig: () => inState('kubeconfig', 'admin'),
  kubeconfig: (user: string) => inState('kubeconfig', user),
  pki: (name: string) => inState('pki', name),
  /** Names the process that holds the cluster's namespaces. */
  holder: () => inState('holder.json'),
  /** Exists once the cluster is ready. */
  ready: () => inState('ready'),
} as const;
