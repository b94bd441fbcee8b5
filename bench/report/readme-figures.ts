import { replacePart } from '../../tools/docs/replace-part.ts';
import { partsOf, scenarioOf, settingOf } from './document.ts';
import { ONE_POD } from './pod-costs.ts';
import { cell, mediansIn, rowsIn } from './rows.ts';

const MEMORY = 'memory that stays in each pod';
const RECOVERY = 'Time from the write until the app runs, median';

/** The README, with the headline figures of this full report. */
export function withFigures(readme: string, report: string): string {
  const { sections } = partsOf(report);
  const section = (scenario: string) =>
    sections.find((text) => scenarioOf(text) === scenario) ?? '';
  const figure = (scenario: string, row: string, column?: string) =>
    cell(mediansIn(section(scenario)), row, column);
  const difference = cell(rowsIn(section('peers')), `${ONE_POD}, difference from the Injector`);
  const ofInjector = (row: string) => figure('peers', row, 'Vault Agent Injector');
  const text = `On a node with ${settingOf(report).get('cores')} cores, and compared with the Vault Agent Injector:

- A pod starts in ${figure('peers', ONE_POD)}. With the Injector, it takes ${ofInjector(ONE_POD)}. Across runs, the difference is ${difference}.
- The sidecar uses ${figure('peers', MEMORY)} of memory, and the Injector's uses ${ofInjector(MEMORY)}. A pod with rollouts needs no sidecar.
- A pod that waits for a missing secret starts ${figure('recovery', RECOVERY)} after you write it. With the Injector, it takes ${figure('recovery', RECOVERY, 'Injector')}.
- One controller serves 1,000 simulated pods in ${figure('burst1000', 'first status sent → last push')}.
`;
  return replacePart(readme, 'figures', text);
}
