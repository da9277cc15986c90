#!/bin/sh
# Configures a build folder of the clone in the current folder: configure.sh BUILD --preset MODE [OPTION OF CMAKE…]
# `configure.sh --moved BUILD` prints the clone's old path if it was renamed or copied since, and nothing otherwise.
# CMake writes absolute paths, so such a folder is configured anew. It keeps the options that a user can have chosen.
set -eu
root=$(cmake/plain_root.sh)

old_root() {
  [ -f "$1/CMakeCache.txt" ] || return 0
  old=$(sed -n 's/^CMAKE_HOME_DIRECTORY:INTERNAL=//p' "$1/CMakeCache.txt")
  [ "$(readlink -f "$old")" = "$(pwd -P)" ] || printf '%s\n' "$old"
}

if [ "$1" = --moved ]; then
  old_root "$2"
  exit
fi
build=$1
shift
old=$(old_root "$build")
if [ -n "$old" ]; then
  echo "$build/ was configured in $old: configuring it anew"
  chosen='BUILD_TYPE|PREFIX_PATH|TOOLCHAIN_FILE|CXX_COMPILER|CXX_FLAGS|EXE_LINKER_FLAGS|UNITY_BUILD|COMPILE_WARNING_AS_ERROR'
  while IFS= read -r option; do
    case $option in
      '') ;;
      *"=$old/"*) set -- "$@" "-D${option%%=*}=$root/${option#*"=$old/"}" ;;
      *) set -- "$@" "-D$option" ;;
    esac
  done <<END
$(grep -E "^(CMAKE_($chosen)|QUINTET_CCACHE):" "$build/CMakeCache.txt")
END
  rm -rf "$build/CMakeCache.txt" "$build/CMakeFiles" "$build/build.ninja"
elif [ ! -f "$build/build.ninja" ] && [ -f "$build/CMakeCache.txt" ] && [ -n "${CONDA_PREFIX:-}" ]; then
  set -- --fresh "$@"  # a failed attempt has remembered the system's compiler and libraries
fi
exec cmake -S "$root" -B "$root/$build" "$@"
