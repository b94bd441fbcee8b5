import type { ServerName } from './table.ts';

const FLUX = ['source-controller', 'kustomize-controller', 'helm-controller'] as const;

function clusterOf(version: 'minimum' | 'newer'): ServerName[] {
  const programs = [
    'kube-apiserver',
    'kube-controller-manager',
    'kube-scheduler',
    'kubelet',
    'kube-proxy',
  ] as const;
  return programs.map((name) => `${version}-${name}` as const);
}

/** Groups of servers that are obtained together, the fastest first. */
export const groups = {
  /** For the tests on a real API server. */
  real: [
    'openbao',
    'prometheus',
    'promtool',
    'nft',
    'postgres',
    'initdb',
    'pgbench',
    'busybox-static',
    'guest-kernel',
    'actionlint',
    'etcd',
    'kube-apiserver',
    'kube-scheduler',
    'kubectl',
    'helm',
  ],
  /** For their long tests: HashiCorp's Raft and gossip, as peers of ours. */
  'hashicorp-raft': ['serf', 'raft-member', 'old-raft-member'],
  /** For the end-to-end tests: the programs of a whole cluster on one machine. */
  e2e: [
    'openbao',
    'prometheus',
    'promtool',
    'nft',
    'postgres',
    'initdb',
    'pgbench',
    'runc',
    'ptp',
    'host-local',
    'docker-registry',
    'pause',
    'etcd',
    'kube-apiserver',
    'kube-controller-manager',
    'kube-scheduler',
    'kubelet',
    'kube-proxy',
    'kubectl',
    'containerd',
    'containerd-shim-runc-v2',
    'ctr',
    'coredns',
    'helm',
  ],
  /** Kubernetes 1.36. */
  minimum: clusterOf('minimum'),
  /** Kubernetes 1.38. */
  newer: clusterOf('newer'),
  /** For the tests of faults. */
  faults: ['openbao', 'nft', 'etcd', 'kube-apiserver'],
  /** For the long tests and `make bench`: the Vault Agent Injector, and a shell for its image. */
  peers: ['busybox-static', 'vault-k8s'],
  flux: FLUX,
  /** For the long tests under Flux and Argo CD, which renders charts with Helm 3. */
  gitops: ['older-helm', 'redis-server', ...FLUX, 'argo-cd'],
  /** For the long tests with Docker: `make push`, and the commands in the manual. */
  docker: [
    'docker',
    'dockerd',
    'buildx',
    'compose',
    'containerd',
    'containerd-shim-runc-v2',
    'ctr',
    'helm',
    'runc',
    'docker-registry',
  ],
  /** For the long test of a restore. */
  backups: ['velero-restore-helper', 'velero', 'velero-folder-plugin'],
  /** For `make images`. */
  images: ['buildah'],
} as const satisfies Record<string, readonly ServerName[]>;

export type GroupName = keyof typeof groups;
