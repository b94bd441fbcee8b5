import { type Command, InvalidArgumentError, Option } from 'commander';
import type { UsesCommand } from '../../cli/uses/run-uses.ts';
import { requestFor, requestProblem } from '../../pod/secrets/read/request.ts';
import { outputOption, parseFolder, parseNamespace, withKubeconfigFlags } from './common-flags.ts';

export function addUses(program: Command, choose: (options: UsesCommand) => void): void {
  withKubeconfigFlags(program.command('uses'))
    .description('list the workloads that use a secret, and how they are updated')
    .argument('<path>', 'a secret or a folder in Vault, or from-vault.NAME', parsePath)
    .option(
      '-n, --namespace <name>',
      'the namespace to search (default: from the kubeconfig context)',
      parseNamespace,
    )
    .addOption(new Option('-A, --all-namespaces', 'search all namespaces').conflicts('namespace'))
    .option(
      '--folder <path>',
      "the path of the namespaces' folders in Vault, such as secret/apps (default: detected from the pods)",
      parseFolder,
    )
    .addOption(outputOption())
    .addHelpText('after', NOTES)
    .action((path: string, options: Omit<UsesCommand, 'path'>) => choose({ ...options, path }));
}

const NOTES = `
The view ClusterRole is sufficient, but with -n, finding Secrets that are written from another namespace requires edit.
The command reads only the metadata of Secrets, and doesn't connect to Vault.

Examples:
  kubernetes-vault uses secret/apps/shop/api -n shop
  kubernetes-vault uses secret/shared -A --output json

Exit codes: 0 the search completed, with or without results; 1 some resources other than Secrets cannot be listed; 2 the command line is invalid`;

/** A path that can match nothing is refused, because an empty list would look like good news. */
function parsePath(text: string): string {
  if (text === './') return text;
  const path = text.trim().replace(/^\/|\/\*?$/g, '');
  if (/[#?*]/.test(path))
    throw new InvalidArgumentError('Name a secret or a folder, without #, ? or *.');
  const problem = requestProblem(requestFor(path));
  if (problem === undefined) return path;
  throw new InvalidArgumentError(`It is refused, because ${problem}.`);
}
