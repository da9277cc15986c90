#!/bin/bash
# Five Paxos replicas whose roles, each on a thread, crash and restart all the time, while whole
# processes are killed one at a time: paxos_roles_test.sh [SECONDS [SEED]]. 8 clients, a history;
# then every key is read at every replica, and quintet check judges. How long a client may
# wait meanwhile is tested in virtual time, in tests/phase4_paxos/simulated_test.cc.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
seconds=${1:-8}
seed=${2:-$((RANDOM % 10000 + 1))}
quintet=$bin/quintet
dir=$scratch/phase4_paxos

# start_cluster: leaves the replicas' TCP addresses in $targets.
start_cluster() {
  local fifo="$scratch/cluster"
  mkfifo "$fifo"
  "$quintet" cluster --phase 4 --dir "$dir" --base-port 0 --seed "$seed" --fail all=2s:500ms \
    >"$fifo" 2>"$dir.err" </dev/null &
  cluster_pid=$!
  cluster_ready "$fifo"
}

# One process after the other is killed, and restarts before the next one.
draw_scenario() {
  local at
  echo "scenario roles die everywhere, and processes one at a time, seed $seed"
  echo 'nodes 5'
  for ((at = 800; at + 2000 < seconds * 1000; at += 1500)); do
    echo "at ${at}ms for 700ms crash $((RANDOM % 5 + 1))"
  done
}

number() { sed -n "s/.*\"$1\": \([0-9]*\).*/\1/p" "$dir.json"; }

RANDOM=$seed
mkdir -p "$dir"
draw_scenario >"$dir/roles.scn"
sentence "seed $seed: the cluster starts" start_cluster
"$quintet" bench --target "line://$targets" --clients 8 --ids --seconds "$seconds" --keys 40 \
  --deletes 10 --swaps 10 --read-back --attempt-timeout 500ms --timeout "${patience_s}s" --seed "$seed" \
  --history "$dir/history.jsonl" >"$dir.json" 2>"$dir.bench" </dev/null &
load=$!
"$quintet" ctl --dir "$dir" play "$dir/roles.scn" >"$dir/played" 2>&1
sentence "seed $seed: processes are killed one at a time" is $? 0
wait "$load"
sentence "seed $seed: the load ends" is $? 0
sentence "seed $seed: roles died, and operations were answered all the same" \
  [ "$(cat "$dir"/*/*.log | grep -c event=role_died)" -ge 15 -a "$(number ops)" -gt 100 ]
capture "$quintet" check "$dir/history.jsonl"
head -n 20 "$scratch/out" | sed 's/^/# /'
sentence "seed $seed: the history is linearizable" is "$status" 0
sentence "seed $seed: every key could be read at every replica" \
  is "$(number read_back) $(number read_back_failed)" '200 0'
sentence "seed $seed: every operation was answered" \
  is "$(grep -c '"return": *null' "$dir/history.jsonl")" 0
capture "$quintet" ctl --dir "$dir" stop
wait "$cluster_pid"
sentence "seed $seed: no replica ended by itself" [ ! -s "$dir.err" ]
cluster_pid=
exec 8<&-
cat "$dir.json" "$dir.bench" "$dir.err" | sed 's/^/# /'
