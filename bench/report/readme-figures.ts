import { replacePart } from '../../tools/docs/replace-part.ts';
import { partsOf, scenarioOf, settingOf } from './document.ts';
import { INJECTOR, ONE_POD, OURS } from './pod-costs.ts';
import { cell, markdown, mediansIn, rowsIn } from './rows.ts';

const MEMORY = 'memory that stays in each pod';
const RECOVERY = 'Time from the write until the app runs, median';

/** The README, with the headline figures of this full report. */
export function withFigures(readme: string, report: string): string {
  const { sections } = partsOf(report);
  const section = (scenario: string) =>
    sections.find((text) => scenarioOf(text) === scenario) ?? '';
  const figure = (scenario: string, row: string, column?: string) =>
    cell(mediansIn(section(scenario)), row, column);
  const columns = [...OURS, INJECTOR];
  const medians = (row: string): string[] => columns.map((column) => figure('peers', row, column));
  const startTimes = columns.map((column) => cell(rowsIn(section('peers')), ONE_POD, column));
  const table = markdown([
    ['For each pod', 'Default, with a sidecar', 'Recommended, with rollouts', INJECTOR],
    ['Time from creation until the app runs (range across runs)', ...startTimes],
    ['Memory used by the sidecar', ...medians(MEMORY)],
    ['Memory reserved in addition to the app’s request', ...medians('memory reserved by default')],
  ]);
  const text = `By default, the init container keeps running as a sidecar. With \`vault-on-change: rollout\`, it exits before the app starts.
These figures are for an app that requests 128 MiB, on a node with ${settingOf(report).get('cores')} cores:

${table}

- After you add a missing secret to Vault, the waiting pod starts in ${figure('recovery', RECOVERY)}. With the Injector, it takes ${figure('recovery', RECOVERY, 'Injector')}.
- When 1,000 simulated pods start at once, one controller sends all of them their credentials in ${figure('burst1000', 'first status sent → last push')}.
`;
  return replacePart(readme, 'figures', text);
}
