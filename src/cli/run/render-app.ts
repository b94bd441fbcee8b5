/** Renders what one container gets, and nothing that only the pod's other containers get. */
import { sanitize } from '../../shared/base/sanitize.ts';
import type { Environment } from '../../shared/base/user-text.ts';
import { InputError } from '../common/manifests/input-error.ts';
import type { App } from './app.ts';
import type { Consent } from './guards.ts';
import { type FilesWithParents, withParents } from './pod-paths.ts';
import { projectionsOf } from './real-secrets.ts';
import { explainRefused } from './refusal.ts';
import { renderFiles } from './render-files.ts';
import { renderVariables } from './render-variables.ts';
import type { RenderContext } from './values.ts';
import { variablesOf } from './variables.ts';

export interface RenderOptions extends Consent {
  /** The value of `-n`. */
  readonly namespace?: string | undefined;
  readonly skip?: RenderContext['skip'] | undefined;
  readonly localPaths?: boolean | undefined;
}

interface RenderDeps extends Pick<RenderContext, 'values' | 'say'> {
  /** The caller's namespace, which may come from a kubeconfig. */
  readonly namespace: string;
  /** The variables that the command inherits. */
  readonly shell: Environment;
  /** Our own command line, if a message may repeat it. */
  readonly args: readonly string[] | undefined;
}

export interface RenderedApp extends FilesWithParents {
  readonly variables: ReadonlyMap<string, string>;
}

/** @throws InputError */
export async function renderApp(
  app: App,
  { skip = [], allowVariable = [], namespace, localPaths = false }: RenderOptions,
  deps: RenderDeps,
): Promise<RenderedApp> {
  const problems: string[] = [];
  const context = { ...deps, skip, allowVariable, problems };
  const { variables, names, refused } = await renderVariables(app, context);
  const files = await renderFiles(app, variables, context);
  const known = [...names, ...skippableNames(app)];
  for (const name of skip.filter((one) => !known.includes(one)))
    deps.say(`warning: --skip ${name} matches no variable, file, volume or source of envFrom`);
  for (const warning of new Set(deps.values.warnings)) deps.say(warning);
  if (problems.length + refused.length === 0)
    return { variables, ...withParents(files, variables, localPaths) };
  if (problems.length > 0 && namespace === undefined)
    problems.push(`Your namespace is ${deps.namespace}. For another one, add -n NAME.`);
  const advice =
    refused.length > 0
      ? explainRefused(refused, deps.args)
      : ['To run without a variable, file or volume, add --skip NAME.'];
  // With a line break in a name, a manifest could otherwise print its own command to copy.
  const lines = [...new Set(problems), ...advice].map((line) => sanitize(line, [], Infinity));
  throw new InputError(lines.join('\n'));
}

function skippableNames(app: App): string[] {
  const sources = app.container.envFrom ?? [];
  return [
    ...variablesOf(app, []).map(({ name }) => name),
    ...app.files.map(({ path, source }) => (source.kind === 'volume' ? source.name : path)),
    ...app.volumes.flatMap((one) => projectionsOf(one, app.realSecrets).map(() => one.name)),
    ...sources.flatMap(({ configMapRef, secretRef }) => (configMapRef ?? secretRef)?.name ?? []),
  ];
}
