/**
 * The pods of the cluster's writer. They have neither our container nor our annotations, and run in the controllers'
 * namespace, which `watchNamespace` and `podSelector` need not cover. So they have a watch of their own, and only the
 * leader's polls hear of them: nothing pushes to them, heals them or rolls them out.
 */
import { unfitPodIp } from '../../shared/base/ip.ts';
import { findByName } from '../../shared/kube/init-facts.ts';
import { decodePod, hasEnded } from '../../shared/kube/pod-facts.ts';
import type { Pod } from '../../shared/wire/kubernetes.ts';
import { CLUSTER_WRITER, CLUSTER_WRITER_PORT } from '../../shared/wire/vault-secret.ts';
import type { EligibilityOptions } from '../delivery/eligibility.ts';
import { deploymentOf, NAME_LABEL, type PodWithSidecar } from './running-pod.ts';
import type { WatchedPod } from './watched-pod.ts';

export const CLUSTER_WRITER_SELECTOR: string = `${NAME_LABEL}=${CLUSTER_WRITER}`;

/** The leader polls the pod's container like the sidecar of any other writer. */
export function decodeClusterWriter(
  json: Pod,
  { allowLoopback }: Pick<EligibilityOptions, 'allowLoopback'>,
): WatchedPod | undefined {
  const facts = decodePod(json);
  const writer = facts && deploymentOf(facts, json.metadata);
  if (!writer || facts.deleting || hasEnded(facts)) return facts;
  const { uid, namespace, name, serviceAccount } = facts;
  const [ip] = facts.ips;
  const container = findByName('writer', json.status?.containerStatuses);
  const listens = container?.state?.running && ip && unfitPodIp(ip, allowLoopback) === undefined;
  const running: PodWithSidecar = {
    kind: 'sidecar',
    uid,
    namespace,
    name,
    role: '',
    target: listens ? { ip, port: CLUSTER_WRITER_PORT } : undefined,
    isReady: container?.ready === true,
    restartCount: container?.restartCount ?? 0,
    appStartedAt: Infinity,
    writer,
    serviceAccount,
    isClusterWriter: true,
  };
  return { ...facts, running };
}
