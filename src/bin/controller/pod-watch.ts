import { eligibilityOptions } from '../../controller/delivery/eligibility.ts';
import { checkWatch } from '../../controller/election/fitness/watch-check.ts';
import {
  CLUSTER_WRITER_SELECTOR,
  decodeClusterWriter,
} from '../../controller/pods/cluster-writer.ts';
import { decodeWatchedPod } from '../../controller/pods/watched-pod.ts';
import { formatDuration } from '../../shared/base/duration.ts';
import {
  createPodsApi,
  followPods,
  isExpiredVersion,
  type PodWatchReport,
  podScope,
} from '../../shared/kube/follow-pods.ts';
import type { PodEvent } from '../../shared/kube/pod-facts.ts';
import { podVersions } from '../../shared/kube/pod-versions.ts';
import { Readiness } from '../../shared/telemetry/health.ts';
import type { Pod } from '../../shared/wire/kubernetes.ts';
import type { ControllerContext } from './context.ts';

/** Ready when all pods have been listed and are being watched. */
export function podReadiness(): Readiness<'list' | 'watch'> {
  return new Readiness('not all pods have been listed yet');
}

type PodReadiness = ReturnType<typeof podReadiness>;

/** Lists and watches the pods that the settings select, and makes up for a watch that is behind. */
export function watchPods(
  context: ControllerContext,
  readiness: PodReadiness,
  sink: (event: PodEvent) => void,
): Disposable {
  const { settings, kube, clock, random, logger, progress } = context;
  const { watch, podSelector } = settings.kubernetes;
  const options = eligibilityOptions(settings, context.variables);
  const decode = (json: Pod) => decodeWatchedPod(json, options, settings);
  const pods = createPodsApi(kube, podScope(watch), podSelector, decode);
  const onUnreadable = (pod: string, error: TypeError) =>
    logger.error(
      { pod, error },
      'cannot read this pod, so it is not served: please report this bug',
    );
  const follower = followPods({
    pods: { ...pods, onUnreadable },
    clock,
    random,
    sink,
    onPosition: (version, isChange) => progress.advanced(version, isChange),
    report(report) {
      progress.take(report);
      reportPodWatch(context, readiness, report);
    },
  });
  const running = new DisposableStack();
  running.use(follower);
  running.use(
    checkWatch({
      pods: podVersions(kube, podScope(watch), podSelector),
      clock,
      random,
      progress,
      reconnect({ detail }) {
        logger.warn({}, `this controller reconnects to the API server, because ${detail}`);
        follower.reconnect();
      },
      catchUp: follower.catchUp,
      onCatchUpFailed: (error) =>
        logger.warn(
          { error },
          `new pods have to wait, because the watch is behind and listing them failed: ${error.detail}`,
        ),
    }),
  );
  return running;
}

/** Lists and watches the pods of the cluster's writer. A failure doesn't make the controller unready, because pods still start. */
export function watchClusterWriter(
  { settings, variables, kube, clock, random, logger }: ControllerContext,
  sink: (event: PodEvent) => void,
): Disposable {
  const options = eligibilityOptions(settings, variables);
  const scope = podScope({ kind: 'one', name: settings.kubernetes.serviceNamespace });
  const decode = (json: Pod) => decodeClusterWriter(json, options);
  return followPods({
    pods: createPodsApi(kube, scope, CLUSTER_WRITER_SELECTOR, decode),
    clock,
    random,
    sink,
    report(report) {
      if (report.kind !== 'failing') return;
      const { verb, error, retryInMs } = report;
      logger.warn(
        { error, retryInMs },
        `cannot ${verb} the pods of the cluster's writer, so a changed Secret may start no rollout: ${error.detail}`,
      );
    },
  });
}

/** Shows the state of the watch in the log, in the metrics and at `/readyz`. */
export function reportPodWatch(
  { logger, metrics }: Pick<ControllerContext, 'logger' | 'metrics'>,
  readiness: PodReadiness,
  report: PodWatchReport,
): void {
  switch (report.kind) {
    case 'failing': {
      const { verb, error, retryInMs } = report;
      readiness.trouble(verb, error);
      return logger.error({ error, retryInMs }, `cannot ${verb} pods: ${error.detail}`);
    }
    case 'recovered':
      readiness.trouble(report.verb, undefined);
      return logger.info({}, `can ${report.verb} pods again`);
    case 'watch-ended': {
      const { error } = report;
      const failure = error && (isExpiredVersion(error) ? 'expired' : 'error');
      metrics.cluster.watchRestarts.inc({ cause: failure ?? 'timeout' });
      return logger.debug({ error }, 'the watch ended: resuming it');
    }
    case 'relisting':
      // It stays ready: while pods are listed again, the known ones stay valid.
      return logger.info({ error: report.error }, 'the watch cannot be resumed: listing all pods');
    case 'synced': {
      const { pods, ms } = report;
      readiness.seen();
      return logger.info({ pods, ms }, `listed ${pods} pods in ${formatDuration(ms)}; watching`);
    }
  }
}
