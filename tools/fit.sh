#!/bin/sh
# fit.sh [INDENT [COLUMNS]]: copies its input. For a terminal it wraps the lines at the ends of their words, and
# further lines begin with INDENT blanks. With COLUMNS, no line is wider than that, even in a pipe or a file.
# It serves scripts that run before anything is built, also on a Mac. Programs use common/core/text/wrapping.h.
set -eu
indent=${1:-0} columns=${2:-0}
if [ -t 1 ]; then
  { size=$(stty size <&3) || size='0 0'; } 3>&1
  window=${size#* }
  if [ "$window" -gt "$indent" ] && { [ "$columns" -eq 0 ] || [ "$window" -lt "$columns" ]; }; then
    columns=$window
  fi
fi
[ "$columns" -gt 0 ] || exec cat
exec awk -v indent="$indent" -v columns="$columns" '{
  rest = $0
  while (length(rest) > columns) {
    for (blank = columns + 1; blank > indent && substr(rest, blank, 1) != " "; blank--) {}
    if (blank > indent) {
      print substr(rest, 1, blank - 1)
    } else {  # a word that is longer than a line
      blank = columns
      print substr(rest, 1, blank)
    }
    rest = sprintf("%" (indent ? indent : "") "s", "") substr(rest, blank + 1)
  }
  print rest
}'
