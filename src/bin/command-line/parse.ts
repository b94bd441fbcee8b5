import { Command, CommanderError, InvalidArgumentError } from 'commander';
import { LOG_LEVELS, type LogLevel } from '../../base/logger.ts';
import { nearestName } from '../../base/nearest-name.ts';
import { whyUnreadable } from '../../config/files.ts';
import type { DoctorCommand } from '../../doctor/parts.ts';
import type { InjectCommand } from '../../inject/run-inject.ts';
import type { StatusCommand } from './status.ts';
import {
  addDoctorCommand,
  addInjectCommand,
  addMembersCommand,
  addStatusCommand,
  type MembersCommand,
} from './subcommands.ts';

/** What to do, with the text of the configuration. */
export type CommandLine =
  | ({ readonly kind: 'run'; readonly logLevel: LogLevel } & ConfigSource)
  | ({ readonly kind: 'doctor'; readonly options: DoctorCommand } & ConfigSource)
  | ({ readonly kind: 'members'; readonly options: MembersCommand } & ConfigSource)
  | { readonly kind: 'inject'; readonly options: InjectCommand }
  | { readonly kind: 'status'; readonly options: StatusCommand }
  /** Print `output`, to standard error if the code is 2, and exit. */
  | { readonly kind: 'exit'; readonly code: 0 | 2; readonly output: string };

export interface CommandLineInputs {
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly version: string;
  /** Throws the errors of `readFileSync`. */
  readonly readFile: (path: string) => string;
}

/** @param args without the paths of Node and of the script */
export function parseCommandLine(args: readonly string[], inputs: CommandLineInputs): CommandLine {
  const parsed = parseArguments(withoutName(args), inputs.version);
  if (!('config' in parsed)) return parsed;
  const config = findConfig(parsed.config, inputs.environment, inputs.readFile);
  if (!config.ok) return { kind: 'exit', code: 2, output: `kubernetes-vault: ${config.problem}\n` };
  const { config: _, ...command } = parsed;
  return { ...command, ...config.source };
}

/** The original's image also accepts `args: [kubernetes-vault, --config=/x.yml]`. */
function withoutName(args: readonly string[]): readonly string[] {
  return args[0] === 'kubernetes-vault' ? args.slice(1) : args;
}

type Parsed =
  | Extract<CommandLine, { kind: 'exit' | 'inject' | 'status' }>
  | (Configured & { readonly kind: 'run'; readonly logLevel: LogLevel })
  | (Configured & { readonly kind: 'doctor'; readonly options: DoctorCommand })
  | (Configured & { readonly kind: 'members'; readonly options: MembersCommand });

interface Configured {
  /** The value of `--config`. */
  readonly config: string | undefined;
}

function parseArguments(args: readonly string[], version: string): Parsed {
  const printed: string[] = [];
  let parsed: Parsed = { kind: 'exit', code: 0, output: '' };
  const program = describeCommands({
    version,
    print: (text) => printed.push(text),
    choose: (chosen) => {
      parsed = chosen;
    },
  });
  try {
    program.parse(withDoubleDashes(args, program), { from: 'user' });
    return parsed;
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    return { kind: 'exit', code: error.exitCode === 0 ? 0 : 2, output: printed.join('') };
  }
}

interface ProgramParts {
  readonly version: string;
  readonly print: (text: string) => void;
  readonly choose: (parsed: Parsed) => void;
}

/** Subcommands inherit the settings that the program has when they are added. */
function describeCommands({ version, print, choose }: ProgramParts): Command {
  const program = new Command('kubernetes-vault')
    .description('Gives every annotated pod its own Vault credential.')
    .option('--config <file>', 'configuration file (default: kubernetes-vault.yml)')
    .option('--log-level <level>', LOG_LEVELS.join(', '), parseLogLevel, 'debug')
    .version(version, '--version', 'print the version')
    .helpOption('-h, --help', 'print this help')
    .helpCommand(false)
    .allowExcessArguments()
    .showHelpAfterError('(see kubernetes-vault --help)')
    .addHelpText('after', ABOUT)
    .configureOutput({ writeOut: print, writeErr: print })
    .exitOverride();
  program.action(({ config, logLevel }: { config?: string; logLevel: LogLevel }) => {
    refuseUnknownCommand(program);
    choose({ kind: 'run', config, logLevel });
  });
  program
    .command('version')
    .description('print the version')
    .allowExcessArguments(false)
    .action(() => choose({ kind: 'exit', code: 0, output: `${version}\n` }));
  addStatusCommand(program, (options) => choose({ kind: 'status', options }));
  addDoctorCommand(program, (options, config) => choose({ kind: 'doctor', config, options }));
  addMembersCommand(program, (options, config) => choose({ kind: 'members', config, options }));
  addInjectCommand(program, (options) => choose({ kind: 'inject', options }));
  return program;
}

const ABOUT = `
Environment:
  KUBERNETES_VAULT_LOCAL_CONFIG  the configuration itself, instead of a file
  and every variable that the configuration names

Exit codes: 0 stopped when asked to; 1 failed while running; 2 the command line or the configuration is wrong`;

function parseLogLevel(text: string): LogLevel {
  const level = LOG_LEVELS.find((name) => name === text.toLowerCase());
  if (level === undefined)
    throw new InvalidArgumentError(`Expected one of ${LOG_LEVELS.join(', ')}.`);
  return level;
}

function refuseUnknownCommand(program: Command): void {
  const [unknown] = program.args;
  if (unknown === undefined) return;
  const near = nearestName(
    unknown,
    program.commands.map((command) => command.name()),
  );
  const meant = /[./]/.test(unknown) ? `--config ${unknown}` : near;
  const hint = meant === undefined ? '' : `\n(Did you mean ${meant}?)`;
  program.error(`error: unknown command '${unknown}'${hint}`);
}

/** The original accepts options with one dash, as Go does: `-config FILE`, `-log-level=error`. */
function withDoubleDashes(args: readonly string[], program: Command): string[] {
  const commands = [program, ...program.commands];
  const options = commands.flatMap((command) => command.options.map(({ long }) => long));
  const flags = new Set([...options, '--help']);
  return args.map((arg) => {
    const [flag = ''] = arg.split('=', 1);
    return flags.has(`-${flag}`) ? `-${arg}` : arg;
  });
}

/** The configuration file of the image. */
const IMAGE_CONFIG = '/kubernetes-vault/kubernetes-vault.yml';
/** Without `--config`, the first of these files that exists. */
const DEFAULT_CONFIGS = ['kubernetes-vault.yml', IMAGE_CONFIG];
const LOCAL_CONFIG = 'KUBERNETES_VAULT_LOCAL_CONFIG';

export interface ConfigSource {
  /** The path of the file, or the name of the variable. */
  readonly configName: string;
  readonly configText: string;
}

type Found =
  | { readonly ok: true; readonly source: ConfigSource }
  | { readonly ok: false; readonly problem: string };

/**
 * The variable comes first, unless `--config` names another file than the image's: the original's image
 * writes the text of the variable into that file when it starts.
 */
function findConfig(
  named: string | undefined,
  environment: Readonly<Record<string, string | undefined>>,
  readFile: (path: string) => string,
): Found {
  const local = environment[LOCAL_CONFIG];
  if (local !== undefined && local !== '' && (named === undefined || named === IMAGE_CONFIG)) {
    return { ok: true, source: { configName: LOCAL_CONFIG, configText: local } };
  }
  const candidates = named === undefined ? DEFAULT_CONFIGS : [named];
  for (const path of candidates) {
    const found = read(path, readFile);
    if (found !== undefined) return found;
  }
  return { ok: false, problem: `there is no configuration: ${missing(named)}` };
}

/** Undefined if the file does not exist. */
function read(path: string, readFile: (path: string) => string): Found | undefined {
  try {
    return { ok: true, source: { configName: path, configText: readFile(path) } };
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT') return undefined;
    const remedy =
      code === 'EISDIR' ? ': name the file in it, or mount that file with `subPath`' : '';
    const problem = `the configuration ${path} ${whyUnreadable(error)}${remedy}`;
    return { ok: false, problem };
  }
}

function missing(named: string | undefined): string {
  return named === undefined
    ? `neither ${DEFAULT_CONFIGS.join(' nor ')} exists; name a file with --config, or put the text into ${LOCAL_CONFIG}`
    : `the file ${named} does not exist`;
}
