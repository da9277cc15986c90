#!/bin/sh
# make_lesson.sh BUILD: the work of `make lesson`, in the root of the tree. Standard output has only the lesson.
# Settings: MAKE, LESSON_NAME, LESSON_BREAK.
set -eu
build=$1 name=$LESSON_NAME breaks=$LESSON_BREAK

fail() {
  echo "make lesson: $*" | tools/fit.sh >&2
  exit 2
}

# As `quintet lesson` does, but without a build.
list() {
  grep -H '^lesson ' phase?_*/lessons/*.lesson | sed -E 's|^phase(.)[^:]*/([^:]*)\.lesson:lesson ([0-9]+)|\3 \1 \2|' | sort -n |
    while read -r _ phase lesson question; do printf '%s %-17s%s\n' "$phase" "$lesson" "$question"; done
}

case $breaks in
  '' | 0) breaks= ;;
  1) [ -n "$name" ] || fail "say which lesson to break: make lesson NAME=figure-8 BREAK=1" ;;
  *) fail "BREAK must be 1 or 0" ;;
esac
if [ -z "$name" ]; then
  printf '%s\n\nThe number is the phase.\nTo play one: make lesson NAME=figure-8\n' "$(list)"
  exit
fi
phase=$(list | awk '$2 == ENVIRON["LESSON_NAME"] { print $1 }')
[ -n "$phase" ] || fail "'$name' is no lesson. There are: $(list | cut -d ' ' -f 2 | xargs)"
file=$(echo "phase$phase"_*/lessons/"$name.lesson")
[ -z "$breaks" ] || grep -q '^damage' "$file" || fail "$name has no rule to remove. These have one:" \
  "$(grep -l '^damage' phase?_*/lessons/*.lesson | sed 's|.*/||; s|\.lesson||' | xargs)"

program=$build/bin/quintet_lesson$phase
"$MAKE" --no-print-directory "$program" >&2
[ -n "$breaks" ] || exec "$program" lesson "$name"

[ "$build" = build ] || fail "BREAK=1 works only with the default build: leave MODE out"
folder=build/lessons/$name patch=${file%.lesson}.patch copy=$program
mkdir -p "$folder"
"$program" lesson "$name" >"$folder/with_rule.txt" ||
  fail "the lesson goes wrong even with its rule. If you have edited the rule, leave BREAK=1 out"
if [ -f "$patch" ]; then
  copy=$folder/${program##*/}
  if [ ! -x "$copy" ] || [ -n "$(find "$program" -newer "$copy")" ]; then
    echo "Building a copy without the rule in $folder/ ..." >&2
    tools/setup.sh lesson >&2
    patch --dry-run --silent --batch --forward --fuzz=0 --strip=1 --input "$patch" >/dev/null ||
      fail "you have changed the lines that $patch removes. Undo that, or leave BREAK=1 out"
    tools/lessons/patched_copy.py "$program" "$patch" "$folder"
  fi
fi
exec "$copy" lesson "$name" --without-rule "$folder/with_rule.txt"
