import { problemOf } from '../../controller/delivery/classify.ts';
import type { DeliveryController } from '../../controller/delivery/delivery-controller.ts';
import type { VaultContact } from '../../controller/election/fitness/vault-contact.ts';
import type { Leader } from '../../controller/leader.ts';
import type { PodStore } from '../../controller/pods/store.ts';
import { peerHealth } from '../../controller/status/collect/controllers.ts';
import { groupPods, PodGrouper } from '../../controller/status/collect/groups.ts';
import type { History } from '../../controller/status/collect/history.ts';
import { listOldestChecks } from '../../controller/status/collect/oldest-checks.ts';
import { listOtherPods } from '../../controller/status/collect/other-pods.ts';
import {
  leadership,
  type OwnController,
  ownStatus,
} from '../../controller/status/collect/own-controller.ts';
import { listRevisions } from '../../controller/status/collect/revisions.ts';
import { listRunning } from '../../controller/status/collect/running.ts';
import { groupWorkloads, listRotations } from '../../controller/status/collect/workloads.ts';
import { listWriterStatuses } from '../../controller/status/collect/writers.ts';
import { encryptedStatusRoute } from '../../controller/status/encrypted-status.ts';
import { type ReadStatus, statusServer } from '../../controller/status/server.ts';
import { parseFilter, timeText } from '../../controller/status/status.ts';
import { messageOf } from '../../shared/base/errors.ts';
import type { GetTextOptions } from '../../shared/base/get-text.ts';
import { forEachInSlices } from '../../shared/base/time-slices.ts';
import { DEFAULT_STATUS_PORT } from '../../shared/config/ports.ts';
import { startHealthServer } from '../../shared/telemetry/health.ts';
import { serve } from '../../shared/telemetry/http-server.ts';
import type { OldestChecks } from '../../shared/telemetry/metrics/oldest-checks.ts';
import type { Problem } from '../../shared/wire/problems/problem.ts';
import type { ControllerContext } from './context.ts';
import { listedPeers, type Roster } from './election.ts';

interface StatusDeps extends ControllerContext, OwnController {
  readonly vault: OwnController['vault'] & { readonly contact: Pick<VaultContact, 'unfitness'> };
  readonly delivery: DeliveryController;
  readonly pods: PodStore;
  readonly leader: Leader;
  readonly roster: Roster;
  readonly oldestChecks: () => OldestChecks;
  readonly history: History;
}

/**
 * Serves the health checks, and the status for the doctor and for the page.
 * @throws ListenError, unless it is the default port of the page that is in use
 */
export async function serveStatus(deps: StatusDeps): Promise<Disposable> {
  const { settings, logger, checks, roster } = deps;
  const { port } = settings.status;
  using running = new DisposableStack();
  // A request to a silent peer must not delay the controller's exit.
  const { signal } = running.adopt(new AbortController(), (requests) => requests.abort());
  const read = statusReader({ ...deps, signal });
  const health = { port: settings.health.port, portKey: 'health.port' };
  const forDoctor = encryptedStatusRoute(read, () => roster.statusKey);
  running.use(await startHealthServer(health, checks, logger, forDoctor));
  if (port === 0) return running.move();
  const server = statusServer(read, (error) =>
    logger.error({ error }, 'could not serve the status page'),
  );
  try {
    running.use(await serve(server, { port, address: '127.0.0.1', portKey: 'status.port' }));
  } catch (error) {
    // An installation that is older than the page may use this port for something else.
    if (port !== DEFAULT_STATUS_PORT) throw error;
    logger.info({}, `running without the status page: ${messageOf(error)}`);
  }
  return running.move();
}

function statusReader(deps: StatusDeps & GetTextOptions): ReadStatus {
  const { settings, clock, delivery, pods, leader, election, roster, history } = deps;
  const setup = settings.namespaceRoles;
  const healthOf = peerHealth(settings.health.port, deps);
  return async (filterText) => {
    const peers = listedPeers(roster);
    const others = await healthOf(peers.others);
    const filter = parseFilter(filterText);
    const grouped = (all: readonly Problem[]) =>
      groupPods(all.filter(({ subject }) => filter(subject)));
    const isVaultAway = deps.vault.contact.unfitness() !== undefined;
    const waiting = new PodGrouper();
    const waitingUids = new Set<string>();
    await forEachInSlices(clock, delivery.waitingPods(), (pod) => {
      waitingUids.add(pod.facts.uid);
      const problem = problemOf(pod, clock, { setup, isVaultAway });
      if (filter(problem.subject)) waiting.add(problem);
    });
    delivery.confirmLead();
    const isLeader = election.leader()?.isUs === true;
    const { checker, reconciler } = leader.work ?? {};
    const findings = checker?.findings();
    const running = listRunning(findings, isLeader, reconciler?.hasCheckedAll());
    const listed = waitingUids.union(new Set(findings?.podsWithProblems.map(({ pod }) => pod.uid)));
    const checks = { clock, isChecked: (uid: string) => checker?.isChecked(uid) === true };
    const otherPods = isLeader && (await listOtherPods(pods.all(), filter, listed, checks));
    // A pod that lacks our init container waits, even if it runs.
    const stateOf = (uid: string) => (waitingUids.has(uid) ? 'waiting' : pods.get(uid)?.state.kind);
    const workloads = settings.rollouts.enabled && (reconciler?.workloads() ?? []);
    const now = clock.wallClock();
    return {
      time: timeText(now),
      source: roster.self.pod,
      leader: leadership(deps),
      controllers: [ownStatus(deps, peers.self?.nodeName), ...others],
      waiting: waiting.result(),
      expiring: { ...grouped(running.expiring), ...running.survey },
      stale: grouped(running.stale),
      ...otherPods,
      writers: listWriterStatuses(checker?.writers(), filter, isLeader, findings?.servedSecrets),
      ...(workloads && {
        rollouts: groupWorkloads(workloads, filter, setup),
        revisions: listRevisions(workloads, filter, leader.memory.obsoletePods.found()),
        rotations: listRotations(workloads, filter, now),
      }),
      oldestChecks: listOldestChecks(deps.oldestChecks(), now),
      deliveries: history.deliveries(filter),
      lateDeliveries: history.lateDeliveries(filter),
      failures: history.failures(filter, stateOf),
    };
  };
}
