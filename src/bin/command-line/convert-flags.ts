import { type Command, Option } from 'commander';
import type { ConvertCommand } from '../../cli/convert/run-convert.ts';
import { collect, parseNamespace } from './common-flags.ts';

export function addConvert(program: Command, choose: (options: ConvertCommand) => void): void {
  program
    .command('convert')
    .description("turn an operator's objects into values for the chart vault-secrets")
    .requiredOption(
      '-f, --filename <file...>',
      'YAML or JSON, folders of such files, or - for standard input (required)',
    )
    .requiredOption(
      '--output-dir <folder>',
      'the folder for NAMESPACE.yaml, _grants.yaml and the other files (required)',
    )
    .option('-R, --recursive', 'also read the subfolders of a folder')
    .option(
      '--access-file <file>',
      'the access file of setup, with your layout and grants (default: the folders below secret/apps)',
    )
    .option('-n, --namespace <name>', 'for objects without a namespace', parseNamespace)
    .option(
      '--vault <url>',
      'your Vault, as URL or URL#NAMESPACE; can be repeated (default: the one that most objects read)',
      collect,
    )
    .option(
      '--shared-writer <namespace>',
      'produce one release in this namespace for all objects (default: one in each namespace)',
      parseNamespace,
    )
    .option('--add', 'keep the entries that the output folder has, and add only new ones')
    .addOption(new Option('--force', 'overwrite files in the output folder').conflicts('add'))
    .addHelpText('after', NOTES)
    .action(choose);
}

const NOTES = `
It reads the objects and stores of External Secrets and of the Vault Secrets Operator, up to 32 MiB. It needs no cluster and no Vault.

Examples:
  kubernetes-vault convert -R -f clusters/prod --access-file access.yaml --output-dir secrets
  kubernetes-vault convert -f stores.yaml shop.yaml --namespace shop --output-dir secrets
  kubernetes-vault convert -f exported.yaml --shared-writer vault-secrets --output-dir secrets

Exit codes: 0 every object is converted; 1 some are skipped; 2 the command line or the input is wrong, or a file exists`;
