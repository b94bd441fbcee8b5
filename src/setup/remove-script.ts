/** The script that `setup --remove` prints. It takes out of Vault what the script of `setup` and the logins have left there. */

import { quoted } from '../base/shell-quote.ts';
import { clusterMark } from './marks.ts';
import { namesInVault, type SetupPlan } from './plan.ts';
import { setupRoles } from './roles.ts';
import { preamble, readMountsAndPolicies, sh } from './shell.ts';

export function removalScript(plan: SetupPlan): string {
  return `${[introduction, checks, removal].map((part) => part(plan)).join('\n\n')}\n`;
}

function introduction(plan: SetupPlan): string {
  return `#!/bin/sh
# Removes the auth mounts, policies and entities of kubernetes-vault in the cluster ${plan.cluster.name}. It touches no secret.
# Uninstall the chart first. With --dry-run, this script only prints what it would remove.
${preamble(plan)}`;
}

function checks(plan: SetupPlan): string {
  const { accounts, pods, ownRoleId, ownFolder, controllers } = namesInVault(plan.cluster.name);
  const forTerraform =
    'Remove the resources there. See docs/how-to/terraform.md for what to check first.';
  return sh`# 1. Change nothing if a right is missing, if the mounts are not this cluster's, or if pods still have tokens.
require_rights 'sys/auth read' 'sys/policies/acl/ list' 'sys/leases/lookup/auth/${pods}/login/ list sudo' \
  'sys/auth/${accounts} delete sudo' 'sys/auth/${pods} delete sudo' \
  ${loginRoles(plan)
    .map((path) => `'${path} delete'`)
    .join(' ')} \
  'identity/entity/id/ list' 'identity/entity/batch-delete update' 'identity/entity-alias/id/* delete'
${readMountsAndPolicies(plan, forTerraform)}
for mount in ${accounts} ${pods}; do
  [ -n "$(auth_mount $mount)" ] || continue
  case $(description $mount) in
    ${quoted(clusterMark(plan))}*) ;;
    *) stop "setup has not created auth/$mount for this cluster, so nothing was changed. Its description is:" \
      "  $(description $mount)" "Check --cluster and your kubeconfig. If the cluster was rebuilt, run setup and its script first." ;;
  esac
done
set --
for policy in ${ownRoleId} ${ownFolder} ${controllers} $grant_policies; do
  if has_line "$policies" "$policy"; then set -- "$@" "sys/policies/acl/$policy read delete"; fi
done
[ $# = 0 ] || require_rights "$@"
own_policies= unmarked=
for policy in $(lines "$@" | sed 's|.*/||; s/ .*//'); do
  found=$(vault policy read "$policy")
  if has "$found" "^$last_line"; then own_policies="$own_policies $policy"; else unmarked="$unmarked $policy"; fi
done
found=$(if_present list sys/leases/lookup/auth/${pods}/login)
tokens=$(lines "$found" | awk 'listed && NF { count++ } /^----/ { listed = 1 } END { print count + 0 }')
refuse_tokens() {
  [ "$tokens" = 0 ] || stop "Nothing was changed, because pods still have tokens of auth/${pods}: $tokens." \
    'Removing the mount would end them, together with their database users and other leases. Move or stop those pods first.' \
    'The token of a pod that is gone expires within a day. To end all of them now:' \
    '  vault lease revoke -prefix -sync auth/${pods}/login'
}
# A dry run shows its list first.
$dry_run || refuse_tokens`;
}

function loginRoles(plan: SetupPlan): string[] {
  return setupRoles(plan).flatMap(({ kind, path }) => (kind === 'login' ? [path] : []));
}

function removal(plan: SetupPlan): string {
  const { accounts, pods } = namesInVault(plan.cluster.name);
  return sh`# 2. The logins go first, or a new login would create an entity again.
if [ -n "$(auth_mount ${accounts})" ] && will 'delete the roles of auth/${accounts}'; then
  for role in ${loginRoles(plan).join(' ')}; do vault delete $role >/dev/null; done
fi

# 3. The entities, which would outlive the mounts. An entity that also has a login of another mount only loses its alias.
found=$(if_present read -format=json identity/entity/id list=true)
found=$(lines "$found" | awk -F '"' -v ours=" $(accessor ${accounts}) $(accessor ${pods}) " '
  /^      "[^"]*": [{]/ { entity = $2; aliases = ""; others = 0 }
  $2 == "id" { alias = $4 }
  $2 == "mount_accessor" { if ($4 != "" && index(ours, " " $4 " ")) aliases = aliases "alias " alias "\n"; else others = 1 }
  /^      [}]/ && aliases { printf "%s", (others ? aliases : "entity \"" entity "\"\n") }')
entities=$(lines "$found" | sed -n 's/^entity //p')
if [ -n "$entities" ] && will "delete the entities of these logins: $(lines "$entities" | grep -c .)"; then
  lines "{\"entity_ids\": [$(lines "$entities" | paste -sd , -)]}" | vault write identity/entity/batch-delete - >/dev/null
fi
for alias in $(lines "$found" | sed -n 's/^alias //p'); do
  if will "delete the alias $alias, and keep its entity"; then vault delete "identity/entity-alias/id/$alias" >/dev/null; fi
done

# 4. The policies, with any rules that were added to them, and the mounts, with all their roles.
for policy in $own_policies; do
  if will "delete the policy $policy"; then vault policy delete "$policy" >/dev/null; fi
done
for mount in ${pods} ${accounts}; do
  if [ -n "$(auth_mount $mount)" ] && will "disable auth/$mount"; then vault auth disable $mount >/dev/null; fi
done
if [ -n "$unmarked" ]; then
  echo "These policies stay, because they lack the marker of setup. Unless they are someone else's, delete them:"
  printf '  vault policy delete %s\n' $unmarked
elif ! $dry_run; then
  echo 'Vault has nothing left of kubernetes-vault for the cluster ${plan.cluster.name}.'
fi
if $dry_run; then refuse_tokens; fi`;
}
