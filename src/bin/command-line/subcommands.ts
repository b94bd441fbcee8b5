import { Argument, type Command, InvalidArgumentError, Option } from 'commander';
import type { ApplyCommand } from '../../cli/apply/run-apply.ts';
import type { CheckCommand } from '../../cli/check/run-check.ts';
import type { CleanupCommand } from '../../cli/cleanup/command.ts';
import type { NamedOption } from '../../cli/common/access/options/options.ts';
import { type ControllerChoice, USUAL_SELECTOR } from '../../cli/common/controllers/finder.ts';
import type { ConvertCommand } from '../../cli/convert/run-convert.ts';
import type { DoctorCommand } from '../../cli/doctor/deps.ts';
import type { InjectCommand } from '../../cli/inject/run-inject.ts';
import type { RunCommand } from '../../cli/run/run-app.ts';
import type { ScriptCommand } from '../../cli/setup/run-script.ts';
import type { SetupFlags } from '../../cli/setup/run-setup.ts';
import type { UsesCommand } from '../../cli/uses/run-uses.ts';
import { DEFAULT_STATUS_PORT, parsePort } from '../../shared/config/ports.ts';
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
import { addApply, addScripts, addSetup } from './setup-flags.ts';
import type { StatusCommand } from './status.ts';
import { addUses } from './uses-flags.ts';

type OutputFormat = 'table' | 'json';

const SHELLS = ['bash', 'zsh', 'fish'] as const;
export type Shell = (typeof SHELLS)[number];

export type Subcommand =
  | { readonly kind: 'apply'; readonly options: ApplyCommand }
  | { readonly kind: 'setup'; readonly options: SetupFlags }
  | { readonly kind: 'script'; readonly options: ScriptCommand }
  | { readonly kind: 'check'; readonly options: CheckCommand }
  | { readonly kind: 'run-app'; readonly options: RunCommand }
  | { readonly kind: 'convert'; readonly options: ConvertCommand }
  | { readonly kind: 'uses'; readonly options: UsesCommand }
  | { readonly kind: 'cleanup'; readonly options: CleanupCommand }
  | { readonly kind: 'status'; readonly options: StatusCommand }
  | { readonly kind: 'doctor'; readonly options: DoctorCommand }
  | {
      readonly kind: 'remote-doctor';
      readonly options: DoctorCommand;
      readonly controllers: Partial<ControllerChoice>;
    }
  | { readonly kind: 'members'; readonly options: { readonly output: OutputFormat } }
  | { readonly kind: 'inject'; readonly options: InjectCommand }
  | { readonly kind: 'completion'; readonly shell: Shell }
  | ({ readonly kind: 'complete' } & CompletionRequest);

type Choose = (command: Subcommand) => void;

/** @param accessOptions the options that `apply` and `setup` share with the access file */
export function addSubcommandsWith(
  accessOptions: readonly NamedOption[],
  program: Command,
  choose: Choose,
): void {
  addApply(program, accessOptions, (options) => choose({ kind: 'apply', options }));
  addSetup(program, accessOptions, (options) => choose({ kind: 'setup', options }));
  addScripts(program, (options) => choose({ kind: 'script', options }));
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
    .description('show the leader, waiting pods, failures and expiring credentials')
    .option('-w, --watch', 'update continuously; with JSON output, print one line per update')
    .addOption(web.conflicts(['watch', 'output']))
    .addOption(outputOption())
    .option(
      '--filter <words>',
      'filter pods by text, KIND/NAME, namespace:NAME, role:NAME or pod:NAME',
    )
    .option(
      '-n, --namespace <name>',
      "show only this namespace's pods; if the controllers run there, use them, and show all pods",
      parseNamespace,
    )
    .option(
      '-l, --selector <labels>',
      "the label selector for the controllers' pods",
      USUAL_SELECTOR,
    )
    .option('--port <port>', "the controllers' status.port", parseStatusPort, DEFAULT_STATUS_PORT)
    .option('--url <url>', 'query this URL instead of using kubectl; can be repeated', parseUrls)
    .addHelpText('after', STATUS_NOTES)
    .action((options: StatusCommand) => choose({ kind: 'status', options }));
}

const STATUS_NOTES = `
Requires kubectl, and permission to list the controllers' pods and to port-forward to them.

Examples:
  kubernetes-vault status
  kubernetes-vault status --watch -n shop
  kubernetes-vault status --context prod --web

Exit codes: 0 the leader responded; 1 the leader did not respond; 2 the command line is invalid`;

interface DoctorOptions extends Partial<ControllerChoice> {
  readonly config?: string;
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
    const options = { pod, pre, roles: role ?? [], as, networkPolicies, output };
    const { namespace, selector, config } = given;
    if (!namespace && !selector) return choose({ kind: 'doctor', options });
    if (pre || config !== undefined)
      command.error('error: --namespace and --selector cannot be used with --pre or --config');
    const controllers = { namespace, ...(selector && { selector }) };
    choose({ kind: 'remote-doctor', options, controllers });
  };
  const early = 'check before installing, when the service account and pods do not exist yet';
  const doctor = withDoctorOptions(program.command('doctor'))
    .description('diagnose the installation and its access to Vault (read-only)')
    .addOption(new Option('--pre', early).conflicts('as'))
    .option(
      '--role <role>',
      'also check this AppRole, even if no pod is waiting for it; can be repeated',
      parseRoles,
    )
    .addHelpText('after', DOCTOR_NOTES)
    .action((_, command) => examine(command));
  withDoctorOptions(doctor.command('pod'))
    .description('diagnose each step of delivering a credential to one pod')
    .argument('<namespace/name>', 'the pod', parsePod)
    .option(
      '--network-policies <file>',
      'the output of `kubectl get networkpolicies,namespaces,services -A -o json`, or - for standard input (default: read from the cluster)',
    )
    .addHelpText('after', DOCTOR_POD_NOTES)
    .action((pod, _, command) => examine(command, pod));
}

/** Options of both commands. They have no defaults: a default of `doctor` would override a value given to `doctor pod`. */
function withDoctorOptions(command: Command): Command {
  return withKubeconfigFlags(command)
    .option(
      '-n, --namespace <name>',
      "the controllers' namespace (default: detected automatically)",
      parseNamespace,
    )
    .option(
      '-l, --selector <labels>',
      `the label selector for the controllers' pods (default: ${USUAL_SELECTOR})`,
    )
    .option(
      '--config <file>',
      'run on this machine, with this configuration file of the controllers',
    )
    .option('--as <account>', 'impersonate this service account (NAME or NAMESPACE/NAME) or user')
    .addOption(outputOption());
}

const DOCTOR_EXIT_CODES = `
Exit codes: 0 no check failed; 1 at least one check failed; 2 the doctor could not run, or the configuration is invalid`;

const DOCTOR_NOTES = `
Runs in a controller's pod, which requires kubectl, and permission to list the controllers' pods and to exec into them.
With --config, or with a file kubernetes-vault.yml in the current directory, it runs on this machine instead.

Examples:
  kubernetes-vault doctor
  kubernetes-vault doctor --pre --context prod --config kubernetes-vault.yml
${DOCTOR_EXIT_CODES}`;

const DOCTOR_POD_NOTES = `
Examples:
  kubernetes-vault doctor pod shop/web-0
  kubernetes-vault doctor pod shop/web-0 --context prod --output json
${DOCTOR_EXIT_CODES}`;

function addMembers(program: Command, choose: Choose): void {
  program
    .command('members')
    .description('list the members of the Raft cluster, as seen from this pod')
    .option(...CONFIG)
    .addOption(outputOption())
    .addHelpText('after', MEMBERS_NOTES)
    .action(({ output = 'table' }: { output?: OutputFormat }) =>
      choose({ kind: 'members', options: { output } }),
    );
}

const MEMBERS_NOTES = `
Example:
  kubectl -n kubernetes-vault exec service/kubernetes-vault -- kubernetes-vault members

Exit codes: 0 the members are listed; 1 the members cannot be listed; 2 the command line or the configuration is invalid`;

function addInject(program: Command, choose: Choose): void {
  withKubeconfigFlags(program.command('inject'))
    .description('add the init container to manifests, as the admission policy does')
    .option(
      '-f, --filename <file>',
      'a YAML or JSON file, or a directory; can be repeated (default: standard input)',
      collect,
    )
    .option('-R, --recursive', 'read directories recursively')
    .option(
      '-n, --namespace <name>',
      "the namespace for objects that don't specify one (default: from the kubeconfig context)",
      parseNamespace,
    )
    .option(
      '--policy <file>',
      "read the admission policy from this output of `helm template` or kustomize (default: the cluster's policy)",
    )
    .option(
      '--kube-version <version>',
      "reject features that this Kubernetes version doesn't support (default: the cluster's version)",
      parseKubeVersion,
    )
    .option('--agent-annotations', 'also process Vault Agent Injector annotations')
    .option(
      '--report',
      'report which apps can migrate from the Vault Agent Injector; without -f, inspect the namespace',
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
Previously injected manifests are updated. All other text is preserved.

Examples:
  kubernetes-vault inject -f app.yaml | kubectl apply -f -
  kubernetes-vault inject -f app.yaml --policy chart.yaml --kube-version 1.34 > injected.yaml
  kubernetes-vault inject --report --namespace shop

Exit codes: 0 the output was printed; 1 the namespace cannot be listed; 2 no admission policy was found, or a manifest is invalid or requires a newer Kubernetes version`;

function addCompletion(program: Command, choose: Choose): void {
  program
    .command('completion')
    .description('print the shell completion script for bash, zsh or fish')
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
Add your shell's line to its startup file (~/.bashrc, ~/.zshrc or ~/.config/fish/config.fish).

Examples:
  eval "$(kubernetes-vault completion bash)"
  eval "$(kubernetes-vault completion zsh)"
  kubernetes-vault completion fish | source`;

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
