/** Checks that the loss of one node would leave a controller running. */
import { advise, runnable } from '../../../shared/base/advice.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import type { KubeClient } from '../../../shared/kube/api/kube-client.ts';
import { asKubeError, isKubeError } from '../../../shared/kube/api/kube-error.ts';
import { collectionAt, listAll } from '../../../shared/kube/collections.ts';
import { listPeers } from '../../../shared/kube/peers.ts';
import type {
  KubeNode,
  LabelSelector,
  Pod,
  PodSpec,
  StringMap,
} from '../../../shared/wire/kubernetes.ts';
import { selects } from '../../common/network/policy-rules.ts';
import { about, type Finding } from '../finding.ts';
import { listFew } from './api-server.ts';
import type { OwnService } from './election.ts';

interface NodeFacts {
  readonly name: string | undefined;
  readonly labels: StringMap;
  /** It is ready, and not cordoned. */
  readonly takesPods: boolean;
  /** The taints that keep pods away, each as KEY=VALUE:EFFECT. */
  readonly taints: readonly string[];
}

const it = about('kubernetes.spread');
/** What the chart and the manifests ask for. It is assumed if the controllers' pods may not be read. */
const DEFAULT_SPEC = { nodeSelector: { 'kubernetes.io/os': 'linux' } };

/** There is no finding with fewer than two controllers, or without the right to find them, which has its own finding. */
export async function examineSpread(
  client: KubeClient | undefined,
  { serviceNamespace: namespace, service }: OwnService,
): Promise<Finding[]> {
  if (client === undefined) return [];
  const peers = await listPeers(client, { namespace, service }).catch(asKubeError);
  if (isKubeError(peers) || peers.length < 2) return [];
  const names = new Set(peers.map(({ nodeName }) => nodeName));
  const [name] = names;
  if (name === undefined || names.has(undefined)) return [];
  if (names.size > 1) return [it.ok(`${peers.length} controllers run on ${names.size} nodes`)];

  const together = `all ${peers.length} controllers run on the node ${sanitize(name)}`;
  const nodes = await listAll(collectionAt(client, '/api/v1/nodes', decodeNode)).catch(asKubeError);
  if (isKubeError(nodes)) {
    const look = runnable('kubectl get nodes');
    return [
      it.skipped(
        advise`${together}, and the doctor cannot list the other nodes; check with: ${look}`,
      ),
    ];
  }
  const spec = (await specOf(client, namespace, peers[0]?.podName)) ?? DEFAULT_SPEC;
  // The controllers seem to tolerate the taints of the node on which they run.
  const tolerated = nodes.find((node) => node.name === name)?.taints ?? [];
  const others = nodes
    .filter((node) => node.name !== name && node.takesPods && isChosenBy(spec, node))
    .filter(({ taints }) => taints.every((taint) => tolerated.includes(taint)));
  if (others.length === 0) return [it.ok(`${together}, the only one that can take them`)];
  const restart = runnable(`kubectl -n ${namespace} rollout restart deployment/${service}`);
  return [
    it.warning(
      `${together}, although ${others.length + 1} nodes could take them. If it fails, new pods wait for minutes`,
      advise`spread them with: ${restart}. If they stay together, check their affinity and nodeSelector, and that the other nodes have capacity`,
    ),
  ];
}

function decodeNode({ metadata, spec, status }: KubeNode): NodeFacts {
  const ready = status?.conditions?.find(({ type }) => type === 'Ready');
  return {
    name: metadata?.name,
    labels: metadata?.labels ?? {},
    takesPods: ready?.status === 'True' && !spec?.unschedulable,
    taints: (spec?.taints ?? [])
      .filter(({ effect }) => effect !== 'PreferNoSchedule')
      .map(({ key, value = '', effect }) => `${key}=${value}:${effect}`),
  };
}

/** The controllers may list their own pods only if they watch several namespaces. */
async function specOf(
  client: KubeClient,
  namespace: string,
  pod: string | undefined,
): Promise<PodSpec | undefined> {
  if (pod === undefined) return undefined;
  const path = `/api/v1/namespaces/${encodeURIComponent(namespace)}/pods`;
  const found = await listFew<Pod>(client, path, { fieldSelector: `metadata.name=${pod}` });
  return isKubeError(found) ? undefined : found[0]?.spec;
}

/** Applies the pod's nodeSelector and required node affinity. A term that names nodes counts as not met. */
function isChosenBy({ nodeSelector = {}, affinity }: PodSpec, { labels }: NodeFacts): boolean {
  const matches = (selector: LabelSelector) =>
    !('matchFields' in selector) &&
    selects(selector, { known: labels, isComplete: true }) === 'yes';
  const terms =
    affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms ?? [];
  return matches({ matchLabels: nodeSelector }) && (terms.length === 0 || terms.some(matches));
}
