import { median, percentile, ratiosByPair } from './statistics.ts';

/** Milliseconds, seconds, milliseconds of CPU a second and a pod, 10^6 bytes, a pod's requests, counts, rates, and ratios. */
export type Unit =
  | 'ms'
  | 's'
  | 'ms/s'
  | 'ms/pod'
  | 'MB'
  | 'MiB'
  | 'millicores'
  | 'pods'
  | 'requests'
  | 'restarts'
  | 'trips'
  | 'a second'
  | 'a minute'
  | 'times';

/** What a figure should reach. A figure has a target only if a user would notice a miss. */
export type Target =
  /** At most this much, as the median of the runs. */
  | { readonly kind: 'absolute'; readonly atMost: number }
  /** At most this much in each run, the worst one too. */
  | { readonly kind: 'every-run'; readonly atMost: number }
  /** None in any run: one of them is not a slow program but a wrong one. */
  | { readonly kind: 'zero' };

/** One line of the report. */
export interface Figure {
  readonly id: string;
  /** What is measured, for people. */
  readonly label: string;
  readonly unit: Unit;
  readonly target?: Target;
  /** Whose figure it is, where programs stand beside each other in columns; those of a row have one label. */
  readonly program?: string;
  /** For a ratio or a difference: works it out from other figures, which `read` finds by ID. */
  readonly derive?: (read: (id: string) => number) => number;
}

/** What one run has measured, by the figures' IDs. */
export type Values = Readonly<Record<string, number>>;

/** The runs of each program that was measured. */
export interface Runs {
  readonly floor: readonly Values[];
  readonly ours: readonly Values[];
}

/** Some runs' values: the one that represents them, and how far they lie apart. */
export interface Spread {
  readonly value: number;
  readonly least: number;
  readonly most: number;
}

/** One line of the report, worked out; undefined is what was not measured. */
export interface Line {
  readonly figure: Figure;
  readonly floor: Spread | undefined;
  readonly ours: Spread | undefined;
  readonly ratio: Spread | undefined;
  readonly verdict: 'met' | 'missed' | 'wrong' | 'none';
}

/** A ratio is that of the two medians beside it, and its range is that of the single runs. */
export function summarise(figure: Figure, runs: Runs): Line {
  const each = (of: readonly Values[]) => of.map((run) => valueIn([run], figure));
  const [floor, ours] = [runs.floor, runs.ours].map((of) =>
    of.length === 0 ? undefined : spread(valueIn(of, figure), each(of)),
  );
  const ratios = ratiosByPair(each(runs.ours), each(runs.floor)).filter(Number.isFinite);
  const ratio =
    ours && floor?.value && ratios.length > 0
      ? spread(ours.value / floor.value, ratios)
      : undefined;
  const line = { figure, floor, ours, ratio };
  return { ...line, verdict: verdict(line) };
}

/** The median of the runs; what must never happen is represented by its worst run. */
export function valueIn(runs: readonly Values[], figure: Figure): number {
  const represent = figure.target?.kind === 'zero' ? worst : median;
  const read = (id: string) => represent(runs.map((run) => measured(run, id)));
  return figure.derive?.(read) ?? read(figure.id);
}

function measured(run: Values, id: string): number {
  const value = run[id];
  if (value === undefined) throw new Error(`the scenario has measured no ${id}`);
  return value;
}

function verdict({ figure, ours }: Omit<Line, 'verdict'>): Line['verdict'] {
  const { target } = figure;
  if (target === undefined || ours === undefined) return 'none';
  if (target.kind === 'zero') return ours.value === 0 ? 'met' : 'wrong';
  if (target.kind === 'every-run') return ours.most <= target.atMost ? 'met' : 'missed';
  return ours.value <= target.atMost ? 'met' : 'missed';
}

function spread(value: number, values: readonly number[]): Spread {
  return { value, least: Math.min(...values), most: Math.max(...values) };
}

function worst(values: readonly number[]): number {
  return percentile(values, 100);
}
