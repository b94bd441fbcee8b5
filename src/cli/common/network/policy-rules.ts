/** Whether NetworkPolicies allow a connection, by the rules of `networking.k8s.io/v1`. */
import { BlockList, isIP } from 'node:net';
import { count, text } from '../../../shared/base/json.ts';
import { checkRequirements } from '../../../shared/kube/label-selector.ts';
import type {
  ContainerPort,
  LabelSelector,
  NetworkPolicy,
  NetworkPolicyPeer,
  NetworkPolicyPort,
  NetworkPolicyRule,
  StringMap,
} from '../../../shared/wire/kubernetes.ts';

/** `maybe`: the answer depends on the network plugin, or on something that the doctor cannot see. */
export type Answer = 'yes' | 'maybe' | 'no';
export type Direction = 'Ingress' | 'Egress';

export interface Labels {
  readonly known: StringMap;
  /** False if the object could not be read, so that it may have further labels. */
  readonly isComplete: boolean;
}

/** One end of a connection. */
export interface Endpoint {
  readonly ip: string | undefined;
  /** Undefined for a host outside the cluster. */
  readonly pod?: {
    readonly namespace: string;
    readonly namespaceLabels: Labels;
    readonly labels: Labels;
    readonly hostNetwork: boolean;
    /** The `ports` of its containers. Undefined if the pod could not be read. */
    readonly ports: readonly ContainerPort[] | undefined;
  };
}

/** A Service is not an end of a connection: plugins see the pod and the port to which the Service leads. */
export interface Connection {
  readonly from: Endpoint;
  readonly to: Endpoint;
  readonly port: number;
  readonly protocol: 'TCP' | 'UDP';
}

export interface Verdict {
  readonly allowed: Answer;
  /** The policies that select the pod, or may select it. Those that certainly do come first. */
  readonly isolating: readonly NetworkPolicy[];
}

/**
 * Judges one end of a connection: the source for `Egress`, and the destination for `Ingress`. A pod that no
 * policy selects is open. For any other pod, one rule in one of its policies is enough.
 */
export function judge(
  policies: readonly NetworkPolicy[],
  direction: Direction,
  connection: Connection,
): Verdict {
  const { pod } = direction === 'Ingress' ? connection.to : connection.from;
  // Kubernetes leaves hostNetwork to the plugins, and most of them treat such a pod as the node.
  if (pod === undefined || pod.hostNetwork) return { allowed: 'yes', isolating: [] };
  const judged = policies
    .filter((policy) => policy.metadata?.namespace === pod.namespace)
    .filter((policy) => typesOf(policy).includes(direction))
    .map((policy) => {
      const answers = rulesOf(policy, direction).map((rule) =>
        ruleAllows(rule, direction, pod.namespace, connection),
      );
      return {
        policy,
        selects: selects(policy.spec?.podSelector, pod.labels),
        allows: any(answers),
      };
    });
  const isOpen = not(any(judged.map((one) => one.selects)));
  const selecting = (answer: Answer) => judged.filter((one) => one.selects === answer);
  const certain = selecting('yes');
  const possible = [...certain, ...selecting('maybe')];
  // It doesn't matter which policies select the pod, if each of them allows the connection.
  const allowed = possible.every((one) => one.allows === 'yes')
    ? 'yes'
    : any([isOpen, ...possible.map((one) => all([one.selects, one.allows]))]);
  return { allowed, isolating: possible.map((one) => one.policy) };
}

/** The API server fills in this default, but a manifest from a file may lack it. */
function typesOf({ spec }: NetworkPolicy): readonly Direction[] {
  if (spec?.policyTypes?.length) return spec.policyTypes;
  return spec?.egress?.length ? ['Ingress', 'Egress'] : ['Ingress'];
}

function rulesOf({ spec }: NetworkPolicy, direction: Direction): NetworkPolicyRule[] {
  return (direction === 'Ingress' ? spec?.ingress : spec?.egress) ?? [];
}

function ruleAllows(
  rule: NetworkPolicyRule,
  direction: Direction,
  namespace: string,
  connection: Connection,
): Answer {
  const other = direction === 'Ingress' ? connection.from : connection.to;
  const peers = (direction === 'Ingress' ? rule.from : rule.to) ?? [];
  const ports = rule.ports ?? [];
  return all([
    peers.length === 0 ? 'yes' : any(peers.map((peer) => peerMatches(peer, namespace, other))),
    ports.length === 0 ? 'yes' : any(ports.map((port) => portMatches(port, connection))),
  ]);
}

function peerMatches(peer: NetworkPolicyPeer, namespace: string, { ip, pod }: Endpoint): Answer {
  const { ipBlock, namespaceSelector, podSelector } = peer;
  // Blocks are meant for addresses outside the cluster. Some plugins, such as Cilium, never match a pod by one.
  if (ipBlock) return all([blockContains(ipBlock, ip), pod ? 'maybe' : 'yes']);
  if (pod === undefined) return 'no';
  return all([
    namespaceSelector
      ? selects(namespaceSelector, pod.namespaceLabels)
      : answer(pod.namespace === namespace),
    selects(podSelector, pod.labels),
    pod.hostNetwork ? 'maybe' : 'yes',
  ]);
}

function blockContains(
  block: NonNullable<NetworkPolicyPeer['ipBlock']>,
  ip: string | undefined,
): Answer {
  const exceptions = block.except ?? [];
  if (ip === undefined) {
    return block.cidr === '0.0.0.0/0' && exceptions.length === 0 ? 'yes' : 'maybe';
  }
  const contains = (cidr: string) => {
    const [base = '', bits] = (text(cidr) ?? '').split('/');
    const [family, longest] = isIP(ip) === 4 ? (['ipv4', 32] as const) : (['ipv6', 128] as const);
    const prefix = count(Number(bits));
    if (isIP(base) !== isIP(ip) || prefix === undefined || prefix > longest) return false;
    const list = new BlockList();
    list.addSubnet(base, prefix, family);
    return list.check(ip, family);
  };
  return answer(contains(block.cidr) && !exceptions.some(contains));
}

function portMatches(entry: NetworkPolicyPort, { to, port, protocol }: Connection): Answer {
  if ((entry.protocol ?? 'TCP') !== protocol) return 'no';
  const name = text(entry.port);
  if (name !== undefined) {
    if (to.pod === undefined) return 'no';
    if (to.pod.ports === undefined) return 'maybe';
    return answer(portNamed(to.pod.ports, name, protocol) === port);
  }
  const first = count(entry.port);
  return answer(first === undefined || (first <= port && port <= (count(entry.endPort) ?? first)));
}

/** The number that a name stands for among the `ports` of a pod's containers. */
export function portNamed(
  ports: readonly ContainerPort[],
  name: string,
  protocol: Connection['protocol'],
): number | undefined {
  return ports.find((one) => one.name === name && (one.protocol ?? 'TCP') === protocol)
    ?.containerPort;
}

/** A selector that is empty or missing selects everything. */
export function selects(
  selector: LabelSelector | undefined,
  { known, isComplete }: Labels,
): Answer {
  return all(
    checkRequirements(selector, known).map(({ key, isMet }) =>
      isComplete || Object.hasOwn(known, key) ? answer(isMet) : 'maybe',
    ),
  );
}

function answer(isTrue: boolean): Answer {
  return isTrue ? 'yes' : 'no';
}

function not(one: Answer): Answer {
  return one === 'maybe' ? one : answer(one === 'no');
}

export function any(answers: readonly Answer[]): Answer {
  if (answers.includes('yes')) return 'yes';
  return answers.includes('maybe') ? 'maybe' : 'no';
}

export function all(answers: readonly Answer[]): Answer {
  return not(any(answers.map(not)));
}
