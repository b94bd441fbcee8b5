/** What the script of `setup` and the removal script share. Both are POSIX sh, and need no jq. */
import { quoted } from '../base/shell-quote.ts';
import { POLICY_MARKER, TERRAFORM_SUFFIX } from './marks.ts';
import { namesInVault, type SetupPlan } from './plan.ts';

/** Shell code keeps its backslashes. */
export const sh = String.raw;

/** Reads the arguments, and defines the functions that every step uses. */
export function preamble({ vault }: SetupPlan): string {
  return sh`set -eu
stop() { printf '%s\n' "$@" >&2; exit 1; }
case "$#:$*" in
  0:) dry_run=false ;;
  1:--dry-run) dry_run=true ;;
  *) echo "Usage: sh $0 [--dry-run]" >&2; exit 2 ;;
esac
unset BAO_ADDR BAO_NAMESPACE BAO_FORMAT VAULT_FORMAT
export VAULT_ADDR=${quoted(vault.address)} VAULT_NAMESPACE=${quoted(vault.namespace ?? '')}
program=$(command -v vault || command -v bao) || stop 'Found neither vault nor bao on the PATH.'
last_line=${quoted(POLICY_MARKER)}

lines() { printf '%s\n' "$@"; }
has() { lines "$1" | grep -Eq -- "$2"; }
has_line() { lines "$1" | grep -Fxq -- "$2"; }
# Announces a change, and tells whether to make it. Every change is inside an "if will".
will() { if $dry_run; then lines "Would $1"; false; else lines "Will $1"; fi; }
# Vault's address may lead to a sealed node among others. Only a new process opens a new connection.
vault() (
  case " $*" in *' -') input=$(cat) ;; *) input= ;; esac
  for _ in 1 2 3 4 5 6; do
    { said=$(lines "$input" | command "$program" "$@" 2>&1 >&3) && code=0 || code=$?; } 3>&1
    has "$said" 'Code: 50[23]' || break
  done
  [ -z "$said" ] || lines "$said" >&2
  exit "$code"
)
# Like vault, but prints nothing for a path that doesn't exist.
if_present() {
  if answer=$(vault "$@" 2>&1); then lines "$answer"; else has "$answer" '^No value found at ' || stop "$answer"; fi
}
# Stops unless the token has these rights. Each argument is a path and its capabilities. A dry run only reads.
require_rights() {
  granted=$(vault write sys/capabilities-self paths="$(lines "$@" | cut -d ' ' -f 1 | paste -sd , -)") ||
    stop 'Cannot ask Vault for the rights of your token, so nothing was changed.' \
      'Log in with a token that may update sys/capabilities-self, as the policy "default" allows.'
  missing=$(lines "$granted" --- "$@" | awk -v dry_run=$dry_run '
    $0 == "---" { wanted = 1; next }
    !wanted { path = $1; gsub(/[][]/, " "); held[path] = $0 " "; next }
    dry_run == "true" && !/ (read|list)/ || held[$1] ~ / root / { next }
    { all = ""; lacks = 0
      for (i = 2; i <= NF; i++) {
        if (dry_run == "true" && $i ~ /create|update|delete/) continue
        all = all (all ? ", " : "") "\"" $i "\""
        if (!index(held[$1], " " $i " ")) lacks = 1
      }
      if (lacks) print "  path \"" $1 "\" { capabilities = [" all "] }" }')
  [ -z "$missing" ] || stop 'Nothing was changed, because your token lacks some of these rights:' "$missing" \
    'docs/how-to/setup-script.md has the smallest policy that suffices.'
}`;
}

/** Lists the mounts and policies, and stops if Terraform manages them. */
export function readMountsAndPolicies({ cluster }: SetupPlan, adviceForTerraform: string): string {
  const { accounts, pods, grantsPrefix } = namesInVault(cluster.name);
  return sh`mounts=$(vault read sys/auth)
policies=$(vault policy list)
grant_policies=$(lines "$policies" | awk 'index($0, "${grantsPrefix}") == 1')
auth_mount() { lines "$mounts" | awk -v path="$1/" '$1 == path'; }
description() { auth_mount "$1" | sed 's/.* description:\(.*\) external_entropy_access:.*/\1/'; }
accessor() { auth_mount "$1" | sed 's/^[^[]*\[accessor:\([^ ]*\) .*/\1/'; }
for mount in ${accounts} ${pods}; do
  if has "$(description $mount)" '${TERRAFORM_SUFFIX}$'; then
    stop "Terraform manages auth/$mount, so nothing was changed." ${quoted(adviceForTerraform)}
  fi
done`;
}
