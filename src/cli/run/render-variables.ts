/** Gives a container's variables their values. */

import type { PlannedFile } from '../../pod/secrets/plan/planned-file.ts';
import type { Environment } from '../../shared/base/user-text.ts';
import { listedKeys, providing } from '../common/model/writer-entries.ts';
import type { App } from './app.ts';
import { Expander } from './expander.ts';
import { isRiskyVariable } from './guards.ts';
import { type Refused, riskOf } from './refusal.ts';
import { BINARY, isBinary } from './unusable.ts';
import { type RenderContext, type Rendered, type Selection, warnLeftOut } from './values.ts';
import { referencesIn, type Variable, variablesOf } from './variables.ts';

interface Context extends RenderContext {
  /** The variables that the command inherits. */
  readonly shell: Environment;
  readonly allowVariable: readonly string[];
}

type OfKind<Kind> = Extract<Variable, { kind: Kind }>;

export async function renderVariables(
  app: App,
  context: Context,
): Promise<{ variables: Map<string, string>; names: string[]; refused: Refused[] }> {
  const { skip, values } = context;
  const declared = variablesOf(app, skip);
  await values.readAhead(
    declared.flatMap((one) => (one.kind === 'all-keys' ? unlistedKeys(one) : [])),
  );
  const planned: Variable[] = [];
  for (const one of declared)
    planned.push(...(one.kind === 'all-keys' ? await keysOf(one, context) : [one]));
  const wanted = planned.filter(({ name }) => !skip.includes(name) && isAllowed(name, context));
  await values.readAhead(
    wanted.flatMap<PlannedFile | Selection>((one) => {
      if (one.kind === 'key') return sourcesOfKey(one);
      return one.kind === 'vault' ? fileOf(one) : [];
    }),
  );
  const variables = new Map<string, string>();
  const expander = new Expander(variables);
  const replaced = replacedAmong(planned);
  const refused: Refused[] = [];
  for (const variable of planned) {
    const { name } = variable;
    let value: string | undefined;
    if (skip.includes(name)) value = inherited(name, context);
    else if (variable.kind === 'unavailable') refused.push(variable);
    else if (variable.kind === 'unusable') {
      if (replaced.has(variable)) continue;
      if (variable.isOptional) warnLeftOut(name, [variable.reason], context);
      else refused.push(variable);
    } else if (isAllowed(name, context)) value = await renderVariable(variable, expander, context);
    else if (isDispensable(variable)) warnLeftOut(name, [riskOf([name])], context);
    else refused.push({ name });
    if (value !== undefined) variables.set(name, value);
  }
  return { variables, names: planned.map(({ name }) => name), refused };
}

function isAllowed(name: string, { allowVariable }: Context): boolean {
  return !isRiskyVariable(name) || allowVariable.includes(name);
}

function unlistedKeys({ secret }: OfKind<'all-keys'>): Selection {
  return { secret, select: ({ key }) => key === undefined };
}

function sourcesOfKey({ secret, key }: OfKind<'key'>): Selection {
  return { secret, select: providing(secret.entry, [key]) };
}

function fileOf({ name: path, file }: OfKind<'vault'>): PlannedFile {
  return { path, mode: undefined, source: { kind: 'variables', variables: [{ ...file, path }] } };
}

/** The variables for which a later one has the same name, and no variable refers to the value before that. */
function replacedAmong(planned: readonly Variable[]): Set<Variable> {
  const replaced = new Set<Variable>();
  const setLater = new Set<string>();
  for (const one of planned.toReversed()) {
    if (setLater.has(one.name)) replaced.add(one);
    setLater.add(one.name);
    for (const name of referencesIn(one)) setLater.delete(name);
  }
  return replaced;
}

/** Only Vault knows which keys the sources in `from` add. */
async function keysOf(all: OfKind<'all-keys'>, context: Context): Promise<Variable[]> {
  const { secret, prefix, isOptional } = all;
  const from = await context.values.renderSecret(unlistedKeys(all));
  report(all, from.problems, context);
  const keys = new Set([...from.files.map(({ path }) => path), ...listedKeys(secret.entry)]);
  if (isOptional && from.problems.length > 0) return [];
  return [...keys].map((key) => ({ name: prefix + key, kind: 'key', secret, key, isOptional }));
}

async function renderVariable(
  variable: Variable,
  expander: Expander,
  context: Context,
): Promise<string | undefined> {
  const { name } = variable;
  switch (variable.kind) {
    case 'copied':
      return variable.value;
    case 'literal':
      return expander.expand(variable.value, (other) => {
        if (context.skip.includes(other))
          context.say(
            `warning: ${name} refers to ${other}, which is skipped: set it in your shell`,
          );
      });
    case 'key':
      return textOf(variable, await renderKey(variable, context), context);
    case 'vault': {
      const rendered = await context.values.renderFile(fileOf(variable));
      const value = textOf(variable, rendered, context);
      // The kubelet skips an empty value, and only a required variable is defined as empty beforehand.
      return value === '' && variable.isOptional && !rendered.isNotIssued ? undefined : value;
    }
    default:
      return undefined;
  }
}

async function renderKey(variable: OfKind<'key'>, { values }: Context): Promise<Rendered> {
  const { name, secret, key, isOptional } = variable;
  const rendered = await values.renderSecret(sourcesOfKey(variable));
  if (rendered.problems.length > 0) return rendered;
  const failure = (why: string) => ({ ...rendered, files: [], problems: [`${name}: ${why}`] });
  const files = rendered.files.filter(({ path }) => path === key);
  if (files.length === 0 && !isOptional)
    return failure(`the Secret ${secret.entry.name} has no key ${key}`);
  if (isBinary(Buffer.from(files[0]?.content ?? ''))) return failure(BINARY);
  return { ...rendered, files };
}

function textOf(variable: Variable, rendered: Rendered, context: Context): string | undefined {
  const { name } = variable;
  const { files, problems, isNotIssued } = rendered;
  if (isNotIssued && inherited(name, context) !== undefined) {
    context.say(`${name} keeps its value from your shell, in place of a new credential`);
    return inherited(name, context);
  }
  const advised = problems.map((one) => (isNotIssued ? `${one}, or set ${name} yourself` : one));
  report(variable, advised, context);
  return files[0]?.content.toString();
}

function report(variable: Variable, problems: readonly string[], context: Context): void {
  if (isDispensable(variable)) warnLeftOut(variable.name, problems, context);
  else context.problems.push(...problems);
}

/** A pod also starts if the writer can't create a Secret that is optional. */
function isDispensable(variable: Variable): boolean {
  return 'secret' in variable && variable.isOptional;
}

function inherited(name: string, { shell }: Context): string | undefined {
  return Object.hasOwn(shell, name) ? shell[name] : undefined;
}
