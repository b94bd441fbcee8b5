# ---- The commands that the script advises. You type them into your own shell, which may differ from the script's.

# Prints a text as one word for a shell.
as_word() {
  case $1 in
    '' | *[!A-Za-z0-9_./:-]*) lines "'$(lines "$1" | sed "s/'/'\\\\''/g")'" ;;
    *) lines "$1" ;;
  esac
}

# Prints the command of this run. Advice only adds a flag to it, so that a dry run stays a dry run.
this_run() {
  if [ -f "$0" ] && grep -q '^this_run()' "$0"; then printf 'sh %s' "$(as_word "$0")"; else printf '... | sh -s --'; fi
  for argument; do printf ' %s' "$(as_word "$argument")"; done
}

# Prints how your shell can call Vault as the script does: vault_in_your_shell VARIABLES_TO_IGNORE...
vault_in_your_shell() (
  changes=''
  for name; do
    if eval "[ \"\${$name+set}\" ]"; then changes="$changes -u $name"; fi
  done
  [ "${VAULT_ADDR:-}" = "$ADDRESS" ] || changes="$changes VAULT_ADDR=$(as_word "$ADDRESS")"
  [ "${VAULT_NAMESPACE:-}" = "$NAMESPACE_IN_VAULT" ] || changes="$changes VAULT_NAMESPACE=$(as_word "$NAMESPACE_IN_VAULT")"
  lines "${changes:+env$changes }${PROGRAM##*/}"
)
