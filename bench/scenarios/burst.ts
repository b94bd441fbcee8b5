import { percentile } from '../report/statistics.ts';
import { deliveryRun, WRITES_AT_ONCE } from './delivery-run.ts';
import { faultFigures, faults } from './faults.ts';
import { bursting } from './pace.ts';
import type { Scenario } from './scenario.ts';

const GRACE_MS = 60_000;
/** Generous: a busy machine takes half of it. */
const MS_PER_POD = 30;

/** Pods that start as fast as the API server takes their statuses. */
export function burst(pods: number, { areClosed = false } = {}): Scenario {
  return {
    name: `burst${pods}`,
    title: `Burst: ${pods.toLocaleString('en')} pods at once`,
    method:
      `The pods are created first, then their init containers start, ${WRITES_AT_ONCE} at a ` +
      'time. Each is reported as finished once it has its push. The controller must push again ' +
      'if that report takes more than 30 s, so a second push does not count as unneeded when the ' +
      'benchmark itself was that late (see the last row).',
    figures: [
      { id: 'total', label: 'first status sent → last push', unit: 's' },
      { id: 'p99', label: 'status sent → push, p99', unit: 'ms' },
      { id: 'cpu', label: 'CPU per pod', unit: 'ms/pod' },
      {
        id: 'peak',
        label: 'peak memory',
        unit: 'MB',
        target: { kind: 'absolute', atMost: 160 },
      },
      ...faultFigures,
      { id: 'slowest-end', label: 'push → end reported by the benchmark, slowest', unit: 's' },
    ],
    runSeconds: Math.round(8 + pods * 0.0065),
    prepare: async (lab) => ({
      async measure(subject) {
        const withinMs = GRACE_MS + pods * MS_PER_POD;
        const run = { pods, areClosed, pace: bursting(WRITES_AT_ONCE), withinMs };
        const delivered = await deliveryRun(lab, subject, run);
        return {
          total: delivered.totalMs / 1_000,
          p99: percentile(delivered.fromSent, 99),
          cpu: delivered.cpuMsPerPod,
          peak: delivered.peakMb,
          ...faults(delivered),
          'slowest-end': delivered.slowestEnd / 1_000,
        };
      },
      [Symbol.asyncDispose]: async () => {},
    }),
  };
}

/** The same burst, of pods that get their push only over a reverse connection. */
export function closedBurst(pods: number): Scenario {
  return {
    ...burst(pods, { areClosed: true }),
    name: `closed${pods}`,
    title: `Burst: ${pods.toLocaleString('en')} closed pods at once`,
    method:
      'The same burst, but the pods have their namespace’s role, and the controller cannot reach them: their port ' +
      'accepts a connection and never answers. From its start until its push, each pod opens reverse connections from ' +
      'its own loopback address, with the init container’s code. All pods are in one namespace, and need no DNS.',
    withoutFloor: true,
  };
}
