import { replacePart } from '../../tools/docs/replace-part.ts';
import { partsOf, scenarioOf, settingOf } from './document.ts';
import { INJECTOR, ONE_POD, OURS } from './pod-costs.ts';
import { cell, markdown, mediansIn } from './rows.ts';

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
  const table = markdown([
    ['For each pod', 'Default, with a sidecar', 'With rollouts, no sidecar', INJECTOR],
    ['Time until the app runs', ...medians(ONE_POD)],
    ['Memory used', ...medians(MEMORY)],
    ['Memory reserved', ...medians('memory reserved by default')],
  ]);
  const text = `On a node with ${settingOf(report).get('cores')} cores, without the app's own memory:

${table}

After you add a missing secret to Vault, a waiting default pod starts in ${figure('recovery', RECOVERY)}, and the Injector's in ${figure('recovery', RECOVERY, 'Injector')}.
`;
  return replacePart(readme, 'figures', text);
}
