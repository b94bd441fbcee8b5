/** Turns a choice of tests into the commands that run them. */
import { existsSync, globSync } from 'node:fs';
import { relative } from 'node:path';
import { cachedPath, pathFromEnvironment } from '../servers/cache.ts';
import { Failure } from '../servers/failure.ts';
import { servers } from '../servers/table.ts';
import { BUILD_LAST_RELEASE, CLUSTER, type Suite, type Variables } from './suite.ts';
import { FEATURES, SUITES } from './table.ts';

export interface Command {
  readonly words: readonly string[];
  readonly env?: Variables;
}

export interface Step {
  readonly name: string;
  readonly commands: readonly Command[];
  readonly isBackground?: boolean | undefined;
}

export type Goal = 'test' | 'ci' | 'long';
type Environment = Readonly<Record<string, string | undefined>>;

export const PARTS: readonly string[] = [...new Set(SUITES.map(({ when }) => when))].filter(
  (when) => when !== 'test' && when !== 'ci',
);

/**
 * @param env has the variables of make's command line, such as FILES or PART
 * @throws Failure
 */
export function plan(goal: Goal, env: Environment): Step[] {
  const all = globSync('{test,e2e}/**/*.test.ts').sort();
  const pattern = all.find((file) => /[*?[\]{}]/.test(file));
  if (pattern)
    throw new Failure(`rename ${pattern}, because Node would take its name for a pattern`);
  if (env['FILES'] && goal !== 'test')
    throw new Failure('to run single files, use make test FILES=…');
  const chosen = env['FILES'] ? filesIn(wordsOf(env['FILES']), all) : undefined;
  const without = wordsOf(env['WITHOUT']).map((one) => one.replace(/\/$/, ''));
  const candidates = chosen ? suitesForFiles(env) : suitesFor(goal, env);
  const mistyped = without.find((one) => !SUITES.some((suite) => isNamedBy(one, suite)));
  if (mistyped) throw new Failure(`WITHOUT: there is no part or folder of suites ${mistyped}`);
  const suites = candidates.filter((suite) => !without.some((one) => isNamedBy(one, suite)));
  const steps = suites.flatMap((suite): Step[] => {
    const files = (chosen ?? all).filter((file) => runs(suite, file));
    return chosen && files.length === 0 ? [] : [stepFor(suite, files, chosen === undefined, env)];
  });
  const unknown = chosen?.find((file) => !SUITES.some((suite) => runs(suite, file)));
  if (unknown) throw new Failure(`FILES: tools/tests/table.ts has no row for ${unknown}`);
  if (steps.length === 0) throw new Failure('WITHOUT or ELECTION leaves nothing to run');
  const needsQemu = chosen === undefined && suites.some((suite) => suite.needsQemu);
  return needsQemu
    ? [{ name: 'QEMU', commands: [{ words: ['tools/preflight', 'qemu'] }] }, ...steps]
    : steps;
}

const wordsOf = (text = ''): string[] => text.split(/\s+/).filter(Boolean);
const isUnder = (folder: string, path: string): boolean => `${path}/`.startsWith(`${folder}/`);
const isNamedBy = (name: string, { when, tests = [] }: Suite): boolean =>
  name === when || tests.some((path) => isUnder(name, path));

function suitesFor(goal: Goal, env: Environment): readonly Suite[] {
  if (goal === 'long') {
    const parts = partsIn(env);
    return parts.flatMap((part) => SUITES.filter(({ when }) => when === part));
  }
  if (goal === 'ci' || !env['ALL']) return SUITES.filter(({ when }) => when === goal);
  // All that CI runs with no other server than OpenBao, and with all seeds.
  const isLight = ({ servers: needed = [] }: Suite) => needed.every((one) => one === 'openbao');
  return [
    ...SUITES.filter(({ when, repeats }) => when === 'test' && !repeats),
    ...SUITES.filter((suite) => suite.when === 'ci' && suite.tests && isLight(suite)),
  ].map((suite) => (suite.repeats ? { ...suite, repeats: 'with all seeds', env: {} } : suite));
}

function partsIn(env: Environment): readonly string[] {
  const features = wordsOf(env['FEATURE']);
  const parts = wordsOf(env['PART']);
  const refuse = (kind: string, given: string[], known: readonly string[]): void => {
    const wrong = given.find((one) => !known.includes(one));
    if (wrong) throw new Failure(`there is no ${kind} ${wrong}, only ${known.join(', ')}`);
  };
  refuse('feature', features, Object.keys(FEATURES));
  refuse('part', parts, PARTS);
  const chosen = new Set([...parts, ...features.flatMap((one) => FEATURES[one] ?? [])]);
  return chosen.size > 0 ? [...chosen] : PARTS;
}

function suitesForFiles({ ELECTION }: Environment): Suite[] {
  const fitsElection = ({ env }: Suite) =>
    !ELECTION || (env?.['ELECTION'] ?? ELECTION) === ELECTION;
  return SUITES.filter((suite) => !suite.repeats && fitsElection(suite));
}

/** Node would pass over a mistyped name without a word. */
function filesIn(patterns: readonly string[], all: readonly string[]): string[] {
  const found = patterns.flatMap((pattern) => {
    const paths = (existsSync(pattern) ? [pattern] : globSync(pattern)).map((one) =>
      relative('.', one),
    );
    const files = all.filter((file) => paths.some((path) => path === '' || isUnder(path, file)));
    if (files.length === 0) throw new Failure(`FILES: found no test at ${pattern}`);
    return files;
  });
  return [...new Set(found)];
}

/** The length of the suite's longest path that leads to the file, or 0. */
function closeness({ tests = [] }: Suite, file: string): number {
  const leadsThere = (path: string) =>
    isUnder(path, file) && !file.slice(path.length).includes('/long/');
  return Math.max(0, ...tests.filter(leadsThere).map(({ length }) => length));
}

function runs(suite: Suite, file: string): boolean {
  const own = closeness(suite, file);
  const isCloser = (other: Suite) => !other.repeats && closeness(other, file) > own;
  return own > 0 && (suite.repeats !== undefined || !SUITES.some(isCloser));
}

function stepFor(suite: Suite, files: readonly string[], isWhole: boolean, env: Environment): Step {
  const { command, commandForAll, programs = {}, prepare = [], tests, repeats, when } = suite;
  // A cluster of the user's needs none of our servers, and its images can come from any engine.
  const isForeign = command === CLUSTER && Boolean(env['E2E_KUBECONFIG']);
  const needed = isForeign ? [] : [...(suite.servers ?? []), ...Object.values(programs)];
  const paths = Object.entries(isForeign ? {} : programs).map(([variable, name]) => [
    variable,
    pathFromEnvironment(servers[name], env) ?? cachedPath(servers[name], env),
  ]);
  // The tests that push images take their libraries from the folder that only buildah's build leaves.
  const engine = command === CLUSTER && !isForeign ? { ENGINE: env['ENGINE'] ?? 'buildah' } : {};
  const subject = [tests?.join(' ') ?? `make ${command.at(-1)}`, repeats].filter(Boolean).join(' ');
  return {
    name: PARTS.includes(when) ? `${when}: ${subject}` : subject,
    isBackground: isWhole && suite.isBackground,
    commands: [
      ...(needed.length > 0
        ? [{ words: ['tools/node', 'tools/servers/obtain.ts', ...needed] }]
        : []),
      ...prepare
        .filter((words) => !(isForeign && words[1] === BUILD_LAST_RELEASE[1]))
        .map((words) => ({ words, env: engine })),
      {
        words: (isWhole && commandForAll) || [...command, ...files],
        env: { ...suite.env, ...engine, ...Object.fromEntries(paths) },
      },
    ],
  };
}
