import { type Command, InvalidArgumentError } from 'commander';
import type { CleanupCommand } from '../../cli/cleanup/command.ts';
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
    .option('--all', 'cover everything that a new team with the same name would inherit')
    .option('--destroy-secrets', "with --all, also destroy the namespaces' secrets permanently")
    .option('--destroy-database-roles', "with --all, also delete the namespaces' database roles")
    .option(
      '--ignore-readers <policy>',
      'with --all, keep nothing for those who have this Vault policy (repeatable)',
      parsePolicyNames,
    )
    .option(
      '--cluster <name>',
      'the name prefix of the auth mounts (default: detected automatically)',
      parseName,
    )
    .addHelpText('after', NOTES)
    .action(
      (namespaces: string[], options: Omit<CleanupCommand, 'namespaces'>, command: Command) => {
        const { all, destroySecrets, destroyDatabaseRoles, ignoreReaders } = options;
        if (all && namespaces.length === 0)
          command.error('error: --all requires the name of a namespace');
        if (!all && (destroySecrets || destroyDatabaseRoles || ignoreReaders))
          command.error(
            'error: --destroy-secrets, --destroy-database-roles and --ignore-readers require --all',
          );
        choose({ ...options, namespaces });
      },
    );
}

const NOTES = `
Lists what will be removed, and asks for confirmation. Revoking the tokens drops their database users.
With --all, it also removes custom roles and policies, lists grants, database roles and secrets, and keeps whatever others read (docs/how-to/access.md#remove-a-namespace).
Requires an administrator's kubeconfig and Vault token (docs/how-to/access.md#clean-up-after-deleted-namespaces).

Examples:
  kubernetes-vault cleanup --dry-run
  kubernetes-vault cleanup --context prod
  kubernetes-vault cleanup shop billing --yes
  kubernetes-vault cleanup shop --all --destroy-secrets

Exit codes: 0 everything is removed, or listed in a dry run (with --all: the name is safe to reuse); 1 something remains, or cannot be checked; 2 the command line is invalid, or VAULT_ADDR and BAO_ADDR differ`;

function parseName(text: string): string {
  if (readLabel(text) === text) return text;
  throw new InvalidArgumentError('Use lowercase letters, digits and hyphens, without patterns.');
}

function parseNames(text: string, before: readonly string[] = []): readonly string[] {
  return [...before, parseName(text)];
}

/** Vault stores a policy's name in lower case. */
function parsePolicyNames(text: string, before: readonly string[] = []): readonly string[] {
  return [...before, text.toLowerCase()];
}
