#!/bin/bash
# Runs every phase that is built, with its clients, the same load, and crashes. Then it
# compares their logs. Everything that it started ends with it. Exits with 0 only if everything
# succeeded. Its logs replace those of the last demo, in logs/demo, and other files stay there.
# It removes the data of its replicas. `make demo` builds the programs and calls it.
#
# Settings and their defaults: QUINTET_LOGS (logs), QUINTET_DEMO_PHASES (1 2 3 4 5; etcd can follow),
# QUINTET_DEMO_SECONDS (11), QUINTET_DEMO_SCENARIO (tests/scenarios/demo.scn). Unless one of these two
# is set, phases 1 and 2 run for 4 s around the crash of their server.
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=tools/logs/run_files.sh
. tools/logs/run_files.sh
bin=${QUINTET_BIN:-build/bin}
report=${QUINTET_LOGS:-logs}/report.html
logs=${QUINTET_LOGS:-logs}/demo
phases=${QUINTET_DEMO_PHASES:-1 2 3 4 5}
seconds=${QUINTET_DEMO_SECONDS:-11}
scenario=${QUINTET_DEMO_SCENARIO:-tests/scenarios/demo.scn}
brief_s=4
timeout_s=60
names=("" phase1_sockets phase2_rpc phase3_2pc phase4_paxos phase5_raft etcd)
etcd=6  # its place among the phases

scratch=$(mktemp -d)
children=()
running=  # the folder of the cluster that runs

remove_own_data() {
  [ -z "$running" ] || remove_data "$running"
  running=
}

cleanup() {
  local pid
  for pid in "${children[@]}"; do
    kill -TERM "$pid" 2>/dev/null || true
  done
  wait
  remove_own_data
  rm -rf "$scratch"
}
trap cleanup EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

title() { printf '\n=== %s\n' "$*"; }
fail() {
  echo "demo: $*" >&2
  exit 1
}

# start_cluster PHASE FOLDER [FLAG…]: leaves its addresses in $addresses and its process in $cluster.
start_cluster() {
  local fifo=$scratch/cluster line which=(--phase "$1")
  [ "$1" -ne "$etcd" ] || which=(--engine etcd)
  [ "$1" -ne 2 ] || which+=(--handlers pool --threads "$(($(nproc) < 2 ? 2 : $(nproc)))")
  rm -f "$fifo"
  mkfifo "$fifo"
  running=$2
  "$bin/quintet" cluster "${which[@]}" --dir "${@:2}" --base-port 0 >"$fifo" </dev/null &
  cluster=$!
  children+=("$cluster")
  exec 9<"$fifo"
  addresses=
  while IFS= read -r -t "$timeout_s" line <&9; do
    [ "$line" != ready ] || return 0
    addresses+=$line$'\n'
  done
  fail "${names[$1]} did not start"
}

# places KEY: HOST:PORT,HOST:PORT… of KEY=HOST:PORT in the addresses.
places() {
  sed -n "s/.* $1=\([^ ]*\).*/\1/p" <<<"$addresses" | paste -sd, -
}

# run_client PROGRAM ARGUMENT…: its demo operations, and some typed ones.
run_client() {
  local program=$1
  shift
  printf '%s\n' "PUT demo:$program hello, world" "GET demo:$program" PING EXIT |
    timeout "$timeout_s" "$bin/$program" "$@" --name "$program" --log "$folder/$program.log" \
      >"$scratch/$program.out" 2>&1 ||
    { cat "$scratch/$program.out"; fail "$program could not execute all its operations"; }
  sed -i -E "s/ phase=[0-9]+ / phase=$phase /" "$folder/$program.log" # clients don't know the phase
  printf '%-11s %s\n' "$program" "$(tail -n 1 "$scratch/$program.out")"
}

run_clients() {
  local first
  first=$(places tcp)
  first=${first%%,*}
  run_client tcp_client "${first%:*}" "${first##*:}"
  first=$(places udp)
  first=${first##*,}
  run_client udp_client "${first%:*}" "${first##*:}"
  if [ "$1" -ge 2 ]; then
    run_client rpc_client "$(places rpc)"
  fi
}

# is_brief PHASE: a single server has only one of the faults, and its history grows fastest.
is_brief() {
  [ "$1" -le 2 ] && [ -z "${QUINTET_DEMO_SECONDS:-}${QUINTET_DEMO_SCENARIO:-}" ]
}

# scenario_for PHASE: 2PC has no leader; there every replica is a coordinator.
scenario_for() {
  if is_brief "$1"; then
    printf 'nodes 5\nat 1500ms for 1.5s crash leader\n'
  elif [ "$1" -eq 3 ]; then
    sed -E '/^at /{s/ leader/ 1/; s/ follower/ 5/}' "$scenario"
  else
    cat "$scenario"
  fi
}

# killed_as_planned: only servers that the demo has killed have ended.
killed_as_planned() {
  grep -q 'event=replica_ended .*how="signal 9" asked=yes' "$folder/logs/cluster.log" &&
    ! grep -q 'event=replica_ended .* asked=no' "$folder/logs/cluster.log"
}

# The load's errors, except that it lost its connection to a server that the demo killed.
show_errors() {
  local expected=
  ! killed_as_planned || expected='/first error: .*(closed a connection|lost: |cannot (connect|send))/d'
  sed -E "$expected" "$scratch/bench.err" >&2
}

# The load, half of it reads, and the faults. It skips a fault that a phase can't have, and says so.
run_load() {
  local faults load load_s=$seconds target
  target=line://$(places tcp)
  [ "$1" -ne 2 ] || target=rpc://$(places rpc)
  ! is_brief "$1" || load_s=$brief_s
  scenario_for "$1" >"$scratch/faults.scn"
  "$bin/quintet" ctl --dir "$folder" play "$scratch/faults.scn" 2>"$scratch/play.err" |
    sed -n 's/^[0-9]/  fault at &/p' &
  faults=$!
  children+=("$faults")
  "$bin/quintet" bench --target "$target" --clients 8 --seconds "$load_s" --ids \
    --readers 4 --keys 50 --gets 0 --deletes 5 --swaps 5 --history "$folder/history.jsonl" --read-back \
    >"$scratch/bench.json" 2>"$scratch/bench.err" &
  load=$!
  children+=("$load")
  wait "$load" || { cat "$scratch/bench.err" >&2; fail "the load failed"; }
  show_errors
  # A phase that can have none of the faults still gets its row.
  wait "$faults" || grep -qE 'every fault .* was skipped|no faults to play' "$scratch/play.err" ||
    fail "the faults could not be played: $(cat "$scratch/play.err")"
}

# A short run with every step logged. The report uses it to explain single operations.
run_close_up() {
  folder=$logs/close_up/${names[$1]}
  mkdir -p "$folder"
  start_cluster "$1" "$folder" --log-level debug
  "$bin/quintet" bench --target "line://$(places tcp)" --clients 4 --rate 60 --seconds 2.5 --ids \
    --keys 20 --history "$folder/history.jsonl" >"$scratch/bench.json" 2>"$scratch/close_up.err" &
  local load=$!
  children+=("$load")
  printf 'nodes 5\nat 1s for 1s crash %s\n' "$([ "$1" -eq 3 ] && echo 3 || echo leader)" \
    >"$scratch/close_up.scn"
  "$bin/quintet" ctl --dir "$folder" play "$scratch/close_up.scn" >"$scratch/close_up"
  wait "$load" || fail "the load failed: $(cat "$scratch/close_up.err")"
  stop_cluster
}

# Phase 4's lesson: acceptor threads fail and restart at random, and the store goes on. It is a run
# of its own, because no other phase has such faults.
run_failing_acceptors() {
  folder=$logs/close_up/${names[4]}_acceptors
  mkdir -p "$folder"
  start_cluster 4 "$folder" --fail acceptor=1s:300ms
  "$bin/quintet" bench --target "line://$(places tcp)" --clients 4 --rate 400 --seconds 3 --ids \
    --keys 20 --history "$folder/history.jsonl" >"$scratch/bench.json" 2>"$scratch/close_up.err" ||
    fail "the load failed: $(cat "$scratch/close_up.err")"
  stop_cluster
  sort "$folder"/logs/server-*.log | sed -nE \
    -e 's/.* node=([0-9]+) event=role_died role=acceptor.*/  the acceptor of node \1 fails/p' \
    -e 's/.* node=([0-9]+) event=role_born role=acceptor.*/  the acceptor of node \1 restarts/p' |
    sed -n '1,6p; 7s/.*/  and so on/p'
}

# The course's experiment, with every step logged. It gives the phase's server.txt and steps.txt.
run_experiment() {
  local played=$logs/close_up/${names[$1]}_steps
  QUINTET_BIN=$bin tools/logs/play.sh "$1" docs/experiment.txt "$played" >"$scratch/experiment" &
  children+=("$!")
  wait "$!" || fail "the experiment failed"
  cp -p "$played/server.txt" "$played/steps.txt" "$logs/${names[$1]}"
  echo "the course's experiment: $logs/${names[$1]}/server.txt"
}

stop_cluster() {
  "$bin/quintet" ctl --dir "$folder" stop >/dev/null
  wait "$cluster" || fail "the cluster ended with exit status $?"
  remove_own_data
}

demo() {
  local phase=$1
  folder=$logs/${names[phase]}
  title "${names[phase]}"
  mkdir -p "$folder"
  start_cluster "$phase" "$folder"
  run_clients "$phase"
  run_load "$phase"
  stop_cluster
  [ "$phase" -eq "$etcd" ] || run_experiment "$phase"
  if [ "$phase" -ge 3 ] && [ "$phase" -ne "$etcd" ]; then
    echo 'a short run with every step logged'
    run_close_up "$phase"
  fi
  if [ "$phase" -eq 4 ]; then
    echo 'a short run in which acceptor threads fail and restart at random'
    run_failing_acceptors
  fi
}

[ "${#children[@]}" -eq 0 ] || exit 1
for folder in "$logs"/* "$logs"/close_up/*; do
  ! "$bin/quintet" ctl --dir "$folder" status >/dev/null 2>&1 ||
    fail "a cluster runs in $folder: wait for the other demo, or stop it with Ctrl-C in its terminal"
done
remove_demo "$logs"
# The comparison reads every log and history in the folder. Those that are left may have a user's values.
users_log=$([ ! -d "$logs" ] ||
  find -H "$logs" \( -type l -o -type f \( -iname '*.log*' -o -iname '*.jsonl*' \) \) -print -quit)
played=0
for phase in ${phases/etcd/$etcd}; do
  if [ -x "$bin/phase${phase}_server" ] || [ "$phase" -eq "$etcd" ]; then
    demo "$phase"
    played=$((played + 1))
  fi
done
[ "$played" -gt 0 ] || fail "no server is built: run make first"
title "$played runs, compared by docs/experiment.txt and under load"
if is_brief 1 && [[ $phases == *[12]* ]]; then
  echo "Phases 1 and 2 ran for only $brief_s s, so their one crash lowers their rates more."
fi
"$bin/quintet" compare "$logs" --html "$report"
if [ -e build/playground.html ]; then
  link="<p><a href=\"$PWD/build/playground.html\">Break phases 3 to 5 yourself</a></p>"
  sed -i "s|^<div class=\"cards\".*|&$link|" "$report"
fi
if [ -z "$users_log" ]; then
  chmod a+r "$report"  # it has only the demo's values, and after `sudo make demo` its owner is root
else
  echo "Only its owner can read the report, because it may quote $users_log."
fi
