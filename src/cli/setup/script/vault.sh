# ---- Asking Vault.

start() {
  set -euf
  export LC_ALL=C
  unset CHANGES STEPS
  for tool in awk cat cut grep mkdir mktemp paste rm sed tr; do
    command -v "$tool" >/dev/null || refuse "Found no $tool on the PATH."
  done
  PROGRAM=$(unset -f vault; command -v vault || command -v bao) || refuse 'Found neither vault nor bao on the PATH.'
  THIS_RUN=$(this_run "$@")
  export THIS_RUN
  set_vault_variables
  WORK=$(mktemp -d)
  trap 'rm -rf "$WORK"' EXIT
  : >"$WORK/changes"
}

set_vault_variables() {
  # Each of these would override the address or the namespace in the data, or change the form of Vault's answers.
  set -- VAULT_AGENT_ADDR BAO_AGENT_ADDR BAO_ADDR BAO_NAMESPACE VAULT_FORMAT BAO_FORMAT VAULT_WRAP_TTL BAO_WRAP_TTL
  if names_two_servers; then
    other_prefix=BAO
    if [ "${BAO_ADDR%/}" = "$ADDRESS" ]; then
      other_prefix=VAULT
      # Only OpenBao's CLI reads the variables that remain.
      PROGRAM=$(command -v bao || lines "$PROGRAM")
    fi
    lines "Warning: VAULT_ADDR and BAO_ADDR differ. This script uses $ADDRESS, and ignores ${other_prefix}_TOKEN and the ${other_prefix}_ variables for TLS." >&2
    for name in $CLIENT_SETTINGS; do set -- "$@" "${other_prefix}_$name"; done
  fi
  YOUR_VAULT=$(vault_in_your_shell "$@")
  unset "$@"
  export YOUR_VAULT VAULT_ADDR="$ADDRESS" VAULT_NAMESPACE="$NAMESPACE_IN_VAULT"
}

names_two_servers() { [ -n "${VAULT_ADDR:-}" ] && [ -n "${BAO_ADDR:-}" ] && [ "${VAULT_ADDR%/}" != "${BAO_ADDR%/}" ]; }

# Vault's address may lead to a sealed node among others. Only a new process opens a new connection.
vault() (
  case " $*" in *' -') input=$(cat) ;; *) input='' ;; esac
  for _ in 1 2 3 4 5 6; do
    { said=$(lines "$input" | "$PROGRAM" "$@" 2>&1 >&3) && code=0 || code=$?; } 3>&1
    case $said in *'Code: 50'[23]*) ;; *) break ;; esac
  done
  [ -z "$said" ] || lines "$said" >&2
  exit "$code"
)

# Like "vault read", but it prints nothing for a path that doesn't exist.
read_if_present() {
  vault read "$@" 2>"$WORK/error" || grep -q '^No value found at ' "$WORK/error" || stop "$(cat "$WORK/error")"
}

# Prints the names below a path, one on each line.
list_names() (
  names=$(read_if_present -field=keys "$1" list=true) || exit
  lines "$names" | tr -d '[]' | tr ' ' '\n'
)

# Prints the settings at a path, with one line of JSON for each, such as: "token_ttl": 30
read_settings() (
  json=$(read_if_present -format=json -field=data "$1") || exit
  one_line_each "$json"
)

# Vault indents the members of a JSON object by two spaces, and whatever they contain by more.
one_line_each() {
  lines "$1" | awk '/^  "/ { print "" } sub(/^ +/, "") { printf "%s", $0 } END { print "" }' | sed '/^$/d; s/,$//'
}

# Prints the JSON value of one of those lines: setting LINES NAME
setting() { lines "$1" | awk -v key="\"$2\": " 'index($0, key) == 1 { print substr($0, length(key) + 1) }'; }
# Prints a string from inside such a value: member VALUE NAME
member() { lines "$1" | sed -n "s/.*\"$2\": \"\([^\"]*\)\".*/\1/p"; }
json_object() { lines "{$(with_commas "$@")}"; }

# Stops unless the token has some rights. Each line of the argument is a path and its capabilities.
require_rights() {
  request="{\"paths\": \"$(lines "$1" | cut -d ' ' -f 1 | paste -s -d , -)\"}"
  held=$(lines "$request" | vault write -format=json -field=data sys/capabilities-self - 2>"$WORK/error") ||
    refuse "$(cat "$WORK/error")" "$(explain_first_failure "$(cat "$WORK/error")")"
  needed=$1
  if $DRY_RUN; then needed=$(only "$1" ' (read|list)' | sed -E 's/ (create|update|delete)//g'); fi
  missing=$({ one_line_each "$held"; lines "$needed"; } | missing_rights)
  [ -z "$missing" ] || refuse 'Your token is missing some of these permissions:' "$missing" \
    'docs/reference/setup.md has a policy with the minimum permissions.'
}

# That lookup is the script's first request, so it meets every problem with Vault, the connection or the token.
explain_first_failure() {
  again='and generate the script again'
  case $1 in
    *'Vault is sealed'*) lines 'Vault is sealed. Unseal it, and run the script again.' ;;
    *x509:*) lines "The CLI can't verify Vault's certificate. Correct VAULT_CACERT or VAULT_ADDR, $again." ;;
    *'namespace not found'*) lines "Vault has no namespace $NAMESPACE_IN_VAULT. Correct VAULT_NAMESPACE, $again." ;;
    *'Code: 403'* | *'missing client token'*)
      lines 'Vault rejects your token. It may have expired, or belong to another Vault namespace.' \
        'Log in again, with a token that has permission to update sys/capabilities-self, as the policy "default" allows.' \
        "If you use a Vault namespace, export VAULT_NAMESPACE, $again."
      ;;
    *) lines "Cannot use Vault at $ADDRESS. Check that Vault is running. If the address is wrong, correct VAULT_ADDR, $again." ;;
  esac
}

# Reads the rights that the token has, and then those that it needs. Prints a rule for each path that lacks one.
missing_rights() {
  awk '
    /^"/ { split($0, part, "\""); held[part[2]] = $2; next }
    index(held[$1], "\"root\"") { next }
    {
      all = ""; lacks = 0
      for (i = 2; i <= NF; i++) {
        all = all (i > 2 ? ", " : "") "\"" $i "\""
        if (!index(held[$1], "\"" $i "\"")) lacks = 1
      }
      if (lacks) print "  path \"" $1 "\" { capabilities = [" all "] }"
    }'
}

# The usual policy for administrators can read the list of auth mounts, but not a single one.
# The accessor of a mount that doesn't exist is empty.
read_accessors() {
  AUTH_MOUNTS=$(read_settings sys/auth) || return
  ACCOUNTS_ACCESSOR=$(member "$(auth_mount "$ACCOUNTS")" accessor)
  PODS_ACCESSOR=$(member "$(auth_mount "$PODS")" accessor)
  export ACCOUNTS_ACCESSOR PODS_ACCESSOR
}
auth_mount() { setting "$AUTH_MOUNTS" "$1/"; }
has_mount() { contains "$NEWLINE$AUTH_MOUNTS" "$NEWLINE\"$1/\": "; }
description() { member "$(auth_mount "$1")" description; }

# read_mounts ADVICE_FOR_TERRAFORM
read_mounts() {
  read_accessors
  for mount in "$ACCOUNTS" "$PODS"; do
    case $(description "$mount") in *"$TERRAFORM_SUFFIX") refuse "Terraform manages auth/$mount." "$1" ;; esac
  done
}

# Prints the names of this cluster's policies of grants, out of a list of names.
grant_policies() { lines "$1" | awk -v prefix="$GRANTS_PREFIX" 'index($0, prefix) == 1'; }
