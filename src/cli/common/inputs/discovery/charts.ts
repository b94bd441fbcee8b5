/** Renders a discovered chart, without downloads, and without reading anything outside the tree. */
import { readdirSync, readFileSync } from 'node:fs';
import { basename, join, relative } from 'node:path';
import { codeOf } from '../../../../shared/base/errors.ts';
import { type Environment, readTextSync } from '../../../../shared/base/user-text.ts';
import { InputError } from '../../manifests/input-error.ts';
import type { Limits } from '../limits.ts';
import { releaseNameFor } from '../operands.ts';
import { hasChart, isFile, isFolder, isWithin, shown } from '../paths.ts';
import {
  asksForSecrets,
  type Broken,
  fileAsksForSecrets,
  fileMatches,
  skippedFile,
} from '../plain-files.ts';
import { type Rendering, render, renderOnce } from '../render.ts';
import { ReusablePartError, type Skipped } from '../skipped.ts';
import { filesUnder, parentsOf, targetIn } from './tree.ts';

export interface FoundChart {
  readonly root: string;
  readonly chart: string;
  /** A file of values to apply over the defaults. */
  readonly values?: string;
}

export interface RenderOptions {
  readonly namespace: string;
  /** Helm's flags for the cluster's capabilities. */
  readonly valueFlags: readonly string[];
  readonly variables: Environment;
}

const PART =
  /^((templates|charts|crds)\/|(Chart|values|requirements)\.yaml$|values\.schema\.json$)/;
const STATEFUL = /\b(lookup|IsUpgrade|IsInstall)\b/;
/** No values can repair these. */
const SYNTAX_ERROR = /^Error: (parse error at |cannot load values\.yaml)/m;

/** Whether Helm interprets the file. A chart's directory can also have examples, or a whole repository. */
export const isPartOf = (chart: string, file: string): boolean => PART.test(relative(chart, file));

/** The chart whose directory has the file. For a subchart, that is the parent chart. */
export function chartAround(root: string, file: string): string | undefined {
  const charts = parentsOf(file).filter((one) => hasChart(one) && isWithin(root, one));
  return charts.find((chart) => isPartOf(chart, file)) ?? charts.at(-1);
}

/** Such as `values-prod.yaml`, `values/prod.yaml` or `ci/test-values.yaml`. */
export function isValuesFile(chart: string, file: string): boolean {
  // Helm would split a path with a comma or a quote into several.
  return /values.*\.ya?ml$/.test(relative(chart, file)) && /^[\w./][\w ./+@-]*$/.test(shown(file));
}

/** @throws InputError with the reason why it can't be rendered */
export async function renderChart(
  { root, chart, values }: FoundChart,
  { namespace, valueFlags, variables }: RenderOptions,
  limits: Limits,
): Promise<Rendering | Skipped | Broken> {
  const { files, mayHaveSchema, isLibrary } = inspectChart(root, chart);
  if (isLibrary)
    throw new ReusablePartError('it is a library chart, which only other charts can render');
  const release = {
    name: releaseNameFor(chart),
    chart: shown(chart).replace(/^-/, './-'),
    namespace,
    // Helm downloads what a schema refers to. The user's own flags, such as --enable-dns, are left out.
    chartFlags: mayHaveSchema ? ['--skip-schema-validation'] : [],
    valueFlags: values ? [...valueFlags, `--values=${shown(values)}`] : valueFlags,
    limits,
    foundValues: values && shown(values),
  };
  const asks = files.some(fileAsksForSecrets);
  if (values && !asks)
    return skippedFile(
      shown(values),
      'not-a-manifest',
      'neither these values nor their chart ask for secrets',
    );
  // Tracing values, lookups and upgrades takes at least five runs of Helm. Most charts need only one.
  const mayVary = files.some((file) => file.endsWith('.tgz') || fileMatches(file, STATEFUL));
  const isTraced = asks && (mayVary || values !== undefined);
  let rendering = await (isTraced ? render : renderOnce)(release, variables);
  if (mayVary && !isTraced && rendering.sources?.some(({ text }) => asksForSecrets(text)))
    rendering = await render(release, variables);

  const { failure } = rendering;
  if (failure === undefined) return rendering;
  if (asks && SYNTAX_ERROR.test(failure)) return { error: `${shown(chart)}: ${failure}` };
  throw new InputError(reasonFor(failure));
}

/** The files that Helm would interpret, as far as they are inside the tree. */
export function filesOfChart({ root, chart, values }: FoundChart): string[] {
  const own = filesUnder(chart).filter((file) => isPartOf(chart, file));
  return [...own, ...(values ? [values] : [])].filter(
    (file) => targetIn(root, file) && isFile(file),
  );
}

function ignoresGit(root: string, chart: string): boolean {
  const file = targetIn(root, join(chart, '.helmignore'));
  const lines = file !== undefined && isFile(file) ? readFileSync(file, 'utf8').split('\n') : [];
  return lines.some((line) => /^\.git\/?\r?$/.test(line));
}

function reasonFor(failure: string): string {
  if (failure.includes('unknown flag: --skip-schema-validation'))
    return "Helm before 3.16 can't be prevented from downloading what a chart's schema refers to";
  if (failure.includes('missing in charts/ directory'))
    return 'its dependencies are missing. Run helm dependency build first';
  const message = failure.replace(/^.*?Error: /s, '').replace(/\s+/g, ' ');
  return `Helm failed: ${message.replace(/\.$/, '')}. If it requires other values, run kubernetes-vault check RELEASE CHART -f VALUES`;
}

/**
 * Visits all that Helm may load. Helm follows every symlink, even in `node_modules`.
 * @throws InputError
 */
function inspectChart(
  root: string,
  chart: string,
): { files: string[]; mayHaveSchema: boolean; isLibrary: boolean } {
  const folders = new Set([chart]);
  const files: string[] = [];
  try {
    for (const folder of folders) {
      for (const entry of readdirSync(folder, { withFileTypes: true })) {
        const path = join(folder, entry.name);
        if (entry.name === '.git' && !entry.isSymbolicLink()) {
          if (entry.isFile() || ignoresGit(root, chart)) continue;
          throw new InputError(
            "its templates could read Git's credentials. Add .git/ to its .helmignore",
          );
        }
        const target = targetIn(root, path);
        if (target !== undefined && isFile(target)) files.push(path);
        else if (target === undefined || !isFolder(target))
          throw new InputError(`${shown(path)} leads outside the repository's files`);
        else if (isWithin(target, folder)) throw new InputError(`${shown(path)} is a symlink loop`);
        else folders.add(target);
      }
    }
    return {
      files,
      mayHaveSchema: files.some((file) => /^values\.schema\.json$|\.tgz$/i.test(basename(file))),
      isLibrary: /^type: *["']?library\b/m.test(readTextSync(join(chart, 'Chart.yaml'))),
    };
  } catch (error) {
    throw error instanceof InputError
      ? error
      : new InputError(`it can't be read (${codeOf(error)})`);
  }
}
