import type { Clock } from '../../../shared/base/clock.ts';
import { formatDuration } from '../../../shared/base/duration.ts';
import type { Logger } from '../../../shared/base/logger.ts';
import type { Metrics } from '../../../shared/telemetry/metrics/metrics.ts';
import type { LeaseReport, TakeoverCause, TermEnd } from './messages.ts';

interface Outputs {
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly clock: Clock;
}

const BEGAN: Readonly<Record<TakeoverCause, string>> = {
  free: 'no controller held the Lease',
  expired: 'the last holder did not renew the Lease in time',
  probe: 'the previous leader has exited or is not responding',
  resumed: 'it still held the Lease',
  superseded: 'it is the new leader of the Raft cluster',
  unfit: 'the previous leader could not do the work',
};

const ENDED: Readonly<Record<TermEnd, string>> = {
  lapsed: 'it could not renew the Lease in time',
  taken: 'another controller holds the Lease, or someone removed its holder',
  deposed: 'it is no longer the leader of the Raft cluster',
  'handed-over': 'it is stopping',
};

/** A write has at most 1250 ms. */
const SLOW_WRITE_MS = 750;

/** Shows the election in the log and in the metrics. */
export function reportLease(outputs: Outputs, report: LeaseReport): void {
  const { logger } = outputs;
  const { election } = outputs.metrics;
  switch (report.kind) {
    case 'holder':
      return reportHolder(outputs, report.holder, report.isUs);
    case 'term-began': {
      const { cause } = report;
      election.terms.inc({ cause });
      election.leading.set(1);
      return logger.info({ cause }, `this controller became the leader: ${BEGAN[cause]}`);
    }
    case 'term-ended': {
      const { end } = report;
      election.termEnds.inc({ end });
      election.leading.set(0);
      const message = `this controller stopped leading: ${ENDED[end]}`;
      return end === 'lapsed' ? logger.warn({ end }, message) : logger.info({ end }, message);
    }
    case 'renewed': {
      const { ms } = report;
      election.renewals.observe(ms / 1_000);
      if (ms < SLOW_WRITE_MS) return;
      return logger.warn({ ms }, `writing the Lease took ${formatDuration(ms)}`);
    }
    case 'failing':
      return logger.error({ error: report.error }, `leader election: ${report.error.message}`);
    case 'recovered':
      return logger.info({}, 'leader election has recovered');
  }
}

function reportHolder(outputs: Outputs, leader: string | undefined, isUs: boolean): void {
  const { logger, metrics, clock } = outputs;
  const { election, cluster } = metrics;
  // Prometheus would miss a term whose series begins at 1.
  for (const cause of Object.keys(BEGAN)) election.terms.inc({ cause }, 0);
  election.leader.reset();
  election.leaderSince.remove();
  if (leader === undefined) return logger.info({}, 'no controller holds the Lease');
  cluster.raftLeaderChanges.inc();
  election.leader.set({ leader }, 1);
  election.leaderSince.set(clock.wallClock() / 1_000);
  if (!isUs) logger.info({ leader }, `the leader is ${leader}`);
}
