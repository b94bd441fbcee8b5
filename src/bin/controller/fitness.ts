import { FitnessMonitor } from '../../controller/election/fitness/monitor.ts';
import { PeerContact } from '../../controller/election/fitness/peer-contact.ts';
import { reportFitness } from '../../controller/election/fitness/reporter.ts';
import type { VaultContact } from '../../controller/election/fitness/vault-contact.ts';
import { greetByTcp } from '../../controller/election/peer-port.ts';
import type { Term } from '../../shared/base/term.ts';
import type { PodNotice } from '../../shared/kube/events/events-api.ts';
import type { ControllerContext } from './context.ts';
import { listedPeers, type StartedElection, startElection } from './election.ts';

interface MonitoredElectionDeps extends ControllerContext {
  readonly onTerm: (term: Term) => void;
  readonly vault: VaultContact;
  readonly write: (notice: PodNotice) => void;
}

interface MonitoredElection extends StartedElection {
  readonly fitness: FitnessMonitor;
}

/**
 * Starts the election, with a monitor that tells it whether this controller can do a leader's work.
 * @throws what `startElection` throws
 */
export async function startMonitoredElection(
  deps: MonitoredElectionDeps,
): Promise<MonitoredElection> {
  const { settings, clock, logger, vault, progress, write } = deps;
  const running = new DisposableStack();
  const { election, roster } = running.use(
    await startElection({
      ...deps,
      onTermEnd: (end) => fitness.termEnded(end),
      lastChange: () => progress.lastChange,
    }),
  );
  const peers = new PeerContact({
    clock,
    greet: greetByTcp,
    port: settings.peerPort,
    peers: () => listedPeers(roster),
    onPodChange: (change) => progress.compare(change),
  });
  const fitness: FitnessMonitor = new FitnessMonitor({
    clock,
    election,
    vault,
    watch: progress,
    peers,
    report(report) {
      const { podUid: uid = '', nodeName } = listedPeers(roster).self ?? {};
      const pod = { namespace: settings.kubernetes.serviceNamespace, name: roster.self.pod, uid };
      reportFitness({ logger, write, pod, nodeName }, report);
    },
  });
  running.use(fitness);
  return { election, roster, fitness, [Symbol.dispose]: () => running.dispose() };
}
