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

cluster_names() { lines "$AUTH_MOUNTS" | sed -n 's|^"\([^"]*\)-pods/".*|\1|p'; }

# A new name for the same cluster and controllers usually means that the kubeconfig has the wrong context.
second_name_warning() {
  if has_mount "$PODS"; then return; fi
  for other in $(cluster_names); do
    case "$(description "$other-pods")," in "${MARK%%,*},"*"${MARK##*,},"*)
      lines '' "Warning: the cluster in your kubeconfig is already set up as $other. Helm would switch its pods to $CLUSTER." \
        "If you meant another cluster, don't run Helm. Change the context, run setup again, and take over the mounts of $CLUSTER if asked."
      ;;
    esac
  done
}

plan_mounts() {
  while read -r mount type; do
    has_mount "$mount" || plan enable "$mount" "$type" "enable auth/$mount, of the type $type"
  done <"$WORK/mounts"
  # With lockout, five failed logins of one pod would lock its whole namespace.
  contains "$(auth_mount "$PODS")" '"user_lockout_disable": true' ||
    plan write "sys/auth/$PODS/tune" '{"user_lockout_config": {"lockout_disable": true}}' \
      "disable the user lockout of auth/$PODS"
}
