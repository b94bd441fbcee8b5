/** What differs between Flux and Argo CD when a test follows their guides. Only for long tests. */

import type { KubeObject } from '../../test/support/chart/rendered-chart.ts';
import { startArgoCd } from './argo-cd.ts';
import { followRepository, startFlux } from './flux-controllers.ts';
import { applyObjects, kubectlJson } from './kubectl.ts';

export interface GitOpsTool {
  /** As in the guide's heading `Configure NAME`. */
  readonly name: string;
  /** Starts it as the page expects to find it: syncing the folder `cluster` of this repository. */
  start(repository: string, registryCaFile: string): Promise<AsyncDisposable>;
  /** Shortens the waits in an object of the page. */
  hurry(object: KubeObject): void;
  /** Takes from an object of `cluster/order.yaml` what makes it wait for another. */
  unorder(object: KubeObject): void;
  /** Everything that it reports to be wrong or unfinished. Empty once it has applied this commit, and all is healthy. */
  complaints(commit: string): Promise<string[]>;
  /** Its complaint while the registry lacks the main chart. */
  readonly missingChart: RegExp;
  /** Its complaint while the writer isn't ready. */
  readonly waitingWriter: RegExp;
}

async function listed(kinds: string): Promise<KubeObject[]> {
  return (await kubectlJson<KubeObject>('get', kinds, '--all-namespaces')).items;
}

export const FLUX: GitOpsTool = {
  name: 'Flux',
  async start(url, SSL_CERT_FILE) {
    const flux = await startFlux({ SSL_CERT_FILE });
    // `flux bootstrap` creates these two.
    await followRepository('flux-system', url, '2s', {
      path: 'cluster',
      prune: true,
      interval: '10m',
      retryInterval: '2s',
    });
    return flux;
  },
  // The intervals stay, so what happens in a test was caused by a commit or by a retry.
  hurry({ kind, metadata, spec }) {
    if (kind === 'Kustomization' && spec.wait)
      Object.assign(spec, { timeout: '30s', retryInterval: '2s' });
    if (kind !== 'HelmRelease') return;
    for (const { strategy } of [spec.install, spec.upgrade]) strategy.retryInterval = '5s';
    if (metadata.name === 'secrets') spec.timeout = '30s';
  },
  unorder({ spec }) {
    spec.dependsOn = undefined;
  },
  async complaints(commit) {
    const objects = await listed('kustomizations,helmreleases,ocirepositories');
    return objects.flatMap(({ kind, metadata, status = {} }) => {
      const ready = status.conditions?.find(({ type }: KubeObject) => type === 'Ready');
      const isCurrent =
        status.observedGeneration === metadata.generation &&
        (kind !== 'Kustomization' || status.lastAppliedRevision?.endsWith(commit));
      return isCurrent && ready?.status === 'True'
        ? []
        : `${kind}/${metadata.name}: ${ready?.message}`;
    });
  },
  missingChart: /^OCIRepository\/kubernetes-vault: .*(UNKNOWN|not found)/m,
  waitingWriter: /^HelmRelease\/secrets: Helm (install|upgrade) failed/m,
};

export const ARGO_CD: GitOpsTool = {
  name: 'Argo CD',
  async start(repoURL, SSL_CERT_FILE) {
    const argoCd = await startArgoCd({
      SSL_CERT_FILE,
      // By default, Argo CD looks at its sources every 2 to 3 minutes, and hides their errors for 3 minutes.
      ARGOCD_RECONCILIATION_TIMEOUT: '10s',
      ARGOCD_APPLICATIONSET_CONTROLLER_REQUEUE_AFTER: '10s',
      ARGOCD_RECONCILIATION_JITTER: '0s',
      ARGOCD_REPO_ERROR_GRACE_PERIOD_SECONDS: '0',
    });
    await applyObjects({
      apiVersion: 'argoproj.io/v1alpha1',
      kind: 'Application',
      metadata: { name: 'cluster', namespace: 'argocd' },
      spec: {
        project: 'default',
        destination: { name: 'in-cluster', namespace: 'argocd' },
        source: { repoURL, path: 'cluster' },
        syncPolicy: { automated: { prune: true, allowEmpty: true } },
      },
    });
    return argoCd;
  },
  hurry: () => undefined,
  unorder({ metadata }) {
    metadata.annotations = undefined;
  },
  async complaints(commit) {
    return (await listed('applications')).flatMap(({ metadata, operation, status = {} }) => {
      const { sync = {}, health, conditions = [], operationState } = status;
      const isCurrent = [sync.revision, ...(sync.revisions ?? [])].includes(commit);
      const state = `${sync.status} and ${health?.status}`;
      if (isCurrent && !operation && state === 'Synced and Healthy') return [];
      const messages = [...conditions, operationState].map((one) => one?.message);
      return `${metadata.name}: ${state}. ${messages.join(' ')}`;
    });
  },
  missingChart: /^kubernetes-vault: Unknown .*not found/m,
  waitingWriter: /^cluster: .*waiting for healthy state of \S+\/shop-secrets/m,
};
