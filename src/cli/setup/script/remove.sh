# ---- The steps. Those before run_changes only read, so whatever stops the script does so before its first change.

main() {
  read_arguments "$@"
  start "$@"
  check_rights
  read_mounts 'Remove the resources there. See docs/reference/terraform.md for what to check first.'
  check_mounts
  # A dry run shows its list first.
  $DRY_RUN || check_tokens

  # The logins go first, or a new login would create an entity again.
  plan_logins
  plan_entities
  plan_policies
  plan_mounts

  run_changes
  print_leftovers
  if $DRY_RUN; then check_tokens; fi
}

# Every change to Vault is made here: apply ACTION TARGET, with the change's body as its input
apply() {
  case $1 in
    delete) vault delete "$2" ;;
    delete-entities) vault write "$2" - ;;
    delete-policy) vault policy delete "$2" ;;
    disable) disable_mount "$2" ;;
  esac
}

# Vault deletes the roles one by one, and thousands can take minutes. If the server's own time limit ends the request,
# the next attempt continues with the rest.
disable_mount() (
  export VAULT_CLIENT_TIMEOUT=3600 BAO_CLIENT_TIMEOUT=3600
  for _ in 1 2 3 4 5 6 7 8 9 10; do
    vault auth disable "$1" 2>"$WORK/error" && return
    grep -Eq 'context (deadline exceeded|canceled)' "$WORK/error" || break
    lines "Vault has not finished deleting auth/$1 yet." >&2
  done
  cat "$WORK/error" >&2
  return 1
)

read_arguments() {
  DRY_RUN=false
  for argument; do
    case $argument in
      --dry-run) DRY_RUN=true ;;
      --cluster-is-gone) MARK_PREFIX='kubernetes-vault setup: ' ;;
      *) lines "Usage: sh $0 [--dry-run] [--cluster-is-gone]" >&2; exit 2 ;;
    esac
  done
}

check_rights() {
  require_rights "$(
    lines 'sys/auth read' 'sys/policies/acl/ list' "sys/leases/lookup/auth/$PODS/login/ list sudo"
    printf 'sys/auth/%s delete sudo\n' "$ACCOUNTS" "$PODS"
    for role in $LOGIN_ROLES; do lines "$role delete"; done
    lines 'identity/entity/id/ list' 'identity/entity/batch-delete update' 'identity/entity-alias/id/* delete'
  )"
}

check_mounts() {
  for mount in "$ACCOUNTS" "$PODS"; do
    has_mount "$mount" || continue
    case $(description "$mount") in "$MARK_PREFIX"*) continue ;; esac
    refuse "setup has not created auth/$mount for this cluster. Its description is:" "  $(description "$mount")" \
      "Check --cluster and your kubeconfig. If that cluster no longer exists, run: $THIS_RUN --cluster-is-gone"
  done
}

check_tokens() {
  tokens=$(list_names "sys/leases/lookup/auth/$PODS/login")
  [ -z "$tokens" ] || refuse "Some pods still have tokens of auth/$PODS: $(lines "$tokens" | grep -c .)." \
    'Removing the mount would end them, together with their database users and other leases. Stop those pods first.' \
    'Vault revokes a token even if it fails to drop its users (docs/reference/revocation.md#if-a-revocation-fails).' \
    'The token of a pod that is gone expires within a day. To end all of them now:' \
    "  $YOUR_VAULT lease revoke -prefix -sync auth/$PODS/login"
}

plan_logins() {
  has_mount "$ACCOUNTS" || return 0
  for role in $LOGIN_ROLES; do plan delete "$role" '' "delete $role"; done
}

# The entities would outlive the mounts. One that also has a login of another mount only loses its alias.
plan_entities() {
  all=$(read_if_present -format=json -field=key_info identity/entity/id list=true)
  found=$(one_line_each "$all" | own_entities_and_aliases)
  for batch in $(lines "$found" | sed -n 's/^entity //p' | in_batches); do
    plan delete-entities identity/entity/batch-delete "{\"entity_ids\": [$batch]}" \
      "delete the entities of these logins: $(lines "$batch" | tr , '\n' | grep -c .)"
  done
  for alias in $(lines "$found" | sed -n 's/^alias //p'); do
    plan delete "identity/entity-alias/id/$alias" '' "delete the alias $alias, and keep its entity"
  done
}

# Joins lines with commas, and starts a new line for each request.
in_batches() { awk -v size="$ENTITIES_PER_REQUEST" '{ printf "%s%s", ((NR - 1) % size ? "," : "\n"), $0 }'; }

# Reads one entity on each line, in which each alias has an "id" and then a "mount_accessor".
own_entities_and_aliases() {
  awk -F '"' -v ours=" $ACCOUNTS_ACCESSOR $PODS_ACCESSOR " '{
    aliases = ""; others = 0
    for (i = 3; i < NF; i++) {
      if ($i == "id") alias = $(i + 2)
      if ($i != "mount_accessor") continue
      if ($(i + 2) != "" && index(ours, " " $(i + 2) " ")) aliases = aliases "alias " alias "\n"
      else others++
    }
    if (aliases) printf "%s", (others ? aliases : "entity \"" $2 "\"\n")
  }'
}

# A policy goes with all the rules that you have added to it. One without the marker may be someone else's.
plan_policies() {
  UNMARKED=''
  names=$(vault policy list)
  policies=$(only "$names" "^($OWN_ROLE_ID|$OWN_FOLDER|$CONTROLLERS)\$"; grant_policies "$names")
  [ -n "$policies" ] || return 0
  require_rights "$(lines "$policies" | sed 's|.*|sys/policies/acl/& read delete|')"
  for policy in $policies; do
    text=$(vault policy read "$policy")
    show_progress
    if matches "$text" "^$MARKER"; then
      plan delete-policy "$policy" '' "delete the policy $policy"
    else
      UNMARKED="$UNMARKED$NEWLINE  $YOUR_VAULT policy delete $policy"
    fi
  done
}

# A mount goes with all its roles.
plan_mounts() {
  for mount in "$PODS" "$ACCOUNTS"; do
    if has_mount "$mount"; then plan disable "$mount" '' "disable auth/$mount"; fi
  done
}

print_leftovers() {
  if [ -n "$UNMARKED" ]; then
    lines "These policies are kept, because they don't have the comment that marks the policies of setup. Unless they are someone else's, run:$UNMARKED"
  elif ! $DRY_RUN; then
    lines "Vault has nothing left of kubernetes-vault for the cluster $CLUSTER."
  fi
}
