/** The names of counters, gauges and histograms are given without this. */
const PREFIX = 'kubernetesvault_';

/** Prometheus' text format. */
export const CONTENT_TYPE = 'text/plain; version=0.0.4; charset=utf-8';

type Labels<L extends string> = Readonly<Record<L, string>>;
type Measurement<L extends string> = [value: number] | [labels: Labels<L>, value: number];
type Sample = readonly [series: string, value: number];

/** A metric. One without labels starts at 0; one with labels has no samples until it is used. */
export interface Metric {
  readonly type: 'counter' | 'gauge' | 'histogram';
  readonly name: string;
  readonly help: string;
  readonly labels: readonly string[];
  samples(): Sample[];
}

export function counter<L extends string = never>(
  shortName: string,
  help: string,
  labels: readonly L[] = [],
) {
  const name = PREFIX + shortName;
  const counts = new Map<string, number>(labels.length === 0 ? [[name, 0]] : []);
  const metric: Metric = { type: 'counter', name, help, labels, samples: () => [...counts] };
  return {
    ...metric,
    inc(values?: Labels<L>, amount = 1): void {
      const key = series(name, pairsOf(labels, values));
      counts.set(key, (counts.get(key) ?? 0) + amount);
    },
  };
}

export function gauge<L extends string = never>(
  shortName: string,
  help: string,
  labels: readonly L[] = [],
) {
  const name = PREFIX + shortName;
  const latest = new Map<string, number>(labels.length === 0 ? [[name, 0]] : []);
  const metric: Metric = { type: 'gauge', name, help, labels, samples: () => [...latest] };
  return {
    ...metric,
    set(...measured: Measurement<L>): void {
      const [values, value] = measured.length === 1 ? [undefined, measured[0]] : measured;
      latest.set(series(name, pairsOf(labels, values)), value);
    },
    /** Adds 1, and returns the new value. */
    inc(values?: Labels<L>, amount = 1): number {
      const key = series(name, pairsOf(labels, values));
      const value = (latest.get(key) ?? 0) + amount;
      latest.set(key, value);
      return value;
    },
    /** Sets all samples to 0. */
    zero(): void {
      for (const key of latest.keys()) latest.set(key, 0);
    },
    /** Removes all samples. */
    reset: () => latest.clear(),
  };
}

/** A gauge without a sample until it is set, because 0 would be a wrong value. */
export function unknownGauge(shortName: string, help: string) {
  const metric = gauge(shortName, help);
  metric.reset();
  return metric;
}

export function histogram<L extends string = never>(
  shortName: string,
  help: string,
  bounds: readonly number[],
  labels: readonly L[] = [],
) {
  const name = PREFIX + shortName;
  const empty = () => ({
    sum: 0,
    count: 0,
    buckets: [...bounds, Number.POSITIVE_INFINITY].map((bound) => ({ bound, count: 0 })),
  });
  const byLabels = new Map(labels.length === 0 ? [['', empty()]] : []);
  const samples = () =>
    [...byLabels].flatMap(([pairs, { sum, count, buckets }]): Sample[] => [
      ...buckets.map(({ bound, count }): Sample => {
        return [series(`${name}_bucket`, `le="${numberText(bound)}"`, pairs), count];
      }),
      [series(`${name}_sum`, pairs), sum],
      [series(`${name}_count`, pairs), count],
    ]);
  const metric: Metric = { type: 'histogram', name, help, labels, samples };
  return {
    ...metric,
    observe(...measured: Measurement<L>): void {
      const [values, value] = measured.length === 1 ? [undefined, measured[0]] : measured;
      const pairs = pairsOf(labels, values);
      const seen = byLabels.get(pairs) ?? empty();
      byLabels.set(pairs, seen);
      seen.sum += value;
      seen.count += 1;
      for (const bucket of seen.buckets) if (value <= bucket.bound) bucket.count += 1;
    },
  };
}

/** Without our prefix, under a name that is common to many programs. Each scrape calls `value`. */
export function standard(
  type: Metric['type'],
  name: string,
  help: string,
  value: () => number,
): Metric {
  return { type, name, help, labels: [], samples: () => [[name, value()]] };
}

/** The lines of a metric in the response to a scrape. */
export function exposition({ name, help, type, samples }: Metric): string {
  const lines = samples().map(([series, value]) => `${series} ${numberText(value)}\n`);
  return `# HELP ${name} ${escaped(help)}\n# TYPE ${name} ${type}\n${lines.join('')}`;
}

function series(name: string, ...pairs: string[]): string {
  const inBraces = pairs.filter((pair) => pair !== '').join(',');
  return inBraces === '' ? name : `${name}{${inBraces}}`;
}

/** Such as `protocol="raft",reason="late"`, always in the same order. */
function pairsOf<L extends string>(labels: readonly L[], values: Labels<L> | undefined): string {
  const quoted = (text = '') => `"${escaped(text).replaceAll('"', '\\"')}"`;
  return labels.map((label) => `${label}=${quoted(values?.[label])}`).join(',');
}

function escaped(text: string): string {
  return text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n');
}

function numberText(value: number): string {
  return value === Number.POSITIVE_INFINITY ? '+Inf' : String(value);
}
