/** Explains which variables prevent the start, and builds the commands that get past them. People paste these into a shell. */
import { sanitize } from '../../shared/base/sanitize.ts';
import { shellCommand } from '../../shared/base/shell-quote.ts';
import type { Environment } from '../../shared/base/user-text.ts';

export interface Refused {
  /** A variable, or a source of `envFrom`. */
  readonly name: string;
  /** Why it has no value. Undefined for a variable that requires `--allow-variable`. */
  readonly reason?: string;
}

/** @param args from `repeatable` */
export function explainRefused(
  refused: readonly Refused[],
  args: readonly string[] | undefined,
): string[] {
  const namesOf = (some: readonly Refused[]) => [...new Set(some.map(({ name }) => name))];
  const causes = [...Map.groupBy(refused, ({ reason }) => reason)].map(
    ([reason, some]) => `${namesOf(some).join(', ')}: ${reason ?? riskOf(namesOf(some))}`,
  );
  const purpose = "To skip these, and use your shell's values if it has any,";
  return [...causes, ...offer(purpose, flagFor('--skip', ...namesOf(refused)), args)];
}

/** @param names the variables for which the shell and the manifest have different values */
export function explainReplaced(
  names: readonly string[],
  args: readonly string[] | undefined,
): string[] {
  return [
    `${names.join(', ')}: your shell and the manifest set different values, so it is unclear which you mean`,
    ...offer("To use your shell's values,", flagFor('--skip', ...names), args),
    ...offer("To use the manifest's values,", flagFor('--allow-variable', ...names), args),
  ].map((line) => sanitize(line, [], Infinity));
}

function offer(purpose: string, flags: string, args: readonly string[] | undefined): string[] {
  if (args === undefined) return [`${purpose} add this before the --:`, `  ${flags}`];
  const end = args.indexOf('--');
  return [
    `${purpose} run this. Repeat any NAME=VALUE that you typed before the command.`,
    `  kubernetes-vault ${shellCommand(...args.slice(0, end))} ${flags} ${shellCommand(...args.slice(end))}`,
  ];
}

export function riskOf(names: readonly string[]): string {
  return `such a variable can load code or redirect traffic. If you trust its value, add ${flagFor('--allow-variable', ...names)}`;
}

/** Repeats the flag for each name, which may come from a stranger's manifest. */
export function flagFor(flag: string, ...names: readonly string[]): string {
  const words = names
    .map((name) => (isQuotable(name) ? name : 'NAME'))
    .flatMap((name) => (name.startsWith('-') ? [`${flag}=${name}`] : [flag, name]));
  return shellCommand(...words);
}

/** In fish, a backslash can escape the closing quote. Control characters are printed as escapes. */
function isQuotable(word: string): boolean {
  return !sanitize(word, [], Infinity).includes('\\');
}

/** Our own command line. */
export interface Invocation {
  /** From `repeatable`. */
  readonly args: readonly string[] | undefined;
  /** The files and directories that it specifies. Undefined if a chart or a pipe is among the inputs. */
  readonly paths: readonly string[] | undefined;
}

const INPUT_FLAGS = ['-f', '--values', '-k', '--kustomize'];

/** Returns the command line with other inputs. If it can't be repeated, `…` stands for its other arguments. */
export function commandWithInputs(
  inputs: readonly string[],
  { args, paths = [] }: Invocation,
): string {
  const words = inputs
    .map((path) => (isQuotable(path) ? path : 'PATH'))
    .map((path) => (path.startsWith('-') ? `./${path}` : path));
  const ours = args?.slice(0, args.indexOf('--')) ?? [];
  // In `run shop -n shop`, only the parser knows which word is the input.
  const isClear = paths.every((path) => ours.filter((word) => word === path).length === 1);
  if (args === undefined || !isClear) return `kubernetes-vault run ${shellCommand(...words)} …`;
  const first = ours.findIndex((word) => paths.includes(word));
  const flags = (some: readonly string[]): string[] =>
    some.filter((word) => !paths.includes(word) && !INPUT_FLAGS.includes(word));
  const before = flags(ours.slice(0, first));
  const after = [...flags(ours.slice(first)), ...args.slice(ours.length)];
  return `kubernetes-vault ${shellCommand(...before, ...words, ...after)}`;
}

const SENSITIVE = /pass|[_.-]pwd|secret|token|key|credential|auth/i;
/** Shorter values, such as `true`, occur in ordinary arguments. */
const MIN_SECRET_LENGTH = 6;
/** A flag that sets a value, an assignment, a URL with a login, or a header. */
const WITH_VALUE = /^--(set|env)\b|(^|\s)\w[\w.]*=|:\/\/[^/]*@|^[\w-]+: /;
const PIPE = /(^|=|^-f)(-$|\/dev\/(stdin|fd\/)|\/proc\/)|\.psub/;

/** Returns the arguments, unless one of them may hold a secret, or would not work if it were pasted. */
export function repeatable(
  args: readonly string[],
  shell: Environment,
): readonly string[] | undefined {
  const secrets = Object.entries(shell).flatMap(([name, value = '']) =>
    SENSITIVE.test(name) && value.length >= MIN_SECRET_LENGTH ? value : [],
  );
  const mayBeSecret = (word: string) =>
    WITH_VALUE.test(word) ||
    (word !== '--pass-token' && SENSITIVE.test(word.match(/(^|\s)-[\w.-]+/g)?.join() ?? '')) ||
    secrets.some((secret) => word.includes(secret));
  return args.some((word) => mayBeSecret(word) || PIPE.test(word) || !isQuotable(word))
    ? undefined
    : args;
}
