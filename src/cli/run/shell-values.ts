/** Stops the run if the manifest would replace one of the shell's variables, because the user may have meant either value. */
import { secretsRequestedBy } from '../../pod/secrets/plan/plan.ts';
import type { PlannedFile } from '../../pod/secrets/plan/planned-file.ts';
import type { Environment } from '../../shared/base/user-text.ts';
import { isKvRead } from '../common/caller/render.ts';
import { InputError } from '../common/manifests/input-error.ts';
import { listedKeys, providing } from '../common/model/writer-entries.ts';
import type { App } from './app.ts';
import { DIRECTORY } from './environment.ts';
import { type Consent, isRiskyVariable, missingFlag } from './guards.ts';
import { explainReplaced } from './refusal.ts';
import { renderVariables } from './render-variables.ts';
import type { RenderContext } from './values.ts';
import { referencesIn, type Variable, variablesOf } from './variables.ts';

interface Options extends Consent {
  readonly skip?: readonly string[] | undefined;
}

interface ShellDeps extends Pick<RenderContext, 'values' | 'say'> {
  readonly shell: Environment;
  /** Our own command line, if a message may repeat it. */
  readonly args: readonly string[] | undefined;
}

/** Every login has these, so their presence doesn't show what the user wants. */
const OF_EVERY_LOGIN =
  /^(PATH|HOME|SHELL|TMPDIR|USER|LOGNAME|HOSTNAME|(OLD)?PWD|SHLVL|TERM|LANG(UAGE)?|LC_[A-Z]+)$/;

/**
 * Returns the names to skip. It reads only the secrets that it must compare with a value of the shell, and `values`
 * keeps their answers.
 * @throws InputError
 */
export async function settleShellValues(
  app: App,
  options: Options,
  { values, say, shell, args }: ShellDeps,
): Promise<string[]> {
  const { skip = [], allowVariable = [] } = options;
  const isOpen = (name: string) =>
    Object.hasOwn(shell, name) &&
    shell[name] !== undefined &&
    ![...skip, ...allowVariable, DIRECTORY].includes(name);
  const isContested = (name: string) => isOpen(name) && !OF_EVERY_LOGIN.test(name);
  const planned = variablesOf(app, skip).flatMap(withListedKeys);
  const names = [...new Set(planned.map(({ name }) => name))];
  // A container's PATH or HOME is of no use on this machine.
  const kept = names.filter((one) => isOpen(one) && !isContested(one) && isRiskyVariable(one));

  // A new credential can't equal the shell's value, so none is issued for the comparison.
  const issued = new Set(planned.filter((one) => isIssued(one, options)).map(({ name }) => name));
  const needed = neededFor(planned, isContested);
  const sources = (app.container.envFrom ?? []).map(
    (one) => (one.configMapRef ?? one.secretRef)?.name,
  );
  const unneeded = names.filter(
    (name) => (issued.has(name) || !needed.has(name)) && !sources.includes(name),
  );
  // The rendering that follows reports the problems.
  const context = { values, shell, allowVariable, problems: [], say: () => {} };
  const { variables } = await renderVariables(app, {
    ...context,
    skip: [...skip, ...kept, ...unneeded],
  });
  const replaced = [...variables]
    .filter(([name, value]) => isContested(name) && (issued.has(name) || value !== shell[name]))
    .map(([name]) => name);
  if (replaced.length > 0) throw new InputError(explainReplaced(replaced, args).join('\n'));
  for (const name of kept) say(`${name} keeps its value from your shell`);
  return [...skip, ...kept];
}

/** Replaces a writer's Secret in `envFrom` by those of its keys that are known without Vault. */
function withListedKeys(variable: Variable): Variable[] {
  if (variable.kind !== 'all-keys') return [variable];
  const { secret, prefix, isOptional } = variable;
  return [...listedKeys(secret.entry)].map((key) => ({
    name: prefix + key,
    kind: 'key',
    secret,
    key,
    isOptional,
  }));
}

/** The selected names, and those that their values refer to with `$(NAME)`. */
function neededFor(
  planned: readonly Variable[],
  isSelected: (name: string) => boolean,
): Set<string> {
  const needed = new Set<string>();
  for (const one of planned.toReversed()) {
    if (isSelected(one.name) || needed.has(one.name))
      for (const name of [one.name, ...referencesIn(one)]) needed.add(name);
  }
  return needed;
}

/** Whether the flags allow a lease or a write that the variable comes from. */
function isIssued(variable: Variable, consent: Consent): boolean {
  return filesOf(variable)
    .flatMap(secretsRequestedBy)
    .some(
      ({ request }) =>
        !isKvRead(request, undefined) && missingFlag(request, undefined, '', consent) === undefined,
    );
}

function filesOf(variable: Variable): PlannedFile[] {
  if (variable.kind === 'vault') return [variable.file];
  if (variable.kind !== 'key') return [];
  const { entry, sources } = variable.secret;
  if (sources instanceof Error) return [];
  return sources.filter(providing(entry, [variable.key])).map(({ file }) => file);
}
