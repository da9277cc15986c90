#!/bin/sh
# `make run` and `make demo` copy this script to build/bin/quintet, unless that program is built already. It passes
# each subcommand to a program that has it, and builds that program at its first use.
set -eu
self=$0
[ ! -L "$self" ] || self=$(readlink -f "$self")
bin=$(dirname "$self")

case ${1-} in
  run | cluster | ctl) program=quintet_run ;;
  compare | trace | check) program=quintet_logs ;;
  bench) program=quintet_load ;;
  *)
    program=quintet_run  # it has --help and --version, and refuses a misspelt subcommand
    if "$bin/quintet_run" --help | awk '/^  / { print $1 }' | grep -qxF -e "${1-}"; then
      program=quintet
    fi
    ;;
esac

if [ $program = quintet ] || [ ! -x "$bin/$program" ]; then
  echo "quintet $1: building this subcommand first, which can take minutes" >&2
  build=$(cd "$bin/.." && pwd)
  root=${build%/build*}
  mode=${build##*/}
  [ "$mode" != build ] || mode=release
  make --no-print-directory -C "$root" "MODE=$mode" "${build#"$root"/}/bin/$program" >&2 </dev/null
fi
exec "$bin/$program" "$@"
