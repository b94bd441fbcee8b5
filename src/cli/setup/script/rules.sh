# ---- Your rules in the policies. Of all rules that match a path, Vault applies only the most specific one. So even a rule
# that only allows can be a limit, and removing it, or moving the paths away from under it, would open something.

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

# Stops if a policy would lose a rule that may be yours: check_lost_rules NAME NEW_TEXT
check_lost_rules() {
  [ -e "$WORK/stored/$1" ] || return 0
  lost=$(rules_not_in "$(lines "$2" | one_rule_each)" "$(rules_above_marker "$1")")
  [ -n "$lost" ] || return 0
  yours=$(without "$lost" "$(patterns_of_own_rules "$1")")
  [ -n "$yours" ] || yours=$(overriding "$lost" "$(rules_in_force "$1")" only-narrower)
  [ -z "$yours" ] || refuse "The script would remove these rules from the policy $1:" "$(indented "$yours")" \
    'Delete them, or move them to the end of the policy, below this line:' "$MARKER"
}

# rules_not_in NEW_RULES OLD_RULES. A rule still counts as there if it has only gained limits at its end.
rules_not_in() {
  tagged "$1" "$2" | awk '
    { rule = substr($0, 2); bare = rule; gsub(/[ ,]|[}]$/, "", bare) }
    /^</ { new = new "\n" bare }
    /^>/ && !index(new, "\n" bare) { print rule }'
}

# Prints patterns for the rules that an earlier run may have written into a policy.
patterns_of_own_rules() {
  case $1 in
    "$OWN_ROLE_ID") reading_rule "auth/$PODS/role/[{]" ;;
    "$OWN_FOLDER") reading_rule '[^"]*metadata[.]role_name' ;;
    "$CONTROLLERS")
      reading_rule "auth/($ACCOUNTS|$PODS)/|sys/(mounts|policies/acl/$CLUSTER-)|[^\"]*/metadata/"
      lines '^path "sys/leases/lookup/[^"]*" ?[{] ?capabilities = \["list", ?"sudo"] ?[}]$'
      # For a KV engine of version 1, the script's own rules deny the metadata.
      matches "$(rules_above_marker "$1")" "^path \"$KV/metadata/.*\"read\"" || lines "^path \"$KV/metadata/"
      ;;
    *) reading_rule '[^"]' ;;
  esac
}

# Prints the pattern of a rule at a path with this beginning that allows reading, and has no limit on parameters.
reading_rule() {
  lines "^path \"($1)[^\"]*\" ?[{] ?capabilities = \[\"read\"(, ?\"(create|update|patch|delete|list)\")*] ?[}]\$"
}

# Prints a policy's stored rules. A namespace's grants apply together with the rules for its own folder.
rules_in_force() {
  stored_policy "$1" | one_rule_each
  contains "$1" "$GRANTS_PREFIX" || return 0
  stored_policy "$OWN_FOLDER" | one_rule_each | sed "s/{{[^}]*role_name}}/${1#"$GRANTS_PREFIX"}/g"
}

# A new folder, grant, accessor or version of KV replaces the paths above a marker. The script can't tell what your rules
# for the old paths should become, so it stops: check_moved_paths NAME NEW_TEXT_ABOVE_MARKER
check_moved_paths() {
  if $RULES_CHECKED || [ ! -e "$WORK/stored/$1" ]; then return; fi
  before=$(rules_above_marker "$1" | cut -d '"' -f 1-2 | sed 's/$/"/')
  after=$(lines "$2" | one_rule_each | cut -d '"' -f 1-2 | sed 's/$/"/')
  gone=$(rules_not_in "$after" "$before")
  come=$(rules_not_in "$before" "$after")
  if [ -z "$gone" ] || [ -z "$come" ]; then return; fi
  for other in $(policies_used_with "$1"); do
    overriding "$(text_below_marker "$other" | one_rule_each)" "$gone" | sed "s/^/  $other: /"
  done >"$WORK/left-behind"
  [ -s "$WORK/left-behind" ] || return 0
  lines "In the policy $1, the script would replace these paths:" "$(difference "$gone" "$come")" \
    'These rules of yours are for the old paths, and may not apply to the new ones:' "$(cat "$WORK/left-behind")" \
    >>"$WORK/moved-paths"
}

# The stop comes after all policies are planned, because one flag confirms them all.
stop_for_moved_paths() {
  [ -e "$WORK/moved-paths" ] || return 0
  moved=$(cat "$WORK/moved-paths")
  if contains "$moved" '-accessor>'; then
    moved=$(lines "$moved" 'Your rules can have the same placeholder for the new accessor. The script fills it in.')
  fi
  refuse "$moved" "Below the marker, add the rules that the new paths need. Then run: $THIS_RUN --rules-checked"
}

policies_used_with() {
  lines "$1"
  case $1 in
    "$OWN_FOLDER") grant_policies "$POLICY_NAMES" ;;
    "$GRANTS_PREFIX"*) lines "$OWN_FOLDER" ;;
  esac
}

# Prints those RULES that may take precedence over one of the OTHERS: overriding RULES OTHERS [only-narrower]
overriding() {
  tagged "$2" "$1" | awk -F '"' -v only_narrower="${3:-}" '
    # A template can be any name, like a +. But Vault fills it in first, so it is not a wildcard for the precedence.
    { path = $2; sub(/^\//, "", path); gsub(/[{][{][^}]*[}][}]/, "?", path) }
    /^</ { paths[++others] = path; rules[others] = $0; next }
    {
      for (n = 1; n <= others; n++) {
        if (!overlap(path, paths[n]) || fixed_parts(path) < fixed_parts(paths[n])) continue
        # Vault adds up the capabilities of rules with the same path.
        if (only_narrower && (path == paths[n] || !allows_more(rules[n], $0))) continue
        print substr($0, 2)
        next
      }
    }
    function overlap(one, other,   a, b, in_a, in_b, i) {
      in_a = split(one, a, "/"); in_b = split(other, b, "/")
      for (i = 1; i <= in_a && i <= in_b; i++) {
        if (a[i] != b[i] && !covers(a[i], b[i]) && !covers(b[i], a[i])) return 0
        if (a[i] ~ /[*]$/ || b[i] ~ /[*]$/) return 1
      }
      return in_a == in_b
    }
    function covers(part, name) { return match(part, /[?+*]/) && substr(name, 1, RSTART - 1) == substr(part, 1, RSTART - 1) }
    function fixed_parts(text) { return sub(/[+*].*/, "", text) ? gsub(/\//, "/", text) : 1000 }
    function allows_more(wide, narrow,   word, i) {
      sub(/.*capabilities/, "", wide); sub(/].*/, "", wide)
      for (i = split(wide, word, "\"") - 1; i > 0; i -= 2)
        if (word[i] != "deny" && !index(narrow, "\"" word[i] "\"")) return 1
      return 0
    }'
}
