import { readdirSync } from 'node:fs';
import type { Timing } from '../../shared/base/clock.ts';
import type { Logger } from '../../shared/base/logger.ts';
import type { Environment } from '../../shared/base/user-text.ts';
import { version } from '../../shared/base/version.ts';
import type { ControllerSettings } from '../../shared/config/settings.ts';
import { findCredentials } from '../../shared/kube/api/credentials.ts';
import { createKubeClient, type KubeClient } from '../../shared/kube/api/kube-client.ts';
import { createMetrics, type Metrics } from '../../shared/telemetry/metrics/metrics.ts';
import type { MemoryUse } from '../../shared/telemetry/process-memory.ts';
import { type WatchState, watchState } from './watch-state.ts';

/** What every part of the controller works with. */
export interface ControllerContext extends Timing, WatchState {
  readonly settings: ControllerSettings;
  readonly variables: Environment;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly kube: KubeClient;
}

/** What the process gives to its controller. */
export interface ControllerDeps
  extends Pick<ControllerContext, 'variables' | 'logger' | keyof Timing> {
  readonly readMemory: () => readonly MemoryUse[];
}

/** @throws Error if the environment names no API server */
export function createControllerContext(
  settings: ControllerSettings,
  { variables, logger, clock, random }: ControllerDeps,
): ControllerContext {
  const credentials = findCredentials(variables, clock);
  const kube = createKubeClient(credentials, clock);
  const basics = { settings, variables, logger, metrics: processMetrics(), kube, clock, random };
  return { ...basics, ...watchState(basics) };
}

function processMetrics(): Metrics {
  const build = { version: version(), runtime: process.version };
  return createMetrics(build, {
    residentBytes: () => process.memoryUsage.rss(),
    cpuSeconds() {
      const { user, system } = process.cpuUsage();
      return (user + system) / 1e6;
    },
    // Outside Linux the metric has no value.
    openFiles: () =>
      process.platform === 'linux' ? readdirSync('/proc/self/fd').length : Number.NaN,
    startedAt: Date.now() / 1_000 - process.uptime(),
  });
}
