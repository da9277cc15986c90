#!/bin/bash
# The sources as other people get them: with the line ends of Windows, in a folder with an odd name,
# on a machine that lacks a library.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
needs git cmake ninja || exit 0
unset QUINTET_WERROR MAKEFLAGS MFLAGS MAKELEVEL

# A repository of the files as they are now, committed or not.
origin=$scratch/origin
mkdir "$origin"
git ls-files -z --cached --others --exclude-standard | tar --null --ignore-failed-read -T - -c | tar -x -C "$origin"
git -C "$origin" init --quiet
git -C "$origin" add --all
git -C "$origin" -c user.name=test -c user.email=test@localhost -c commit.gpgsign=false commit --quiet -m sources

clone="$scratch/café's [2nd] try, a=b & c+d (100%)"
git -c core.autocrlf=true clone --quiet "$origin" "$clone"
sentence 'a clone with core.autocrlf=true has the same bytes' diff -rq --exclude=.git "$origin" "$clone"

cd "$clone" || exit 1
sentence 'CMake takes a folder with an odd name' cmake -S . -B build -G Ninja
sentence 'the store builds there' cmake --build build --target quintet_common_kv
sentence 'and its man pages have rules that a shell can read' \
  bash -c 'set -o pipefail; ninja -C build -t commands man | tee /dev/stderr | bash -n'
sentence 'warnings are no errors for a user' is "$(grep -c -e -Werror build/compile_commands.json)" 0
QUINTET_WERROR=ON cmake -S . -B strict -G Ninja >/dev/null
sentence 'they are in continuous integration' grep -q -e -Werror strict/compile_commands.json

capture cmake -S . -B lacking -G Ninja -DCMAKE_DISABLE_FIND_PACKAGE_{fmt,CLI11,spdlog}=ON
sentence 'missing libraries stop CMake' is "$status" 1
sentence 'one message names them all, with their packages' \
  is "$(grep -c 'CMake Error' "$scratch/err") $(grep -cE 'lib(fmt|cli11|spdlog)-dev' "$scratch/err")" '1 3'

# shellcheck disable=SC2016 # part of the name
impossible=$scratch/'C# "$x"; [<a|b>\c'
mv "$origin" "$impossible"
cd "$impossible" || exit 1
export XDG_CACHE_HOME=$scratch/cache
sentence 'make takes a folder whose name CMake cannot take' make build/build.ninja
sentence 'the store builds there too' make build/bin/quintet_common_kv
