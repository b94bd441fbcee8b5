import { access, constants } from 'node:fs/promises';
import { dirname } from 'node:path';
import { type Clock, pause } from '../../../shared/base/clock.ts';
import { formatDuration } from '../../../shared/base/duration.ts';
import { codeOf } from '../../../shared/base/errors.ts';
import { time } from '../../../shared/base/json.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import type { ControllerSettings } from '../../../shared/config/settings.ts';
import type { KubeClient } from '../../../shared/kube/api/kube-client.ts';
import { asKubeError, isKubeError, type KubeError } from '../../../shared/kube/api/kube-error.ts';
import { podOfHolder, unfitReasonOf } from '../../../shared/kube/leader-lease.ts';
import type { Lease } from '../../../shared/wire/kubernetes.ts';
import { UNFIT_REASONS, type UnfitReason } from '../../../shared/wire/unfit.ts';
import { about, type Finding } from '../finding.ts';

/** The Lease has the name of the controllers' Service. */
export type OwnService = Pick<ControllerSettings['kubernetes'], 'serviceNamespace' | 'service'>;

interface HeldLease {
  /** The name of the leader's pod, sanitised. */
  readonly holder: string;
  /** Milliseconds since the Unix epoch, by the leader's clock. Undefined if missing. */
  readonly acquiredAt: number | undefined;
  readonly renewedAt: number | undefined;
  readonly unfit: UnfitReason | undefined;
}

export interface Election {
  readonly finding: Finding;
  /** No controller renews the Lease. False if that is unknown. */
  readonly isLeaderless: boolean;
}

const it = about('kubernetes.election');
/** The leader renews every 1.5 s. The Lease expires after 5 s (docs/adr/0010). */
const EXPIRY_MS = 5_000;
const LOOK_EACH_MS = 1_000;

/**
 * Reads the Lease (coordination.k8s.io/v1). Its timestamps are by the leader's clock. If they look
 * old, the Lease is watched until it would expire, so that a wrong clock is not mistaken for a dead
 * leader.
 */
export async function examineElection(
  client: KubeClient | undefined,
  own: OwnService,
  clock: Clock,
): Promise<Election> {
  if (client === undefined) return unknown('cannot query the API server');
  const first = await readLease(client, own);
  if ('finding' in first) return first;
  if (isFresh(first, clock.wallClock())) return judgeLeader(first, clock.wallClock());
  for (let waited = 0; waited < EXPIRY_MS; waited += LOOK_EACH_MS) {
    await pause(clock, LOOK_EACH_MS);
    const later = await readLease(client, own);
    if ('finding' in later) return later;
    if (later.renewedAt !== first.renewedAt) return judgeLeader(later, clock.wallClock());
  }
  const lease = `the Lease ${own.serviceNamespace}/${own.service}`;
  return noLeader(describeSilent(first, lease, clock.wallClock()));
}

function isFresh({ renewedAt }: HeldLease, now: number): boolean {
  return renewedAt !== undefined && Math.abs(now - renewedAt) <= EXPIRY_MS;
}

export function getLease(client: KubeClient, own: OwnService): Promise<Lease | KubeError> {
  const [namespace, name] = [own.serviceNamespace, own.service].map(encodeURIComponent);
  const path = `/apis/coordination.k8s.io/v1/namespaces/${namespace}/leases/${name}`;
  return client.json<Lease>({ name: 'get the Lease', path }).catch(asKubeError);
}

/** The Lease if it has a holder, and otherwise the result. */
async function readLease(client: KubeClient, own: OwnService): Promise<HeldLease | Election> {
  const { serviceNamespace: namespace, service: name } = own;
  const lease = await getLease(client, own);
  if (isKubeError(lease)) {
    if (lease.kind === 'notFound') return noLeader(`there is no Lease ${namespace}/${name}`);
    return unknown(`the leader is unknown: ${lease.message}`);
  }
  const { holderIdentity: holder, acquireTime, renewTime } = lease.spec ?? {};
  if (!holder) return noLeader(`no controller holds the Lease ${namespace}/${name}`);
  const unfit = unfitReasonOf(holder, lease.metadata?.annotations ?? {});
  return {
    holder: podOfHolder(holder),
    acquiredAt: time(acquireTime),
    renewedAt: time(renewTime),
    unfit,
  };
}

const REMEDY =
  'start the controllers, or check the other findings, and /readyz?verbose and the log of a running controller';

function noLeader(why: string): Election {
  return { finding: it.warning(`there is no leader: ${why}`, REMEDY), isLeaderless: true };
}

function unknown(why: string): Election {
  return { finding: it.skipped(why), isLeaderless: false };
}

function describeSilent({ holder, renewedAt }: HeldLease, lease: string, now: number): string {
  const since = `${holder} holds ${lease}, and has not renewed it for ${formatDuration(EXPIRY_MS)}`;
  if (renewedAt === undefined || renewedAt > now) return since;
  return `${since}; the last renewal was ${formatDuration(now - renewedAt)} ago, by this machine's clock`;
}

function judgeLeader(lease: HeldLease, now: number): Election {
  const unfit = lease.unfit && UNFIT_REASONS[lease.unfit];
  const finding = unfit
    ? it.warning(
        `the leader ${lease.holder} cannot ${unfit.cannot}, and no standby has taken over`,
        unfit.advice(),
      )
    : it.ok(describeLeader(lease, now));
  return { finding, isLeaderless: false };
}

function describeLeader(lease: HeldLease, now: number): string {
  const { holder, acquiredAt, renewedAt } = lease;
  const ago = (at = now) => formatDuration(Math.max(0, now - at));
  if (!isFresh(lease, now)) {
    return `${holder} is the leader, and is renewing its Lease; its clock differs from this machine's`;
  }
  const leads =
    acquiredAt === undefined ? 'is the leader' : `has been the leader for ${ago(acquiredAt)}`;
  return `${holder} ${leads}, and renewed its Lease ${ago(renewedAt)} ago`;
}

/** Without a leader, a waiting pod gets no credential, so the warning becomes a failure. */
export function checkElectionForPod({ finding, isLeaderless }: Election): Finding {
  return isLeaderless ? it.failed(`the pod is waiting because ${finding.reason}`, REMEDY) : finding;
}

const UNWRITABLE: Readonly<Record<string, string>> = {
  EACCES: 'this user cannot write there',
  EROFS: 'the file system is read-only',
  ENOTDIR: 'a part of the path is a file',
};

/** Without this directory Raft cannot start, and this controller never becomes the leader. */
export async function examineRaftDir(raftDir: string, inPod: boolean): Promise<Finding> {
  const it = about('raft.dir');
  if (!inPod) return it.skipped('it can only be checked in the pod');
  for (let path = raftDir; ; path = dirname(path)) {
    try {
      await access(path, constants.W_OK | constants.X_OK);
      return it.ok(`${sanitize(raftDir)} is writable`);
    } catch (error) {
      const code = codeOf(error) || 'unknown';
      // Raft creates what is missing, so the first parent that exists decides.
      if (code === 'ENOENT' && dirname(path) !== path) continue;
      const reason = UNWRITABLE[code] ?? `error ${sanitize(code)}`;
      const remedy = `mount a volume at ${sanitize(raftDir)} that the controller's user can write to`;
      return it.failed(`Raft cannot store its data in ${sanitize(path)}: ${reason}`, remedy);
    }
  }
}
