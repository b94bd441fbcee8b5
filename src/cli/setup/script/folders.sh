# ---- The warnings of folders that another cluster can read, or that are still open after a change of the layout.
# They go by the policies, because a mount's description names only the newest folder.

# $FOLDER_POLICY is the text that this cluster's policy has after the run.
folder_warnings() {
  our_folders=$(open_folders "$CLUSTER" "$FOLDER_POLICY")
  our_earlier=$(earlier_folders "$CLUSTER" "$FOLDER_POLICY")
  for other in $(cluster_names); do
    contains " $CLUSTER $SHARE_FOLDERS_WITH " " $other " || compare_folders "$other"
  done
  [ -n "$our_earlier" ] || return 0
  lines '' "Warning: this cluster can still read an earlier folder: $(with_commas "$our_earlier")"
  advise_closing "$CLUSTER"
}

compare_folders() {
  has_line "$POLICY_NAMES" "$1-own-folder" || return 0
  if their_policy=$(vault policy read "$1-own-folder" 2>/dev/null); then
    their_folders=$(open_folders "$1" "$their_policy")
  else
    their_folders=$(described_folder "$1")
    lines '' "Warning: your token cannot read the policy $1-own-folder, so a shared folder may go unnoticed. It needs:" \
      "  path \"sys/policies/acl/$1-own-folder\" { capabilities = [\"read\"] }"
  fi
  for ours in $our_folders; do
    for theirs in $their_folders; do
      if layouts_overlap "$ours" "$theirs"; then describe_overlap "$1"; fi
    done
  done
}

describe_overlap() {
  lines '' "Warning: this cluster's folders, $ours, overlap those of the cluster $1, $theirs." \
    "A namespace with a matching name can read the other cluster's secrets." \
    "If you want that, add $1 to the list share-folders-with in the access file."
  if has_line "$our_earlier" "$ours"; then
    lines 'Otherwise, close the earlier folder, as the last warning says.'
  elif has_line "$(earlier_folders "$1" "$their_policy")" "$theirs"; then
    lines "Otherwise, the cluster $1 must give up that earlier folder."
    advise_closing "$1"
  elif [ "$ours" = "$(layout_of "$KV/$FOLDER")" ]; then
    lines "Otherwise, give this cluster its own folder there, such as folder: '$CLUSTER/$FOLDER', and run setup again."
  else
    lines "Otherwise, remove your rule for that folder from the policy $OWN_FOLDER."
  fi
}

advise_closing() {
  lines "When no pod of $1 needs it any more, close it:" \
    "  $YOUR_VAULT policy read $1-own-folder | sed -E '${EARLIER_RULES}d' | $YOUR_VAULT policy write $1-own-folder -"
}

# Prints the layouts that a cluster's roles can read, such as secret/apps/{namespace}/: open_folders CLUSTER POLICY_TEXT
open_folders() (
  accessor=$(member "$(auth_mount "$1-pods")" accessor)
  template="{{ *identity.entity.aliases.${accessor:-<pods-accessor>}.metadata.role_name *}}"
  paths=$(lines "$2" | one_rule_each | sed -n "s/$template/{namespace}/gp" |
    awk -F '"' '/"read"/ && !/"deny"/ && sub(/\/[*]$/, "/", $2) && !seen[$2]++ { print $2 }')
  for path in $paths; do kv_path "$path"; done
)

# Prints those of them that the script has kept open, unless the cluster has returned to them.
earlier_folders() {
  contains "$2" "$EARLIER_MARK" || return 0
  in_use=$(open_folders "$1" "$(lines "$2" | sed -E "${EARLIER_RULES}d")")
  for layout in $(open_folders "$1" "$2"); do has_line "$in_use" "$layout" || lines "$layout"; done
}

described_folder() {
  place=$(description "$1-pods" | sed -n 's/^kubernetes-vault setup: .*, folder \([^,]*\),.*/\1/p')
  [ -z "$place" ] || layout_of "$place"
}

layout_of() { if contains "$1" '{namespace}'; then lines "$1/"; else lines "$1/{namespace}/"; fi; }

# Two layouts overlap if their parts can be equal, one by one, until the shorter layout ends.
layouts_overlap() {
  if [ -z "$1" ] || [ -z "$2" ]; then return; fi
  part_covers "${1%%/*}" "${2%%/*}" || part_covers "${2%%/*}" "${1%%/*}" || return
  layouts_overlap "${1#*/}" "${2#*/}"
}
part_covers() { matches "$2" "^$(lines "$1" | sed 's/{namespace}/.+/')\$"; }
