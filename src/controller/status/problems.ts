/** Everything that a status reports as wrong. The page, the terminal and the doctor all go by this list. */

import { Advice, type Remedy } from '../../shared/base/advice.ts';
import { type Problem, SEVERITY_RANK } from '../../shared/wire/problems/problem.ts';
import { counted, timeLeft } from './describe.ts';
import { type ControllerStatus, isOfLeader, type PodGroup, type Status } from './status.ts';

/** One kind of trouble, such as "5 pods are stuck". */
export interface StatusProblem extends Omit<Problem, 'subject' | 'since' | 'topic'> {
  /** The causes that it sums up, if it is about pods or workloads. `remedy` is that of the first. */
  readonly groups?: readonly PodGroup[];
}

const READ_LOG = "read that controller's log";

/**
 * Lists the most serious first. Within one severity, a cause comes before its effects.
 * @param pod what the messages call a pod
 */
export function listProblems(status: Status, pod = 'pod'): StatusProblem[] {
  const outage = vaultOutage(status);
  const leader = status.controllers.filter((one) => one.pod === status.leader?.pod);
  const standbys = status.controllers.filter((one) => !leader.includes(one));
  const ofController = (one: ControllerStatus) =>
    controllerProblems(outage ? apartFromVault(one) : one, status);
  return [
    ...(outage ? [outage] : []),
    ...leaderProblems(status),
    ...leader.flatMap(ofController),
    ...podProblems(status, pod),
    ...writerProblems(status),
    ...workloadProblems(status),
    ...overdueChecks(status),
    ...standbys.flatMap(ofController),
  ].sort((a, b) => SEVERITY_RANK[a.severity] - SEVERITY_RANK[b.severity]);
}

/** Goes by the leader. A status from a standby doesn't have the leader's view, and goes by that standby. */
export function vaultOutage(status: Status): StatusProblem | undefined {
  const { source, controllers } = status;
  const unfit = controllers.find(({ pod }) => pod === source)?.unfit;
  if (unfit?.reason !== 'vault') return undefined;
  const isShared = controllers.filter((one) => one.unfit?.reason === 'vault').length > 1;
  const who = isShared ? 'controllers' : isOfLeader(status) ? 'leader' : `standby ${source}`;
  return ofPlatform('vault-outage', 'problem', `the ${who} ${unfit.message}`, unfit.remedy);
}

function leaderProblems({ leader, source, controllers }: Status): StatusProblem[] {
  if (leader === null) {
    const message = 'there is no leader, so new pods get no credentials';
    const remedy = "if this lasts, read the controllers' logs";
    return [ofPlatform('no-leader', 'problem', message, remedy)];
  }
  if (leader.pod === source) return [];
  if (controllers.some(({ pod, unreachable }) => pod === leader.pod && unreachable !== null)) {
    const message = `cannot reach the leader, ${leader.pod}, which alone knows whether pods are waiting`;
    const remedy = 'check that its pod is running, or wait until a standby has taken over';
    return [ofPlatform('leader-unreachable', 'warning', message, remedy)];
  }
  const message = `this controller, ${source}, is a standby. Only the leader, ${leader.pod}, knows which pods are waiting`;
  const remedy = `forward the port of the pod ${leader.pod}, or run kubernetes-vault status --web, which follows the leader`;
  return [ofPlatform('standby', 'notice', message, remedy)];
}

/** The outage stands for what each controller says about Vault. */
function apartFromVault({ checks, unfit = null, ...rest }: ControllerStatus): ControllerStatus {
  const others = checks.filter(({ name }) => name !== VAULT_CHECK);
  return { ...rest, checks: others, unfit: unfit?.reason === 'vault' ? null : unfit };
}

/** Lists the most serious first. */
export function controllerProblems(
  { pod, unreachable, checks, unfit, memory = [], credentials }: ControllerStatus,
  { leader, time }: Status,
): StatusProblem[] {
  const isLeader = pod === leader?.pod;
  const who = isLeader ? 'the leader' : `the standby ${pod}`;
  // No app depends on a standby.
  const severity = isLeader ? 'problem' : 'warning';
  const found: StatusProblem[] = [];
  const add = (...problem: Parameters<typeof ofPlatform>) => found.push(ofPlatform(...problem));
  if (unreachable !== null && !isLeader)
    add('unreachable', 'warning', `${who} does not answer`, 'check that its pod is running');
  for (const { problem } of checks) {
    if (problem !== null) add('not-ready', severity, `${who} is not ready: ${problem}`, READ_LOG);
  }
  if (unfit) {
    // A firewall between the controllers need not keep them from the pods.
    const isHarmless = unfit.reason === 'nodes';
    add('unfit', isHarmless ? 'warning' : severity, `${who} ${unfit.message}`, unfit.remedy);
  }
  const lowMemory = memory.find(({ warning }) => warning)?.warning;
  if (lowMemory) add('low-memory', 'warning', `${who} is low on memory`, lowMemory.remedy);
  for (const { name, expires } of credentials.filter(({ expiresSoon }) => expiresSoon)) {
    const message = `${who} depends on a token or certificate that needs renewal (${name}: ${timeLeft(expires, time)})`;
    add('credential-expires', 'warning', message, `renew or replace it. For details, ${READ_LOG}`);
  }
  return found;
}

/** The name of the health check that passes while a controller has a valid token, even if Vault is sealed. */
export const VAULT_CHECK = 'vault-token';

/** What has happened comes before what soon will. */
function podProblems({ waiting, failed, stale, expiring }: Status, pod: string): StatusProblem[] {
  const have = (count: number) => counted(count, `${pod} has`, `${pod}s have`);
  const lacking = waiting.groups.filter(({ lacksContainer }) => lacksContainer);
  const others = waiting.groups.filter(({ lacksContainer }) => !lacksContainer);
  const stuck = counted(waiting.problems - sizeOf(lacking), `${pod} is`, `${pod}s are`);
  const broken = `${have(stale.problems)} a secret that no longer works`;
  const expired = `${have(expiring.count)} a secret or token that has expired or soon will`;
  return [
    ...summed('stuck', only('problem', others), `${stuck} stuck`),
    ...summed(
      'no-container',
      lacking,
      `${have(sizeOf(lacking))} no init container to fetch secrets`,
    ),
    ...summed('broken', only('problem', stale.groups), broken),
    ...summed(
      'failed',
      failed?.groups ?? [],
      `${have(failed?.count ?? 0)} failed without getting secrets`,
    ),
    ...summed('expiring', expiring.groups, expired),
    ...summed(
      'stale',
      only('warning', stale.groups),
      `some ${pod}s have a secret that is not kept current`,
    ),
  ];
}

function writerProblems({ writers: { missing, deployments } }: Status): StatusProblem[] {
  const writers = counted(missing, 'writer of real Secrets is', 'writers of real Secrets are');
  const kinds = [
    { state: 'missing', severity: 'problem', message: `${writers} missing` },
    { state: 'failing', severity: 'warning', message: 'a writer of real Secrets reports problems' },
  ] as const;
  return kinds.flatMap(({ state, ...words }) => {
    const first = deployments.find((one) => one.state === state)?.problems[0];
    if (first === undefined) return [];
    const remedy = new Advice(first.remedy, first.commands);
    return { reason: `writer-${state}`, owner: first.owner ?? 'app', remedy, ...words };
  });
}

function workloadProblems({ rollouts, revisions }: Status): StatusProblem[] {
  const { problems = 0, groups = [] } = rollouts ?? {};
  const outdated = `${counted(problems, 'workload does', 'workloads do')} not get the new version of a secret`;
  const unsure = 'some workloads may not get the new version of a secret';
  const found = [
    ...summed('outdated', only('problem', groups), outdated),
    ...summed('unfollowed', only('warning', groups), unsure),
  ];
  if (!revisions?.failing) return found;
  const message = `${counted(revisions.failing, 'workload has', 'workloads have')} a failing revision`;
  const remedy = 'see the section Revisions of kubernetes-vault status for what has changed';
  return [
    ...found,
    { reason: 'revision-failed', severity: 'warning', owner: 'app', message, remedy },
  ];
}

function overdueChecks({ oldestChecks }: Status): StatusProblem[] {
  const overdue = oldestChecks.filter(({ isOverdue }) => isOverdue);
  if (overdue[0] === undefined) return [];
  const kinds = overdue.map(({ kind }) => kind).join(', ');
  const message = `the leader is behind with its checks (${kinds}), so it may have missed a problem`;
  return [ofPlatform('checks-overdue', 'warning', message, overdue[0].remedy ?? '')];
}

function ofPlatform(
  reason: string,
  severity: Problem['severity'],
  message: string,
  remedy: Remedy,
): StatusProblem {
  return { reason, severity, owner: 'platform', message, remedy };
}

/** @param groups the most severe first */
function summed(reason: string, groups: readonly PodGroup[], message: string): StatusProblem[] {
  if (groups[0] === undefined) return [];
  const { severity, remedy, commands } = groups[0];
  const owner = only(severity, groups).some((one) => one.owner === 'platform') ? 'platform' : 'app';
  return [{ reason, severity, owner, message, remedy: new Advice(remedy, commands), groups }];
}

function only(severity: Problem['severity'], groups: readonly PodGroup[]): PodGroup[] {
  return groups.filter((group) => group.severity === severity);
}

function sizeOf(groups: readonly PodGroup[]): number {
  return groups.reduce((sum, { count }) => sum + count, 0);
}
