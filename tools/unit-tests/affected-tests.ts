/** Finds the tests that a change can affect, by following their imports. */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path/posix';
import { build } from 'esbuild';

/** A source file, and the source files that it loads when it runs. */
export interface Module {
  readonly imports: readonly string[];
  readonly text: string;
}

/** Loads all that these tests import, by paths from `root`. Imports of types are left out, since they never run. */
export async function modulesOf(
  root: string,
  tests: readonly string[],
): Promise<Map<string, Module>> {
  const contents = tests.map((test) => `import ${JSON.stringify(`./${test}`)};`).join('\n');
  const { metafile } = await build({
    absWorkingDir: root,
    stdin: { contents, resolveDir: root },
    bundle: true,
    platform: 'node',
    format: 'esm',
    packages: 'external',
    write: false,
    metafile: true,
    logLevel: 'silent',
  });
  const modules = new Map<string, Module>();
  for (const [path, { imports }] of Object.entries(metafile.inputs)) {
    if (path === '<stdin>') continue;
    const text = readFileSync(join(root, path), 'utf8');
    modules.set(path, { imports: imports.map((one) => one.path), text });
  }
  return modules;
}

/**
 * @param limit the most tests to return. Those with the shortest chain of imports to a changed file are chosen. A test
 * that has changed, or itself imports or reads a changed file, is returned even beyond the limit.
 */
export function affectedTests(
  tests: readonly string[],
  modules: ReadonlyMap<string, Module>,
  changed: readonly string[],
  limit: number = Number.POSITIVE_INFINITY,
): string[] {
  const edges = [...modules].flatMap(([from, { imports }]) => imports.map((to) => ({ from, to })));
  const edgesTo = Map.groupBy(edges, ({ to }) => to);
  const usersOf = (path: string): string[] => [
    ...(edgesTo.get(path) ?? []).map(({ from }) => from),
    ...(/\.tsx?$/.test(path) ? [] : readersOf(path, modules)),
  ];
  const distances = new Map(changed.map((file) => [file, 0]));
  // A Map's iterator also visits what is added on the way, so the nearest files come first.
  for (const [path, distance] of distances) {
    for (const user of usersOf(path)) if (!distances.has(user)) distances.set(user, distance + 1);
  }
  const chosen = [...distances]
    .filter(([path]) => tests.includes(path))
    .filter(([, distance], rank) => distance <= 1 || rank < limit)
    .map(([path]) => path);
  return tests.filter((test) => chosen.includes(test));
}

/**
 * Guesses which modules read a page, a manifest or a script: those that work with files, and are in the same folder or
 * have a path that leads into its top folder.
 */
function readersOf(file: string, modules: ReadonlyMap<string, Module>): string[] {
  const [top = file] = file.split('/');
  const reads = (module: string, { text }: Module) =>
    /'node:(fs|path|url)\b/.test(text) &&
    (dirname(module) === dirname(file) || pathBeginningsIn(text).includes(top));
  return [...modules].filter(([name, module]) => reads(name, module)).map(([name]) => name);
}

/** The first part of each string that looks like a path and is not an import, such as `deploy` for `../deploy/helm`. */
function pathBeginningsIn(text: string): string[] {
  return text.match(/(?<=(?<!from )['`](?:\.\.\/)*)[\w.-]+(?=['`/])/g) ?? [];
}
