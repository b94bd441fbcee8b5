import { systemClock } from '../../base/clock.ts';
import type { Logger } from '../../base/logger.ts';
import type { Term } from '../../base/term.ts';
import type { Settings } from '../../config/settings.ts';
import { findCredentials, serviceAccountDir } from '../../kube/api/credentials.ts';
import { createKubeClient } from '../../kube/api/kube-client.ts';
import { type Check, startHealthServer } from '../../telemetry/health.ts';
import {
  createDelivery,
  keepTokensAlive,
  podsCheck,
  startReporting,
  watchPods,
} from './delivery.ts';
import { startElection } from './election.ts';
import { processMetrics, serveMetrics } from './metrics.ts';
import { serveStatus } from './status.ts';
import { openVault } from './vault.ts';

export interface ControllerEnvironment {
  readonly variables: Readonly<Record<string, string | undefined>>;
  readonly logger: Logger;
}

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
  settings: Settings,
  { variables, logger }: ControllerEnvironment,
): Promise<Controller> {
  const common = { settings, variables, clock: systemClock, logger, metrics: processMetrics() };
  const { clock, metrics } = common;
  metrics.credentials.unrestricted.set(settings.authorization === undefined ? 1 : 0);
  const accountDir = serviceAccountDir(variables);
  using starting = new DisposableStack();
  const kube = createKubeClient(findCredentials(variables, accountDir, clock), clock);
  starting.defer(() => kube.close());
  const vault = starting.use(
    openVault({ ...common, settings: settings.vault, serviceAccountDir: accountDir }),
  );
  starting.use(await serveMetrics({ ...common, vault: vault.client }));
  const reporting = starting.use(startReporting({ ...common, kube }));
  const delivery = createDelivery({ ...common, vault, report: reporting.report });
  const tokens = starting.use(keepTokensAlive(common, vault, kube));
  const onTerm = (term: Term) => {
    delivery.lead(term);
    tokens?.lead(term);
  };
  const { election, roster } = starting.use(await startElection({ ...common, kube, onTerm }));
  const pods = podsCheck();
  const checks = [CONFIG_CHECK, vault.check, pods, election.check];
  starting.use(await serveHealth(settings.health.port, checks, logger));
  const shown = { vault, delivery, tokens, election, roster, checks, history: reporting.history };
  starting.use(await serveStatus({ ...common, kube, ...shown }));
  const watch = starting.use(watchPods({ ...common, kube, check: pods, delivery, tokens }));
  const ready = Promise.all([vault.ready, watch.pendingListed]);
  const campaigning = ready.then(() => election.campaign());
  const started = starting.move();
  return {
    failed: campaigning.then(() => new Promise<never>(() => {})),
    async stop() {
      const finished = delivery.stop(PUSHES_MS);
      await Promise.all([finished, election.handOver()]);
      await reporting.finish(EVENTS_MS);
      started.dispose();
    },
  };
}

/** Always ok: an invalid configuration ends the start before there is a health server. */
const CONFIG_CHECK: Check = { name: 'config', state: () => 'ok' };

function serveHealth(port: number, checks: readonly Check[], logger: Logger): Promise<Disposable> {
  const keys = { portKey: 'health.port', addressKey: 'health.port' };
  return startHealthServer({ port, address: undefined, ...keys }, checks, logger);
}
