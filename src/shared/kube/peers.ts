import { isIP, isIPv4 } from 'node:net';
import { inBackground } from '../base/background.ts';
import { pause, type Timing } from '../base/clock.ts';
import type { Logger } from '../base/logger.ts';
import type { Endpoint, EndpointSlice, Endpoints } from '../wire/kubernetes.ts';
import type { KubeClient } from './api/kube-client.ts';
import { asKubeError, isKubeError, withRbacHint } from './api/kube-error.ts';
import { followObjects, listAll } from './collections.ts';
import type { Collection } from './list-watch.ts';
import { Retries, type RetryPolicy, type RetryReport } from './retries.ts';

/** A controller behind the headless Service. */
export interface Peer {
  readonly ip: string;
  readonly podName: string | undefined;
  readonly podUid?: string | undefined;
  readonly nodeName?: string | undefined;
  /** Its pod is known not to be ready, as while it starts or after its node has died. */
  readonly isUnready?: boolean;
}

/**
 * The preferred source first. Polling is for installations with the RBAC rules of the original
 * kubernetes-vault, which allow nothing else.
 */
const SOURCES = ['endpointslices', 'endpoints', 'endpoints by get'] as const;
type Source = (typeof SOURCES)[number];

/** The controllers' own headless Service. */
interface PeerPlace {
  readonly namespace: string;
  readonly service: string;
}

const DEADLINE_MS = 10_000;
const GET_EVERY_MS = 10_000;
/** Long, because someone has to change the permissions first. */
const ALL_CLOSED_PAUSE_MS = 30_000;
const RETRY: RetryPolicy = {
  backoff: { baseMs: 500, capMs: 30_000 },
  longestMs: 30_000,
  givesUpOn: ({ kind }) => kind === 'forbidden' || kind === 'notFound',
};

/** Reports the controllers behind the Service, ready or not, at once and after each change. */
export function followPeers(
  client: KubeClient,
  place: PeerPlace,
  timing: Timing,
  onPeers: (peers: readonly Peer[]) => void,
  logger: Logger,
): Disposable {
  /** Sources that are forbidden or missing in this cluster. Each is logged once, until one works. */
  const reported = new Set<Source>();
  const onChange = (peers: readonly Peer[][]) => {
    reported.clear();
    onPeers(distinctPeers(peers.flat()));
  };
  const followUntilClosed = async (source: Source, signal: AbortSignal): Promise<never> => {
    const retries = new Retries(RETRY, timing, (one) => logRetry(logger, source, one));
    if (source !== 'endpoints by get') {
      const collection = (source === 'endpoints' ? endpoints : endpointSlices)(client, place);
      return followObjects({ ...timing, collection, retries, onChange }, signal);
    }
    for (;;) {
      try {
        onChange([await getEndpoints(client, place, signal)]);
        retries.succeeded();
        await pause(timing.clock, GET_EVERY_MS, signal);
      } catch (error) {
        await retries.pauseAfter(asKubeError(error), signal);
      }
    }
  };
  return inBackground(async (signal) => {
    for (;;) {
      for (const [index, source] of SOURCES.entries()) {
        const error = await followUntilClosed(source, signal).catch(asKubeError);
        if (reported.has(source)) continue;
        reported.add(source);
        const next = SOURCES[index + 1];
        if (next) logger.info({ error }, `${NOT_FOUND} via ${source}; trying ${next}`);
        else logger.warn({ error }, `${NOT_FOUND}: ${error.message}`);
      }
      await pause(timing.clock, ALL_CLOSED_PAUSE_MS, signal);
    }
  });
}

/**
 * The controllers behind the Service, for those who look only once.
 * @throws KubeError
 */
export async function listPeers(client: KubeClient, place: PeerPlace): Promise<Peer[]> {
  return distinctPeers((await listAll(endpointSlices(client, place))).flat());
}

const NOT_FOUND = 'cannot find other controllers';

function logRetry(logger: Logger, source: Source, report: RetryReport): void {
  if (report.kind === 'recovered')
    logger.info({}, `can find other controllers via ${source} again`);
  else logger.warn({ error: report.error }, `${NOT_FOUND} via ${source}: ${report.error.message}`);
}

function endpointSlices(client: KubeClient, { namespace, service }: PeerPlace): Collection<Peer[]> {
  return {
    client,
    name: 'endpointslices',
    path: `/apis/discovery.k8s.io/v1/namespaces/${encodeURIComponent(namespace)}/endpointslices`,
    selectors: { labelSelector: `kubernetes.io/service-name=${service}` },
    decode: peersOfSlice,
    rbacRule: `a Role in namespace ${namespace} with {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch]}`,
    listDeadlineMs: DEADLINE_MS,
  };
}

function endpoints(client: KubeClient, { namespace, service }: PeerPlace): Collection<Peer[]> {
  return {
    client,
    name: 'endpoints',
    path: `/api/v1/namespaces/${encodeURIComponent(namespace)}/endpoints`,
    selectors: { fieldSelector: `metadata.name=${service}` },
    decode: peersOfEndpoints,
    rbacRule: `a Role in namespace ${namespace} with {apiGroups: [""], resources: [endpoints], verbs: [get, list, watch]}`,
    listDeadlineMs: DEADLINE_MS,
  };
}

async function getEndpoints(
  client: KubeClient,
  place: PeerPlace,
  signal: AbortSignal,
): Promise<Peer[]> {
  const all = endpoints(client, place);
  const name = 'get endpoints';
  const path = `${all.path}/${encodeURIComponent(place.service)}`;
  try {
    return peersOfEndpoints(await client.json({ name, path, signal }));
  } catch (error) {
    if (isKubeError(error) && error.kind === 'notFound') return [];
    throw withRbacHint(error, name, all.rbacRule);
  }
}

/** Includes peers that are not ready. */
function peersOfSlice({ endpoints }: EndpointSlice): Peer[] {
  return (endpoints ?? []).flatMap((one) => (one.addresses ?? []).flatMap((ip) => peer(ip, one)));
}

/** Includes peers that are not ready. */
function peersOfEndpoints({ subsets }: Endpoints): Peer[] {
  return (subsets ?? [])
    .flatMap((subset) => [...(subset.addresses ?? []), ...(subset.notReadyAddresses ?? [])])
    .flatMap((address) => peer(address.ip, address));
}

/** Skips host names, which a slice may contain. */
function peer(ip: string, { targetRef, nodeName, conditions }: Partial<Endpoint>): Peer[] {
  if (isIP(ip) === 0) return [];
  const pod = targetRef?.kind === 'Pod' ? targetRef : {};
  // `ready` is always true, because the Service publishes addresses that are not ready.
  const isUnready = conditions?.serving === false;
  return [{ ip, podName: pod.name, podUid: pod.uid, nodeName: nodeName || undefined, isUnready }];
}

/**
 * Removes duplicates and sorts. A dual-stack pod is in two slices, and an address that moved to
 * another pod may be listed twice for a moment.
 */
function distinctPeers(peers: readonly Peer[]): Peer[] {
  const seen = new Set<string>();
  return peers.toSorted(inOrder).filter(({ ip, podName }) => {
    const keys = podName === undefined ? [ip] : [ip, `pod ${podName}`];
    const isNew = !keys.some((key) => seen.has(key));
    for (const key of keys) seen.add(key);
    return isNew;
  });
}

function inOrder(a: Peer, b: Peer): number {
  const families = Number(isIPv4(b.ip)) - Number(isIPv4(a.ip));
  if (families !== 0) return families;
  return a.ip < b.ip ? -1 : Number(a.ip > b.ip);
}
