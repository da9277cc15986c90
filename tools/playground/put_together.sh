#!/bin/sh
# put_together.sh MODULE PAGE STYLE SCRIPT…: prints the page as one file. In PAGE, the files replace the
# lines <!-- style -->, <!-- module --> and <!-- scripts -->.
set -eu

module=$1 page=$2 style=$3
shift 3
while IFS= read -r line; do
  case "$line" in
    '<!-- style -->') cat "$style" ;;
    '<!-- module -->') gzip -9 -n -c "$module" | base64 -w 0 ;;
    '<!-- scripts -->') cat "$@" ;;
    *) printf '%s\n' "$line" ;;
  esac
done <"$page"
