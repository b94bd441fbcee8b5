import { type Command, InvalidArgumentError, Option } from 'commander';
import type { UsesCommand } from '../../cli/uses/run-uses.ts';
import { requestFor, requestProblem } from '../../pod/secrets/read/request.ts';
import { outputOption, parseFolder, parseNamespace, withKubeconfigFlags } from './common-flags.ts';

export function addUses(program: Command, choose: (options: UsesCommand) => void): void {
  withKubeconfigFlags(program.command('uses'))
    .description('list who uses a secret or a folder, and how a change reaches them')
    .argument('<path>', 'a secret or a folder in Vault', parsePath)
    .option(
      '-n, --namespace <name>',
      "where to look (default: that of the kubeconfig's context)",
      parseNamespace,
    )
    .addOption(new Option('-A, --all-namespaces', 'look in all namespaces').conflicts('namespace'))
    .option(
      '--folder <path>',
      "where the namespaces' folders are, such as secret/apps (default: as in the pods)",
      parseFolder,
    )
    .addOption(outputOption())
    .addHelpText('after', NOTES)
    .action((path: string, options: Omit<UsesCommand, 'path'>) => choose({ ...options, path }));
}

const NOTES = `
The ClusterRole view is enough. It reads no Secret, and doesn't ask Vault.

Examples:
  kubernetes-vault uses secret/apps/shop/api -n shop
  kubernetes-vault uses secret/shared -A --output json

Exit codes: 0 the users are listed, if there are any; 1 something cannot be listed; 2 the command line is wrong`;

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
