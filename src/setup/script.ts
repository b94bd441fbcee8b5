/** The script that `setup` prints: POSIX sh, for a Vault administrator to read before running it. */
import { namespaceFolder } from '../wire/namespace-folder.ts';
import { namesInVault, type SetupPlan } from './plan.ts';
import { setupPolicies } from './policies.ts';
import {
  checkAddedRules,
  checkEngines,
  checkNames,
  checkNamespaces,
  checkRights,
} from './script-checks.ts';
import { compareKeys, compareRoles, writeKeys, writeRoles } from './script-logins.ts';
import { checkValues, writeValues } from './script-values.ts';
import { preamble, sh } from './shell.ts';

export function setupScript(plan: SetupPlan): string {
  const parts = [
    introduction(plan),
    '# PART 1 only reads. Whatever can stop the script does so here, before the first change.',
    checkRights(plan),
    checkNames(plan),
    checkAddedRules(plan),
    checkEngines(plan),
    checkNamespaces(plan),
    compareRoles(plan),
    compareKeys(plan),
    checkValues(plan),
    '# PART 2 changes what differs.',
    writeMounts(plan),
    writeRoles(),
    writePolicies(plan),
    writeKeys(plan),
    writeValues(plan),
  ];
  return `${parts.filter((part) => part !== '').join('\n\n')}\n`;
}

function introduction(plan: SetupPlan): string {
  const { cluster, kv, folder, namespaces } = plan;
  const who = namespaces ? `these namespaces: ${namespaces.join(', ')}` : 'every namespace';
  return sh`#!/bin/sh
# Prepares Vault for kubernetes-vault in the cluster ${cluster.name}, and writes values.yaml for the chart.
# Afterwards, pods can read ${kv}/${namespaceFolder(folder, 'NAMESPACE')}/, including what is there already, in ${who}.
# Run it as an administrator of Vault. It is safe to run again. With --dry-run, it only prints what it would change.
${preamble(plan)}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
# Prints the lines that a file loses (<) and those that it gains (>).
show_difference() { diff "$1" - | sed -n 's/^[<>]/  &/p'; }`;
}

function writeMounts({ cluster }: SetupPlan): string {
  const { accounts, pods } = namesInVault(cluster.name);
  return sh`# One auth mount for service account tokens, and one for the AppRoles of the namespaces.
enable_mount() {
  if [ -z "$(auth_mount "$1")" ] && will "enable auth/$1, of the type $2"; then
    vault auth enable -path="$1" -description="$mark" "$2" >/dev/null
    mounts=$(vault read sys/auth)
  fi
}
enable_mount ${accounts} jwt
enable_mount ${pods} approle
accounts=$(accessor ${accounts}) pods=$(accessor ${pods})
[ -n "$accounts" ] || accounts=NEW_ACCESSOR
[ -n "$pods" ] || pods=NEW_ACCESSOR
# With lockout, five failed logins of one pod would lock its whole namespace.
if ! has "$(auth_mount ${pods})" 'user_lockout_disable:true' && will 'turn off the lockout of auth/${pods}'; then
  lines '{"user_lockout_config": {"lockout_disable": true}}' | vault write sys/auth/${pods}/tune - >/dev/null
fi`;
}

function writePolicies(plan: SetupPlan): string {
  const { ownFolder } = namesInVault(plan.cluster.name);
  const texts = setupPolicies(plan, {
    accountsAccessor: '$accounts',
    podsAccessor: '$pods',
    dataPrefix: '$data',
    onMetadata: '$on_metadata',
  });
  const writes = Object.entries(texts).map(
    ([name, text]) => `write_policy ${name} <<POLICY\n${text}\nPOLICY`,
  );
  return sh`# The policies. Each keeps the rules below its marker.
added_rules() { awk -v marker="$last_line" 'below; index($0, marker) == 1 { below = 1 }' "$work/policy.$1"; }
# After a change of the folder, running pods still read the old one, so its rules move below the marker.
# A path that differs only by the data/ of KV version 2 is the same folder.
rules_of_old_folder() {
  own_rules <"$work/policy.${ownFolder}" | grep "^path .*$pods.metadata.role_name" | while read -r rule; do
    has_line "$(lines "$1" | own_rules | folders)" "$(lines "$rule" | folders)" || has_line "$1" "$rule" ||
      lines '# An earlier folder. Delete this rule when no pod reads it any more.' "$rule"
  done
}
folders() { cut -d '"' -f 2 | sed 's|^${plan.kv}/data/|${plan.kv}/|'; }
write_policy() {
  touch "$work/policy.$1"
  text=$(cat; lines "$last_line"; added_rules "$1")
  if [ "$1" = ${ownFolder} ]; then text=$(lines "$text"; rules_of_old_folder "$text"); fi
  [ "$text" != "$(cat "$work/policy.$1")" ] || return 0
  if will "write the policy $1"; then lines "$text" | vault policy write "$1" - >/dev/null; fi
  if $dry_run || [ -s "$work/policy.$1" ]; then lines "$text" | show_difference "$work/policy.$1"; fi
}
${writes.join('\n')}
# Grants that have left the file. The roles stay, because their tokens could not be renewed without them.
for policy in $former_grants; do
  if has "$(added_rules "$policy")" '[^[:space:]]'; then
    write_policy "$policy" <<POLICY
# This namespace has no grant any more.
POLICY
  else
    if will "delete the policy $policy"; then vault policy delete "$policy" >/dev/null; fi
    show_difference "$work/policy.$policy" </dev/null
  fi
done`;
}
