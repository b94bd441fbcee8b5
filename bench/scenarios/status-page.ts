import { setTimeout as sleep } from 'node:timers/promises';
import { inBackground } from '../../src/base/background.ts';
import { DEFAULT_STATUS_PORT } from '../../src/config/schema/configuration.ts';
import { deliveryRun, WRITES_AT_ONCE } from './delivery-run.ts';
import { bursting } from './pace.ts';
import type { Scenario } from './scenario.ts';

const BURST = { pods: 1_000, pace: bursting(WRITES_AT_ONCE), withinMs: 90_000 };
const COLUMNS = { 'page open': openPage, 'page closed': undefined };

/** Whether looking at the deliveries slows them down. */
export const statusPage: Scenario = {
  name: 'status-page',
  title: 'The status page during a burst',
  method:
    'The burst of 1,000 pods, with and without a reader that requests the status once a second, ' +
    'as the page does. No browser runs, because it would be on another machine.',
  figures: Object.keys(COLUMNS).flatMap((program) => [
    { id: `${program} total`, program, label: 'first status sent → last push', unit: 's' },
    { id: `${program} cpu`, program, label: 'CPU per pod', unit: 'ms/pod' },
    { id: `${program} peak`, program, label: 'peak memory', unit: 'MB' },
  ]),
  withoutFloor: true,
  runSeconds: 30,
  prepare: async (lab) => ({
    async measure(subject) {
      const values: Record<string, number> = {};
      for (const [program, meanwhile] of Object.entries(COLUMNS)) {
        const delivered = await deliveryRun(lab, subject, { ...BURST, meanwhile });
        if (delivered.pushed < BURST.pods) throw new Error(`${program}: some pods got no push`);
        values[`${program} total`] = delivered.totalMs / 1_000;
        values[`${program} cpu`] = delivered.cpuMsPerPod;
        values[`${program} peak`] = delivered.peakMb;
      }
      return values;
    },
    [Symbol.asyncDispose]: async () => {},
  }),
};

function openPage(): Disposable {
  return inBackground(async (signal) => {
    for (;;) {
      await (await fetch(`http://127.0.0.1:${DEFAULT_STATUS_PORT}/status.json`, { signal })).json();
      await sleep(1_000, undefined, { signal });
    }
  });
}
