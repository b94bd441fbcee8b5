import { type Command, InvalidArgumentError, Option } from 'commander';
import type { ApplyCommand } from '../../cli/apply/run-apply.ts';
import type { NamedOption } from '../../cli/common/access/options/options.ts';
import { type AsGiven, RISKS } from '../../cli/common/configure/refusal.ts';
import type { ScriptCommand } from '../../cli/setup/run-script.ts';
import type { SetupFlags } from '../../cli/setup/run-setup.ts';
import { SCRIPT_COMMANDS } from '../../cli/setup/script.ts';
import { withKubeconfigFlags } from './common-flags.ts';

export function addApply(
  program: Command,
  accessOptions: readonly NamedOption[],
  choose: (options: ApplyCommand) => void,
): void {
  const apply = program
    .command('apply')
    .description('install, upgrade or change access: configure Vault, and run Helm and the doctor')
    .addHelpText('after', APPLY_NOTES)
    .action(choose);
  for (const option of accessOptions) {
    if (option.flag && option.flag.later !== 'forgotten') apply.addOption(flagOf(option));
  }
  withKubeconfigFlags(withRunFlags(apply))
    .option('--yes', "don't ask for confirmation")
    .option(
      '--skip-helm',
      'stop after Vault and the values, as before the first installation with Flux or Argo CD',
    )
    .option(
      '--timeout <duration>',
      'how long to wait for the controllers, and for each pod of the doctor (default: 5m)',
    )
    .option('--force-conflicts', 'let Helm 4 overwrite fields that another tool has changed');
}

export function addSetup(
  program: Command,
  accessOptions: readonly NamedOption[],
  choose: (options: SetupFlags) => void,
): void {
  const setup = withKubeconfigFlags(program.command('setup'))
    .description("print a script or a Terraform file that does Vault's part of apply")
    .addHelpText('after', NOTES)
    .action(choose);
  for (const option of accessOptions) if (option.flag) setup.addOption(flagOf(option));
  setup.addOption(asGivenFlag('with --output terraform, accept another vault, name or folder'));
}

/** The commands that the scripts of `setup` call. Their help is that of the scripts. */
export function addScripts(program: Command, choose: (options: ScriptCommand) => void): void {
  const script = (name: string, file: string, removes: boolean) =>
    program
      .command(name, { hidden: true })
      .configureHelp({ commandUsage: () => `sh ${file} [options]` })
      .showHelpAfterError(`(see sh ${file} --help)`)
      .addOption(new Option('--script <name>').hideHelp().default('sh'))
      .action((options: ScriptCommand) => choose({ ...options, removes }));
  withRunFlags(script(SCRIPT_COMMANDS.setup, 'setup.sh', false));
  script(SCRIPT_COMMANDS.remove, 'remove.sh', true)
    .option('--dry-run', 'only show what would be removed')
    .addOption(asGivenFlag('with the value vault: the installed controllers use another Vault'))
    .option(
      '--cluster-is-gone',
      'remove the mounts even if they are for another cluster of that name',
    );
}

function withRunFlags(command: Command): Command {
  return command
    .option('--dry-run', 'only show the changes')
    .addOption(
      asGivenFlag(`accept a change that was refused: ${RISKS.join(', ')}; can be repeated`),
    )
    .option(
      '--rules-checked',
      'go on even if your own rules in a policy are for paths that are replaced',
    )
    .option('--add-policy <name>', 'give the controllers this Vault policy too');
}

function asGivenFlag(help: string): Option {
  return new Option('--as-given [change]', help).argParser((text, before: AsGiven | undefined) => {
    const risk = RISKS.find((one) => one === text);
    if (risk === undefined) throw new InvalidArgumentError(`Expected one of ${RISKS.join(', ')}.`);
    return [...(before === true ? [] : (before ?? [])), risk];
  });
}

/** Only the help has the default. As Commander's default, it would override the access file. */
function flagOf({ name, flag, type, help, default: value, otherwise }: NamedOption): Option {
  const words = [flag?.short && `${flag.short},`, `--${name}`, flag?.argument].filter(Boolean);
  const usual = value ?? otherwise;
  const option = new Option(
    words.join(' '),
    usual === undefined ? help : `${help} (default: ${usual})`,
  );
  if (type.choices) return option.choices(type.choices);
  return flag?.argument ? option.argParser(type.parse) : option;
}

const APPLY_NOTES = `
Reads Vault and the current cluster, shows the changes, and asks for confirmation. It writes values.setup.yaml in the current
directory, and is safe to interrupt and repeat. If Flux, Argo CD or kustomize manages the installation, it stops after the values.
Requires Helm, an administrator's kubeconfig, VAULT_ADDR and an administrator's Vault token. A flag overrides the key of the same
name in the access file.

Examples:
  kubernetes-vault apply -f access.yaml
  kubernetes-vault apply -f access.yaml --dry-run
  kubernetes-vault apply -f access.yaml --context prod --yes

An access file (docs/reference/setup.md):
  registry: registry.example.com/platform
  namespaces: [shop, billing]
  grants:
    - { namespaces: [shop, billing], read: [secret/shared/mail] }

Exit codes: 0 the changes were made, or shown in a dry run; 1 the run was refused or has failed, or the doctor has found a fault of the installation; 2 a flag, an environment variable or the access file is invalid, or the cluster is too old`;

const NOTES = `
For a Vault administrator without access to the cluster, or for Terraform. Reads the current cluster, VAULT_ADDR, VAULT_CACERT,
VAULT_TLS_SERVER_NAME and VAULT_NAMESPACE, and makes no changes. The script requires this version of kubernetes-vault.

Examples:
  kubernetes-vault setup -f access.yaml > setup.sh && sh setup.sh --dry-run
  kubernetes-vault setup --folder 'teams/{namespace}/prod' --namespaces shop,billing > setup.sh
  kubernetes-vault setup -f access.yaml --output terraform > printed && mv printed kubernetes-vault.tf
  kubernetes-vault setup -f access.yaml --remove > remove.sh

Exit codes: 0 the output was printed; 1 the cluster cannot be read, or uses another Vault or name than the Terraform file; 2 a flag, an environment variable or the access file is invalid, or the cluster is too old`;
