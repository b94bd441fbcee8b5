import { Command, CommanderError, InvalidArgumentError } from 'commander';
import { codeOf } from '../../base/errors.ts';
import { LOG_LEVELS, type LogLevel } from '../../base/logger.ts';
import { nearestName } from '../../base/nearest-name.ts';
import type { Environment, ReadFile } from '../../base/user-text.ts';
import { whyUnreadable } from '../../config/files.ts';
import { addSubcommands, type Subcommand } from './subcommands.ts';

/** Print `output`, to standard error if the code is 2, and exit. */
type Exit = { readonly kind: 'exit'; readonly code: 0 | 2; readonly output: string };
type Chosen = Subcommand | Exit | { readonly kind: 'run'; readonly logLevel: LogLevel };
type WithoutConfig = Extract<Chosen, { kind: 'exit' | 'inject' | 'setup' | 'status' }>;

/** What to do, with the text of the configuration. */
export type CommandLine = WithoutConfig | (Exclude<Chosen, WithoutConfig> & ConfigSource);

interface ConfigSource {
  /** The path of the file, or the name of the variable. */
  readonly configName: string;
  readonly configText: string;
}

interface Inputs {
  readonly environment: Environment;
  readonly version: string;
  readonly readFile: ReadFile;
}

/** @param args without the paths of Node and of the script */
export function parseCommandLine(args: readonly string[], inputs: Inputs): CommandLine {
  const program = new Command('kubernetes-vault');
  const chosen = parse(program, args, inputs.version);
  const { kind } = chosen;
  if (kind === 'exit' || kind === 'inject' || kind === 'setup' || kind === 'status') return chosen;
  // The program takes its own options wherever they are, also after a subcommand.
  const source = findConfig(program.opts<{ config?: string }>().config, inputs);
  if (typeof source !== 'string') return { ...chosen, ...source };
  return { kind: 'exit', code: 2, output: `kubernetes-vault: ${source}\n` };
}

function parse(program: Command, args: readonly string[], version: string): Chosen {
  const printed: string[] = [];
  const print = (text: string) => printed.push(text);
  let chosen: Chosen = { kind: 'exit', code: 0, output: '' };
  program.configureOutput({ writeOut: print, writeErr: print }).exitOverride();
  describeCommands(program, version, (command) => {
    chosen = command;
  });
  try {
    program.parse(inOurNotation(args, program), { from: 'user' });
    return chosen;
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    return { kind: 'exit', code: error.exitCode === 0 ? 0 : 2, output: printed.join('') };
  }
}

/** Subcommands inherit the settings that the program has when they are added. */
function describeCommands(program: Command, version: string, choose: (chosen: Chosen) => void) {
  program
    .description('Gives every annotated pod its own Vault credential.')
    .option('--config <file>', 'configuration file (default: kubernetes-vault.yml)')
    .option('--log-level <level>', LOG_LEVELS.join(', '), parseLogLevel, 'debug')
    .version(version, '--version', 'print the version')
    .helpOption('-h, --help', 'print this help')
    .helpCommand(false)
    .showHelpAfterError('(see kubernetes-vault --help)')
    .addHelpText('after', ABOUT);
  program
    .command('version')
    .description('print the version')
    .action(() => choose({ kind: 'exit', code: 0, output: `${version}\n` }));
  addSubcommands(program, choose);
  program.allowExcessArguments().action(({ logLevel }: { logLevel: LogLevel }) => {
    refuseUnknownCommand(program);
    choose({ kind: 'run', logLevel });
  });
}

const ABOUT = `
Environment:
  KUBERNETES_VAULT_LOCAL_CONFIG  the configuration itself, instead of a file
  and every variable that the configuration names

Exit codes: 0 stopped when asked to; 1 failed while running; 2 the command line or the configuration is wrong`;

function parseLogLevel(text: string): LogLevel {
  const level = LOG_LEVELS.find((name) => name === text.toLowerCase());
  if (level !== undefined) return level;
  throw new InvalidArgumentError(`Expected one of ${LOG_LEVELS.join(', ')}.`);
}

function refuseUnknownCommand(program: Command): void {
  const [unknown] = program.args;
  if (unknown === undefined) return;
  const names = program.commands.map((command) => command.name());
  const meant = /[./]/.test(unknown) ? `--config ${unknown}` : nearestName(unknown, names);
  const hint = meant === undefined ? '' : `\n(Did you mean ${meant}?)`;
  program.error(`error: unknown command '${unknown}'${hint}`);
}

/**
 * The original accepts options with one dash, as Go does: `-config FILE`, `-log-level=error`. Its
 * image also accepts `args: [kubernetes-vault, --config=/x.yml]`.
 */
function inOurNotation(args: readonly string[], program: Command): string[] {
  const commands = [program, ...program.commands];
  const options = commands.flatMap((command) => command.options.map(({ long }) => long));
  const flags = new Set([...options, '--help']);
  return args.slice(args[0] === program.name() ? 1 : 0).map((arg) => {
    const [flag = ''] = arg.split('=', 1);
    return flags.has(`-${flag}`) ? `-${arg}` : arg;
  });
}

/** The configuration file of the image. */
const IMAGE_CONFIG = '/kubernetes-vault/kubernetes-vault.yml';
/** Without `--config`, the first of these files that exists. */
const DEFAULT_CONFIGS = ['kubernetes-vault.yml', IMAGE_CONFIG];
const LOCAL_CONFIG = 'KUBERNETES_VAULT_LOCAL_CONFIG';

/**
 * Returns the configuration, or why there is none. The variable comes first, unless `--config`
 * names another file than the image's: the original's image writes the text of the variable into
 * that file when it starts.
 */
function findConfig(named: string | undefined, inputs: Inputs): ConfigSource | string {
  const local = inputs.environment[LOCAL_CONFIG];
  if (local && (named === undefined || named === IMAGE_CONFIG)) {
    return { configName: LOCAL_CONFIG, configText: local };
  }
  for (const path of named === undefined ? DEFAULT_CONFIGS : [named]) {
    try {
      return { configName: path, configText: inputs.readFile(path) };
    } catch (error) {
      if (codeOf(error) === 'ENOENT') continue;
      const problem = `the configuration ${path} ${whyUnreadable(error)}`;
      if (codeOf(error) !== 'EISDIR') return problem;
      return `${problem}: name the file in it, or mount that file with \`subPath\``;
    }
  }
  if (named !== undefined) return `there is no configuration: the file ${named} does not exist`;
  const advice = `name a file with --config, or put the text into ${LOCAL_CONFIG}`;
  return `there is no configuration: neither ${DEFAULT_CONFIGS.join(' nor ')} exists; ${advice}`;
}
