/** The scripts that `setup` prints. Each only hands its plan to run-script.ts, on a machine that may not see the cluster. */
import { quoted } from '../../shared/base/shell-quote.ts';
import { version } from '../../shared/base/version.ts';
import { namespaceFolder } from '../../shared/wire/namespace-folder.ts';
import type { SetupPlan } from '../common/access/plan.ts';

/** The hidden commands that the scripts call. */
export const SCRIPT_COMMANDS = { setup: '__setup-script', remove: '__remove-script' } as const;

export function setupScript(plan: SetupPlan): string {
  const { cluster, kv, folder, namespaces } = plan;
  const who = namespaces ? `these namespaces: ${namespaces.join(', ')}` : 'every namespace';
  return script(SCRIPT_COMMANDS.setup, plan, [
    `Prepares Vault for kubernetes-vault in the cluster ${cluster.name}, and writes values.setup.yaml for the chart.`,
    `Afterwards, pods can read ${kv}/${namespaceFolder(folder, 'NAMESPACE')}/ in ${who}.`,
    'Run it as an administrator of Vault. It is safe to run again, and refuses to undo a later change. --dry-run shows every change, and --help the other flags.',
  ]);
}

export function removalScript(plan: SetupPlan): string {
  return script(SCRIPT_COMMANDS.remove, plan, [
    `Removes the auth mounts, policies and entities of kubernetes-vault in the cluster ${plan.cluster.name}. It touches no secret.`,
    'Uninstall the chart first. With --dry-run, this script only prints what it would remove.',
  ]);
}

/**
 * A script that was cut off lacks the closing brace, and does nothing. One that was saved with Windows line ends works,
 * because every line ends in a comment or inside the JSON.
 */
function script(command: string, plan: SetupPlan, about: readonly string[]): string {
  const members = Object.entries(plan)
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => `    "${name}": ${JSON.stringify(value)}`);
  // JSON leaves some control characters as they are, and the administrator reads this file in a terminal.
  const escaped = (unit: string) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
  const json = `{\n${members.join(',\n')}\n  }`.replace(/[\u007f-\uffff]/g, escaped);
  const needs = `This script needs the command kubernetes-vault ${version()} on the PATH (docs/how-to/install-cli.md)`;
  return `#!/bin/sh
${about.map((line) => `# ${line}`).join('\n')}
{ #
  found=$(kubernetes-vault version 2>/dev/null) || found=none #
  [ "$found" = ${version()} ] || { echo "${needs}. Found: $found. Nothing was changed." >&2; exit 1; } #
  printf %s ${quoted(json)} | kubernetes-vault ${command} --script="$0" "$@" #
} #
`;
}
