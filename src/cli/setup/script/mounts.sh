# ---- The auth mounts. Their description says which cluster and folder they serve.

check_mounts() {
  for mount in "$ACCOUNTS" "$PODS"; do
    has_mount "$mount" || continue
    found=$(description "$mount")
    matches "$found" '^kubernetes-vault setup: ' || refuse_taken_name "auth/$mount"
    take_over="for m in $ACCOUNTS $PODS; do $YOUR_VAULT write sys/auth/\$m/tune description='$MARK'; done"
    [ "$found" = "$MARK" ] || refuse "auth/$mount was set up for something else." "  then: $found" "  now:  $MARK" \
      'Repeat the flags of the first setup, or give another cluster its own name with --cluster.' \
      'If you change the folder, the old one stays readable until you take its rule out of the policy.' \
      "To take the mounts over, as for a new folder or a rebuilt cluster: $take_over"
  done
}

refuse_taken_name() { refuse "$1 exists, and setup has not created it. Choose another name with --cluster."; }

plan_mounts() {
  while read -r mount type; do
    has_mount "$mount" || plan enable "$mount" "$type" "enable auth/$mount, of the type $type"
  done <"$WORK/mounts"
  # With lockout, five failed logins of one pod would lock its whole namespace.
  contains "$(auth_mount "$PODS")" '"user_lockout_disable": true' ||
    plan write "sys/auth/$PODS/tune" '{"user_lockout_config": {"lockout_disable": true}}' \
      "turn off the lockout of auth/$PODS"
}

warn_of_shared_folders() {
  ours=$(layout_of "$KV/$FOLDER")
  for other in $(lines "$AUTH_MOUNTS" | sed -n 's|^"\([^"]*\)-pods/".*|\1|p'); do
    place=$(description "$other-pods" | sed -n 's/^kubernetes-vault setup: .*, folder \([^,]*\),.*/\1/p')
    if [ "$other" = "$CLUSTER" ] || [ -z "$place" ]; then continue; fi
    theirs=$(layout_of "$place")
    layouts_overlap "$ours" "$theirs" || continue
    lines "Warning: this cluster's folders, $ours, overlap those of the cluster $other, $theirs." \
      "A namespace with a matching name can read the other cluster's secrets. Unless you want that, change --folder." >&2
  done
}

layout_of() { if contains "$1" '{namespace}'; then lines "$1/"; else lines "$1/{namespace}/"; fi; }

# Two layouts overlap if their parts can be equal, one by one, until the shorter layout ends.
layouts_overlap() {
  if [ -z "$1" ] || [ -z "$2" ]; then return; fi
  part_covers "${1%%/*}" "${2%%/*}" || part_covers "${2%%/*}" "${1%%/*}" || return
  layouts_overlap "${1#*/}" "${2#*/}"
}
part_covers() { matches "$2" "^$(lines "$1" | sed 's/{namespace}/.+/')\$"; }
