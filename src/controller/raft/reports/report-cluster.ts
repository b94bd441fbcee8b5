import type { Clock } from '../../../shared/base/clock.ts';
import type { Logger } from '../../../shared/base/logger.ts';
import type { Metrics } from '../../../shared/telemetry/metrics/metrics.ts';
import type { RaftNodeReport } from '../consensus/node/running-node.ts';
import type { RaftElectionReport, ShapeReport } from '../election/reports.ts';
import type { Endpoint } from '../gossip/messages.ts';
import type { NodeReport } from '../gossip/node/node-deps.ts';
import { logClusterReport } from './log-cluster-report.ts';

/** Logs and measures the reports of all parts of the election by Raft. */
export interface ClusterReporter {
  election(report: RaftElectionReport): void;
  gossip(report: NodeReport): void;
  raft(report: RaftNodeReport): void;
}

interface ClusterReporterDeps {
  readonly logger: Logger;
  readonly metrics: Pick<Metrics, 'cluster'>;
  readonly clock: Clock;
}

/** Strangers could fill the log with invalid packets, so each kind is logged once in this time. */
const QUIET_MS = 60_000;
/** Signs of a sender that has no key of the cluster, or that replays packets. */
const STRANGE = ['unreadable', 'label', 'replayed'] as const;

export function reportCluster({ logger, metrics, clock }: ClusterReporterDeps): ClusterReporter {
  const throttle = throttleByKind(clock);
  // An alert on an increase needs the counter to exist before the first event.
  for (const reason of STRANGE) metrics.cluster.dropped.inc({ protocol: 'gossip', reason }, 0);
  metrics.cluster.dropped.inc({ protocol: 'raft', reason: 'stranger' }, 0);
  const drop = (protocol: 'gossip' | 'raft', reason: string, error: Error, from?: Endpoint) => {
    metrics.cluster.dropped.inc({ protocol, reason });
    throttle(`${protocol} ${reason}`, () =>
      logger.warn(
        { protocol, reason, from, error },
        `${protocol}: dropped an invalid message: ${error.message}`,
      ),
    );
  };
  return {
    election(report) {
      measureCluster(metrics, report);
      logClusterReport(logger, report);
    },
    gossip(report) {
      if (report.kind === 'dropped') drop('gossip', report.reason, report.error, report.from);
      else if (report.kind === 'conflict') {
        const { node, endpoint } = report;
        throttle('conflict', () =>
          logger.warn({ node, endpoint }, `two controllers have the same gossip name ${node}`),
        );
      } else if (report.kind === 'failed') {
        const { error } = report;
        logger.error({ error }, `gossip: ${error.message}`);
      }
    },
    raft(report) {
      if (report.kind === 'stranger') drop('raft', 'stranger', report.error);
      else if (report.kind === 'malformed') drop('raft', 'malformed', report.error);
      else if (report.kind === 'failed') {
        const { error } = report;
        logger.error({ error }, 'raft: a request could not be answered');
      }
    },
  };
}

/** Calls `log`, unless a line of the same kind was logged within `QUIET_MS`. */
function throttleByKind(clock: Clock): (kind: string, log: () => void) => void {
  const loggedAt = new Map<string, number>();
  return (kind, log) => {
    const now = clock.now();
    if (now < (loggedAt.get(kind) ?? Number.NEGATIVE_INFINITY) + QUIET_MS) return;
    loggedAt.set(kind, now);
    log();
  };
}

/** Updates the metrics from the reports of the election by Raft. */
export function measureCluster(
  { cluster }: Pick<Metrics, 'cluster'>,
  report: RaftElectionReport,
): void {
  switch (report.kind) {
    case 'shape':
      return measureShape(cluster, report);
    case 'member':
      return measureMember(cluster, report);
    case 'trouble':
      // Without a server there is no status that would reset it.
      if (report.error !== undefined) cluster.raftLeading.set(0);
      return;
    default:
      return;
  }
}

function measureShape(
  { epoch, raftTerm, raftNodes, raftVoters, raftLeading }: Metrics['cluster'],
  shape: ShapeReport,
): void {
  epoch.set(shape.epoch);
  raftTerm.set(shape.term);
  raftNodes.set(shape.servers);
  raftVoters.set(shape.voters);
  raftLeading.set(Number(shape.isLeader));
}

function measureMember(
  cluster: Metrics['cluster'],
  { change, member: { node } }: Extract<RaftElectionReport, { kind: 'member' }>,
): void {
  switch (change) {
    case 'joined':
      return cluster.gossipJoined.inc({ node });
    case 'left':
      return cluster.gossipLeft.inc({ node });
    case 'failed':
      return cluster.gossipFailed.inc({ node });
    case 'reaped':
      return cluster.gossipReaped.inc({ node });
    case 'updated':
      return;
  }
}
