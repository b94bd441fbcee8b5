# ---- The steps. Those before run_changes only read, so whatever stops the script does so before its first change.

main() {
  read_arguments "$@"
  start "$@"
  store_wanted
  check_rights
  read_mounts 'Run kubernetes-vault setup with --output terraform, and apply that file.'
  check_mounts
  read_policies
  check_engines
  check_values
  check_omissions
  check_namespaces

  plan_mounts
  # The roles come before the policies, so that a shorter list of namespaces is in force before a new folder is.
  plan_roles
  plan_policies
  plan_former_grants
  plan_keys
  plan_values
  { folder_warnings; second_name_warning; } >"$WORK/warnings"

  run_changes
  $DRY_RUN || print_next_steps
  cat "$WORK/warnings" >&2
}

read_arguments() {
  export DRY_RUN=false AS_GIVEN=false RULES_CHECKED=false ADDED_POLICY=''
  while [ $# -gt 0 ]; do
    case $1 in
      --dry-run) DRY_RUN=true ;;
      --as-given) AS_GIVEN=true ;;
      --rules-checked) RULES_CHECKED=true ;;
      --add-policy) [ $# -gt 1 ] || usage; ADDED_POLICY=$2; shift ;;
      *) usage ;;
    esac
    shift
  done
}

usage() {
  lines "Usage: sh $0 [--dry-run] [--as-given] [--rules-checked] [--add-policy NAME]" >&2
  exit 2
}

# Each entry of the data becomes a file below $WORK/wanted, and a line in one of three lists.
store_wanted() {
  mkdir -p "$WORK/wanted/auth/$ACCOUNTS/role" "$WORK/wanted/auth/$PODS/role"
  wanted_in_vault
}
want_mount() { lines "$1 $2" >>"$WORK/mounts"; }
want_role() { lines "$1" >>"$WORK/roles"; cat >"$WORK/wanted/$1"; }
want_policy() { lines "$1" >>"$WORK/policies"; cat >"$WORK/wanted/$1"; }

check_rights() {
  require_rights "$(
    lines 'sys/auth read' 'sys/mounts read' 'sys/policies/acl/ list' "auth/$ACCOUNTS/config read update"
    printf 'sys/auth/%s update sudo\n' "$ACCOUNTS" "$PODS" "$PODS/tune"
    [ -z "$NAMESPACES" ] || lines "auth/$PODS/role/ list"
    sed 's|$| create read update|' "$WORK/roles"
    sed 's|.*|sys/policies/acl/& create read update|' "$WORK/policies"
  )"
}

# A flag or a variable that is left out must not take away what it has brought.
check_omissions() {
  if $AS_GIVEN; then return; fi
  last=$(last_command)
  given=" $last $(last_variables | tr '\n' ' ') "
  lacking=''
  names=$OMITTED
  # The mounts and the role role-id show whether any other flag is missing. If they are gone, every flag counts.
  login=''
  if has_mount "$ACCOUNTS"; then login=$(read_settings "auth/$ACCOUNTS/role/role-id"); fi
  [ -n "$login" ] || names="$names $(flags_not_repeated "$last")"
  for name in $names; do
    if contains "$given" " $name "; then lacking=${lacking:+$lacking and }$name; fi
  done
  [ -z "$lacking" ] ||
    refuse "The last setup had $lacking, unlike this one, which could take away grants or settings. Last time, it was:" \
      "  $last" \
      "Run setup again with $lacking. To go on without, run: $THIS_RUN --as-given"
}

# Prints the flags of a command that this one lacks, apart from those in $OMITTED.
flags_not_repeated() {
  for word in $1; do
    case $word in --*) contains " $COMMAND $OMITTED " " $word " || lines "$word" ;; esac
  done
}

# The controllers' policy records the command. For a policy that was stored without it, this prints what its traces show.
last_command() {
  stored_policy "$CONTROLLERS" | sed -n "s/^$COMMAND_MARK//p" | grep . && return
  printf 'kubernetes-vault setup'
  if has_former_grants; then printf ' -f YOUR_ACCESS_FILE'; fi
  if has_mount "$PODS"; then file_text values.yaml | sed -n 's/^  imageRegistry:/ --registry/p'; fi
}

last_variables() {
  # Without its namespace, the script reads another part of Vault, so only the values can tell.
  if had_value config.vault.namespace; then lines VAULT_NAMESPACE; fi
  stored_policy "$CONTROLLERS" | sed -n "s/^$VARIABLES_MARK//p" | grep . && return
  if had_value vault.ca.pem; then lines VAULT_CACERT; fi
  if had_value vault.tlsServerName; then lines VAULT_TLS_SERVER_NAME; fi
}

print_next_steps() {
  file_text "$WORK/notes"
  lines 'Vault is ready. Install or upgrade the chart with:' "  $HELM $(values_flags)$HELM_CONTEXT"
  [ -z "$DEPLOY_ADVICE" ] || lines "$DEPLOY_ADVICE"
}
