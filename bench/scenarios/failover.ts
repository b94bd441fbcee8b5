import { join } from 'node:path';
import type { Engine } from '../../test/faults/rig/election.ts';
import type { Run } from '../failover/process.ts';
import type { Figure, Values } from '../report/figure.ts';
import { startRemote } from '../rig/remote.ts';
import type { Scenario } from './scenario.ts';

const IN_OWN_NETWORK = join(import.meta.dirname, '../../tools/in-own-network');
const PROCESS = join(import.meta.dirname, '../failover/process.ts');

interface Harm {
  readonly id: string;
  readonly label: string;
  /** The longest that a pod may wait then, in milliseconds. */
  readonly atMost: number;
}

const ELECTIONS: Readonly<Record<Engine, { name: string; title: string }>> = {
  lease: { name: 'failover', title: 'Failover' },
  raft: { name: 'failover-raft', title: 'Failover with Raft' },
};

/** What happens to the leader. */
const HARMS: readonly Harm[] = [
  { id: 'kill', label: 'killed (SIGKILL)', atMost: 1_000 },
  { id: 'stop', label: 'stopped (SIGTERM)', atMost: 500 },
  { id: 'vanish', label: 'machine vanishes', atMost: 3_000 },
  { id: 'no-vault', label: 'loses Vault', atMost: 30_000 },
  { id: 'no-nodes', label: 'loses the other nodes', atMost: 30_000 },
];

function afterHarm({ id, label, atMost }: Harm): Figure[] {
  return [
    {
      id: `${id}-wait`,
      label: `${label}: longest wait`,
      unit: 'ms',
      target: { kind: 'every-run', atMost },
    },
    { id: `${id}-takeover`, label: `${label} → push by another`, unit: 'ms' },
    { id: `${id}-duplicates`, label: `${label}: second pushes`, unit: 'pods' },
  ];
}

const ROLLING: readonly Figure[] = [
  {
    id: 'rolling-p99',
    label: 'restarted in turn: wait, p99',
    unit: 'ms',
    target: { kind: 'every-run', atMost: 2_000 },
  },
  { id: 'rolling-wait', label: 'restarted in turn: longest wait', unit: 'ms' },
  { id: 'rolling-duplicates', label: 'restarted in turn: second pushes', unit: 'pods' },
];

const METHOD =
  'Three controllers run in separate network namespaces, as if on separate machines, while an init container ' +
  'starts every 50 ms. As in the fault tests, Vault writes an audit log, the controllers log at the `debug` ' +
  'level, and a run fails if a pod receives no push. The leader is killed, stopped, or cut off from the ' +
  'network. In two more cases, it can’t reach Vault, or it can’t reach the pods and the other controllers. ' +
  'Finally, all three controllers are restarted in turn.\n\n' +
  'Each fault is applied to three new controllers once they are ready. A second failover within 30 s of the ' +
  'first can take 5 s, and isn’t measured. The longest wait is that of the slowest pod, from sending its ' +
  '“Running” status until its first push. “Push by another” is measured from the fault. Second pushes are ' +
  'harmless, because the init container rejects them with status 409.';

const BY_RAFT =
  'These are the same faults, with `election: raft` and a key. Each is applied once all three controllers are ' +
  'voters. They discover each other through the Service, and keep their data across restarts.';

/** One of three controllers goes while pods keep arriving. */
export function failover(engine: Engine): Scenario {
  const { name, title } = ELECTIONS[engine];
  return {
    name,
    title: `${title}: three controllers, 20 pods a second`,
    method: engine === 'raft' ? BY_RAFT : METHOD,
    figures: [...HARMS.flatMap(afterHarm), ...ROLLING],
    withoutFloor: true,
    runSeconds: 100,
    async prepare(lab) {
      const remote = await startRemote<Run, Values>({
        name: 'the process with the controllers’ network',
        words: [IN_OWN_NETWORK, process.execPath, PROCESS],
        env: process.env,
      });
      lab.noteVersions(remote.versions);
      return {
        measure: () => remote.ask({ engine }),
        [Symbol.asyncDispose]: () => remote[Symbol.asyncDispose](),
      };
    },
  };
}
