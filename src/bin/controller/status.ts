import type { DeliveryController } from '../../controller/delivery/delivery-controller.ts';
import type { Election } from '../../controller/election/election.ts';
import type { FitnessMonitor } from '../../controller/election/fitness/monitor.ts';
import type { FreshnessMonitor } from '../../controller/freshness/monitor.ts';
import type { RolloutController } from '../../controller/rollouts/rollout-controller.ts';
import { groupPods, type ListedPod, listWaiting } from '../../controller/status/collect/causes.ts';
import {
  certificatesIn,
  ownCredential,
  peerHealth,
} from '../../controller/status/collect/controllers.ts';
import type { History } from '../../controller/status/collect/history.ts';
import { listRevisions } from '../../controller/status/collect/revisions.ts';
import { listRotations } from '../../controller/status/collect/rotations.ts';
import { listRunning } from '../../controller/status/collect/running.ts';
import { listWorkloads } from '../../controller/status/collect/workloads.ts';
import { listWriterStatuses } from '../../controller/status/collect/writers.ts';
import { type ReadStatus, statusServer } from '../../controller/status/server.ts';
import {
  type ControllerStatus,
  type Leadership,
  parseFilter,
  timeText,
} from '../../controller/status/status.ts';
import type { Clock } from '../../shared/base/clock.ts';
import { messageOf } from '../../shared/base/errors.ts';
import type { GetTextOptions } from '../../shared/base/get-text.ts';
import { DEFAULT_STATUS_PORT } from '../../shared/config/schema/configuration.ts';
import { podOfHolder } from '../../shared/kube/leader-lease.ts';
import type { ReadinessCheck } from '../../shared/telemetry/health.ts';
import { serve } from '../../shared/telemetry/http-server.ts';
import type { Metric } from '../../shared/telemetry/metrics/metric-kit.ts';
import { UNFIT_REASONS } from '../../shared/wire/unfit.ts';
import type { ControllerContext } from './context.ts';
import { listedPeers, type Roster } from './election.ts';
import type { ControllerVault } from './vault.ts';

interface StatusDeps extends ControllerContext {
  readonly vault: ControllerVault;
  readonly delivery: DeliveryController;
  readonly freshness: FreshnessMonitor;
  readonly rollouts: RolloutController | undefined;
  readonly election: Election;
  readonly roster: Roster;
  readonly fitness: FitnessMonitor;
  readonly checks: readonly ReadinessCheck[];
  readonly history: History;
}

/** @throws ListenError, unless the port is the default */
export async function serveStatus(deps: StatusDeps): Promise<Disposable> {
  const { settings, logger } = deps;
  const { port } = settings.status;
  const running = new DisposableStack();
  if (port === 0) return running;
  // A request to a silent peer must not delay the controller's exit.
  const { signal } = running.adopt(new AbortController(), (requests) => requests.abort());
  const server = statusServer(statusReader({ ...deps, signal }), (error) =>
    logger.error({ error }, 'could not serve the status page'),
  );
  try {
    running.use(await serve(server, { port, address: '127.0.0.1', portKey: 'status.port' }));
  } catch (error) {
    // An installation that is older than the page may use this port for something else.
    if (port !== DEFAULT_STATUS_PORT) throw error;
    logger.info({}, `running without the status page: ${messageOf(error)}`);
  }
  return running;
}

function statusReader(deps: StatusDeps & GetTextOptions): ReadStatus {
  const { settings, clock, delivery, freshness, rollouts, election, roster, history } = deps;
  const setup = settings.namespaceRoles;
  const healthOf = peerHealth(settings.health.port, deps);
  return async (filterText) => {
    const others = await healthOf(listedPeers(roster).others);
    const filter = parseFilter(filterText);
    const grouped = (all: readonly ListedPod[]) => groupPods(all.filter(({ pod }) => filter(pod)));
    delivery.confirmLead();
    const isLeader = election.leader()?.isUs === true;
    const running = listRunning(freshness.findings(), isLeader, rollouts?.hasCheckedAll());
    const workloads = rollouts && (rollouts.workloads() ?? []);
    return {
      time: timeText(clock.wallClock()),
      source: roster.self.pod,
      leader: leadership(deps),
      controllers: [ownStatus(deps), ...others],
      waiting: grouped(listWaiting(delivery.waitingPods(), clock, setup)),
      expiring: { ...grouped(running.expiring), ...running.survey },
      stale: grouped(running.stale),
      writers: listWriterStatuses(freshness.writers(), filter, isLeader),
      ...(workloads && {
        rollouts: grouped(listWorkloads(workloads)),
        revisions: listRevisions(workloads, filter),
        rotations: listRotations(workloads, filter),
      }),
      deliveries: history.deliveries(filter),
      failures: history.failures(filter),
    };
  };
}

function leadership({ election, roster, clock }: StatusDeps): Leadership | null {
  const leader = election.leader();
  // After a restart, the Lease still names the previous process of this pod.
  if (leader === undefined || (podOfHolder(leader.identity) === roster.self.pod && !leader.isUs)) {
    return null;
  }
  const previous = roster.leaders.findLast((identity) => identity !== leader.identity);
  return {
    pod: podOfHolder(leader.identity),
    since: timeText(clock.wallClock() + leader.since - clock.now()),
    previous: previous === undefined ? null : podOfHolder(previous),
  };
}

function ownStatus(deps: StatusDeps): ControllerStatus {
  const { roster, checks, vault, fitness, metrics, clock } = deps;
  const now = clock.wallClock();
  const { tokenLifetime, certificateNotBefore, certificateNotAfter } = metrics.credentials;
  const msOf = (seconds: Metric) => (seconds.samples()[0]?.[1] ?? Number.NaN) * 1_000;
  const tokenEnd = now + vault.tokenLeftMs();
  const validities = [
    { name: 'Vault token', from: tokenEnd - msOf(tokenLifetime), to: tokenEnd },
    ...certificatesIn(vault.ca(), "Vault's CA"),
    ...certificatesIn(vault.clientCertificate(), 'Client certificate'),
    {
      name: 'Metrics certificate',
      from: msOf(certificateNotBefore),
      to: msOf(certificateNotAfter),
    },
  ];
  return {
    pod: roster.self.pod,
    unreachable: null,
    checks: checks.map((check) => {
      const state = check.state();
      return { name: check.name, problem: state === 'ok' ? null : state.reason };
    }),
    // What this controller does not have, or not yet, has no end.
    credentials: validities.filter(({ to }) => to > 0).map((one) => ownCredential(one, now)),
    ...fitnessStatus(fitness, listedPeers(roster).self?.nodeName, clock),
  };
}

function fitnessStatus(
  { unfitness, steppedAside }: FitnessMonitor,
  node: string | undefined,
  clock: Clock,
): Pick<ControllerStatus, 'unfit' | 'steppedAside'> {
  const unfit = unfitness && {
    reason: unfitness.reason,
    message: `cannot ${UNFIT_REASONS[unfitness.reason].cannot}: ${unfitness.detail}`,
    remedy: UNFIT_REASONS[unfitness.reason].advice(node),
  };
  const aside = steppedAside && {
    time: timeText(clock.wallClock() + steppedAside.at - clock.now()),
    reason: steppedAside.reason,
    message: `could not ${UNFIT_REASONS[steppedAside.reason].cannot}`,
  };
  return { unfit: unfit ?? null, steppedAside: aside ?? null };
}
