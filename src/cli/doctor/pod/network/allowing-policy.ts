/** Writes the NetworkPolicy that allows a blocked connection. */

import { isIPv4 } from 'node:net';
import { text } from '../../../../shared/base/json.ts';
import type {
  NetworkPolicy,
  NetworkPolicyPeer,
  StringMap,
} from '../../../../shared/wire/kubernetes.ts';
import { NAMESPACE_LABEL } from '../../../common/network/endpoints.ts';
import type { Connection, Direction, Endpoint } from '../../../common/network/policy-rules.ts';

/** A connection that a pod needs for its secrets. */
export interface NeededConnection extends Connection {
  /** Labels that the pods at each end keep when they are replaced. Undefined: all pods of that namespace. */
  readonly fromLabels?: StringMap | undefined;
  readonly toLabels?: StringMap | undefined;
  readonly isDns?: boolean;
}

/** Leaves room for the suffix in a name of 253 characters. */
const MAX_PREFIX_LENGTH = 170;

/**
 * A policy isolates every pod that it selects. So the new one takes the namespace, the selector and the
 * direction of `isolating`, whose pods are isolated already, and can only add to what is allowed.
 */
export function allowingPolicy(
  isolating: NetworkPolicy,
  direction: Direction,
  connection: NeededConnection,
): NetworkPolicy {
  const { name, namespace = '' } = isolating.metadata ?? {};
  const { from, to, fromLabels, toLabels, port, protocol, isDns } = connection;
  const [key, other, labels] =
    direction === 'Ingress' ? ['from', from, fromLabels] : ['to', to, toLabels];
  // A cache on the node may answer instead of the DNS pods. It listens on port 53, and no selector matches it.
  const isToDns = isDns && direction === 'Egress';
  const peer = isToDns ? undefined : peerFor(other, labels);
  const ports = isDns
    ? [...new Set([53, port])].flatMap((one) => [
        { port: one, protocol: 'UDP' },
        { port: one, protocol: 'TCP' },
      ])
    : [{ port, protocol }];
  // The name tells the policies for different connections apart, so that applying one doesn't replace another.
  const prefix = (text(name) ?? '').slice(0, MAX_PREFIX_LENGTH).replace(/[-.]+$/, '');
  const where = peer && (other.pod?.namespace ?? other.ip?.toLowerCase().replace(/[.:]/g, '-'));
  return {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'NetworkPolicy',
    metadata: { name: `${prefix}-${key}-${where ?? 'any'}-${port}`, namespace },
    spec: {
      podSelector: isolating.spec?.podSelector ?? {},
      policyTypes: [direction],
      [direction.toLowerCase()]: [{ ...(peer && { [key]: [peer] }), ports }],
    },
  };
}

/** Undefined if no peer matches reliably, so that the rule can name only the port. */
function peerFor(
  { ip, pod }: Endpoint,
  matchLabels: StringMap | undefined,
): NetworkPolicyPeer | undefined {
  if (pod === undefined) {
    return ip === undefined ? undefined : { ipBlock: { cidr: `${ip}/${isIPv4(ip) ? 32 : 128}` } };
  }
  if (pod.hostNetwork) return undefined;
  return {
    namespaceSelector: { matchLabels: { [NAMESPACE_LABEL]: pod.namespace } },
    podSelector: matchLabels === undefined ? {} : { matchLabels },
  };
}
