import { type Command, Option } from 'commander';
import type { ConvertCommand } from '../../cli/convert/run-convert.ts';
import { collect, parseNamespace } from './common-flags.ts';

export function addConvert(program: Command, choose: (options: ConvertCommand) => void): void {
  program
    .command('convert')
    .description(
      "convert a secrets operator's resources, or a writer's Helm values, to VaultSecrets",
    )
    .requiredOption(
      '-f, --filename <file...>',
      'YAML or JSON files, directories, or - for standard input (required)',
    )
    .requiredOption(
      '--output-dir <folder>',
      'the directory for vaultsecrets/NAMESPACE.yaml, _grants.yaml and the other files (required)',
    )
    .option('-R, --recursive', 'read directories recursively')
    .option(
      '--access-file <file>',
      'the access file, with your layout and grants (default: the folders under secret/apps)',
    )
    .option(
      '-n, --namespace <name>',
      "the namespace for objects that don't specify one, or that of the release whose values are converted",
      parseNamespace,
    )
    .option(
      '--vault <url>',
      'the Vault server, as URL or URL#NAMESPACE; can be repeated (default: the one that most objects read)',
      collect,
    )
    .addOption(
      new Option(
        '--shared-writer <namespace>',
        "refused, because the cluster's writer serves all namespaces",
      ).hideHelp(),
    )
    .option(
      '--add',
      'keep the existing VaultSecrets in the output directory, and add only new ones',
    )
    .addOption(new Option('--force', 'overwrite files in the output directory').conflicts('add'))
    .addHelpText('after', NOTES)
    .action(choose);
}

const NOTES = `
Reads up to 32 MiB of External Secrets Operator or Vault Secrets Operator resources, including their stores,
or the values of one release of the vault-secrets chart. Writes a VaultSecret for each Secret, and the
additions to the access file. No access to a cluster or to Vault is required.

Examples:
  kubernetes-vault convert -R -f clusters/prod --access-file access.yaml --output-dir secrets
  kubernetes-vault convert -f stores.yaml shop.yaml --namespace shop --output-dir secrets
  helm get values secrets -n writers -o yaml | kubernetes-vault convert -f - -n writers --output-dir secrets

Exit codes: 0 every object is converted; 1 some are skipped; 2 the command line or the input is invalid, or an output file already exists`;
