import type { ReverseConnections } from '../../controller/delivery/reverse-connections.ts';
import type { VaultContact } from '../../controller/election/fitness/vault-contact.ts';
import { askSidecar } from '../../controller/freshness/ask-sidecar.ts';
import { registerFreshnessMetrics } from '../../controller/freshness/metrics.ts';
import { FreshnessMonitor } from '../../controller/freshness/monitor.ts';
import { followProbeWarnings } from '../../controller/freshness/probe-warnings.ts';
import type { TokenKeepAlive } from '../../controller/freshness/problems.ts';
import { listWriters } from '../../controller/freshness/writers/deployments.ts';
import type { Workloads } from '../../controller/workloads/workloads.ts';
import type { PodNotice } from '../../shared/kube/events/events-api.ts';
import { podScope } from '../../shared/kube/follow-pods.ts';
import type { ControllerContext } from './context.ts';

/** Reports stale secrets of running pods, while this controller is the leader. */
export function monitorFreshness(
  context: ControllerContext,
  vault: VaultContact,
  tokens: TokenKeepAlive,
  write: (notice: PodNotice) => void,
  reverse: ReverseConnections,
  { rollouts, replacementOf }: Workloads,
): FreshnessMonitor {
  const { settings, kube, clock, random, logger, metrics } = context;
  const scope = podScope(settings.kubernetes.watch);
  const canUseVault = () => vault.unfitness() === undefined;
  const monitor = new FreshnessMonitor({
    clock,
    random,
    logger,
    kube,
    scope,
    tokens,
    canUseVault,
    write,
    ask: (sidecar, signal, listsSecrets) => {
      const leader = { canUseVault: canUseVault() };
      return askSidecar(sidecar, { clock, reverse, signal, leader, listsSecrets });
    },
    replacementOf: rollouts && replacementOf,
    onSecrets: rollouts?.takeChanges.bind(rollouts),
    followWarnings: (onWarning, signal) =>
      followProbeWarnings({ ...context, scope }, onWarning, signal),
    listWriters: (signal) => listWriters(kube, scope, signal),
  });
  registerFreshnessMetrics(metrics, monitor);
  return monitor;
}
