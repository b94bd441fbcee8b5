/**
 * Says what may follow on a half-typed line, from the definitions of the commands. The library @bomb.sh/tab does not
 * serve: its script for bash needs the package bash-completion, and runs the typed line through `eval`.
 */
import type { Command, Option } from 'commander';
import type { Environment } from '../../shared/base/user-text.ts';

type Offer = readonly [value: string, description?: string];

/** What the words before the cursor have said. */
interface Position {
  readonly command: Command;
  readonly operands: readonly string[];
  /** The option whose value comes next. */
  readonly option: Option | undefined;
  readonly kubeconfig: string | undefined;
}

export interface CompletionRequest {
  readonly program: Command;
  /** The command up to the cursor, as it was typed. */
  readonly line: string;
  /** The end of the last word, if the shell replaces only that. Bash begins a new word after `=` and `:`. */
  readonly replaced: string | undefined;
}

/** Returns the line `files`, or the line `words` and then a line for each offer, with a tab before its description. */
export async function complete(
  { program, line, replaced }: CompletionRequest,
  environment: Environment,
): Promise<string> {
  const typed = splitWords(line, environment);
  // Variables may be set before the program's name.
  const start = typed.findIndex((word) => !/^\w+=/.test(word));
  const assigned = typed.slice(0, start).map((word) => word.split(/=(.*)/s));
  const variables: Environment = { ...environment, ...Object.fromEntries(assigned) };
  const words = typed.slice(start + 1);
  const current = words.pop() ?? '';
  const flag = /^--[^=]+=/.exec(current)?.[0] ?? '';
  const position = positionAfter(program, flag ? [...words, flag.slice(0, -1)] : words);
  if (expectsPath(position, current)) return 'files\n';
  const kept =
    replaced === undefined ? 0 : current.length - splitWords(replaced, environment).join('').length;
  const offers = (await offersAt(position, current, variables))
    .map(([value, description = '']) => [flag + value, description] as const)
    .filter(([value]) => value.startsWith(current) && !/\p{Cc}/u.test(value));
  return `words\n${offers.map(([value, about]) => `${value.slice(kept)}\t${about}\n`).join('')}`;
}

function positionAfter(program: Command, words: readonly string[]): Position {
  let command = program;
  let option: Option | undefined;
  let kubeconfig: string | undefined;
  const operands: string[] = [];
  for (const word of words.flatMap((one) => /^(--[^=]+)=(.*)/.exec(one)?.slice(1) ?? one)) {
    if (option !== undefined) {
      if (option.long === '--kubeconfig') kubeconfig = word;
      option = undefined;
    } else if (word.startsWith('-')) {
      option = [...command.options, ...program.options].find(
        ({ long, short, required }) => required && (word === long || word === short),
      );
    } else {
      const below = subcommand(command, word);
      if (below === undefined) operands.push(word);
      else command = below;
    }
  }
  return { command, operands, option, kubeconfig };
}

function expectsPath({ command, option }: Position, current: string): boolean {
  if (option !== undefined) return /<(file|file\.{3}|folder|key=path)>$/.test(option.flags);
  return command.registeredArguments[0]?.name() === 'input' && !current.startsWith('-');
}

async function offersAt(
  position: Position,
  current: string,
  environment: Environment,
): Promise<Offer[]> {
  const { command, operands, option, kubeconfig } = position;
  const plain = (values: readonly string[] = []) => values.map((value): Offer => [value]);
  if (option?.long === '--context') {
    const { contexts } = await import('../parts/contexts.ts');
    return plain(contexts(environment, kubeconfig));
  }
  if (option !== undefined) return plain(option.argChoices);
  if (current.startsWith('-')) {
    const options = command.createHelp().visibleOptions(command);
    return options.map(({ long = '', description }) => [long, description]);
  }
  if (command.name() === 'help') {
    return commandsOf(operands.reduce(subcommand, command.parent ?? undefined));
  }
  const choices = command.registeredArguments[operands.length]?.argChoices;
  return [...(operands.length === 0 ? commandsOf(command) : []), ...plain(choices)];
}

function subcommand(command: Command | undefined, name: string): Command | undefined {
  return command?.commands.find((one) => one.name() === name);
}

function commandsOf(command: Command | undefined): Offer[] {
  const visible = command?.createHelp().visibleCommands(command) ?? [];
  return visible.map((one) => [one.name(), one.description()]);
}

/** A word as a shell reads it. The last quote may still be open. */
const WORD = /(?:\\.?|'[^']*'?|"(?:\\.?|[^"\\])*"?|[^\s\\'"])+/gs;
const SPECIAL =
  /(?<=^|^(?:--kubeconfig|KUBECONFIG)=)~(?=\/)|\\(.?)|'([^']*)'?|"([^"]*)"?|\$\{?\w+\}?/gs;

/** Removes quotes, and fills in `~` and variables. After a space, the last word is empty. */
function splitWords(line: string, environment: Environment): string[] {
  const expand = (text: string) =>
    text.replace(/\$\{?(\w+)\}?/g, (_, name: string) => environment[name] ?? '');
  const unquote = (word: string) =>
    word.replace(
      SPECIAL,
      (all, escaped?: string, single?: string, double?: string) =>
        escaped ?? single ?? expand(double ?? (all === '~' ? '$HOME' : all)),
    );
  const words = [...line.matchAll(WORD)];
  const last = words.at(-1);
  const endsInWord = last !== undefined && last.index + last[0].length === line.length;
  return [...words.map(([word]) => unquote(word)), ...(endsInWord ? [] : [''])];
}
