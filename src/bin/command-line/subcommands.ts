import { Argument, type Command, InvalidArgumentError, Option } from 'commander';
import type { CheckCommand } from '../../cli/check/run-check.ts';
import type { CleanupCommand } from '../../cli/cleanup/run-cleanup.ts';
import type { SetupCommand } from '../../cli/common/access/options/options.ts';
import type { ConvertCommand } from '../../cli/convert/run-convert.ts';
import type { DoctorCommand } from '../../cli/doctor/deps.ts';
import type { InjectCommand } from '../../cli/inject/run-inject.ts';
import type { RunCommand } from '../../cli/run/run-app.ts';
import { USUAL_SELECTOR } from '../../cli/status/port-forwards.ts';
import type { UsesCommand } from '../../cli/uses/run-uses.ts';
import { DEFAULT_STATUS_PORT } from '../../shared/config/schema/configuration.ts';
import { parsePort } from '../../shared/config/schema/value-types.ts';
import { parseRoleName } from '../../shared/wire/role-name.ts';
import { parseAuthMount } from '../../shared/wire/vault-address.ts';
import { addCheck } from './check-flags.ts';
import { addCleanup } from './cleanup-flags.ts';
import {
  collect,
  KUBERNETES_NAME,
  outputOption,
  parseNamespace,
  withKubeconfigFlags,
} from './common-flags.ts';
import type { CompletionRequest } from './complete.ts';
import { addConvert } from './convert-flags.ts';
import { addRun } from './run-flags.ts';
import { addSetup } from './setup-flags.ts';
import type { StatusCommand } from './status.ts';
import { addUses } from './uses-flags.ts';

type OutputFormat = 'table' | 'json';

const SHELLS = ['bash', 'zsh', 'fish'] as const;
export type Shell = (typeof SHELLS)[number];

export type Subcommand =
  | { readonly kind: 'setup'; readonly options: SetupCommand }
  | { readonly kind: 'check'; readonly options: CheckCommand }
  | { readonly kind: 'run-app'; readonly options: RunCommand }
  | { readonly kind: 'convert'; readonly options: ConvertCommand }
  | { readonly kind: 'uses'; readonly options: UsesCommand }
  | { readonly kind: 'cleanup'; readonly options: CleanupCommand }
  | { readonly kind: 'status'; readonly options: StatusCommand }
  | { readonly kind: 'doctor'; readonly options: DoctorCommand }
  | { readonly kind: 'members'; readonly options: { readonly output: OutputFormat } }
  | { readonly kind: 'inject'; readonly options: InjectCommand }
  | { readonly kind: 'completion'; readonly shell: Shell }
  | ({ readonly kind: 'complete' } & CompletionRequest);

type Choose = (command: Subcommand) => void;

export function addSubcommands(program: Command, choose: Choose): void {
  addSetup(program, (options) => choose({ kind: 'setup', options }));
  addCheck(program, (options) => choose({ kind: 'check', options }));
  addRun(program, (options) => choose({ kind: 'run-app', options }));
  addConvert(program, (options) => choose({ kind: 'convert', options }));
  addUses(program, (options) => choose({ kind: 'uses', options }));
  addCleanup(program, (options) => choose({ kind: 'cleanup', options }));
  for (const add of [addStatus, addDoctor, addInject, addMembers, addCompletion])
    add(program, choose);
}

const CONFIG = ['--config <file>', "the controller's configuration file"] as const;

function addStatus(program: Command, choose: Choose): void {
  const web = new Option('--web', 'open the status page (BROWSER=none: only print its address)');
  withKubeconfigFlags(program.command('status'))
    .description(
      'show who leads, which pods are waiting and why, what failed, and what expires soon',
    )
    .option('-w, --watch', 'keep updating; with json, print one line each time')
    .addOption(web.conflicts(['watch', 'output']))
    .addOption(outputOption())
    .option('--filter <words>', 'only these pods: any text, namespace:NAME, role:NAME or pod:NAME')
    .option(
      '-n, --namespace <name>',
      "the controllers' namespace (default: find it)",
      parseNamespace,
    )
    .option('-l, --selector <labels>', "the controllers' labels", USUAL_SELECTOR)
    .option('--port <port>', "the controllers' status.port", parseStatusPort, DEFAULT_STATUS_PORT)
    .option('--url <url>', 'ask this address instead of using kubectl; can be repeated', parseUrls)
    .addHelpText('after', STATUS_NOTES)
    .action((options: StatusCommand) => choose({ kind: 'status', options }));
}

const STATUS_NOTES = `
It needs kubectl, and permission to list the controllers' pods and to port-forward to them.

Examples:
  kubernetes-vault status
  kubernetes-vault status --watch --filter namespace:shop
  kubernetes-vault status --context prod --web

Exit codes: 0 the leader responded; 1 the leader did not respond; 2 the command line is wrong`;

interface DoctorOptions {
  readonly pre?: boolean;
  readonly role?: readonly string[];
  readonly as?: string;
  readonly networkPolicies?: string;
  readonly output?: OutputFormat;
}

function addDoctor(program: Command, choose: Choose): void {
  const examine = (command: Command, pod?: DoctorCommand['pod']) => {
    const given = command.optsWithGlobals<DoctorOptions>();
    const { pre = false, role, as, networkPolicies, output = 'table' } = given;
    if (pod && (pre || role)) {
      command.error('error: --pre and --role cannot be used with doctor pod');
    }
    choose({
      kind: 'doctor',
      options: { pod, pre, roles: role ?? [], as, networkPolicies, output },
    });
  };
  const early = 'check before installing, when the service account and pods do not exist yet';
  const doctor = withDoctorOptions(program.command('doctor'))
    .description('check everything that pods need to get their credentials (read-only)')
    .addOption(new Option('--pre', early).conflicts('as'))
    .option(
      '--role <role>',
      'also check this AppRole, even if no pod is waiting for it; can be repeated',
      parseRoles,
    )
    .addHelpText('after', DOCTOR_NOTES)
    .action((_, command) => examine(command));
  withDoctorOptions(doctor.command('pod'))
    .description('follow one pod through every step to its credential')
    .argument('<namespace/name>', 'the pod', parsePod)
    .option(
      '--network-policies <file>',
      'the output of `kubectl get networkpolicies,namespaces,services -A -o json`, or - for standard input',
    )
    .addHelpText('after', DOCTOR_POD_NOTES)
    .action((pod, _, command) => examine(command, pod));
}

/** Options of both commands. They have no defaults: a default of `doctor` would override a value given to `doctor pod`. */
function withDoctorOptions(command: Command): Command {
  return withKubeconfigFlags(command)
    .option(...CONFIG)
    .option('--as <account>', 'impersonate this service account (NAME or NAMESPACE/NAME) or user')
    .addOption(outputOption());
}

const DOCTOR_EXIT_CODES = `
Exit codes: 0 no check has failed; 1 something has failed; 2 the command line or the configuration is wrong`;

const IN_CONTROLLER =
  'kubectl -n kubernetes-vault exec service/kubernetes-vault -- kubernetes-vault';

const DOCTOR_NOTES = `
It needs the controller's configuration and its login to Vault, so it is easiest to run in a controller's pod.

Examples:
  ${IN_CONTROLLER} doctor
  kubernetes-vault doctor --pre --context prod --config kubernetes-vault.yml
${DOCTOR_EXIT_CODES}`;

const DOCTOR_POD_NOTES = `
Examples:
  ${IN_CONTROLLER} doctor pod shop/web-0
  kubernetes-vault doctor pod shop/web-0 --context prod --config kubernetes-vault.yml
${DOCTOR_EXIT_CODES}`;

function addMembers(program: Command, choose: Choose): void {
  program
    .command('members')
    .description('with the Raft election, list the controllers as seen from this pod')
    .option(...CONFIG)
    .addOption(outputOption())
    .addHelpText('after', MEMBERS_NOTES)
    .action(({ output = 'table' }: { output?: OutputFormat }) =>
      choose({ kind: 'members', options: { output } }),
    );
}

const MEMBERS_NOTES = `
Example:
  ${IN_CONTROLLER} members

Exit codes: 0 the members are listed; 1 there is no list; 2 the command line or the configuration is wrong`;

function addInject(program: Command, choose: Choose): void {
  withKubeconfigFlags(program.command('inject'))
    .description('add the init container to annotated manifests, as the admission policy does')
    .option(
      '-f, --filename <file>',
      'YAML or JSON, or a folder of such files; can be repeated (default: standard input)',
      collect,
    )
    .option('-R, --recursive', 'also read the subfolders of a folder')
    .option(
      '-n, --namespace <name>',
      "for objects without a namespace (default: that of the kubeconfig's context)",
      parseNamespace,
    )
    .option(
      '--policy <file>',
      "output of `helm template` or kustomize (default: the cluster's policy)",
    )
    .option(
      '--kube-version <version>',
      "refuse what this Kubernetes is too old for (default: the cluster's version)",
      parseKubeVersion,
    )
    .option('--agent-annotations', 'also serve the annotations of the Vault Agent Injector')
    .option(
      '--report',
      'report which apps can move off the injector; without -f, those in the namespace',
    )
    .option(
      '--auth-path <mount>',
      "with --report, this cluster's Kubernetes auth method in Vault (default: auth/kubernetes)",
      parseAuthPath,
    )
    .addHelpText('after', INJECT_NOTES)
    .action((options: InjectCommand) => choose({ kind: 'inject', options }));
}

const INJECT_NOTES = `
A manifest that was injected before is brought up to date. All other text stays as it is.

Examples:
  kubernetes-vault inject -f app.yaml | kubectl apply -f -
  kubernetes-vault inject -f app.yaml --policy chart.yaml --kube-version 1.34 > injected.yaml
  kubernetes-vault inject --report --namespace shop

Exit codes: 0 printed; 1 the namespace cannot be listed; 2 there is no policy, or a manifest has a mistake or needs a newer cluster`;

function addCompletion(program: Command, choose: Choose): void {
  program
    .command('completion')
    .description('print the script that completes commands in bash, zsh or fish')
    .addArgument(new Argument('<shell>', 'your shell').choices(SHELLS))
    .addHelpText('after', COMPLETION_NOTES)
    .action((shell: Shell) => choose({ kind: 'completion', shell }));
  // The scripts call this for each Tab.
  program
    .command('__complete <line> [replaced]', { hidden: true })
    .action((line: string, replaced?: string) =>
      choose({ kind: 'complete', program, line, replaced }),
    );
}

const COMPLETION_NOTES = `
Examples:
  eval "$(kubernetes-vault completion bash)"   # in ~/.bashrc
  eval "$(kubernetes-vault completion zsh)"    # in ~/.zshrc
  kubernetes-vault completion fish | source    # in ~/.config/fish/config.fish`;

function parseRoles(text: string, before: readonly string[] = []): readonly string[] {
  const role = parseRoleName(text);
  if (role === undefined) throw new InvalidArgumentError('Not a valid AppRole name.');
  return [...before, role];
}

function parsePod(text: string): NonNullable<DoctorCommand['pod']> {
  const [namespace = '', name = '', ...more] = text.split('/');
  const isRight = [namespace, name].every((part) => KUBERNETES_NAME.test(part));
  if (!isRight || more.length > 0) throw new InvalidArgumentError('Expected NAMESPACE/NAME.');
  return { namespace, name };
}

function parseKubeVersion(text: string): string {
  if (/^v?1\.\d+[\w.+-]*$/.test(text)) return text;
  throw new InvalidArgumentError('Write it as 1.34, or as v1.34.3.');
}

function parseAuthPath(text: string): string {
  const mount = parseAuthMount(text);
  if (mount !== undefined) return mount;
  throw new InvalidArgumentError('Write it as auth/kubernetes.');
}

function parseStatusPort(text: string): number {
  const port = parsePort(text);
  if (port !== undefined) return port;
  throw new InvalidArgumentError('It must be a number from 1 to 65535.');
}

function parseUrls(text: string, before: readonly string[] = []): readonly string[] {
  if (URL.parse(text)?.protocol === 'http:') return [...before, text];
  throw new InvalidArgumentError(`Write it as http://127.0.0.1:${DEFAULT_STATUS_PORT}.`);
}
