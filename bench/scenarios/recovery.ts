import { buildPeerImages } from '../../e2e/support/injector-images.ts';
import { requireNodeAndInjector, startOnNode } from '../node/on-node.ts';
import type { Figure, Values } from '../report/figure.ts';
import type { Scenario } from './scenario.ts';

export interface RecoveryOrder {
  /** Of each kind. */
  readonly pods: number;
  /** From the creation of the pods to the first write. */
  readonly waitSeconds: number;
  /** The writes are spread evenly over this time. */
  readonly spreadSeconds: number;
}

const COLUMNS = { ours: 'Default pod', secret: 'Real Secret', injector: 'Injector' };
export type WaitingKind = keyof typeof COLUMNS;
export const WAITING_KINDS = Object.keys(COLUMNS) as readonly WaitingKind[];

/** The targets apply only to our pods. */
const ROWS: readonly Figure[] = [
  { id: 'median', label: 'Time from the write until the app runs, median', unit: 's' },
  {
    id: 'slowest',
    label: 'The same for the slowest pod',
    unit: 's',
    target: { kind: 'every-run', atMost: 15 },
  },
  {
    id: 'restarts',
    label: 'Container restarts per pod',
    unit: 'restarts',
    target: { kind: 'every-run', atMost: 0 },
  },
  {
    id: 'requests',
    label: 'Requests to Vault per waiting pod',
    unit: 'a minute',
    target: { kind: 'absolute', atMost: 12 },
  },
];

/** How soon an app runs that was deployed before its secret was written. */
export function recovery(order: RecoveryOrder): Scenario {
  const { pods, waitSeconds, spreadSeconds } = order;
  return {
    name: 'recovery',
    title: 'A secret that is written after its pod has started',
    method:
      `On the same kind of node as in the scenario \`peers\`, ${pods} pods of each kind wait at the same time, each ` +
      'for a different secret that doesn’t exist. The default pod and the Injector’s pod are the same as in that ' +
      `scenario. The third kind has a \`secretKeyRef\` to an ordinary Kubernetes Secret. After ${waitSeconds} s, the ` +
      `secrets are written one by one over ${spreadSeconds} s, with the kinds taking turns, so that the writes fall ` +
      'at different points between retries. Time is measured from the request that writes a secret until a watch ' +
      `shows its app running. Requests are those in Vault’s audit log in the last ${waitSeconds / 2} s before the ` +
      'first write. The default pod’s figure includes the controllers’ requests, except for the routine lookups of ' +
      'their own token.',
    figures: ROWS.flatMap(({ id, target, ...row }) =>
      WAITING_KINDS.map((kind) => ({
        ...row,
        id: `${kind}-${id}`,
        program: COLUMNS[kind],
        ...(kind === 'ours' && target && { target }),
      })),
    ),
    runs: 1,
    withoutFloor: true,
    runSeconds: waitSeconds + spreadSeconds + 60,
    prepareSeconds: 120,
    require: requireNodeAndInjector,
    async prepare(lab) {
      const node = await startOnNode<RecoveryOrder, Values>(
        new URL('../node/recovery-process.ts', import.meta.url),
        await buildPeerImages(() => lab.folder()),
      );
      lab.noteVersions(node.versions);
      return { ...node, measure: () => node.ask(order) };
    },
  };
}
