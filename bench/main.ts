/** Measures the project beside its floor, on real servers. `tools/node bench/main.ts --help` tells how. */
import { ScratchFolder } from '../test/support/real/scratch-folder.ts';
import { Failure } from '../tools/servers/failure.ts';
import { changedSince, currentCommit, describeMachine, loadAverage } from './machine.ts';
import { forEachScenario, measureScenario, type Subjects } from './measure.ts';
import { type Options, parseOptions, USAGE, UsageError } from './options.ts';
import {
  type Document,
  document,
  type Section,
  section,
  withSectionsOf,
} from './report/document.ts';
import {
  publish,
  publishedReport,
  whyNotMixed,
  whyNotPublished,
  writeReport,
} from './report/report-file.ts';
import { createLab } from './rig/lab.ts';
import { chooseScenarios, wholeScenarios } from './scenarios/choose.ts';
import type { Scenario } from './scenarios/scenario.ts';
import { floorSubject } from './subjects/floor.ts';
import { ourSubject } from './subjects/ours.ts';
import type { Subject } from './subjects/subject.ts';

/** Above this, something else keeps the machine busy. */
const BUSY_LOAD = 0.5;
const DEFAULT_RUNS = 3;

process.exitCode = await main(process.argv.slice(2));

async function main(args: readonly string[]): Promise<number> {
  try {
    const options = parseOptions(args);
    if (options === undefined) console.log(USAGE);
    else return await bench(options, chooseScenarios(options));
    return 0;
  } catch (error) {
    if (error instanceof Failure) console.error(`bench: ${error.message}`);
    else if (error instanceof UsageError) console.error(`bench: ${error.message}\n\n${USAGE}`);
    else throw error;
    return error instanceof UsageError ? 2 : 1;
  }
}

/** Resolves with the exit code: 1 when a scenario failed, or a program did what none may do. */
async function bench(options: Options, scenarios: readonly Scenario[]): Promise<number> {
  for (const scenario of scenarios) scenario.require?.();
  const folder = new ScratchFolder('bench');
  const { sections, failures } = await measureAll(options, scenarios, folder);
  const lines = sections.flatMap((one) => one.lines);
  if (failures.size === 0 && lines.every(({ verdict }) => verdict !== 'wrong')) return 0;
  for (const [name, error] of failures) console.error(`bench: ${name} has failed:`, error);
  if (failures.size > 0) {
    console.error(`bench: to repeat what has failed, use --only ${[...failures.keys()].join()}`);
  }
  folder.keep();
  console.error(`bench: what the programs printed is kept in ${folder.path}`);
  return 1;
}

async function measureAll(options: Options, scenarios: readonly Scenario[], folder: ScratchFolder) {
  await using lab = createLab(options.initPort, folder);
  const [machine, commit, published] = [describeMachine(), currentCommit(), publishedReport()];
  const names = wholeScenarios().map(({ name }) => name);
  const changed = changedSince(commit);
  const measured = changed.length === 0 ? commit : `${commit}, with changes not committed`;
  const subjects: Subjects = {
    floor: options.subject === 'ours' ? undefined : baseline(options, folder),
    ours: options.subject === 'floor' ? undefined : ourSubject(),
  };
  /** Prints the reason if the answer is no. */
  const mayPublish = (setting: Document['setting'], scenarioCount: number) => {
    const reason =
      whyNotPublished(options.isFullLength, [...new Set([...changed, ...changedSince(commit)])]) ??
      (scenarioCount === names.length ? undefined : whyNotMixed(setting, published));
    if (reason !== undefined) console.log(`the published figures stay as they are: ${reason}`);
    return reason === undefined;
  };
  // If the figures will not be published, say so before the long run begins.
  mayPublish(machine, scenarios.length);
  announce(scenarios, subjects, options);

  const sections: Section[] = [];
  const failures = await forEachScenario(scenarios, async (scenario) => {
    const [runs, load] = [runsOf(scenario, options), loadAverage()];
    const lines = await measureScenario(scenario, subjects, lab, runs);
    const one = { scenario, runs, load, lines, beside: options.beside };
    sections.push(one);
    console.log(`\n${section(one, measured)}\n`);
    // The pages are written after each scenario, so that a run that is cut short loses nothing.
    const setting = [...machine, ...lab.versions];
    const report = document({ commit: measured, setting, sections });
    writeReport(options.out, report);
    if (mayPublish(setting, sections.length)) publish(withSectionsOf(report, published, names));
  });
  return { sections, failures };
}

function baseline({ beside }: Options, folder: ScratchFolder): Subject {
  if (beside === undefined) return floorSubject(folder.path);
  return { ...ourSubject(beside), name: beside, role: 'floor' };
}

function runsOf(scenario: Scenario, { runs }: Options): number {
  return runs ?? scenario.runs ?? DEFAULT_RUNS;
}

function announce(scenarios: readonly Scenario[], subjects: Subjects, options: Options): void {
  const secondsOf = (scenario: Scenario) => {
    const { floor, ours } = subjects;
    const programs = [scenario.withoutFloor ? undefined : floor, ours].filter(Boolean).length;
    const allRuns = scenario.runSeconds * runsOf(scenario, options) * programs;
    return (scenario.prepareSeconds ?? 0) + allRuns;
  };
  const seconds = scenarios.reduce((sum, scenario) => sum + secondsOf(scenario), 0);
  const each = scenarios.map((scenario) => `${scenario.name} ${secondsOf(scenario)} s`);
  console.log(`about ${Math.ceil(seconds / 60)} minutes: ${each.join(', ')}`);
  const load = loadAverage();
  if (load > BUSY_LOAD) {
    console.log(`the machine is busy (load ${load.toFixed(2)}): the figures will be worse for it`);
  }
}
