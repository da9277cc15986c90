#!/bin/sh
# Prints page/stories.js, from the files phase*/lessons/*.lesson. Run it in the root of the tree.
# shellcheck disable=SC2016 # the backquotes are for JavaScript
set -eu
echo '// tools/playground/stories.sh has copied this text from phase*/lessons/*.lesson. Edit those, and run `make playground`.'
echo 'const stories = ['
grep -H '^story ' phase?_*/lessons/*.lesson | sort -k 2,2n | cut -d : -f 1 | while read -r file; do
  printf 'readStory("%s", `\n' "$(basename "$file" .lesson)"
  sed -e '/^lesson /,/^story /{/^story /!d}' -e '/^#/d; /^$/d' -e 's/[\\`$]/\\&/g' "$file"
  echo '`),'
done
echo '];'
