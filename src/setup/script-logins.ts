/**
 * The script's steps for the roles and for the configuration of the JWT mount. An administrator may have changed both,
 * so the script compares them setting by setting. It holds settings as lines of JSON, such as `"token_ttl": 30`.
 */

import { quoted } from '../base/shell-quote.ts';
import { ALGORITHMS, IN_CLUSTER } from './issuer.ts';
import { CONTROLLERS_ACCOUNT, namesInVault, type SetupPlan } from './plan.ts';
import { roleIdLogin, type SetupRole, setupRoles } from './roles.ts';
import { sh } from './shell.ts';

function settingLines(settings: SetupRole['settings']): string {
  return Object.entries(settings)
    .map(([name, value]) => `"${name}": ${JSON.stringify(value).replaceAll('":[', '": [')}`)
    .join('\n');
}

export function compareRoles(plan: SetupPlan): string {
  const { accounts, pods, ownFolder, grantsPrefix } = namesInVault(plan.cluster.name);
  const calls = setupRoles(plan).map(({ kind, name, path, settings }) => {
    const mount = kind === 'login' ? accounts : pods;
    // A namespace's role that exists gets only the policy of its grants: it may lack its folder on purpose.
    const additions = kind === 'namespace' ? ` ${quoted(`"${grantsPrefix}${name}"`)}` : '';
    return `compare_role ${mount} ${path} ${quoted(settingLines(settings))}${additions}`;
  });
  return sh`# The roles. One that exists keeps its other settings, its further policies and audiences, and its own limits.
# Sets $current to the settings at a path of an auth mount, with a line of JSON for each.
read_settings() {
  current=
  [ -z "$(auth_mount "$1")" ] || current=$(if_present read -format=json "$2")
  current=$(lines "$current" | awk '/^  [}]/ { on = 0 } on { if (/^    "/) print ""; sub(/^ +/, ""); printf "%s", $0 } /^  "data": [{]/ { on = 1 }' |
    sed '/^$/d; s/,$//')
}
setting() { lines "$current" | sed -n "s/^\"$1\": //p"; }
items() { lines "$1" | sed 's/^null$//' | tr -d '[]' | tr , '\n' | sed '/^$/d'; }
joined() { lines "$@" | sed '/^$/d' | paste -sd , -; }
would_undo() { stop "$1" 'Nothing was changed. To give up that setting, run this, and then the script again:' "  printf %s '$3' | vault write $2 -"; }
# What follows the mount and the path: the settings of a new role, and for a namespace's role the policy of its grants.
compare_role() {
  read_settings "$1" "$2"
  if [ -z "$current" ]; then lines "create $2 {$(joined "$3")}" >>"$work/roles"; return; fi
  # An update of a JWT role resets these two settings, unless it repeats them.
  repeated=$(lines "$current" | grep -E '^"(role_type|bound_claims_type)"' || true) changes=
  while IFS='"' read -r _ name wanted; do
    wanted=$(lines "$wanted" | cut -c 3-) found=$(setting "$name")
    [ "$found" != "$wanted" ] || continue
    case $name:$found in
      token_policies:* | bound_audiences:*)
        [ $# = 3 ] || wanted=$4
        lacking=$(items "$wanted" | while read -r item; do has_line "$(items "$found")" "$item" || lines "$item"; done)
        [ -n "$lacking" ] || continue
        wanted="[$(joined "$(items "$found")" "$lacking")]" ;;
      bound_claims:*) continue ;;
      bound_claims_type:* | bound_subject:\"system:serviceaccount:*:${CONTROLLERS_ACCOUNT}\") ;;
      token_period:* | *_ttl:[1-9]* | *_uses:[1-9]*) continue ;;
      secret_id_*) stop "Nothing was changed, because $2 has no limit in $name, and a grant would reach all its secret_ids." \
        'Remove the role as docs/how-to/upgrading.md says under "Remove a role". The script then creates it again.' ;;
      *) would_undo "$2 has $name $found, and kubernetes-vault needs $wanted." "$2" \
        "{$(joined "$(lines "$repeated" | grep -v "^\"$name\"")" "\"$name\": $wanted")}" ;;
    esac
    repeated=$(lines "$repeated" | grep -v "^\"$name\"" || true) changes=$(joined "$changes" "\"$name\": $wanted")
  done <<SETTINGS
$3
SETTINGS
  [ "$2" != auth/${accounts}/role/role-id ] || compare_namespaces "$2" "$3"
  [ -z "$changes" ] || lines "update $2 {$(joined "$changes" "$repeated")}" >>"$work/roles"
}
# The list of namespaces is one of the role's bound claims. The others are the administrator's.
compare_namespaces() {
  claim='"${roleIdLogin(plan.cluster.name).user_claim}": (\[[^]]*\]|"[^"]*")'
  wanted=$(lines "$2" | sed -n 's/^"bound_claims": {\(.*\)}$/\1/p')
  found=$(setting bound_claims | sed -En "s#.*($claim).*#\1#p")
  [ "$found" != "$wanted" ] || return 0
  others=$(setting bound_claims | sed -E "s#$claim,?##" | sed -E 's/^null$//; s/^[{]//; s/,?[}]$//')
  [ -n "$wanted" ] || would_undo "Vault gives roles only to these namespaces, and setup was given no list: $found
Keep the list under \"namespaces\" in the file of setup. Without it, every namespace gets all that the policy ${ownFolder} grants." \
    "$1" "{$(joined "$repeated" "\"bound_claims\": {$others}")}"
  changes=$(joined "$changes" "\"bound_claims\": {$(joined "$wanted" "$others")}")
}
: >"$work/roles"
${calls.join('\n')}`;
}

/** The roles come before the policies, so that a shorter list of namespaces is in force before a new folder is. */
export function writeRoles(): string {
  return sh`# The roles, as part 1 has worked them out. An update keeps a role's role_id.
while read -r action path settings; do
  if will "$action $path: $settings"; then lines "$settings" | vault write "$path" - >/dev/null; fi
  if [ "$action" = update ] && has "$settings" '"token_policies"'; then
    echo '  Only new tokens get a further policy: replace running pods that need it (kubectl rollout restart). Waiting pods get it by themselves.'
  fi
done <"$work/roles"`;
}

export function compareKeys({ cluster, copyKeys }: SetupPlan): string {
  const { accounts } = namesInVault(cluster.name);
  const config = `auth/${accounts}/config`;
  const keys = settingLines({ jwt_validation_pubkeys: cluster.keys.map((key) => key.trim()) });
  const refuseCopy = sh`
has "$current" '^"(jwks_url|jwks_pairs|oidc_discovery_ca_pem)"' &&
  would_undo "Vault fetches the cluster's keys as an administrator has configured it, and setup was given --copy-keys." ${config} "$with_copy"`;
  return sh`# Where Vault gets the keys that verify the cluster's tokens. A write replaces the whole configuration, so it repeats the rest.
issuer=${quoted(cluster.issuer)}
keys=${quoted(keys)}
read_settings ${accounts} ${config}
current=$(lines "$current" | grep -Ev '^"status"|": (""|\[\]|[{][}]|null)$' || true)
[ -n "$current" ] || current=${quoted(settingLines({ jwt_supported_algs: ALGORITHMS }))}
discovery=$(setting oidc_discovery_url)
# The script binds the issuer only together with discovery. Any other bound_issuer is the administrator's.
rest=$(lines "$current" | grep -Ev '^"(jwt_validation_pubkeys|jwks_|oidc_discovery_)' || true)
[ "$discovery" = "\"$issuer\"" ] || rest=$(lines "$rest" | grep -Fxv "\"bound_issuer\": $discovery" || true)
with_copy="{$(joined "$rest" "$keys")}"${copyKeys ? refuseCopy : ''}
if [ "$discovery" != "\"$issuer\"" ] && has "$current" '^"oidc_discovery_ca_pem"'; then
  would_undo "Vault fetches keys from $discovery with a CA of its own, but the cluster's issuer is $issuer." ${config} "$with_copy"
fi
if has "$rest" '^"bound_issuer"' && ! has_line "$rest" "\"bound_issuer\": \"$issuer\""; then
  would_undo "${config} has bound_issuer $(setting bound_issuer), and would refuse the tokens of the cluster's issuer $issuer." \
    ${config} "{$(joined "$(lines "$current" | grep -v '^"bound_issuer"')")}"
fi`;
}

/** Well-formed, and signed by no one: `{"alg":"RS256"}`, `{}`, and three zero bytes. */
const UNSIGNED_TOKEN = 'eyJhbGciOiJSUzI1NiJ9.e30.AAAA';

export function writeKeys({ cluster, copyKeys }: SetupPlan): string {
  const { accounts } = namesInVault(cluster.name);
  const config = `auth/${accounts}/config`;
  const copy = sh`# The cluster's keys.
copy_keys() {
  lines "$with_copy" | vault write ${config} - >/dev/null
  lines "Vault has a copy of the cluster's keys, since $1." \
    'When the cluster gets a new key, run kubernetes-vault setup and its script again.'
}`;
  const willCopy = `will "copy the cluster's keys to ${config}"`;
  if (copyKeys) {
    return `${copy}
if ! has_line "$current" "$keys" && ${willCopy}; then copy_keys 'setup was given --copy-keys'; fi`;
  }
  const ifInPlace = sh`if [ "$discovery" = "\"$issuer\"" ] || has "$current" '^"jwks_(url|pairs)"'; then
  $dry_run || echo "Vault keeps fetching the cluster's keys as ${config} says."`;
  if (IN_CLUSTER.test(cluster.issuer)) {
    return `${copy}
${ifInPlace}
elif ! has_line "$current" "$keys" && ${willCopy}; then
  copy_keys "the issuer $issuer is a name that only this cluster knows"
fi`;
  }
  return sh`${copy}
with_discovery="{$(joined "$rest" "\"oidc_discovery_url\": \"$issuer\"" "$(has "$rest" '^"bound_issuer"' || lines "\"bound_issuer\": \"$issuer\"")")}"
# Vault fetches the keys only at a login. If it finds a dummy's signature wrong, it has got them.
discover_keys() (
  export VAULT_CLIENT_TIMEOUT=20 VAULT_MAX_RETRIES=0
  lines "$with_discovery" | vault write ${config} - &&
    vault write auth/${accounts}/login role=role-id jwt=${UNSIGNED_TOKEN} 2>&1 | grep -q 'failed to verify id token signature'
) >/dev/null 2>&1
${ifInPlace}
elif has_line "$current" "$keys"; then
  # Trying discovery is a change, and would fail logins for a moment if Vault cannot fetch the keys.
  $dry_run || lines "Vault's copy of the cluster's keys is current. Once Vault can reach $issuer, let it follow their rotation:" \
    "  printf %s '$with_discovery' | vault write ${config} -"
elif will "let ${config} fetch the cluster's keys from $issuer, or copy them if Vault cannot"; then
  if discover_keys; then
    lines "Vault fetches the cluster's keys from $issuer, and follows their rotation (OIDC discovery)."
  else
    copy_keys "it cannot fetch them from the issuer $issuer"
  fi
fi`;
}
