/**
 * Compares the watch of pods with consistent reads. While it is behind, this reconnects it, and has the starting pods
 * listed. The other controllers can't reveal a stalled API server or a buffering proxy that they use too, and both still
 * let Leases be renewed.
 */

import { inBackground } from '../../../shared/base/background.ts';
import { type Backoff, backoffDelay } from '../../../shared/base/backoff.ts';
import { pause, type Timing } from '../../../shared/base/clock.ts';
import { asKubeError, isKubeError, type KubeError } from '../../../shared/kube/api/kube-error.ts';
import type { PodWatch } from '../../../shared/kube/follow-pods.ts';
import { type Collection, listPage } from '../../../shared/kube/list-watch.ts';
import { newestVersion, type PodVersion } from '../../../shared/kube/pod-versions.ts';
import type { Unfitness } from '../election.ts';
import type { WatchProgress } from './watch-progress.ts';

interface WatchCheckDeps extends Timing {
  /** The same pods as in the watch. */
  readonly pods: Collection<PodVersion>;
  readonly progress: WatchProgress;
  readonly reconnect: (why: Unfitness) => void;
  readonly catchUp: PodWatch['catchUp'];
  readonly onCatchUpFailed: (error: KubeError) => void;
}

const INTERVAL_MS = 20_000;
/** The interval while something is wrong. */
const RETRY_MS = 5_000;
/** A server that is only slow needs time to accept the new watch. */
const RECONNECT: Backoff = { baseMs: 10_000, capMs: 60_000 };
/** These pods are the ones that may be waiting for a controller. A sample of them is enough, and bounds the cost. */
const STARTING = { fieldSelector: 'status.phase=Pending,spec.nodeName!=', limit: '100' };
/** The pause after a slow list is this many times as long as the list, which spares a busy server or controller. */
const PAUSE_PER_LIST_TIME = 4;
/** Deliveries go on during the pause, and wait only 30 s for a pod's status before they push again. */
const MAX_LIST_PAUSE_MS = 20_000;

export function checkWatch(deps: WatchCheckDeps): Disposable {
  return inBackground((signal) =>
    Promise.all([
      keepComparing(deps, signal),
      reconnectWhileBehind(deps, signal),
      listWhileBehind(deps, signal),
    ]),
  );
}

async function keepComparing(deps: WatchCheckDeps, signal: AbortSignal): Promise<never> {
  const { clock, pods, progress } = deps;
  let earlier = '0';
  let hasFailed = false;
  for (;;) {
    await pause(clock, hasFailed || progress.unfitness() ? RETRY_MS : INTERVAL_MS, signal);
    const sentAt = clock.now();
    const page = await listPage(pods, { limit: '1' }, () => {}, signal).catch(asKubeError);
    hasFailed = isKubeError(page);
    if (isKubeError(page)) {
      progress.readFailed(sentAt, page);
      continue;
    }
    progress.readSucceeded(sentAt, page.version);
    // A list has the version of all of etcd, which a watch reaches only with its next event. So only a pod's own version
    // proves a lag. Finding one makes the server scan all pods, which a busy cluster is spared.
    progress.expect(progress.hasReached(earlier) ? earlier : await newestStartingPod(deps, signal));
    earlier = page.version;
  }
}

/** A failure proves nothing: before Kubernetes 1.31, etcd does the scan, which can take too long in a healthy cluster. */
async function newestStartingPod({ pods }: WatchCheckDeps, signal: AbortSignal): Promise<string> {
  const found: PodVersion[] = [];
  await listPage(pods, STARTING, (pod) => found.push(pod), signal).catch(asKubeError);
  return newestVersion(found);
}

async function reconnectWhileBehind(deps: WatchCheckDeps, signal: AbortSignal): Promise<never> {
  const { clock, random, progress, reconnect } = deps;
  let attempts = 0;
  for (;;) {
    const unfitness = progress.unfitness();
    attempts = unfitness ? attempts + 1 : 0;
    if (unfitness) reconnect(unfitness);
    await pause(clock, unfitness ? backoffDelay(RECONNECT, attempts, random()) : 1_000, signal);
  }
}

/** A standby lists too, so that it never takes over with pods whose IPs have long been reused. */
async function listWhileBehind(deps: WatchCheckDeps, signal: AbortSignal): Promise<never> {
  const { clock, progress, catchUp, onCatchUpFailed } = deps;
  for (;;) {
    while (!progress.needsLists()) await pause(clock, 1_000, signal);
    const listMs = await catchUp().catch(asKubeError);
    if (isKubeError(listMs)) onCatchUpFailed(listMs);
    const pauseMs = isKubeError(listMs) ? 2 * RETRY_MS : PAUSE_PER_LIST_TIME * listMs;
    await pause(clock, Math.min(Math.max(RETRY_MS, pauseMs), MAX_LIST_PAUSE_MS), signal);
  }
}
