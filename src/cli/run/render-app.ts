/** Renders what one container gets, and nothing that only the pod's other containers get. */
import { join } from 'node:path/posix';
import type { PlannedFile } from '../../pod/secrets/plan/planned-file.ts';
import type { Output } from '../../pod/secrets/write/outputs.ts';
import type { RenderedFile } from '../../pod/secrets/write/render.ts';
import type { Environment } from '../../shared/base/user-text.ts';
import type { VolumeMount } from '../../shared/wire/kubernetes.ts';
import { UNKNOWN } from '../common/admission/admit.ts';
import type { CallerRenderer } from '../common/caller/render.ts';
import { InputError } from '../common/manifests/input-error.ts';
import type { App } from './choose.ts';
import { type GuardedReader, NEEDS_POD, NotIssuedError } from './guarded-reader.ts';
import { type Consent, isRiskyVariable } from './guards.ts';
import { expand, type Variable, variablesOf } from './variables.ts';

export interface RenderOptions extends Consent {
  /** The value of `-n`. */
  readonly namespace?: string | undefined;
  /** The variables, files, volumes and sources of `envFrom` to leave out. */
  readonly skip?: readonly string[] | undefined;
}

interface RenderDeps {
  readonly renderer: CallerRenderer;
  readonly reader: GuardedReader;
  /** The caller's namespace, which may come from a kubeconfig. */
  readonly namespace: string;
  /** The variables that the command inherits. */
  readonly shell: Environment;
  readonly say: (line: string) => void;
}

interface Context extends RenderDeps {
  readonly skip: readonly string[];
  /** They are reported together, so that one attempt shows every flag that is missing. */
  readonly problems: string[];
}

/** @throws InputError */
export async function renderApp(
  app: App,
  { skip = [], allowVariable = [], namespace }: RenderOptions,
  deps: RenderDeps,
): Promise<{ variables: Environment; files: RenderedFile[] }> {
  const known = skippableNames(app);
  for (const name of skip.filter((one) => !known.includes(one)))
    deps.say(`warning: --skip ${name} matches no variable, file, volume or source of envFrom`);
  const planned = variablesOf(app, skip);
  const problems = planned
    .filter(({ name }) => !skip.includes(name))
    .flatMap((variable) => refusalOf(variable, allowVariable) ?? []);
  const context = { ...deps, skip, problems };
  const variables = new Map<string, string>();
  for (const variable of planned) {
    const value = await renderVariable(variable, variables, context);
    if (value !== undefined) variables.set(variable.name, value);
  }
  const files = await renderFiles(app, variables, context);
  for (const warning of deps.renderer.warnings) deps.say(warning);
  if (problems.length === 0) return { variables: Object.fromEntries(variables), files };
  if (namespace === undefined)
    problems.push(`Your namespace is ${deps.namespace}. For another one, add -n NAME.`);
  const advice = 'To run without a variable, file or volume, add --skip NAME.';
  throw new InputError([...new Set(problems), advice].join('\n'));
}

function skippableNames(app: App): string[] {
  const sources = app.container.envFrom ?? [];
  return [
    ...variablesOf(app, []).map(({ name }) => name),
    ...app.files.map(({ path, source }) => (source.kind === 'volume' ? source.name : path)),
    ...sources.flatMap(({ configMapRef, secretRef }) => (configMapRef ?? secretRef)?.name ?? []),
  ];
}

function refusalOf(variable: Variable, allowed: readonly string[]): string | undefined {
  const { name } = variable;
  if (variable.kind === 'unavailable') return `${name}: ${variable.reason}`;
  if (!isRiskyVariable(name) || allowed.includes(name)) return undefined;
  const flag = `--allow-variable ${/^\w+$/.test(name) ? name : 'NAME'}`;
  return `${name} can make the command run other code, or redirect its traffic: add ${flag}`;
}

async function renderVariable(
  variable: Variable,
  earlier: ReadonlyMap<string, string>,
  context: Context,
): Promise<string | undefined> {
  const { name } = variable;
  const inherited = Object.hasOwn(context.shell, name) ? context.shell[name] : undefined;
  if (context.skip.includes(name) || variable.kind === 'unavailable') return inherited;
  if (variable.kind !== 'vault')
    return variable.kind === 'literal' ? expand(variable.value, earlier) : variable.value;
  const source = { kind: 'variables', variables: [{ ...variable.file, path: name }] } as const;
  const outputs = await render({ path: name, mode: undefined, source }, context);
  if (outputs[0]?.error instanceof NotIssuedError && inherited !== undefined) {
    context.say(`${name} keeps its value from your shell, in place of a new credential`);
    return inherited;
  }
  const value = filesOf(outputs, context)[0]?.content.toString();
  // The kubelet skips an empty value, and only a required variable is defined as empty beforehand.
  return value === '' && variable.isOptional ? undefined : value;
}

async function renderFiles(
  { files, container, isAnnotated }: App,
  variables: ReadonlyMap<string, string>,
  context: Context,
): Promise<RenderedFile[]> {
  const rendered: RenderedFile[] = [];
  for (const file of files) {
    const { path, source } = file;
    if (source.kind === 'volume') {
      const mounts = container.volumeMounts?.filter(({ name }) => name === source.name) ?? [];
      if (mounts.length === 0 || context.skip.includes(source.name)) continue;
      const content = filesOf(await render(file, context), context);
      rendered.push(...mounts.flatMap((mount) => mounted(content, mount, variables)));
    } else if (source.kind !== 'variables' && isAnnotated && !context.skip.includes(path)) {
      rendered.push(...filesOf(await render(file, context), context));
    }
  }
  return rendered;
}

/** Gives a volume's files the paths that they have in the container. */
function mounted(
  files: readonly RenderedFile[],
  { name, mountPath, subPath, subPathExpr }: VolumeMount,
  variables: ReadonlyMap<string, string>,
): RenderedFile[] {
  const root = join(`/${name}/${subPath || expand(String(subPathExpr ?? ''), variables)}/`);
  return files
    .filter(({ path }) => `${path}/`.startsWith(root))
    .map((file) => ({ ...file, path: join(`/${mountPath}`, file.path.slice(root.length)) }));
}

function render(file: PlannedFile, { renderer, reader }: Context): Promise<Output[]> {
  return renderer.render((requested) => reader.load(requested), [file]);
}

/** Also notes the outputs' problems. */
function filesOf(outputs: readonly Output[], { renderer, problems }: Context): RenderedFile[] {
  for (const output of outputs) {
    const { name, error, isVariable, files } = output;
    const problem = renderer.problemOf(output);
    const canStandIn = isVariable && error instanceof NotIssuedError;
    if (problem) problems.push(canStandIn ? `${problem}, or set ${name} yourself` : problem);
    if (files.some(({ content }) => content.includes(UNKNOWN)))
      problems.push(`${name}: ${NEEDS_POD}`);
  }
  return outputs.flatMap(({ files }) => files);
}
