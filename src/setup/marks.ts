/** How `setup` recognizes its own mounts and policies in Vault. */
import type { SetupPlan } from './plan.ts';

/**
 * The description of both auth mounts. It names the folder and the namespace too. Otherwise, a second run that forgets
 * a flag would lock every pod out of its secrets.
 */
export function mountMark({ cluster, kv, folder, namespace }: SetupPlan): string {
  return `kubernetes-vault setup: cluster ${cluster.id}, folder ${kv}/${folder}, controllers in ${namespace}`;
}

/** Follows the mark if Terraform manages the mounts. The scripts then leave them alone. */
export const TERRAFORM_SUFFIX = ', managed by Terraform';

/** Ends the part of a policy that the script writes. */
export const POLICY_MARKER =
  '# kubernetes-vault setup rewrites the rules above this line, and keeps those below it.';
