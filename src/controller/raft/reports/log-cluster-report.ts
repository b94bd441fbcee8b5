import type { Logger } from '../../../shared/base/logger.ts';
import type { ClusterReport } from '../cluster/cluster-io.ts';
import type { ConfChange } from '../consensus/core/raft-io.ts';
import type { ClusterName } from '../consensus/raft-messages.ts';
import type { RaftElectionReport } from '../election/reports.ts';
import { describedBy } from '../election/self-description.ts';
import type { SerfChange, SerfMember } from '../gossip/serf/serf-io.ts';

type Cause = Extract<ClusterReport, { kind: 'bootstrapping' }>['cause'];
type Serving = Extract<ClusterReport, { kind: 'serving' }>['as'];

const BOOTSTRAPPING: Readonly<Record<Cause, string>> = {
  none: 'there is none yet',
  ended: 'all servers of the previous one have left',
  leaderless: 'the previous one has neither a leader nor a Lease',
  'quorum-lost': 'the previous one can no longer elect a leader',
  'data-lost': 'no server has the data of the previous one',
};

/** Why a cluster seems to be lost, of which the leader may know better. */
const LOST: Readonly<Partial<Record<Cause, string>>> = {
  'quorum-lost': 'it has no leader, and cannot elect one',
  'data-lost': 'no server has its data',
};

const SERVING: Readonly<Record<Serving, string>> = {
  founder: 'as its first server',
  returning: 'with its earlier data',
  new: 'as a new server',
};

const CHANGING: Readonly<Record<ConfChange['kind'], string>> = {
  add: 'is being added to the Raft cluster',
  promote: 'is becoming a voter',
  demote: 'is no longer a voter',
  remove: 'is being removed from the Raft cluster',
};

/** Logs the reports of the election by Raft, except for mere numbers. */
export function logClusterReport(logger: Logger, report: RaftElectionReport): void {
  switch (report.kind) {
    case 'shape':
      return;
    case 'leader': {
      const { id } = report;
      const message =
        id === undefined ? 'the Raft cluster has no leader' : `server ${id} leads the Raft cluster`;
      return logger.info({ server: id }, message);
    }
    case 'member':
      return logMember(logger, report.change, report.member);
    case 'handing-on': {
      const why = 'this Raft leader cannot serve pods or cannot write the Lease';
      return logger.warn({ to: report.to }, `${why}: handing over to server ${report.to}`);
    }
    case 'trouble': {
      const { error } = report;
      if (error === undefined) return logger.info({}, 'the Raft server is running again');
      return logger.error({ error }, `the Raft server is not running: ${error.message}`);
    }
    default:
      return logIdentity(logger, report);
  }
}

function logIdentity(logger: Logger, report: ClusterReport): void {
  switch (report.kind) {
    case 'bootstrapping': {
      const { cluster, cause } = report;
      return logger.info(
        { ...cluster, cause },
        `starting Raft cluster ${words(cluster)}: ${BOOTSTRAPPING[cause]}`,
      );
    }
    case 'serving': {
      const { cluster, as } = report;
      return logger.info(
        { ...cluster, as },
        `joining Raft cluster ${words(cluster)} ${SERVING[as]}`,
      );
    }
    case 'dropped':
      return logger.warn(
        { ...report.cluster },
        `deleting the data of Raft cluster ${words(report.cluster)}: the Lease names another cluster`,
      );
    case 'suspecting': {
      const { cluster, cause } = report;
      return logger.warn(
        { ...cluster, cause },
        `Raft cluster ${words(cluster)} seems to be lost: ${LOST[cause]}`,
      );
    }
    case 'refuting':
      return logger.warn(
        { doubter: report.suspectedBy },
        'another controller considers this Raft cluster lost, but this server leads it: check its key and its network',
      );
    case 'repairing':
      return logger.warn(
        { ...report.cluster },
        'the Lease of the Raft cluster was deleted or edited: restoring it',
      );
    case 'changing': {
      const { kind, id } = report.change;
      return logger.info({ server: id, change: kind }, `server ${id} ${CHANGING[kind]}`);
    }
    case 'ending':
      return logger.info({}, 'the last server is leaving: shutting down the Raft cluster');
    case 'failing':
      return logger.error(
        { error: report.error },
        `the Raft cluster's Lease: ${report.error.message}`,
      );
    case 'recovered':
      return logger.info({}, "the Raft cluster's Lease can be read and written again");
  }
}

function words({ id, epoch }: ClusterName): string {
  return `${id} (epoch ${epoch})`;
}

const MEMBERS: Readonly<Record<SerfChange, string>> = {
  joined: 'has joined',
  updated: '',
  left: 'has left',
  failed: 'has stopped responding',
  reaped: 'was removed after a long absence',
};

function logMember(logger: Logger, change: SerfChange, member: SerfMember): void {
  if (change === 'updated') return;
  const pod = describedBy(member)?.pod;
  const fields = { node: member.node, pod, change };
  logger.info(fields, `controller ${pod || member.node} ${MEMBERS[change]}`);
}
