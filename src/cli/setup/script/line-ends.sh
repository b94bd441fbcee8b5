# With Windows line ends, this string has two characters. Each # at the end of a line hides a carriage return.
NEWLINE='
' #
if [ ${#NEWLINE} != 1 ]; then #
  echo 'This script has Windows line ends (CRLF). Nothing was changed. Make a copy without them, and run that:' >&2 #
  printf '  tr -d "\\r" <"%s" >"%s.lf"\n' "$0" "$0" >&2 #
  exit 1 #
fi #
