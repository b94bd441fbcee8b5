import type { ReverseConnections } from '../../controller/delivery/reverse-connections.ts';
import { askSidecar } from '../../controller/freshness/ask-sidecar.ts';
import { followProbeWarnings } from '../../controller/freshness/probe-warnings.ts';
import { listWriters } from '../../controller/freshness/writers/deployments.ts';
import { Leader, type LeaderDeps } from '../../controller/leader.ts';
import { podScope } from '../../shared/kube/follow-pods.ts';
import type { ControllerContext } from './context.ts';
import type { ControllerVault } from './vault.ts';

type Parts = Pick<
  LeaderDeps,
  'pods' | 'delivery' | 'tokens' | 'policy' | 'kubeletVersionOf' | 'write'
>;

/** Connects the leader's work to Vault, the API server and the sidecars. */
export function createLeader(
  context: ControllerContext,
  { client, contact, throttle }: ControllerVault,
  reverse: ReverseConnections,
  parts: Parts,
): Leader {
  const { settings, kube, clock } = context;
  const scope = podScope(settings.kubernetes.watch);
  const writersNamespace = settings.realSecrets.enabled
    ? settings.kubernetes.serviceNamespace
    : undefined;
  const canUseVault = () => contact.unfitness() === undefined;
  return new Leader({
    ...context,
    ...parts,
    scope,
    vault: client,
    canUseVault,
    hasVault: () => contact.confirmUsable(),
    mayCheck: (path) => throttle.takePermit('secrets', path),
    ask(sidecar, signal, list) {
      const leader = { canUseVault: canUseVault() };
      return askSidecar(sidecar, { clock, reverse, signal, leader, list });
    },
    followWarnings: (onWarning, signal) =>
      followProbeWarnings({ ...context, scope }, onWarning, signal),
    listWriters: (signal) => listWriters(kube, scope, signal, writersNamespace),
  });
}
