#!/bin/sh
# Writes what each lesson prints into logs/examples/, also without its rule, and the playground's stories.js.
# Run it in the root of the tree.
set -eu
git ls-files -z 'logs/examples/*/lesson-*.txt' | xargs -0 rm -f  # a file that git lacks may be somebody's notes
for file in phase?_*/lessons/*.lesson; do
  name=$(basename "$file" .lesson)
  example=logs/examples/${file%%/*}/lesson-$name
  ! grep -q '^lesson ' "$file" || make --no-print-directory lesson "NAME=$name" >"$example.txt"
  ! grep -q '^damage' "$file" || make --no-print-directory lesson "NAME=$name" BREAK=1 >"$example-broken.txt"
done
tools/playground/stories.sh >tools/playground/page/stories.js
