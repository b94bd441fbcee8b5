import { messageOf } from '../src/shared/base/errors.ts';
import { step } from '../tools/servers/step.ts';
import { type Figure, type Line, summarise, type Values, valueIn } from './report/figure.ts';
import { number } from './report/table.ts';
import type { Lab } from './rig/lab.ts';
import type { Scenario } from './scenarios/scenario.ts';
import type { Subject } from './subjects/subject.ts';

/** If a scenario has more figures, the line after each run has only those with a target. */
const MAX_SHOWN = 100;

/** The programs that are compared, in the order of their turns; one of them may be missing. */
export interface Subjects {
  readonly floor: Subject | undefined;
  readonly ours: Subject | undefined;
}

/**
 * Calls `work` for each scenario in turn, also after one has failed, because a complete run takes about two hours.
 * @returns the error of each scenario that failed, by its name
 */
export async function forEachScenario(
  scenarios: readonly Scenario[],
  work: (scenario: Scenario) => Promise<void>,
): Promise<Map<string, unknown>> {
  const failures = new Map<string, unknown>();
  for (const scenario of scenarios) {
    await work(scenario).catch((error: unknown) => {
      console.log(`${scenario.name} has failed: ${messageOf(error)}`);
      failures.set(scenario.name, error);
    });
  }
  return failures;
}

/** Runs one scenario: the floor, where it can take part, and ours in turns, so that both meet the machine in the same moods. */
export async function measureScenario(
  scenario: Scenario,
  { floor, ours }: Subjects,
  lab: Lab,
  runs: number,
): Promise<Line[]> {
  const { name, figures, runSeconds } = scenario;
  const shown = figures.length > MAX_SHOWN ? figures.filter(({ target }) => target) : figures;
  await using trial = await step(`${name}: making ready`, name, () => scenario.prepare(lab));
  const values: Record<'floor' | 'ours', Values[]> = { floor: [], ours: [] };
  for (let run = 1; run <= runs; run += 1) {
    const measure = async (subject: Subject): Promise<Values> => {
      const short = `${name} ${run}/${runs} ${subject.name}`;
      const what = `${short} (about ${runSeconds} s)`;
      const result = await step(what, short, () => trial.measure(subject));
      console.log(`  ${shown.map((figure) => figureText(figure, result)).join(' · ')}`);
      return result;
    };
    if (floor !== undefined && !scenario.withoutFloor) values.floor.push(await measure(floor));
    if (ours !== undefined) values.ours.push(await measure(ours));
  }
  return figures.map((figure) => summarise(figure, values));
}

function figureText(figure: Figure, values: Values): string {
  const program = figure.program === undefined ? '' : `${figure.program}: `;
  return `${program}${figure.label} ${number(valueIn([values], figure))} ${figure.unit}`;
}
