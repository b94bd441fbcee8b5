# ---- The list of changes. A dry run prints it, and a real run prints and applies it.

# plan ACTION TARGET BODY DESCRIPTION [DETAILS]
plan() {
  CHANGES=$((${CHANGES:-0} + 1))
  lines "$CHANGES $1 $2" >>"$WORK/changes"
  lines "$3" >"$WORK/$CHANGES.body"
  lines "$4" ${5:+"$5"} >"$WORK/$CHANGES.text"
}

run_changes() {
  while read -r number action target; do
    if $DRY_RUN; then printf 'Would '; else printf 'Will '; fi
    cat "$WORK/$number.text"
    $DRY_RUN || apply "$action" "$target" <"$WORK/$number.body" >/dev/null ||
      stop "Change $number of $CHANGES has failed. The earlier ones were made. Remove the cause, and run the script again."
  done <"$WORK/changes"
}
