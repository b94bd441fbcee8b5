/** The table of the scenario `peers`, and how its values follow from the waves of one run. */
import type { PodKind } from '../node/pod-kinds.ts';
import type { WaveResult } from '../node/wave.ts';
import type { Figure, Target, Unit, Values } from '../report/figure.ts';

const COLUMNS: Readonly<Record<PodKind, string>> = {
  sidecar: 'default pod',
  injector: 'Vault Agent Injector',
  rollout: 'pod with rollouts',
  floor: 'empty init container',
  closed: 'closed pod',
};
export const ALL_KINDS = Object.keys(COLUMNS) as readonly PodKind[];
/** The kinds of which many pods are also started at once, to count what they cost. */
export const COSTED_KINDS = ['sidecar', 'injector', 'rollout', 'floor'] as const;
const OURS = ['sidecar', 'rollout'] as const;
const NO_MORE: Target = { kind: 'absolute', atMost: 1 };

/** In MB. */
export interface ImageSizes {
  readonly ours: number;
  readonly agent: number;
}

export function peerFigures(many: number): Figure[] {
  const one = { id: 'one', label: 'one pod: time until the app runs', unit: 's' } as const;
  const cost = (id: string, label: string, unit: Unit, target?: Target) => [
    ...row(COSTED_KINDS, { id, label, unit }),
    ...ratioRow({ id, label, unit }, target),
  ];
  return [
    ...row(ALL_KINDS, one),
    ...ratioRow(one, NO_MORE),
    ...OURS.flatMap((kind) =>
      row([kind], {
        id: 'one-injector',
        label: `${one.label}, difference from the Injector`,
        unit: 's',
        derive: (read) => read(`${kind}-one`) - read('injector-one'),
      }),
    ),
    ...row(ALL_KINDS, { id: 'fastest', label: 'one pod: the fastest of a run', unit: 's' }),
    ...row(ALL_KINDS, { id: 'slowest', label: 'one pod: the slowest of a run', unit: 's' }),
    ...row(['closed'], {
      id: 'later',
      label: 'one pod: later than the default pod',
      unit: 's',
      target: { kind: 'absolute', atMost: 0.5 },
      derive: (read) => read('closed-one') - read('sidecar-one'),
    }),
    ...cost('all', `${many} pods: time until all apps run`, 's', NO_MORE),
    ...cost('cpu', 'CPU per pod', 'ms'),
    ...cost('memory', 'memory that stays in each pod', 'MB'),
    ...row(COSTED_KINDS, { id: 'mebibytes', label: 'memory reserved by default', unit: 'MiB' }),
    ...row(COSTED_KINDS, {
      id: 'millicores',
      label: 'CPU reserved by default',
      unit: 'millicores',
    }),
    ...cost('requests', 'Vault requests per pod', 'requests', NO_MORE),
    ...cost('image', 'image', 'MB'),
    ...row([...OURS, 'closed'], {
      id: 'faulty',
      label: 'pods whose init container failed',
      unit: 'pods',
      target: { kind: 'zero' },
    }),
  ];
}

function row(kinds: readonly PodKind[], figure: Figure): Figure[] {
  return kinds.map((kind) => ({ ...figure, id: `${kind}-${figure.id}`, program: COLUMNS[kind] }));
}

/** @param target applies to the default pod */
function ratioRow({ id, label }: Figure, target: Target | undefined): Figure[] {
  return OURS.flatMap((kind) =>
    row([kind], {
      id: `${id}/injector`,
      label: `${label}, ratio to the Injector`,
      unit: 'times',
      derive: (read) => read(`${kind}-${id}`) / read(`injector-${id}`),
      ...(target && kind === 'sidecar' && { target }),
    }),
  );
}

export function peerValues(results: readonly WaveResult[], images: ImageSizes): Values {
  const values: Record<string, number> = {};
  for (const kind of ALL_KINDS) {
    const image = kind === 'injector' ? images.agent : images.ours;
    const own = { ...startsOf(kind, results), ...costsOf(kind, results), image };
    for (const [id, value] of Object.entries(own)) values[`${kind}-${id}`] = value;
  }
  return values;
}

function startsOf(kind: PodKind, results: readonly WaveResult[]): Values {
  const waves = results.filter((wave) => wave.kind === kind);
  const singles = waves.filter(({ costs }) => !costs).map(({ allRun }) => allRun / 1_000);
  return {
    one: singles.reduce((sum, seconds) => sum + seconds, 0) / singles.length,
    fastest: Math.min(...singles),
    slowest: Math.max(...singles),
    faulty: waves.reduce((sum, { faulty }) => sum + faulty, 0),
  };
}

function costsOf(kind: PodKind, results: readonly WaveResult[]): Values {
  const wave = results.find((one) => one.kind === kind && one.costs);
  if (!wave?.costs) return {};
  const { cpuMs, staysMb, vaultRequests, millicores, mebibytes } = wave.costs;
  return {
    all: wave.allRun / 1_000,
    cpu: cpuMs,
    memory: staysMb,
    requests: vaultRequests,
    millicores,
    mebibytes,
  };
}
