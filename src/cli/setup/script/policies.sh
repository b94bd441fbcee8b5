# ---- The policies. The rules above a policy's marker are the script's, and those below it are yours.

read_policies() {
  mkdir "$WORK/stored"
  POLICY_NAMES=$(vault policy list)
  while read -r policy; do
    if has_line "$POLICY_NAMES" "$policy"; then read_policy "$policy"; fi
  done <"$WORK/policies"
  # These are the policies of the namespaces that no grant names any more.
  FORMER_GRANTS=$(for policy in $(grant_policies "$POLICY_NAMES"); do
    [ -e "$WORK/wanted/$policy" ] || lines "$policy"
  done)
  [ -n "$FORMER_GRANTS" ] || return 0
  require_rights "$(lines "$FORMER_GRANTS" | sed 's|.*|sys/policies/acl/& read update delete|')"
  for policy in $FORMER_GRANTS; do read_policy "$policy"; done
}

read_policy() {
  vault policy read "$1" >"$WORK/stored/$1"
  show_progress
  if grep -q "^$MARKER" "$WORK/stored/$1"; then return; fi
  has_mount "$ACCOUNTS" || has_mount "$PODS" || refuse_taken_name "The policy $1"
  stop "The policy $1 lacks the marker of setup, so nothing was changed. If it is someone else's, rename it." \
    'Otherwise, put this comment back on a line of its own, below the rules of setup and above yours:' "$MARKER"
}

stored_policy() { file_text "$WORK/stored/$1"; }
text_below_marker() { stored_policy "$1" | awk -v marker="$MARKER" 'below; index($0, marker) == 1 { below = 1 }'; }
rules_above_marker() { stored_policy "$1" | sed "/^$MARKER/,\$d" | one_rule_each; }

# Prints each rule on one line, without comments, however "vault policy fmt" or an editor has laid it out.
one_rule_each() {
  awk '
    function flush() { $0 = rule; $1 = $1; if (NF) print; rule = "" }
    {
      sub(/(^|[ \t])(#|\/\/).*/, "")
      rule = rule " " $0
      depth += gsub(/[{]/, "{") - gsub(/[}]/, "}")
    }
    depth == 0 && /[}][ \t]*$/ { flush() }
    END { flush() }' | sed 's/ *= */ = /g; s/\[ /[/g; s/,* *]/]/g'
}

has_former_grants() {
  for policy in $FORMER_GRANTS; do
    [ -z "$(rules_above_marker "$policy")" ] || return 0
  done
  return 1
}

plan_policies() {
  while read -r policy; do
    wanted=$(sed "s|<kv-data>|$KV_DATA|; s|<on-metadata>|$ON_METADATA|" "$WORK/wanted/$policy" | with_accessors)
    plan_policy "$policy" "$wanted"
    show_progress
  done <"$WORK/policies"
}

# A mount that doesn't exist yet has no accessor, so its placeholder stays until the policy is written.
with_accessors() {
  sed "s|<accounts-accessor>|${ACCOUNTS_ACCESSOR:-&}|g; s|<pods-accessor>|${PODS_ACCESSOR:-&}|g"
}

# plan_policy NAME TEXT_ABOVE_MARKER
plan_policy() {
  old=$(stored_policy "$1")
  new=$(lines "$2" "$MARKER"; text_below_marker "$1")
  [ "$new" != "$old" ] || return 0
  check_lost_rules "$1" "$new"
  if [ "$1" = "$OWN_FOLDER" ]; then new=$(lines "$new"; rules_of_earlier_folder "$new"); fi
  details=''
  if $DRY_RUN || [ -n "$old" ]; then details=$(difference "$old" "$new"); fi
  plan write-policy "$1" "$new" "write the policy $1" "$details"
}

# The only thing that this script deletes: the policy of a namespace that has lost its last grant, unless you have
# written something below its marker.
plan_former_grants() {
  for policy in $FORMER_GRANTS; do
    if matches "$(text_below_marker "$policy")" '[^[:space:]]'; then
      plan_policy "$policy" '# This namespace has no grant any more.'
    else
      check_lost_rules "$policy" ''
      plan delete-policy "$policy" '' "delete the policy $policy" "$(difference "$(stored_policy "$policy")" '')"
    fi
  done
}

# Stops if a policy would lose a rule that the script can't have written: check_lost_rules NAME NEW_TEXT
check_lost_rules() {
  [ -e "$WORK/stored/$1" ] || return 0
  kept=$(lines "$2" | one_rule_each)
  lost=$(rules_above_marker "$1" | while read -r rule; do has_line "$kept" "$rule" || lines "$rule"; done)
  yours=$(without "$lost" "$(patterns_of_own_rules "$1")")
  [ -z "$yours" ] || refuse "The script would remove these rules from the policy $1:" "$(indented "$yours")" \
    'Delete them, or move them to the end of the policy, below this line:' "$MARKER"
}

# Prints patterns for the rules that an earlier run may have written into a policy.
patterns_of_own_rules() {
  case $1 in
    "$OWN_ROLE_ID") plain_rule "auth/$PODS/role/[{]" ;;
    "$OWN_FOLDER") plain_rule '[^"]*metadata[.]role_name' ;;
    "$CONTROLLERS")
      plain_rule "auth/($ACCOUNTS|$PODS)/|auth/token/[a-z]+-accessor|sys/(mounts|policies/acl/$CLUSTER-)|[^\"]*/metadata/"
      lines "^path \"auth/$PODS/role/[+](/secret-id)?\" [{] capabilities = .\"(create|update)\""
      # For a KV engine of version 1, the script's own rules deny the metadata.
      matches "$(rules_above_marker "$1")" "^path \"$KV/metadata/.*\"read\"" || lines "^path \"$KV/metadata/"
      ;;
    *) plain_rule '[^"]' ;;
  esac
}

# Prints the pattern of a rule that only allows, at a path with this beginning. Removing such a rule lifts no "deny",
# and no limit on parameters.
plain_rule() {
  lines "^path \"($1)[^\"]*\" ?[{] ?capabilities = \[(\"(create|read|update|patch|delete|list)\",? ?)+] ?[}]\$"
}

# After a change of the folder, running pods still read the old one, so its rules move below the marker.
rules_of_earlier_folder() {
  [ -n "$PODS_ACCESSOR" ] || return 0
  folders=$(folders_in "$(lines "$1" | one_rule_each)")
  only "$(rules_above_marker "$OWN_FOLDER")" "$PODS_ACCESSOR" | while read -r rule; do
    has_line "$folders" "$(folders_in "$rule")" ||
      lines '# An earlier folder. Delete this rule when no pod reads it any more.' "$rule"
  done
}

# A path that differs only by the data/ of KV version 2 is the same folder.
folders_in() { lines "$1" | cut -d '"' -f 2 | sed "s|^$KV/data/|$KV/|"; }
