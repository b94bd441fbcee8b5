import { resolve } from 'node:path';
import { Command, CommanderError, InvalidArgumentError, Option } from 'commander';
import { codeOf } from '../../shared/base/errors.ts';
import { LOG_LEVELS, type LogLevel } from '../../shared/base/logger.ts';
import { nearestName } from '../../shared/base/nearest-name.ts';
import type { Environment, ReadFile } from '../../shared/base/user-text.ts';
import { whyUnreadable } from '../../shared/config/unreadable.ts';
import type { KubeconfigChoice } from '../../shared/kube/api/kubeconfig.ts';
import { withKubeconfigFlags } from './common-flags.ts';
import { commandList, overview } from './overview.ts';
import type { Subcommand } from './subcommands.ts';

/** Print `output`, to standard error if the code is 2, and exit. */
type Exit = { readonly kind: 'exit'; readonly code: 0 | 2; readonly output: string };
type Chosen = Subcommand | Exit | { readonly kind: 'run'; readonly logLevel: LogLevel };
type WithConfig = Extract<Chosen, { kind: 'run' | 'doctor' | 'members' }>;

/** What to do, with the text of the configuration. */
export type CommandLine = (Exclude<Chosen, WithConfig> | (WithConfig & ConfigSource)) & {
  /** Only if one of its flags is given. */
  readonly choice?: KubeconfigChoice;
};

export type CommandOf<Kind> = CommandLine & { readonly kind: Kind };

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

/** The function in subcommands.ts. It is passed in, so that the controller starts without loading it. */
type AddSubcommands = (program: Command, choose: (command: Subcommand) => void) => void;

/** @param args without the paths of Node and of the script */
export function parseCommandLine(
  args: readonly string[],
  inputs: Inputs,
  addSubcommands: AddSubcommands,
): CommandLine {
  const { chosen, program } = parse(args, inputs.version, addSubcommands);
  const { kind } = chosen;
  if (kind === 'exit' || kind === 'completion' || kind === 'complete') return chosen;
  if (kind === 'run-app' || kind === 'convert' || kind === 'script') return chosen;
  const { config, context, kubeconfig } = program.opts<ProgramFlags>();
  // Shells leave the tilde of --kubeconfig=~/file as it is.
  const path = kubeconfig?.replace(/^~(?=\/)/, (tilde) => inputs.environment['HOME'] ?? tilde);
  // The commands that are printed with this path may be run in another folder.
  const choice = { context, kubeconfig: path && resolve(path) };
  const cluster = context || kubeconfig ? { choice } : {};
  if (
    kind === 'apply' ||
    kind === 'check' ||
    kind === 'inject' ||
    kind === 'setup' ||
    kind === 'status' ||
    kind === 'remote-doctor' ||
    kind === 'uses' ||
    kind === 'cleanup'
  )
    return { ...chosen, ...cluster };
  if (kind === 'members' && cluster.choice) {
    return refusal("members reads no kubeconfig: run it in a controller's pod, with kubectl exec");
  }
  const source = findConfig(config, inputs);
  if (typeof source === 'object') return { ...chosen, ...cluster, ...source };
  if (source === undefined && kind === 'doctor' && !chosen.options.pre)
    return { ...chosen, ...cluster, kind: 'remote-doctor', controllers: {} };
  const problem = source ?? NO_CONFIG;
  if (args.length > 0) return refusal(problem);
  // Someone who types only the program's name is probably not trying to run a controller.
  return refusal(
    `${problem}\n\nWithout a command, kubernetes-vault runs the controller.\n\n${commandList(program)}`,
  );
}

function refusal(reason: string): Exit {
  return { kind: 'exit', code: 2, output: `kubernetes-vault: ${reason}\n` };
}

/** The program takes its own options wherever they are, also after a subcommand. */
type ProgramFlags = KubeconfigChoice & { readonly config?: string };

function parse(
  args: readonly string[],
  version: string,
  addSubcommands: AddSubcommands,
): { chosen: Chosen; program: Command } {
  const printed: string[] = [];
  let chosen: Chosen = { kind: 'exit', code: 0, output: '' };
  const choose = (command: Chosen) => {
    chosen = command;
  };
  const program = defineProgram(version, addSubcommands, choose, (text) => printed.push(text));
  try {
    const words = inOurNotation(args, program);
    // After `check` or `run`, --version is the chart's. Printing ours would end with the exit code of a passed check.
    // Each of the program's own flags that can come before a command has a value.
    const command = words.find(
      (word, i) => !(word.startsWith('-') || /^--[^=]+$/.test(words[i - 1] ?? '')),
    );
    program
      .enablePositionalOptions(command === 'check' || command === 'run')
      .parse(words, { from: 'user' });
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    chosen = { kind: 'exit', code: error.exitCode === 0 ? 0 : 2, output: printed.join('') };
  }
  return { chosen, program };
}

/** Every command and flag. The help, the completion and docs/reference/commands.md all follow from this. */
export function defineProgram(
  version: string,
  addSubcommands: AddSubcommands,
  choose: (chosen: Chosen) => void,
  print: (text: string) => void = () => {},
): Command {
  const logLevel = new Option('--log-level <level>', "the controller's log level");
  // Subcommands inherit the settings that the program has when they are added.
  const program = new Command('kubernetes-vault')
    .configureOutput({ writeOut: print, writeErr: print })
    .exitOverride()
    .description(
      'Delivers secrets and credentials from Vault to Kubernetes pods. Without a command, it runs the controller.',
    )
    .option(
      '--config <file>',
      "the controller's configuration file (default: kubernetes-vault.yml)",
    )
    .addOption(logLevel.choices(LOG_LEVELS).argParser(parseLogLevel).default('debug'));
  withKubeconfigFlags(program)
    .version(version, '--version', 'print the version')
    .helpOption('-h, --help', 'print this help')
    .helpCommand(false)
    .showHelpAfterError('(see kubernetes-vault --help)')
    .addHelpText('after', ABOUT);
  addSubcommands(program, choose);
  program
    .command('version')
    .description('print the version')
    .addHelpText('after', '\nExample:\n  kubernetes-vault version')
    .action(() => choose({ kind: 'exit', code: 0, output: `${version}\n` }));
  // Commander's own help command cannot reach a command of two words.
  program
    .command('help')
    .description('print the options and examples for a command')
    .argument('[command...]')
    .addHelpText('after', '\nExample:\n  kubernetes-vault help doctor pod')
    .action((names: string[]) => names.reduce(findCommand, program).help());
  // This comes last, so that no subcommand inherits it.
  program.configureHelp({ formatHelp: overview });
  return program.allowExcessArguments().action((options: { logLevel: LogLevel }) => {
    const [unknown] = program.args;
    if (unknown !== undefined) refuseCommand(program, unknown);
    choose({ kind: 'run', logLevel: options.logLevel });
  });
}

const ABOUT = `
Examples:
  kubernetes-vault help apply
  kubernetes-vault --context prod status
  kubernetes-vault --config kubernetes-vault.yml --log-level info

Environment:
  KUBERNETES_VAULT_LOCAL_CONFIG  the controller's configuration, as YAML
  The configuration can reference other environment variables.

Exit codes: 0 stopped by a signal; 1 failed at runtime; 2 the command line or the configuration is invalid`;

function parseLogLevel(text: string): LogLevel {
  const level = LOG_LEVELS.find((name) => name === text.toLowerCase());
  if (level !== undefined) return level;
  throw new InvalidArgumentError(`Expected one of ${LOG_LEVELS.join(', ')}.`);
}

function findCommand(parent: Command, name: string): Command {
  return parent.commands.find((command) => command.name() === name) ?? refuseCommand(parent, name);
}

function refuseCommand(parent: Command, unknown: string): never {
  const names = parent.commands.map((command) => command.name());
  const meant = /[./]/.test(unknown) ? `--config ${unknown}` : nearestName(unknown, names);
  const hint = meant === undefined ? '' : `\n(Did you mean ${meant}?)`;
  return parent.error(`error: unknown command '${unknown}'${hint}`);
}

/**
 * The original accepts options with one dash, as Go does: `-config FILE`, `-log-level=error`. Its
 * image also accepts `args: [kubernetes-vault, --config=/x.yml]`.
 */
function inOurNotation(args: readonly string[], program: Command): string[] {
  const commands = [program, ...program.commands];
  const options = commands.flatMap((command) => command.options.map(({ long }) => long));
  const flags = new Set([...options, '--help']);
  return args.slice(args[0] === program.name() ? 1 : 0).map((arg, index, words) => {
    // What follows two dashes belongs to another program, as in `run web.yaml -- java -version`.
    if (words.lastIndexOf('--', index) >= 0) return arg;
    const [flag = ''] = arg.split('=', 1);
    return flags.has(`-${flag}`) ? `-${arg}` : arg;
  });
}

/** The configuration file of the image. */
const IMAGE_CONFIG = '/kubernetes-vault/kubernetes-vault.yml';
/** Without `--config`, the first of these files that exists. */
const DEFAULT_CONFIGS = ['kubernetes-vault.yml', IMAGE_CONFIG];
const LOCAL_CONFIG = 'KUBERNETES_VAULT_LOCAL_CONFIG';
const NO_CONFIG = `there is no configuration: neither ${DEFAULT_CONFIGS.join(' nor ')} exists; name a file with --config, or put the text into ${LOCAL_CONFIG}`;

/**
 * Returns the configuration, or why it can't be read, or undefined if none is named or found.
 * The variable comes first, unless `--config`
 * names another file than the image's: the original's image writes the text of the variable into
 * that file when it starts.
 */
function findConfig(named: string | undefined, inputs: Inputs): ConfigSource | string | undefined {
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
  return named === undefined
    ? undefined
    : `there is no configuration: the file ${named} does not exist`;
}
