import { type Command, InvalidArgumentError } from 'commander';
import type { CleanupCommand } from '../../cli/cleanup/run-cleanup.ts';
import { readLabel } from '../../cli/common/access/options/names.ts';
import { withKubeconfigFlags } from './common-flags.ts';

export function addCleanup(program: Command, choose: (options: CleanupCommand) => void): void {
  withKubeconfigFlags(program.command('cleanup'))
    .description("remove namespaces' roles, tokens and entities from Vault")
    .argument(
      '[namespace...]',
      'namespaces without pods (default: all that no longer exist)',
      parseNames,
    )
    .option('--dry-run', 'only list what would be removed')
    .option('--yes', "don't ask for confirmation")
    .option('--include-custom-roles', 'also remove roles that were created or modified manually')
    .option(
      '--cluster <name>',
      'the name prefix of the auth mounts (default: detected automatically)',
      parseName,
    )
    .addHelpText('after', NOTES)
    .action((namespaces: string[], options: Omit<CleanupCommand, 'namespaces'>) =>
      choose({ ...options, namespaces }),
    );
}

const NOTES = `
Lists what will be removed, and asks for confirmation. Revoking the tokens drops their database users. No secrets are deleted.
Requires an administrator's kubeconfig and Vault token (docs/how-to/access.md#clean-up-after-deleted-namespaces).

Examples:
  kubernetes-vault cleanup --dry-run
  kubernetes-vault cleanup --context prod
  kubernetes-vault cleanup shop billing --yes

Exit codes: 0 everything is removed, or listed in a dry run; 1 something remains, or cannot be checked; 2 the command line is invalid, or VAULT_ADDR and BAO_ADDR differ`;

function parseName(text: string): string {
  if (readLabel(text) === text) return text;
  throw new InvalidArgumentError('Use lowercase letters, digits and hyphens, without patterns.');
}

function parseNames(text: string, before: readonly string[] = []): readonly string[] {
  return [...before, parseName(text)];
}
