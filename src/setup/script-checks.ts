/** The steps in which the script makes sure that it may go on: rights, names, engines and namespaces. They only read. */

import { quoted } from '../base/shell-quote.ts';
import { mountMark } from './marks.ts';
import { namesInVault, type SetupPlan } from './plan.ts';
import { grantedNamespaces, splitKvPath } from './policies.ts';
import { setupRoles } from './roles.ts';
import { readMountsAndPolicies, sh } from './shell.ts';

function policyNames(plan: SetupPlan): string[] {
  const { ownRoleId, ownFolder, controllers, grantsPrefix } = namesInVault(plan.cluster.name);
  const ofGrants = grantedNamespaces(plan).map((namespace) => grantsPrefix + namespace);
  return [ownRoleId, ownFolder, controllers, ...ofGrants];
}

/** The mounts are read from their lists, because the usual policy for administrators cannot read `sys/auth/NAME`. */
export function checkRights(plan: SetupPlan): string {
  const { accounts, pods } = namesInVault(plan.cluster.name);
  const rights = [
    'sys/auth read',
    'sys/mounts read',
    'sys/policies/acl/ list',
    `sys/auth/${accounts} update sudo`,
    `sys/auth/${pods} update sudo`,
    `sys/auth/${pods}/tune update sudo`,
    `auth/${accounts}/config read update`,
    ...(plan.namespaces ? [`auth/${pods}/role/ list`] : []),
    ...setupRoles(plan).map(({ path }) => `${path} create read update`),
    ...policyNames(plan).map((name) => `sys/policies/acl/${name} create read update`),
  ];
  return `require_rights ${rights.map(quoted).join(' \\\n  ')}`;
}

export function checkNames(plan: SetupPlan): string {
  const { accounts, pods } = namesInVault(plan.cluster.name);
  const forTerraform = 'Run kubernetes-vault setup with --output terraform, and apply that file.';
  return sh`# No name may be taken. The mounts of this script carry this mark, and its policies a marker.
mark=${quoted(mountMark(plan))}
taken() { stop "$1 exists, and setup has not created it. Nothing was changed: choose another name with --cluster."; }
${readMountsAndPolicies(plan, forTerraform)}
for mount in ${accounts} ${pods}; do
  [ -n "$(auth_mount $mount)" ] || continue
  found=$(description $mount)
  has "$found" '^kubernetes-vault setup: ' || taken "auth/$mount"
  [ "$found" = "$mark" ] || stop "auth/$mount was set up for something else, so nothing was changed." \
    "  then: $found" "  now:  $mark" \
    "Repeat the flags of the first setup, or give another cluster its own name with --cluster." \
    "If you change the folder, the old one stays readable until you take its rule out of the policy." \
    "To take the mounts over, as for a new folder or a rebuilt cluster: for m in ${accounts} ${pods}; do vault write sys/auth/\$m/tune description='$mark'; done"
done
read_policy() {
  vault policy read "$1" >"$work/policy.$1"
  if grep -q "^$last_line" "$work/policy.$1"; then return; fi
  [ -n "$(auth_mount ${accounts})$(auth_mount ${pods})" ] || taken "The policy $1"
  stop "The policy $1 lacks the marker of setup, so nothing was changed. If it is someone else's, give it another name." \
    "Otherwise, put this comment back on a line of its own, below the rules of setup and above yours:" "$last_line"
}
for policy in ${policyNames(plan).join(' ')}; do
  if has_line "$policies" $policy; then read_policy $policy; fi
done
former_grants=
for policy in $grant_policies; do
  [ ! -e "$work/policy.$policy" ] || continue
  require_rights "sys/policies/acl/$policy read update delete"
  read_policy "$policy"
  former_grants="$former_grants $policy"
done`;
}

/**
 * The script rewrites the rules above a policy's marker, so it stops at a rule there that no version of it has written.
 * Any rule in a policy of grants, and any rule for metadata, could be a grant that has left the file.
 */
export function checkAddedRules({ cluster }: SetupPlan): string {
  const { accounts, pods, ownRoleId, ownFolder, controllers } = namesInVault(cluster.name);
  const ofControllers = [
    `"auth/(${accounts}|${pods})/`,
    '"auth/token/[a-z]+-accessor"',
    `"sys/(mounts|policies/acl/${cluster.name}-)`,
    '/metadata/',
  ];
  return sh`# Prints each rule above the marker on one line, however "vault policy fmt" or an editor has laid it out.
own_rules() {
  awk -v marker="$last_line" 'index($0, marker) == 1 { exit }
    { sub(/(#|\/\/).*/, ""); gsub(/[ \t\r]+/, " "); rule = rule " " $0; depth += gsub(/[{]/, "{") - gsub(/[}]/, "}") }
    depth == 0 && /[}] ?$/ { $0 = rule; $1 = $1; print; rule = "" }'
}
check_added_rules() {
  [ -e "$work/policy.$1" ] || return 0
  found=$(own_rules <"$work/policy.$1" | grep -Ev -- "$2" | sed 's/^/  /')
  [ -z "$found" ] || stop "Nothing was changed, because the script would remove these rules from the policy $1:" "$found" \
    'Delete them, or move them to the end of the policy, below this line:' "$last_line"
}
check_added_rules ${ownRoleId} '"auth/${pods}/role/'
check_added_rules ${ownFolder} 'metadata.role_name'
check_added_rules ${controllers} '${ofControllers.join('|')}'`;
}

export function checkEngines(plan: SetupPlan): string {
  const { kv, folder, engines = {} } = plan;
  const own = sh`# The secrets engines must be what the policies assume.
engines=$(vault read sys/mounts)
# Sets $mount to the engine that holds a path, and $version to its version if that is a KV engine.
find_engine() {
  found=$(lines "$engines" | awk -v path="$1/" '$1 ~ /\/$/ && index(path, $1) == 1')
  mount=$(lines "$found" | sed 's|/ .*||') version=
  if has "$found" ' type:(kv|generic)[] ]'; then version=1; fi
  if [ -n "$version" ] && has "$found" ' options:map\[([^]]* )?version:2'; then version=2; fi
}
refuse() { stop "$@" 'Nothing was changed.'; }
find_engine ${kv}
[ -n "$version" ] || refuse "Found no KV engine at ${kv}/. Name yours with --kv, or create one: vault secrets enable -path=${kv} kv-v2"
[ "$mount" = ${kv} ] || refuse "${kv}/ is not an engine, but a folder in the engine $mount/." \
  "Run setup with: --kv $mount --folder '$(lines ${quoted(`${kv}/${folder}`)} | sed "s|^$mount/||")'"
if [ $version = 2 ]; then
  data=${kv}/data on_metadata=read rollouts=true
else
  data=${kv} on_metadata=deny rollouts=false
  $dry_run || echo '${kv}/ is a KV engine of version 1. Rollouts need version 2, and stay off.'
fi`;
  const named = Object.entries(engines).map(([mount, version]) => `check_kv ${mount} ${version}`);
  const checkKv = sh`check_kv() {
  find_engine "$1"
  [ -n "$version" ] || refuse "Found no KV engine at $1/. Correct \"engines\" in the file of setup."
  [ "$mount" = "$1" ] || refuse "$1/ is not an engine, but a folder in the engine $mount/. In the file of setup, write: engines: { $mount: $version }"
  [ "$version" = "$2" ] || refuse "$1/ is a KV engine of version $version. In the file of setup, write: engines: { $1: $version }"
}`;
  return [own, ...(named.length > 0 ? [checkKv, ...named] : []), ...checkGrants(plan)].join('\n');
}

/** `setup` has no token, so it takes every path outside of the KV engines that it knows for one of another kind of engine. */
function checkGrants(plan: SetupPlan): string[] {
  const calls = (plan.grants ?? []).flatMap(({ read, write }) => [
    ...write.map((path) => `check_grant write ${quoted(path)}`),
    ...read
      .filter((path) => splitKvPath(plan, path) === undefined)
      .map((path) => `check_grant read ${quoted(path)}`),
  ]);
  const checkGrant = sh`check_grant() {
  find_engine "$2"
  [ -n "$mount" ] || refuse "A grant names $2, and Vault has no secrets engine there. Correct the path, or enable the engine first."
  [ -n "$version" ] || return 0
  [ "$1" = read ] || refuse "A grant has $2 under \"write\", but $mount/ is a KV engine, which pods may only read. Move the path to \"read\"."
  refuse "A grant names $2, which is in a KV engine. In the file of setup, add: engines: { $mount: $version }"
}`;
  return calls.length > 0 ? [checkGrant, ...new Set(calls)] : [];
}

/** The list in Vault guards only the fetching of a role_id, so it doesn't stop a namespace that already has tokens. */
export function checkNamespaces({ cluster, namespaces }: SetupPlan): string {
  if (namespaces === undefined) return '';
  const { pods } = namesInVault(cluster.name);
  return sh`# Only listed namespaces may have roles. A token that exists would read its folder, whatever the list says.
found=
[ -z "$(auth_mount ${pods})" ] || found=$(if_present list auth/${pods}/role)
unlisted=
for role in $(lines "$found" | sed '1,/^----/d'); do
  case $(lines "$role" | cut -d . -f 1) in ${namespaces.map((name) => `(${name}) ;;`).join(' ')} (*) unlisted="$unlisted $role" ;; esac
done
[ -z "$unlisted" ] || stop "Nothing was changed, because these roles belong to namespaces that are not listed:$unlisted" \
  'Add those namespaces to "namespaces". Or stop their pods, and then delete the roles and end their tokens:' \
  "  for role in$unlisted; do"'
    vault delete auth/${pods}/role/$role
    vault list auth/token/accessors | tail -n +3 | while read -r accessor; do
      if vault token lookup -accessor "$accessor" | tr "\n" " " | grep -q "role_name:$role[] ].* path  *auth/${pods}/login "; then
        vault token revoke -accessor "$accessor"
      fi
    done
  done'`;
}
