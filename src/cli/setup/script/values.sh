# ---- The chart's values, in the current directory.
#   values.setup.yaml  is the script's, and is rewritten whenever it differs.
#   values.own.yaml    is yours. The script creates it empty, and never changes it.
#   values.yaml        is a copy of the first, for commands that pass only this file. Once you edit it, it is yours.

check_values() {
  for file in values.setup.yaml values.yaml; do
    mount=$(plain_yaml "$file" | sed -n 's/.*loginMount: *\([a-z0-9-]*-accounts\).*/\1/p')
    [ "${mount:-$ACCOUNTS}" = "$ACCOUNTS" ] ||
      refuse "$file is for the cluster ${mount%-accounts}, and this script is for $CLUSTER." \
        "Give each cluster a directory of its own. If they are the same cluster, pass --cluster ${mount%-accounts} to setup."
  done
  if is_copy_of_values; then IS_COPY=true; else IS_COPY=false; check_own_limits; warn_of_leftovers; fi
}

# The script's values have these keys only if setup was given them. Otherwise, Helm takes them from an edited values.yaml.
warn_of_leftovers() {
  leftovers=''
  for name in vault.ca.pem vault.tlsServerName config.vault.namespace global.imageRegistry; do
    has_value "$(plain_yaml values.yaml)" "$name" || continue
    [ -n "$(value_in "$(values; plain_yaml values.own.yaml)" "$name")" ] || leftovers="$leftovers $name"
  done
  [ -z "$leftovers" ] || lines "Warning: setup was not given these settings, but your values.yaml keeps them in force:$leftovers" \
    'Delete them there. If you want to keep them, move them to values.own.yaml.' >&2
}

# values.setup.yaml overrides an edited values.yaml. If that lifts a limit, the first run stops, and later ones warn.
check_own_limits() {
  advice='Put those that you want to keep into values.own.yaml, and pass that file last to Helm.'
  if [ -e values.own.yaml ] || grep -qs '^watchNamespace:' values.setup.yaml; then
    limits=$(lifted_limits "$(plain_yaml values.yaml)")
    [ -z "$limits" ] || lines "Warning: values.setup.yaml widens these settings of your values.yaml:$limits" "$advice" >&2
  else
    # Without a watchNamespace, the chart watches only its own namespace.
    limits=$(lifted_limits "$(plain_yaml values.yaml; lines watchNamespace:)")
    [ -z "$limits" ] || refuse "values.setup.yaml would widen these settings of your values.yaml:$limits" \
      "$advice To keep none, run:" '  touch values.own.yaml'
  fi
}

# Prints the limits in a text of values that the script's values widen, and that values.own.yaml doesn't set again.
lifted_limits() {
  for name in watchNamespace namespaceRoles.enabled namespaceRoles.namespaces injection.enabled injection.fromVault \
    rollouts.enabled healing.enabled tokens.keepAlive; do
    yours=$(value_in "$1" "$name")
    if [ -z "$yours" ] || has_line "$yours" '*' || [ -n "$(value_in "$(plain_yaml values.own.yaml)" "$name")" ]; then
      continue
    fi
    for word in $(value_in "$(values | tr -d "'")" "$name"); do
      if [ "$word" != false ] && ! has_line "$yours" "$word"; then printf ' %s' "$name"; break; fi
    done
  done
}

# Prints the first such key in a section, and the words of its value, one on each line: value_in PLAIN_YAML SECTION[.KEY]
value_in() {
  lines "$1" | awk -v section="${2%%.*}:" -v key="${2##*.}:" '
    /^[^ -]/ { inside = $1 == section; taking = 0 }
    inside {
      gsub(/[{},]|\[|]/, " ")
      for (i = 1; i <= NF; i++) {
        if ($i ~ /:$/) taking = $i == key && !found++
        if (taking && $i != "-") print $i
      }
    }'
}
has_value() { contains "$(value_in "$1" "$2")" "$NEWLINE"; }

# Whether the values of the last run had this one. In a directory of 1.0.0-alpha.6, only values.yaml has all of them.
had_value() {
  for file in values.setup.yaml values.yaml; do
    text=$(plain_yaml "$file")
    if contains "$text" "loginMount: $ACCOUNTS"; then has_value "$text" "$1"; return; fi
  done
  return 1
}

plan_values() {
  plan_file values.setup.yaml "# kubernetes-vault setup rewrites this file. Put your own values into values.own.yaml." \
    "$(values)"
  if $IS_COPY; then
    plan_file values.yaml "$(values | header_of_copy)" "$(values)" \
      'a copy of values.setup.yaml for Helm commands that name only this file'
    [ -e values.own.yaml ] || plan_file values.own.yaml '# Your own values for the chart. They override those of setup.' '' \
      'for your own values'
  else
    # Without values.own.yaml, the manual's Helm command fails, instead of dropping what is in values.yaml.
    note 'values.yaml was not changed, because it has your edits. values.setup.yaml overrides it.' \
      "To use the manual's Helm command, move your own lines to values.own.yaml, and delete values.yaml."
  fi
}

values_flags() {
  $IS_COPY || printf '%s' '-f values.yaml '
  printf '%s' '-f values.setup.yaml'
  [ ! -e values.own.yaml ] || printf '%s' ' -f values.own.yaml'
}

values() { wanted_values; lines 'rollouts:' "  enabled: $ROLLOUTS"; }

# plan_file NAME FIRST_LINE TEXT [PURPOSE]
plan_file() {
  lines "$2" "$3" >"$WORK/file"
  if [ -e "$1" ] && [ "$(plain_yaml "$1")" = "$(plain_yaml "$WORK/file")" ]; then return; fi
  if [ -e "$1" ]; then place=$1; else place=.; fi
  $DRY_RUN || [ -w "$place" ] || refuse "Cannot write $1 in $PWD."
  details=''
  if $DRY_RUN || [ -e "$1" ]; then details=$(difference "$(file_text "$1" | sed '/^#/d')" "$3"); fi
  plan write-file "$1" "$(cat "$WORK/file")" "write $1${4:+, $4}" "$details"
}

# Prints a file without what formatters change: comments, quotes, empty lines, line ends and the document's start.
plain_yaml() { file_text "$1" | tr -d "'\"" | sed '/^ *#/d; s/  *# .*//; /^---$/d; /^$/d'; }

header_of_copy() {
  lines "# setup rewrites this file for the cluster $CLUSTER until you edit it. Checksum: $(checksum)"
}

# Whether values.yaml is missing or unedited. The file of 1.0.0-alpha.5 has no checksum, so it must lose no line instead.
is_copy_of_values() (
  text=$(file_text values.yaml | sed '/^---$/d')
  if contains "$text" ' Checksum: '; then
    [ "$(lines "$text" | sed -n 1p)" = "$(lines "$text" | sed 1d | header_of_copy)" ]
  elif [ -n "$text" ]; then
    contains "$text" loginMount: && ! matches "$(difference "$text" "$(values)")" '^  <'
  fi
)

uses_named_approles() { matches "$(plain_yaml values.yaml; plain_yaml values.own.yaml)" 'approles:|allowAll: *true'; }
