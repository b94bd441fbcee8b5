/** How `setup` recognizes its own mounts and policies in Vault. */
import type { Group } from '../../../shared/wire/access.ts';
import type { SetupPlan } from './plan.ts';

export const SETUP_MARK = 'kubernetes-vault setup: ';

/** How the description of a cluster's auth mounts begins. */
export function clusterMark(cluster: Pick<SetupPlan['cluster'], 'id'>): string {
  return `${SETUP_MARK}cluster ${cluster.id}, `;
}

/**
 * The description of both auth mounts. It names the folder and the namespace too. Otherwise, a second run that forgets
 * a flag would lock every pod out of its secrets.
 */
export function mountMark(plan: SetupPlan): string {
  return `${clusterMark(plan.cluster)}folder ${plan.kv}/${plan.folder}, controllers in ${plan.namespace}`;
}

/** The layout in a mount's description, with the mount of its engine. */
export function describedLayout(description = ''): string | undefined {
  return new RegExp(`^${SETUP_MARK}.*, folder ([^,]+),`).exec(description)?.[1];
}

/** Follows the mark if Terraform manages the mounts. `apply` and the scripts then leave them alone. */
export const TERRAFORM_SUFFIX = ', managed by Terraform';

/** Ends the part of a policy that is generated. */
export const POLICY_MARKER =
  '# kubernetes-vault setup rewrites the rules above this line, and keeps those below it.';

/** Begins the comment above each rule that is kept after a change of the folder. */
export const EARLIER_MARK = '# An earlier folder';

/** From such a comment to the brace that ends its rule. */
export const EARLIER_RULE = new RegExp(`^${EARLIER_MARK}.*?(?:^|[\\] ])\\}`, 'gms');

/** For `sed -E`: from such a comment to the brace that ends its rule, which `vault policy fmt` puts on a later line. */
export const EARLIER_RULES = `/^${EARLIER_MARK}/,/(^|[] ])}/`;

/** Two comments around generated rules that could otherwise be taken for the user's. */
export interface Marks {
  readonly begin: string;
  readonly end: string;
}

export const SHARED_MARKS: Marks = {
  begin: '# The grants of every namespace.',
  end: '# End of the grants of every namespace.',
};

export const DERIVED_MARKS: Marks = {
  begin:
    "# These rules are rewritten at each run. They replace those that go by the role's name in ",
  end: '# End of those rules.',
};

/** Begins the policy of the cluster's writer. */
export const WRITER_MARK = '# The writer of kubernetes-vault logs in as each namespace or group.';

export const CLOSED_ROLES_MARKS: Marks = {
  begin:
    "# It gets no role of kube-system, the controllers' namespace, a service account or the doctor, in any spelling.",
  end: '# End of those roles.',
};

export const FORMER_ACCOUNT_MARK =
  '# This service account has no grant any more. Its role stays until no pod has it.';

/** Begins the comment that lists the policies which a service account's role has because its namespace's role has them. */
export const INHERITED_MARK = "# The role also has these policies of its namespace's role: ";

/** Begins the comment above the two rules that deny a namespace of the controllers its role_ids. */
export const NO_ROLE_ID_MARK = "# The controllers' namespace gets none";

/**
 * Begins a comment in the policy for the folders, one for each group. Other clusters read only that policy, and the next
 * run learns from it what `./` means now.
 */
export const GROUP_MARK = '# Group: ';

type MarkedGroup = Pick<Group, 'name' | 'folder' | 'namespaces'>;

/** @param group with the mount in its folder */
export function groupMark({ name, folder, namespaces }: MarkedGroup): string {
  return `${GROUP_MARK}${name} ${folder} ${namespaces.join(' ')}`;
}

export function groupsMarkedIn(policy = ''): MarkedGroup[] {
  const marks = policy.matchAll(new RegExp(`^${GROUP_MARK}(\\S+) (\\S+) (.+)`, 'gm'));
  return [...marks].map(([, name = '', folder = '', namespaces = '']) => ({
    name,
    folder,
    namespaces: namespaces.split(' '),
  }));
}

/** Begins the comment in the controllers' policy that tells when the access file of the last change was read. */
export const TIME_MARK = '# Access file as of: ';

/** Begins the comment in the controllers' policy that has the command with which Vault was set up. */
export const COMMAND_MARK = '# Set up with: ';

/** Begins the comment after that, with the names of the variables that the chart's values came from. */
export const VARIABLES_MARK = '# Variables of that command: ';

/** The variables that this run took values from, and those that it would have taken if they had been set. */
export function connectionVariables({
  vault,
  invocation,
}: Pick<SetupPlan, 'vault' | 'invocation'>): {
  given: string[];
  omitted: string[];
} {
  const countsFor = (flag: string) =>
    vault.addressForPods.startsWith('https:') && invocation?.omitted.includes(flag);
  const variables = Object.entries({
    VAULT_ADDR: vault.address,
    VAULT_NAMESPACE: vault.namespace,
    ...(countsFor('--pod-vault-cacert') && { VAULT_CACERT: vault.ca }),
    ...(countsFor('--pod-vault-server-name') && { VAULT_TLS_SERVER_NAME: vault.serverName }),
  });
  return {
    given: variables.flatMap(([name, value]) => (value ? name : [])),
    omitted: variables.flatMap(([name, value]) => (value ? [] : name)),
  };
}
