import { type Command, Option } from 'commander';
import {
  ALL_OPTIONS,
  type NamedOption,
  type SetupCommand,
} from '../../cli/common/access/options/options.ts';
import { withKubeconfigFlags } from './common-flags.ts';

export function addSetup(program: Command, choose: (options: SetupCommand) => void): void {
  const setup = withKubeconfigFlags(program.command('setup'))
    .description('print a script that configures Vault and writes the Helm values')
    .addHelpText('after', NOTES)
    .action(choose);
  for (const option of ALL_OPTIONS) if (option.flag) setup.addOption(flagOf(option));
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

const NOTES = `
Reads the current cluster, VAULT_ADDR, VAULT_CACERT, VAULT_TLS_SERVER_NAME and VAULT_NAMESPACE,
and makes no changes. A flag overrides the key of the same name in the access file.

Examples:
  kubernetes-vault setup > setup.sh && sh setup.sh
  kubernetes-vault setup --context prod --registry registry.example.com/platform > setup.sh
  kubernetes-vault setup --folder 'teams/{namespace}/prod' --namespaces shop,billing > setup.sh
  kubernetes-vault setup -f access.yaml > setup.sh && sh setup.sh --dry-run
  kubernetes-vault setup -f access.yaml --output terraform > printed && mv printed kubernetes-vault.tf
  kubernetes-vault setup -f access.yaml --remove > remove.sh

An access file (docs/reference/setup.md):
  folder: '{namespace}'
  namespaces: [shop, billing]
  grants:
    - { namespaces: [shop, billing], read: [secret/shared/mail] }

Exit codes: 0 the output was printed; 1 the cluster cannot be read; 2 a flag, an environment variable or the access file is invalid, or the cluster is too old`;
