import { type Command, InvalidArgumentError, Option } from 'commander';
import { DEFAULT_STATUS_PORT } from '../../config/schema/configuration.ts';
import { port } from '../../config/schema/values.ts';
import type { DoctorCommand } from '../../doctor/parts.ts';
import type { InjectCommand } from '../../inject/run-inject.ts';
import { parseRoleName } from '../../wire/role-name.ts';
import type { StatusCommand } from './status.ts';

type OutputFormat = 'table' | 'json';

/** @throws InvalidArgumentError */
function parseOutput(text: string): OutputFormat {
  if (text === 'table' || text === 'json') return text;
  throw new InvalidArgumentError('Expected table or json.');
}

interface DoctorOptions {
  readonly config?: string;
  readonly pre?: boolean;
  readonly role?: readonly string[];
  readonly as?: string;
  readonly output?: OutputFormat;
}

/** Adds `doctor` and `doctor pod` to the program. */
export function addDoctorCommand(
  program: Command,
  choose: (command: DoctorCommand, config: string | undefined) => void,
): void {
  const doctor = describe(program.command('doctor'))
    .description('check everything that pods need to get their credentials (read-only)')
    .addOption(
      new Option(
        '--pre',
        'check before installing, when the service account and pods do not exist yet',
      ).conflicts('as'),
    )
    .option(
      '--role <role>',
      'also check this AppRole, even if no pod is waiting for it; can be repeated',
      parseRoles,
    )
    .action((_, command: Command) => {
      const { config, ...options } = command.optsWithGlobals<DoctorOptions>();
      choose(commandOf(options, undefined), config);
    });
  describe(doctor.command('pod'))
    .description('follow one pod through every step to its credential')
    .argument('<namespace/name>', 'the pod', parsePod)
    .action((pod: NonNullable<DoctorCommand['pod']>, _, command: Command) => {
      const { config, ...options } = command.optsWithGlobals<DoctorOptions>();
      if (options.pre || options.role)
        command.error('error: --pre and --role cannot be used with doctor pod');
      choose(commandOf(options, pod), config);
    });
}

/** Options of both commands. They have no defaults: a default of `doctor` would override a value given to `doctor pod`. */
function describe(command: Command): Command {
  return command
    .allowExcessArguments(false)
    .option('--config <file>', "the controller's configuration file")
    .option('--as <account>', 'impersonate this service account (NAME or NAMESPACE/NAME) or user')
    .option('-o, --output <format>', 'table or json (default: table)', parseOutput)
    .addHelpText('after', DOCTOR_EXIT_CODES);
}

const DOCTOR_EXIT_CODES = `
Exit codes: 0 nothing has failed; 1 something has; 2 the command line or the configuration is wrong`;

function commandOf(
  { pre = false, role: roles = [], as, output = 'table' }: DoctorOptions,
  pod: DoctorCommand['pod'],
): DoctorCommand {
  return { pod, pre, roles, as, output };
}

function parseRoles(text: string, before: readonly string[] = []): readonly string[] {
  const role = parseRoleName(text);
  if (role === undefined) throw new InvalidArgumentError('Not a valid AppRole name.');
  return [...before, role];
}

const KUBERNETES_NAME = /^[a-z0-9](?:[a-z0-9.-]*[a-z0-9])?$/;

function parsePod(text: string): NonNullable<DoctorCommand['pod']> {
  const [namespace = '', name = '', ...more] = text.split('/');
  const isRight = [namespace, name].every((part) => KUBERNETES_NAME.test(part));
  if (!isRight || more.length > 0) throw new InvalidArgumentError('Expected NAMESPACE/NAME.');
  return { namespace, name };
}

export interface MembersCommand {
  readonly output: OutputFormat;
}

interface MembersOptions {
  readonly config?: string;
  readonly output?: OutputFormat;
}

/** Adds `members` to the program. */
export function addMembersCommand(
  program: Command,
  choose: (command: MembersCommand, config: string | undefined) => void,
): void {
  program
    .command('members')
    .description('with election: raft, list the controllers as seen from this pod')
    .allowExcessArguments(false)
    .option('--config <file>', "the controller's configuration file")
    .option('-o, --output <format>', 'table or json (default: table)', parseOutput)
    .addHelpText('after', MEMBERS_EXIT_CODES)
    .action((_, command: Command) => {
      const { config, output = 'table' } = command.optsWithGlobals<MembersOptions>();
      choose({ output }, config);
    });
}

const MEMBERS_EXIT_CODES = `
Exit codes: 0 they are listed; 1 there is no list; 2 the command line or the configuration is wrong`;

/** Adds `inject` to the program. */
export function addInjectCommand(program: Command, choose: (command: InjectCommand) => void): void {
  const collect = (file: string, before: readonly string[] = []) => [...before, file];
  program
    .command('inject')
    .description('add the init container to annotated manifests, as the admission policy does')
    .allowExcessArguments(false)
    .option(
      '-f, --filename <file>',
      'YAML or JSON; can be repeated (default: standard input)',
      collect,
    )
    .option('-n, --namespace <name>', 'for objects without a namespace', parseNamespace, 'default')
    .option(
      '--policy <file>',
      "output of `helm template` or kustomize (default: the cluster's policy)",
    )
    .option('--agent-annotations', 'also serve the annotations of the Vault Agent Injector')
    .option(
      '--report',
      'report which apps can move off the injector; without -f, those in the namespace',
    )
    .addHelpText('after', INJECT_EXIT_CODES)
    .action(choose);
}

const INJECT_EXIT_CODES = `
Exit codes: 0 printed; 1 the namespace cannot be listed; 2 there is no policy, or a manifest has a mistake`;

function parseNamespace(text: string): string {
  if (KUBERNETES_NAME.test(text)) return text;
  throw new InvalidArgumentError('Not a valid namespace name.');
}

/** Adds `status` to the program. */
export function addStatusCommand(program: Command, choose: (command: StatusCommand) => void): void {
  const web = new Option('--web', 'open the status page (BROWSER=none: only print its address)');
  program
    .command('status')
    .description(
      'show who leads, which pods are waiting and why, what failed, and what expires soon',
    )
    .allowExcessArguments(false)
    .option('-w, --watch', 'keep updating; with json, print one line each time')
    .addOption(web.conflicts(['watch', 'output']))
    .option('-o, --output <format>', 'table or json (default: table)', parseOutput)
    .option('--filter <words>', 'only these pods: any text, namespace:NAME, role:NAME or pod:NAME')
    .option('--context <name>', 'context of the kubeconfig')
    .option(
      '-n, --namespace <name>',
      "the controllers' namespace (default: find it)",
      parseNamespace,
    )
    .option('-l, --selector <labels>', "the controllers' labels", 'app=kubernetes-vault')
    .option('--port <port>', "the controllers' status.port", parsePort, DEFAULT_STATUS_PORT)
    .option('--url <url>', 'ask this address instead of using kubectl; can be repeated', parseUrls)
    .addHelpText('after', STATUS_NOTES)
    .action(choose);
}

const STATUS_NOTES = `
It needs kubectl, and permission to list the controllers' pods and to port-forward to them.

Exit codes: 0 the leader responded; 1 it did not; 2 the command line is wrong`;

function parsePort(text: string): number {
  const { data } = port.safeParse(text);
  if (data === undefined) throw new InvalidArgumentError('It must be a number from 1 to 65535.');
  return data;
}

function parseUrls(text: string, before: readonly string[] = []): readonly string[] {
  if (URL.parse(text)?.protocol === 'http:') return [...before, text];
  throw new InvalidArgumentError(`Write it as http://127.0.0.1:${DEFAULT_STATUS_PORT}.`);
}
