# ---- Text and messages.

lines() { printf '%s\n' "$@"; }
indented() { lines "$1" | sed 's/^/  /'; }
file_text() { [ ! -e "$1" ] || tr -d '\r' <"$1"; }
contains() { case $1 in *"$2"*) true ;; *) false ;; esac; }
has_line() { contains "$NEWLINE$1$NEWLINE" "$NEWLINE$2$NEWLINE"; }
matches() { lines "$1" | grep -Eq -- "$2"; }
# Print the lines of a text that match a pattern, or those that don't.
only() { lines "$1" | grep -E -- "$2" || true; }
without() { lines "$1" | grep -Ev -- "$2" || true; }
# Prints two texts for awk to tell apart: the lines of the first after a <, and those of the second after a >.
tagged() { [ -z "$1" ] || lines "$1" | sed 's/^/</'; [ -z "$2" ] || lines "$2" | sed 's/^/>/'; }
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
  tagged "$1" "$2" | awk '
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

# Prints the CRC that cksum prints for a text. Some builds of BusyBox have no cksum, and not every awk has xor.
checksum() {
  awk '
    function either(a, b,   bit, sum) {
      for (bit = 1; a && b; bit *= 2) { if (a % 2 != b % 2) sum += bit; a = int(a / 2); b = int(b / 2) }
      return sum + (a + b) * bit
    }
    function add(byte) { crc = either(crc % 16777216 * 256, table[either(int(crc / 16777216), byte)]) }
    BEGIN {
      table[0] = 0
      for (i = 1; i < 256; i++) {
        code[sprintf("%c", i)] = i
        half = table[int(i / 2)]
        table[i] = either(half % 2147483648 * 2, (half >= 2147483648) != i % 2 ? 79764919 : 0)
      }
    }
    { for (i = 1; i <= length($0); i++) add(code[substr($0, i, 1)]); add(10); size += i }
    END { for (; size; size = int(size / 256)) add(size % 256); printf "%.0f\n", 4294967295 - crc }'
}
