import { deliveryRun, WRITES_AT_ONCE } from './delivery-run.ts';
import { faultFigures, faults } from './faults.ts';
import { bursting } from './pace.ts';
import type { Scenario } from './scenario.ts';

const PODS = 2_000;
const QUOTA = { rate: 50, block_interval: '30s' };
const WITHIN_MS = 180_000;

export const quota: Scenario = {
  name: 'quota',
  title: 'A burst under a rate limit quota',
  method:
    `${PODS.toLocaleString('en')} pods start at once, while Vault has a global quota of ${QUOTA.rate} requests a ` +
    `second, a \`block_interval\` of ${QUOTA.block_interval}, and no rate limit response headers. The controller ` +
    'doesn’t know the quota yet, so the time includes the blocks from which it infers the rate. A run ends after ' +
    `${WITHIN_MS / 1_000} s.`,
  figures: [{ id: 'total', label: 'first status sent → last push', unit: 's' }, ...faultFigures],
  withoutFloor: true,
  runSeconds: 110,
  prepare: async (lab) => ({
    async measure(subject) {
      const pace = bursting(WRITES_AT_ONCE);
      const run = { pods: PODS, areClosed: false, pace, withinMs: WITHIN_MS, quota: QUOTA };
      const delivered = await deliveryRun(lab, subject, run);
      return { total: delivered.totalMs / 1_000, ...faults(delivered) };
    },
    [Symbol.asyncDispose]: async () => {},
  }),
};
