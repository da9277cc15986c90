#!/bin/bash
# compare_script.sh BUILD: the work of `make compare SCRIPT=FILE`, in the root of the tree.
# Settings: MAKE, COMPARE_SCRIPT, COMPARE_PHASES.
set -euo pipefail
export QUINTET_BIN=$1/bin
script=${COMPARE_SCRIPT/#\~\//$HOME/} # not every shell expands the ~ in SCRIPT=~/mine.txt
logs=logs/script
names=("" phase1_sockets phase2_rpc phase3_2pc phase4_paxos phase5_raft)

fail() {
  echo "make compare: $*" | tools/fit.sh >&2
  exit 2
}

build() { "$MAKE" --no-print-directory script_programs PROGRAMS="$*"; }

[ -n "$script" ] || fail "say which script to play: make compare SCRIPT=docs/experiment.txt"
[ -f "$script" ] || fail "$script is no file. An example is docs/experiment.txt"
[[ $(realpath "$script") != "$(realpath -m "$logs")"/phase* ]] || fail "the new runs replace $script: play a copy of it"
[[ $COMPARE_PHASES =~ ^[\ ,]*([1-5]([\ ,]+|$))+$ ]] || fail "PHASES must be numbers from 1 to 5, such as PHASES='3 4'"
mapfile -t phases < <(grep -o '[1-5]' <<<"$COMPARE_PHASES" | sort -u)

# A wrong line must not cost the time of the servers' build, or the logs of the last script.
build
wrong=$("$QUINTET_BIN/quintet" cluster --phase 1 --script "$script" --dry-run 2>&1) || fail "${wrong#quintet cluster: }"
programs=(tcp_client udp_client quintet_logs)
for phase in "${phases[@]}"; do
  programs+=("phase${phase}_server")
  [ "$phase" -ne 2 ] || programs+=(rpc_client)
done
build "${programs[@]}"

for name in "${names[@]:1}"; do
  ! "$QUINTET_BIN/quintet" ctl --dir "$logs/$name" status >/dev/null 2>&1 ||
    fail "another script runs in $logs/$name: wait for its end"
done
for name in "${names[@]:1}"; do
  rm -rf "${logs:?}/$name"
done
for phase in "${phases[@]}"; do
  echo "=== $logs/${names[phase]}/server.txt"
  tools/logs/play.sh "$phase" "$script" "$logs/${names[phase]}"
  echo
done
exec "$QUINTET_BIN/quintet" compare "$logs" --html logs/report.html
