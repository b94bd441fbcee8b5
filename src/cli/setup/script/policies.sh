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
  stop "The policy $1 doesn't have the comment that marks the policies of setup, so nothing was changed. If it is someone else's, rename it." \
    'Otherwise, put this comment back on a line of its own, below the rules of setup and above yours:' "$MARKER"
}

stored_policy() { file_text "$WORK/stored/$1"; }
text_below_marker() { stored_policy "$1" | awk -v marker="$MARKER" 'below; index($0, marker) == 1 { below = 1 }'; }
rules_above_marker() { stored_policy "$1" | sed "/^$MARKER/,\$d" | one_rule_each; }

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
    if [ "$policy" = "$OWN_FOLDER" ]; then export FOLDER_POLICY="$new"; fi
    show_progress
  done <"$WORK/policies"
  stop_for_moved_paths
}

# A mount that doesn't exist yet has no accessor, so its placeholder stays until the policy is written.
with_accessors() {
  sed "s|<accounts-accessor>|${ACCOUNTS_ACCESSOR:-&}|g; s|<pods-accessor>|${PODS_ACCESSOR:-&}|g"
}

# Sets $new to the whole text: plan_policy NAME TEXT_ABOVE_MARKER
plan_policy() {
  old=$(stored_policy "$1")
  new=$(lines "$2" "$MARKER"; text_below_marker "$1")
  [ "$new" != "$old" ] || return 0
  check_lost_rules "$1" "$new"
  check_moved_paths "$1" "$2"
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

# After a change of the folder, running pods still read the old one, so its rules move below the marker.
rules_of_earlier_folder() {
  [ -n "$PODS_ACCESSOR" ] || return 0
  folders=$(folders_in "$(lines "$1" | one_rule_each)")
  only "$(rules_above_marker "$OWN_FOLDER")" "$PODS_ACCESSOR" | while read -r rule; do
    has_line "$folders" "$(folders_in "$rule")" ||
      lines "$EARLIER_MARK. Delete this rule when no pod reads it any more." "$rule"
  done
}

# A path that differs only by the data/ of KV version 2 is the same folder.
folders_in() { lines "$1" | cut -d '"' -f 2 | sed "s|^$KV/data/|$KV/|"; }
