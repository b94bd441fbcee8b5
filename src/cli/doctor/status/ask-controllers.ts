/** Gets the status that `kubernetes-vault status` would show, over the pod network instead of port-forwards. */
import { readEncryptedStatus } from '../../../controller/status/encrypted-status.ts';
import { isOfLeader, type Status } from '../../../controller/status/status.ts';
import { advise, runnable } from '../../../shared/base/advice.ts';
import { pause } from '../../../shared/base/clock.ts';
import { messageOf } from '../../../shared/base/errors.ts';
import { hostPort, parseHostPort } from '../../../shared/base/ip.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import type { KubeClient } from '../../../shared/kube/api/kube-client.ts';
import { isKubeError } from '../../../shared/kube/api/kube-error.ts';
import { LEASE_ANNOTATION, podOfHolder } from '../../../shared/kube/leader-lease.ts';
import { listPeers } from '../../../shared/kube/peers.ts';
import { clusterStatus, type StatusSource } from '../../common/controllers/cluster-status.ts';
import { type Election, getLease } from '../cluster/election.ts';
import type { DoctorDeps } from '../deps.ts';
import { about, type Finding } from '../finding.ts';

/** Without a status, `gaps` says why. */
export interface Answer {
  readonly status?: Status;
  /** What the doctor could not learn. */
  readonly gaps: readonly Finding[];
}

type AskDeps = Pick<DoctorDeps, 'settings' | 'clock' | 'inPod'>;

const it = about('status');
/** How long the doctor waits for a change of leader to finish, and for the new leader to check the running pods. */
const SETTLE_MS = 5_000;
const RETRY_MS = 500;

export async function askControllers(
  deps: AskDeps,
  client: KubeClient,
  { isLeaderless }: Pick<Election, 'isLeaderless'>,
  filter = '',
): Promise<Answer> {
  const { settings, clock, inPod } = deps;
  const read = clusterStatus(() => findControllers(deps, client), clock);
  const endsAt = clock.now() + SETTLE_MS;
  let answer = await read(filter).catch(messageOf);
  // If no controller responds and none renews the Lease, there is nothing to wait for.
  const isHopeless = isLeaderless && typeof answer === 'string';
  while (!isHopeless && !isSettled(answer) && clock.now() < endsAt) {
    await pause(clock, RETRY_MS);
    answer = await read(filter).catch(messageOf);
  }
  if (typeof answer !== 'string') return { status: answer, gaps: gapsOf(answer) };
  if (isHopeless)
    return { gaps: [it.skipped('without a leader, nothing follows the running pods')] };
  const reason = `cannot ask the leader, so problems of running pods, writers and rollouts may be missing here: ${sanitize(answer.replace(/\n +/g, '; '))}`;
  const remedy = inPod
    ? advise`unless an upgrade is in progress, allow connections from this pod to the controllers' port ${settings.health.port}. To see those problems, run: ${runnable('kubernetes-vault status')}`
    : advise`run the doctor in the cluster, by leaving out the configuration: ${runnable('kubernetes-vault doctor')}`;
  return { gaps: [it.warning(reason, remedy)] };
}

function isSettled(answer: Status | string): boolean {
  return typeof answer !== 'string' && isOfLeader(answer) && answer.expiring.checked !== null;
}

function gapsOf(status: Status): Finding[] {
  const { leader, expiring, writers } = status;
  // The status itself reports that there is no leader.
  if (leader === null) return [];
  if (!isSettled(status)) {
    const reason = `the leader ${leader.pod} ${isOfLeader(status) ? 'has not checked all running pods yet' : 'has not responded'}, so problems may be missing here`;
    return [it.warning(reason, advise`run this again, or ${runnable('kubernetes-vault status')}`)];
  }
  return [expiring.gap, writers.gap].flatMap((gap) => (gap ? it.skipped(gap) : []));
}

/** @throws Error if the Lease has no key, or can't be read */
async function findControllers(
  { settings, clock }: AskDeps,
  client: KubeClient,
): Promise<StatusSource[]> {
  const { serviceNamespace: namespace, service } = settings.kubernetes;
  const lease = await getLease(client, settings.kubernetes);
  if (isKubeError(lease)) throw lease;
  const { [LEASE_ANNOTATION.statusKey]: key, [LEASE_ANNOTATION.peer]: peer = '' } =
    lease.metadata?.annotations ?? {};
  if (!key) throw new Error('its version does not serve the status to the doctor');
  // A missing permission has its own finding, and the Lease has the leader's address.
  const peers = await listPeers(client, { namespace, service }).catch(() => []);
  const addresses = new Map(peers.map(({ ip, podName = ip }) => [podName, ip]));
  const leaderIp = parseHostPort(peer)?.host;
  if (leaderIp) addresses.set(podOfHolder(lease.spec?.holderIdentity ?? ''), leaderIp);
  return Array.from(addresses, ([name, ip]) => ({
    name,
    read: (filter) =>
      readEncryptedStatus(hostPort(ip, settings.health.port), key, filter, { clock }),
  }));
}
