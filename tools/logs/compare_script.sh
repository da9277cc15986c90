#!/bin/bash
# compare_script.sh BUILD [FLAG…]: the work of `make compare SCRIPT=FILE`, in the root of the tree.
# Settings: MAKE, COMPARE_SCRIPT, COMPARE_PHASES.
set -euo pipefail
# shellcheck source=tools/logs/run_files.sh
. tools/logs/run_files.sh
export QUINTET_BIN=$1/bin
script=${COMPARE_SCRIPT/#\~\//$HOME/} # not every shell expands the ~ in SCRIPT=~/mine.txt
flags=("${@:2}")
logs=logs/script
names=("" phase1_sockets phase2_rpc phase3_2pc phase4_paxos phase5_raft)

fail() {
  echo "make compare: $*" | tools/fit.sh >&2
  exit 2
}

build() { "$MAKE" --no-print-directory script_programs PROGRAMS="$*"; }

# check_flags PHASE: only a server knows which flags and values it takes, so a cluster tries them in a scratch folder.
check_flags() {
  local said
  echo PING >"$scratch/ping.txt"
  said=$(tools/logs/play.sh "$1" "$scratch/ping.txt" "$scratch/$1" "${flags[@]}" 2>&1) ||
    fail "FLAGS don't suit phase $1. Correct them, or choose other PHASES, as in PHASES=4: ${said#*_server: }"
}

# show_progress FOLDER: turns the played lines into one line. A terminal sees it count.
show_progress() {
  local played=0
  printf '%s: ' "$1"
  while read -r _; do
    played=$((played + 1))
    [ ! -t 1 ] || printf '\r%s: %s of %s lines ' "$1" "$played" "$lines"
  done
  [ -t 1 ] || printf '%s of %s lines' "$played" "$lines"
  echo
}

[ -n "$script" ] || fail "PHASES and FLAGS need a script to play: make compare SCRIPT=docs/experiment.txt"
[ -f "$script" ] || fail "$script is no file. An example is docs/experiment.txt"
[[ $(realpath "$script") != "$(realpath -m "$logs")"/phase*/script.txt ]] ||
  fail "the new runs replace $script: play a copy of it"
[[ $COMPARE_PHASES =~ ^[\ ,]*([1-5]([\ ,]+|$))+$ ]] || fail "PHASES must be numbers from 1 to 5, such as PHASES='3 4'"
mapfile -t phases < <(grep -o '[1-5]' <<<"$COMPARE_PHASES" | sort -u)

for flag in "${flags[@]%%=*}"; do
  [[ ! $flag =~ ^(--(phase|script|dir|engine|dry-run|help|version)|-h)$ ]] || fail "FLAGS can't have $flag"
done

# A wrong line must not cost the time of the servers' build, or the logs of the last script.
build
said=$("$QUINTET_BIN/quintet" cluster --phase 1 --script "$script" --dry-run "${flags[@]}" 2>&1) ||
  fail "${said#quintet cluster: }"
lines=${said##* }
programs=(tcp_client udp_client quintet_logs)
for phase in "${phases[@]}"; do
  programs+=("phase${phase}_server")
  [ "$phase" -ne 2 ] || programs+=(rpc_client)
done
build "${programs[@]}"
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
for phase in "${phases[@]}"; do
  [ "${#flags[@]}" -eq 0 ] || check_flags "$phase"
done

for name in "${names[@]:1}"; do
  ! "$QUINTET_BIN/quintet" ctl --dir "$logs/$name" status >/dev/null 2>&1 ||
    fail "another script runs in $logs/$name: wait for its end"
done
for name in "${names[@]:1}"; do
  remove_run "$logs/$name"
done
for phase in "${phases[@]}"; do
  tools/logs/play.sh "$phase" "$script" "$logs/${names[phase]}" "${flags[@]}" | show_progress "$logs/${names[phase]}"
done
echo
"$QUINTET_BIN/quintet" compare "$logs" --html logs/report.html
