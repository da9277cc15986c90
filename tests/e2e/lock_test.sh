#!/bin/bash
# Fifty clients take and release one lock through python3-redis while leaders are killed: lock_test.sh [SECONDS [PHASE…]]
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/e2e/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
seconds=${1:-10}
needs_python redis || exit 0

# draw_scenario PHASE FILE: every five seconds the leader dies for a second, in phase 3 one replica after the other.
draw_scenario() {
  local at who=leader
  echo 'nodes 5' >"$2"
  for at in $(seq 2 5 $((seconds - 2))); do
    [ "$1" != 3 ] || who=$((at / 5 % 5 + 1))
    echo "at ${at}s for 1s crash $who" >>"$2"
  done
}

phases=("${@:2}")
[ ${#phases[@]} -gt 0 ] || phases=(3 4 5)
for phase in "${phases[@]}"; do
  sentence "phase $phase: five replicas start" start_cluster --phase "$phase" --answer-timeout=1s
  mapfile -t ports < <(ports_of resp)
  draw_scenario "$phase" "$scratch/scenario"
  "$quintet" ctl --dir "$dir" play "$scratch/scenario" >"$scratch/played" 2>&1 &
  player=$!
  history=$scratch/history.$phase
  sentence "phase $phase: a lock has one holder while leaders die" \
    "$python" tests/e2e/redis_lock.py "$seconds" 50 "$history" "${ports[@]}"
  sed 's/^/# /' "$scratch/sentence"
  wait "$player"
  sentence "phase $phase: $(grep -c crash "$scratch/scenario") leaders died meanwhile" \
    is "$(grep crash "$scratch/played" | grep -vc skipped)" "$(grep -c crash "$scratch/scenario")"
  capture "$quintet" check "$history"
  sentence "phase $phase: what was done under the lock is linearizable" is "$status" 0
  stop_cluster
done
