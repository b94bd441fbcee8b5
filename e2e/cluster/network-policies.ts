/**
 * Enforces NetworkPolicies in each node's packet filter. It shares no code with the doctor, whose answers the
 * tests compare with it. Call it only on the first node: it changes the filter of the current network namespace.
 */
import type { KubeObject } from '../../test/support/chart/rendered-chart.ts';
import { list } from './api.ts';
import { keepWatching } from './keep-watching.ts';
import { IS_IPV6, type Node } from './layout.ts';
import { onEachNode } from './workers.ts';

const IP = IS_IPV6 ? 'ip6' : 'ip';
const TABLE = `table ${IP} network_policies`;
/** Adding the table first lets the deletion succeed if there is none. */
const REMOVE_TABLE = `add ${TABLE}\ndelete ${TABLE}\n`;
const KINDS = ['pods', 'namespaces', 'networkpolicies'];

export interface Enforcer extends AsyncDisposable {
  /** Resolves when the filter reflects everything that the API server had at the time of the call. */
  sync(): Promise<void>;
}

/** Follows the cluster until it is disposed of. Connections that are open already stay open. */
export async function enforceNetworkPolicies(): Promise<Enforcer> {
  if (process.env['E2E_OWN_CLUSTER'] !== 'yes') throw new Error('this is not the test node');
  let last = Promise.resolve();
  let isQueued = false;
  const sync = () => {
    if (isQueued) return last;
    isQueued = true;
    const next = () => {
      isQueued = false;
      return writeFilter();
    };
    last = last.then(next, next);
    return last;
  };
  await sync();
  const watches = KINDS.map((kind) => {
    const args = ['get', kind, '--all-namespaces', '--watch', '--output=name'];
    // A sync fails while the API server is down. The watches then end too, and their restart repeats the sync.
    return keepWatching('kubectl', args, () => void sync().catch(console.error));
  });
  return {
    sync,
    async [Symbol.asyncDispose]() {
      for (const watch of watches) watch[Symbol.dispose]();
      await last;
      await onEachNode(['nft', '-f', '-'], () => REMOVE_TABLE);
    },
  };
}

async function writeFilter(): Promise<void> {
  const [all, namespaces, policies] = await Promise.all([
    list<KubeObject>('/api/v1/pods'),
    list<KubeObject>('/api/v1/namespaces'),
    list<KubeObject>('/apis/networking.k8s.io/v1/networkpolicies'),
  ]);
  const pods = all.filter(
    ({ spec, status }) =>
      status.podIP && !spec.hostNetwork && ['Pending', 'Running'].includes(status.phase),
  );
  await onEachNode(
    ['nft', '-f', '-'],
    (node) => REMOVE_TABLE + tableFor(node, { pods, namespaces, policies }),
  );
}

interface Cluster {
  readonly pods: readonly KubeObject[];
  readonly namespaces: readonly KubeObject[];
  readonly policies: readonly KubeObject[];
}

/**
 * Both hooks come after kube-proxy has replaced a Service's address with a pod's. The first node stands for everything
 * outside the pods' network, so egress rules apply to it. A node's connections to its own pods, such as probes, always
 * pass, and so does ICMPv6, by which a pod finds its gateway.
 */
function tableFor(node: Node, cluster: Cluster): string {
  const hook = (name: string) =>
    `type filter hook ${name} priority 10; ct state established,related accept; meta l4proto ipv6-icmp accept; jump from_pods`;
  return `${TABLE} {
    chain from_pods {\n${chainFor(node, 'Egress', cluster).join('\n')}\n}
    chain to_pods {\n${chainFor(node, 'Ingress', cluster).join('\n')}\n}
    chain between_pods { ${hook('forward')}; jump to_pods; }
    chain to_node { ${hook('input')}; }
  }\n`;
}

function chainFor(node: Node, type: 'Ingress' | 'Egress', cluster: Cluster): string[] {
  const [own, other] =
    type === 'Ingress' ? [`${IP} daddr`, `${IP} saddr`] : [`${IP} saddr`, `${IP} daddr`];
  const local = cluster.pods.filter(({ spec }) => spec.nodeName === node.name);
  const lines = local.flatMap((pod) => {
    const policies = cluster.policies.filter(
      ({ metadata, spec }) =>
        metadata.namespace === pod.metadata.namespace &&
        spec.policyTypes.includes(type) &&
        isSelected(spec.podSelector, pod),
    );
    const allowed = policies
      .flatMap(({ spec }): KubeObject[] => spec[type.toLowerCase()] ?? [])
      .flatMap((rule) => {
        const peers = peerMatches(rule.from ?? rule.to, other, pod.metadata.namespace, cluster);
        const ports = portMatches(rule.ports, type === 'Ingress' ? [pod] : cluster.pods);
        return peers.flatMap((peer) => ports.map((port) => `${peer} ${port} return`));
      });
    const verdicts = [...allowed, policies.length > 0 ? 'drop' : 'return'];
    return verdicts.map((verdict) => `${own} ${pod.status.podIP} ${verdict}`);
  });
  // A new pod is cut off until the filter knows it, so that nothing slips through before its policies apply.
  return [...lines, `${own} ${node.pods} drop`];
}

function peerMatches(
  peers: readonly KubeObject[] | undefined,
  address: string,
  home: string,
  { pods, namespaces }: Cluster,
): string[] {
  if (!peers?.length) return [''];
  return peers.flatMap(({ ipBlock, namespaceSelector, podSelector }) => {
    if (ipBlock && ipBlock.cidr.includes(':') !== IS_IPV6) return [];
    if (ipBlock) {
      const exceptions = (ipBlock.except ?? []).map((cidr: string) => `${address} != ${cidr}`);
      return [`${address} ${ipBlock.cidr}`, ...exceptions].join(' ');
    }
    const names = namespaceSelector
      ? namespaces
          .filter((one) => isSelected(namespaceSelector, one))
          .map((one) => one.metadata.name)
      : [home];
    return pods
      .filter((pod) => names.includes(pod.metadata.namespace) && isSelected(podSelector, pod))
      .map(({ status }) => `${address} ${status.podIP}`);
  });
}

/** @param destinations the pods in which the name of a port is looked up */
function portMatches(
  ports: readonly KubeObject[] | undefined,
  destinations: readonly KubeObject[],
): string[] {
  if (!ports?.length) return [''];
  return ports.flatMap(({ protocol, port, endPort }) => {
    const transport = protocol.toLowerCase();
    if (port === undefined) return `meta l4proto ${transport}`;
    if (typeof port === 'number')
      return `${transport} dport ${port}${endPort ? `-${endPort}` : ''}`;
    return destinations.flatMap(({ spec, status }) =>
      spec.containers
        .flatMap((container: KubeObject) => container.ports ?? [])
        .filter((one: KubeObject) => one.name === port && one.protocol === protocol)
        .map(
          (one: KubeObject) =>
            `${IP} daddr ${status.podIP} ${transport} dport ${one.containerPort}`,
        ),
    );
  });
}

function isSelected(selector: KubeObject, { metadata }: KubeObject): boolean {
  const labels = new Map(Object.entries(metadata.labels ?? {}));
  const holds = ({ key, operator, values }: KubeObject) => {
    const isPositive = operator === 'In' || operator === 'Exists';
    return isPositive === (values ? values.includes(labels.get(key)) : labels.has(key));
  };
  return (
    Object.entries(selector?.matchLabels ?? {}).every(
      ([key, value]) => labels.get(key) === value,
    ) && (selector?.matchExpressions ?? []).every(holds)
  );
}
