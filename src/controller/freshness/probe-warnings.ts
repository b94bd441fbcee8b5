/**
 * When a sidecar's problems with its secrets change, it answers its readiness probe in a way that makes the kubelet
 * record a ProbeWarning Event. The leading controller watches these Events to learn which sidecars to poll first.
 */

import type { Timing } from '../../shared/base/clock.ts';
import type { Logger } from '../../shared/base/logger.ts';
import { asKubeError } from '../../shared/kube/api/kube-error.ts';
import { listEach } from '../../shared/kube/collections.ts';
import type { PodScope } from '../../shared/kube/follow-pods.ts';
import {
  type Collection,
  listPage,
  type WatchEvent,
  watchOnce,
} from '../../shared/kube/list-watch.ts';
import { Retries, type RetryPolicy, type RetryReport } from '../../shared/kube/retries.ts';
import type { KubeEvent } from '../../shared/wire/kubernetes.ts';
import { PROBE_WARNING_PREFIX } from '../../shared/wire/secret-problem.ts';

export interface ProbeWarningDeps extends Timing {
  readonly kube: Collection<string>['client'];
  readonly scope: Pick<PodScope, 'path'>;
  readonly logger: Logger;
}

const RBAC_RULE = '{apiGroups: [""], resources: [events], verbs: [list, watch]}';
const RETRY: RetryPolicy = {
  backoff: { baseMs: 1_000, capMs: 30_000 },
  slowBackoff: { baseMs: 10_000, capMs: 300_000 },
};
/** A watch that ends sooner than this counts as failed. */
const SHORT_WATCH_MS = 5_000;

/**
 * Calls `onWarning` with the pod's UID for each existing and each new Event of our sidecars, until the signal aborts.
 *
 * The API server has no cache for Events, so a list with a selector reads them all from etcd, and a watch has no
 * bookmarks to resume from. That is why the Events are listed only once, and each watch starts at the current version.
 * An Event between two watches is missed, but the sidecar repeats its warning.
 * @throws the abort reason if the signal is aborted
 */
export async function followProbeWarnings(
  deps: ProbeWarningDeps,
  onWarning: (uid: string) => void,
  signal: AbortSignal,
): Promise<never> {
  const { clock, random, logger } = deps;
  const warnings = probeWarningEvents(deps);
  const retries = new Retries(RETRY, deps, (report) => logRetry(logger, report));
  const onEvent = ({ type, object: uid }: WatchEvent<string>) => {
    if (type !== 'DELETED' && uid !== undefined) onWarning(uid);
  };
  let isListed = false;
  for (;;) {
    try {
      // Listing one Event without a selector is a cheap way to get the current resource version.
      const allEvents = { ...warnings, selectors: {} };
      const { version } = await listPage(allEvents, { limit: '1' }, () => {}, signal);
      if (!isListed) await listEach(warnings, {}, onWarning, signal);
      isListed = true;
      let wasStable = false;
      // `watchOnce` calls this when the watch has stayed open for SHORT_WATCH_MS.
      const onProven = () => {
        wasStable = true;
        retries.succeeded();
      };
      const watch = { clock, random, version, provenAfterMs: SHORT_WATCH_MS, onProven, onEvent };
      const { error } = await watchOnce(warnings, watch, signal);
      if (!wasStable) await retries.pauseAfter(error, signal);
    } catch (error) {
      await retries.pauseAfter(asKubeError(error), signal);
    }
  }
}

function probeWarningEvents({ kube, scope }: ProbeWarningDeps): Collection<string> {
  return {
    client: kube,
    name: 'events',
    path: scope.path.replace(/pods$/, 'events'),
    selectors: { fieldSelector: 'reason=ProbeWarning' },
    decode: ({ message, involvedObject }: KubeEvent) =>
      message?.includes(PROBE_WARNING_PREFIX) ? involvedObject.uid : undefined,
    rbacRule: RBAC_RULE,
    listDeadlineMs: 60_000,
  };
}

function logRetry(logger: Logger, report: RetryReport): void {
  if (report.kind === 'recovered') return logger.info({}, 'can watch Events again');
  const { error, retryInMs } = report;
  // Other errors are logged only at debug level, because the pod watch already reports API server outages.
  if (error.kind !== 'forbidden') return logger.debug({ error, retryInMs }, 'cannot watch Events');
  logger.warn(
    { error, retryInMs, remedy: `grant the controller's service account the rule ${RBAC_RULE}` },
    'the controller has no permission to watch Events, so among more than 600 sidecars it can take over a minute to notice that a secret is not current',
  );
}
