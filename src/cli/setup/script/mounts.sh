# ---- The auth mounts. Their description says which cluster and folder they serve.

check_mounts() {
  for mount in "$ACCOUNTS" "$PODS"; do
    has_mount "$mount" || continue
    found=$(description "$mount")
    matches "$found" '^kubernetes-vault setup: ' || refuse_taken_name "auth/$mount"
    take_over="for m in $ACCOUNTS $PODS; do $YOUR_VAULT write sys/auth/\$m/tune description='$MARK'; done"
    [ "$found" = "$MARK" ] || refuse "auth/$mount was set up for something else." "  then: $found" "  now:  $MARK" \
      'Use the settings of the first setup, or give another cluster its own name with --cluster.' \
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
