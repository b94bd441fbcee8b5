/** Puts a script together: its data, and then the code from the .sh files of this folder. */
import { readFileSync } from 'node:fs';
import { quoted } from '../../../shared/base/shell-quote.ts';
import { POLICY_MARKER, TERRAFORM_SUFFIX } from '../../common/access/marks.ts';
import { namesInVault, type SetupPlan } from '../../common/access/plan.ts';
import { CLIENT_SETTINGS } from '../../common/caller/server.ts';

/** The texts of the .sh files, by their names. tools/build.ts defines it in the bundle. */
declare const SHELL_FILES: string | undefined;

function shellFile(name: string): string {
  if (typeof SHELL_FILES === 'string') return JSON.parse(SHELL_FILES)[name];
  return readFileSync(new URL(name, import.meta.url), 'utf8');
}

export function variables(values: Readonly<Record<string, string | boolean>>): string {
  return Object.entries(values)
    .map(([name, value]) => `${name}=${quoted(String(value))}`)
    .join('\n');
}

/** The last line starts the script, so one that was cut off does nothing. */
export function assemble(
  { cluster, vault }: SetupPlan,
  parts: {
    readonly about: string;
    readonly data: readonly string[];
    readonly code: readonly string[];
  },
): string {
  const names = namesInVault(cluster.name);
  const common = variables({
    CLUSTER: cluster.name,
    ACCOUNTS: names.accounts,
    PODS: names.pods,
    OWN_ROLE_ID: names.ownRoleId,
    OWN_FOLDER: names.ownFolder,
    CONTROLLERS: names.controllers,
    GRANTS_PREFIX: names.grantsPrefix,
    MARKER: POLICY_MARKER,
    TERRAFORM_SUFFIX,
  });
  return [
    // An empty line before the check of the line ends would be a command that is not found.
    `#!/bin/sh\n${parts.about}\n#\n${shellFile('line-ends.sh').trimEnd()}`,
    '# ======== THE DATA',
    `# The Vault that the script changes.\n${variables({ ADDRESS: vault.address, NAMESPACE_IN_VAULT: vault.namespace ?? '' })}`,
    `# If VAULT_ADDR and BAO_ADDR differ, the script ignores these settings of the other server.\n${variables({ CLIENT_SETTINGS: CLIENT_SETTINGS.join(' ') })}`,
    ...parts.data,
    `# The names and marks by which the script knows its own mounts and policies.\n${common}`,
    '# ======== THE CODE, which is the same for every cluster',
    ...[...parts.code, 'vault', 'advice', 'text'].map((name) => shellFile(`${name}.sh`).trimEnd()),
    'main "$@"\n',
  ].join('\n\n');
}
