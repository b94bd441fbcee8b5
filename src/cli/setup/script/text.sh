# ---- Text and messages.

NEWLINE='
'
lines() { printf '%s\n' "$@"; }
indented() { lines "$1" | sed 's/^/  /'; }
file_text() { [ ! -e "$1" ] || tr -d '\r' <"$1"; }
contains() { case $1 in *"$2"*) true ;; *) false ;; esac; }
has_line() { contains "$NEWLINE$1$NEWLINE" "$NEWLINE$2$NEWLINE"; }
matches() { lines "$1" | grep -Eq -- "$2"; }
# Print the lines of a text that match a pattern, or those that don't.
only() { lines "$1" | grep -E -- "$2" || true; }
without() { lines "$1" | grep -Ev -- "$2" || true; }
with_commas() { lines "$@" | sed '/^$/d' | paste -s -d , -; }

stop() { lines "$@" >&2; exit 1; }
refuse() { stop "$@" 'Nothing was changed.'; }
# A note is printed at the end of a real run.
note() { lines "$@" >>"$WORK/notes"; }

# Call this for each role or policy that is read or compared.
show_progress() {
  STEPS=$((${STEPS:-0} + 1))
  [ $((STEPS % 50)) != 0 ] || lines "Comparing with Vault: $STEPS steps so far" >&2
}

# Prints the lines that a text loses (<) and gains (>). The diff program is missing or different on some systems.
difference() {
  { [ -z "$1" ] || lines "$1" | sed 's/^/</'; [ -z "$2" ] || lines "$2" | sed 's/^/>/'; } | awk '
    { line = substr($0, 2) }
    /^</ { old[++olds] = line; surplus[line]++ }
    /^>/ { new[++news] = line; surplus[line]-- }
    END {
      i = j = 1
      while (i <= olds || j <= news) {
        if (i <= olds && j <= news && old[i] == new[j]) { i++; j++ }
        else if (i <= olds && (j > news || surplus[old[i]] > 0)) { print "  < " old[i]; surplus[old[i++]]-- }
        else { print "  > " new[j]; surplus[new[j++]]++ }
      }
    }'
}
