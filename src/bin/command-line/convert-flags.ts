import { type Command, Option } from 'commander';
import type { ConvertCommand } from '../../cli/convert/run-convert.ts';
import { collect, parseNamespace } from './common-flags.ts';

export function addConvert(program: Command, choose: (options: ConvertCommand) => void): void {
  program
    .command('convert')
    .description("convert a secrets operator's resources to Helm values")
    .requiredOption(
      '-f, --filename <file...>',
      'YAML or JSON files, directories, or - for standard input (required)',
    )
    .requiredOption(
      '--output-dir <folder>',
      'the directory for NAMESPACE.yaml, _grants.yaml and the other files (required)',
    )
    .option('-R, --recursive', 'read directories recursively')
    .option(
      '--access-file <file>',
      'the access file, with your layout and grants (default: the folders under secret/apps)',
    )
    .option(
      '-n, --namespace <name>',
      "the namespace for objects that don't specify one",
      parseNamespace,
    )
    .option(
      '--vault <url>',
      'the Vault server, as URL or URL#NAMESPACE; can be repeated (default: the one that most objects read)',
      collect,
    )
    .option(
      '--shared-writer <namespace>',
      'produce one release in this namespace for all objects (default: one in each namespace)',
      parseNamespace,
    )
    .option('--add', 'keep existing entries in the output directory, and add only new ones')
    .addOption(new Option('--force', 'overwrite files in the output directory').conflicts('add'))
    .addHelpText('after', NOTES)
    .action(choose);
}

const NOTES = `
Reads up to 32 MiB of External Secrets Operator or Vault Secrets Operator resources, including their stores,
and writes values for the vault-secrets chart. No access to a cluster or to Vault is required.

Examples:
  kubernetes-vault convert -R -f clusters/prod --access-file access.yaml --output-dir secrets
  kubernetes-vault convert -f stores.yaml shop.yaml --namespace shop --output-dir secrets
  kubernetes-vault convert -f exported.yaml --shared-writer vault-secrets --output-dir secrets

Exit codes: 0 every object is converted; 1 some are skipped; 2 the command line or the input is invalid, or an output file already exists`;
