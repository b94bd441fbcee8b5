import type { ServerName } from './table.ts';

const FLUX = ['flux-sync', 'source-controller', 'kustomize-controller', 'helm-controller'] as const;

/** Groups of servers that are obtained together, the fastest first. */
export const groups: Readonly<Record<string, readonly ServerName[]>> = {
  /** For `make test-real-main`. */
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
  /** For the rest of `make test-real`: HashiCorp's Raft and gossip, as peers of ours. */
  'hashicorp-raft': ['serf', 'raft-member', 'old-raft-member'],
  /** For `make e2e`, in addition: the programs of a whole cluster on one machine. */
  e2e: [
    'openbao',
    'prometheus',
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
  /** For `make e2e-older`: Kubernetes 1.34 and Helm 3, which need micromamba. */
  older: [
    'older-kube-apiserver',
    'older-kube-controller-manager',
    'older-kube-scheduler',
    'older-kubelet',
    'older-kube-proxy',
    'older-kubectl',
    'older-helm',
  ],
  /** For `make e2e-newer`: Kubernetes 1.38. */
  newer: [
    'newer-kube-apiserver',
    'newer-kube-controller-manager',
    'newer-kube-scheduler',
    'newer-kubelet',
    'newer-kube-proxy',
  ],
  /** For the long tests and `make bench`: the Vault Agent Injector, and a shell for its image. */
  peers: ['busybox-static', 'vault-k8s'],
  flux: FLUX,
  /** For the long tests under Flux and Argo CD, which renders charts with Helm 3. */
  gitops: ['older-helm', 'redis-server', ...FLUX, 'argo-cd'],
  /** For the long test of `make push` with Docker. */
  docker: [
    'docker',
    'dockerd',
    'buildx',
    'containerd',
    'containerd-shim-runc-v2',
    'helm',
    'runc',
    'docker-registry',
  ],
  /** For the long test of a restore. */
  backups: ['velero-restore-helper', 'velero', 'velero-folder-plugin'],
  /** For `make images`. */
  images: ['buildah'],
};
