import { ReverseConnections } from '../../controller/delivery/reverse-connections.ts';
import { PodStore } from '../../controller/pods/store.ts';
import type { Term } from '../../shared/base/term.ts';
import type { ControllerSettings } from '../../shared/config/settings.ts';
import { kubeletVersions } from '../../shared/kube/kubelet-versions.ts';
import type { PodEvent } from '../../shared/kube/pod-facts.ts';
import { PolicyProbe } from '../../shared/kube/policy-probe.ts';
import type { ReadinessCheck } from '../../shared/telemetry/health.ts';
import { MemoryMonitor } from '../../shared/telemetry/memory-monitor.ts';
import { registerCertificateMetrics } from '../../shared/telemetry/metrics/certificate-expiry.ts';
import { registerCheckMetrics } from '../../shared/telemetry/metrics/oldest-checks.ts';
import { type ControllerDeps, createControllerContext } from './context.ts';
import { createDelivery, keepTokensAlive, startReporting } from './delivery.ts';
import { startMonitoredElection } from './fitness.ts';
import { createLeader } from './leader.ts';
import { serveMetrics } from './metrics.ts';
import { podReadiness, watchClusterWriter, watchPods } from './pod-watch.ts';
import { serveReversePort } from './reverse-port.ts';
import { serveStatus } from './status.ts';
import { openVault } from './vault.ts';

export interface Controller {
  /** @throws CaFetchError, InvalidTokenError: errors that only a restart can fix */
  readonly failed: Promise<never>;
  /** Mints nothing more, hands over the lead, and waits for pushes in flight and for Events. */
  stop(): Promise<void>;
}

/** How long pushes in flight may take when the controller stops. */
const PUSHES_MS = 5_000;
/** How long the last Events may take after that. No other controller would write them. */
const EVENTS_MS = 2_000;

/**
 * Puts the parts of the controller together and starts them.
 * @throws Error if the environment names no API server
 * @throws ListenError if a port is in use
 */
export async function startController(
  settings: ControllerSettings,
  deps: ControllerDeps,
): Promise<Controller> {
  const context = createControllerContext(settings, deps);
  context.metrics.credentials.unrestricted.set(settings.authorization === undefined ? 1 : 0);
  using starting = new DisposableStack();
  starting.defer(() => context.kube.close());

  const vault = starting.use(openVault(context));
  const scraped = starting.use(await serveMetrics({ ...context, vault: vault.waitingClient }));
  const chains = () => ({ ...vault.chains(), metrics: scraped.chain() });
  registerCertificateMetrics(context, chains);
  const reporting = starting.use(startReporting(context));
  const memory = starting.use(new MemoryMonitor({ ...context, readMemory: deps.readMemory }));

  const kubeletVersionOf = kubeletVersions(context.kube, context.clock);
  const reverse = starting.use(new ReverseConnections(context.clock));
  const { write, history } = reporting;
  const policy = new PolicyProbe({ ...context, client: context.kube });
  const tokens = starting.use(keepTokensAlive(context, vault));
  const pods = new PodStore(context);
  const { report } = reporting;
  const delivery = createDelivery(
    context,
    vault,
    { report, policy, pods },
    kubeletVersionOf,
    reverse,
  );
  const forLeader = { pods, delivery, tokens, policy, kubeletVersionOf, write };
  const leader = starting.use(createLeader(context, vault, reverse, forLeader));
  const oldestChecks = () => leader.oldestChecks();
  registerCheckMetrics(context.metrics, oldestChecks);
  const onTerm = (term: Term) => {
    for (const worker of [delivery, tokens, leader]) worker?.lead(term);
  };
  const { election, roster, fitness } = starting.use(
    await startMonitoredElection({ ...context, onTerm, vault: vault.contact, write }),
  );

  const watch = podReadiness();
  const podsCheck = { name: 'pods', state: () => watch.state() };
  const checks = [CONFIG_CHECK, vault.check, podsCheck, election.check];
  const parts = { vault, pods, delivery, leader, election, roster, fitness, memory };
  const shown = { checks, chains, oldestChecks, history };
  starting.use(await serveStatus({ ...context, ...parts, ...shown }));
  starting.use(await serveReversePort(context, reverse));

  const pendingListed = Promise.withResolvers<void>();
  const onPodEvent = (event: PodEvent) => {
    for (const stored of pods.take(event))
      for (const queue of [delivery, tokens]) queue?.take(stored);
    if (event.kind === 'pending-listed') pendingListed.resolve();
  };
  starting.use(watchPods(context, watch, onPodEvent));
  if (context.settings.realSecrets.enabled)
    starting.use(watchClusterWriter(context, (event) => pods.takeClusterWriter(event)));

  const campaigning = pendingListed.promise.then(async () => {
    await fitness.untilEligible(vault.ready);
    election.campaign();
    fitness.start();
  });
  const started = starting.move();
  return {
    failed: Promise.all([vault.ready, campaigning]).then(() => new Promise<never>(() => {})),
    async stop() {
      fitness[Symbol.dispose]();
      const finished = delivery.stop(PUSHES_MS);
      await Promise.all([finished, election.handOver()]);
      await reporting.finish(EVENTS_MS);
      started.dispose();
    },
  };
}

/** Always ok: an invalid configuration ends the start before there is a health server. */
const CONFIG_CHECK: ReadinessCheck = { name: 'config', state: () => 'ok' };
