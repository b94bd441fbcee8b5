# ---- The roles. None is ever deleted. One that exists keeps its role_id, its limits, and whatever else you have added.

# The list of namespaces guards only the fetching of a role_id, so it doesn't stop a namespace that already has tokens.
check_namespaces() {
  if [ -z "$NAMESPACES" ] || ! has_mount "$PODS"; then return; fi
  roles=$(list_names "auth/$PODS/role")
  unlisted=''
  for role in $roles; do is_listed "${role%%.*}" || unlisted="$unlisted $role"; done
  [ -z "$unlisted" ] || refuse "$(advice_on_unlisted_roles "$unlisted")"
}

is_listed() {
  for pattern in $NAMESPACES; do
    # shellcheck disable=SC2254 # It is a pattern, such as team-*.
    case $1 in $pattern) return 0 ;; esac
  done
  return 1
}

advice_on_unlisted_roles() {
  cat <<ADVICE
These roles belong to namespaces that are not listed:$1
Add those namespaces to "namespaces". Or stop their pods, and then delete the roles and end their tokens:
  for role in$1; do
    $YOUR_VAULT delete auth/$PODS/role/\$role
    $YOUR_VAULT list auth/token/accessors | tail -n +3 | while read -r accessor; do
      $YOUR_VAULT token lookup -accessor "\$accessor" | tr '\n' ' ' |
        grep -q "role_name:\${role}[] ].* path  *auth/$PODS/login " || continue
      $YOUR_VAULT token revoke -accessor "\$accessor"
    done
  done
ADVICE
}

plan_roles() {
  while read -r role; do
    wanted=$(cat "$WORK/wanted/$role")
    current=''
    mount=${role#auth/}
    if has_mount "${mount%%/*}"; then current=$(read_settings "$role"); fi
    if [ "$role" = "auth/$ACCOUNTS/role/controllers" ]; then keep_named_approles; fi
    if [ -n "$current" ]; then plan_role_update; else plan_role create "$(json_object "$wanted")"; fi
    show_progress
  done <"$WORK/roles"
}

# The functions below work on the role at the path $role, with its $wanted and its $current settings.

plan_role() { plan write "$role" "$2" "$1 $role: $2"; }

# The new values give the controllers a new login, which needs their rights on the named AppRoles too.
keep_named_approles() {
  if [ -n "$ADDED_POLICY" ]; then
    has_line "$POLICY_NAMES" "$ADDED_POLICY" || refuse "Vault has no policy $ADDED_POLICY."
    wanted=$(without "$wanted" '^"token_policies"'; lines "\"token_policies\": [\"$CONTROLLERS\",\"$ADDED_POLICY\"]")
  elif uses_named_approles; then
    contains "$(setting "$current" token_policies)" , || contains "$(text_below_marker "$CONTROLLERS")" /secret-id ||
      refuse 'With the new values, the controllers could no longer serve the named AppRoles in your own values.' \
        'Give their new login the policy that they have now, here kubernetes-vault:' \
        "  $THIS_RUN --add-policy kubernetes-vault"
  fi
}

plan_role_update() {
  updates=''
  for name in $(lines "$wanted" | cut -d '"' -f 2); do
    compare_setting "$name" "$(setting "$current" "$name")" "$(setting "$wanted" "$name")"
  done
  if [ "$role" = "auth/$ACCOUNTS/role/role-id" ]; then compare_namespaces; fi
  [ -z "$updates" ] || plan_role update "$(role_update "$updates")"
}

# compare_setting NAME CURRENT WANTED
compare_setting() {
  [ "$2" != "$3" ] || return 0
  case $1:$2 in
    token_policies:* | bound_audiences:*) add_to_list "$@" ;;
    bound_claims:*) ;; # See compare_namespaces.
    bound_claims_type:* | bound_subject:\"system:serviceaccount:*:kubernetes-vault\") update_setting "$1" "$3" ;;
    token_period:* | *_ttl:[1-9]* | *_uses:[1-9]*) ;; # Your own limit stays.
    secret_id_*)
      refuse "$role has no limit in $1, and a grant would reach all its secret_ids." \
        'Remove the role as docs/how-to/remove-role.md says. The script then creates it again.' ;;
    *) refuse_to_undo "$role" "$(role_update "\"$1\": $3")" "$role has $1 $2, and kubernetes-vault needs $3." ;;
  esac
}

add_to_list() {
  lacking=''
  for item in $(items_of "$3" | tr , ' '); do
    # A namespace's role may lack its folder on purpose.
    contains "$2" "$item" || [ "$item" = "\"$OWN_FOLDER\"" ] || lacking=$lacking$NEWLINE$item
  done
  [ -n "$lacking" ] || return 0
  update_setting "$1" "[$(with_commas "$(items_of "$2")" "$lacking")]"
  [ "$1" != token_policies ] ||
    note "Only new tokens of $role get the added policy: replace running pods that need it (kubectl rollout restart)."
}

# The list of namespaces is one of the role's bound claims. The others are yours.
compare_namespaces() {
  claim='"/kubernetes.io/namespace": (\[[^]]*\]|"[^"]*")'
  claims=$(items_of "$(setting "$current" bound_claims)")
  old_list=$(lines "$claims" | sed -En "s#.*($claim).*#\1#p")
  new_list=$(items_of "$(setting "$wanted" bound_claims)")
  [ "$old_list" != "$new_list" ] || return 0
  others=$(lines "$claims" | sed -E "s#$claim,?##; s/,\$//")
  [ -n "$new_list" ] || refuse_to_undo "$role" "$(role_update "\"bound_claims\": {$others}")" \
    "Vault gives roles only to these namespaces, and setup was given no list: $old_list" \
    "Keep the list under \"namespaces\". Without it, every namespace gets all that the policy $OWN_FOLDER grants."
  update_setting bound_claims "$(json_object "$new_list" "$others")"
}

update_setting() { updates="$updates$NEWLINE\"$1\": $2"; }
# Prints a JSON list or object without its brackets.
items_of() { lines "$1" | sed 's/^null$//; s/^.//; s/.$//'; }

# An update of a JWT role resets two settings, unless it repeats them.
role_update() {
  json_object "$1" "$(for name in role_type bound_claims_type; do
    contains "$1" "\"$name\": " || only "$current" "^\"$name\""
  done)"
}

# refuse_to_undo PATH JSON MESSAGE...
refuse_to_undo() {
  command="  printf %s $(as_word "$2") | $YOUR_VAULT write $1 -"
  shift 2
  refuse "$@" 'To give up that setting, run this, and then the script again:' "$command"
}
