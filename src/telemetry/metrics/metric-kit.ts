import { Counter, Gauge, Histogram, type Registry } from 'prom-client';

const PREFIX = 'kubernetesvault_';

/** Creates metrics. Names are given without the prefix `kubernetesvault_`. */
export interface MetricKit {
  counter<L extends string = never>(name: string, help: string, labels?: readonly L[]): Counter<L>;
  gauge<L extends string = never>(name: string, help: string, labels?: readonly L[]): Gauge<L>;
  /** A gauge without a sample until it is set, because 0 would be a wrong value. */
  unknownGauge(name: string, help: string): Gauge<never>;
  histogram<L extends string = never>(
    name: string,
    help: string,
    about: { readonly buckets: readonly number[]; readonly labels?: readonly L[] },
  ): Histogram<L>;
  /**
   * A gauge without our prefix, under a name that is common to many programs. `value` is called at
   * each scrape.
   */
  standardGauge(name: string, help: string, value: () => number): void;
  /** The same for a counter. */
  standardCounter(name: string, help: string, value: () => number): void;
}

export function metricKit(registry: Registry): MetricKit {
  const options = <L extends string>(name: string, help: string, labels: readonly L[] = []) => {
    return { name, help, labelNames: [...labels], registers: [registry] };
  };
  const own = (name: string) => `${PREFIX}${name}`;
  return {
    counter: (name, help, labels) => new Counter(options(own(name), help, labels)),
    gauge: (name, help, labels) => new Gauge(options(own(name), help, labels)),
    unknownGauge(name, help) {
      const gauge = new Gauge(options(own(name), help));
      gauge.remove();
      return gauge;
    },
    histogram: (name, help, { buckets, labels }) =>
      new Histogram({ ...options(own(name), help, labels), buckets: [...buckets] }),
    standardGauge(name, help, value) {
      const collect = () => gauge.set(value());
      const gauge: Gauge = new Gauge({ ...options(name, help), collect });
    },
    standardCounter(name, help, value) {
      const collect = () => {
        counter.reset();
        counter.inc(value());
      };
      const counter: Counter = new Counter({ ...options(name, help), collect });
    },
  };
}
