#!/bin/bash
# `quintet ctl status` shows the leader, a refused disk, and a replica that a signal has stopped.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/e2e/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"

# with ROLE: the nodes that have it
with() { ctl status && awk -v role="$1" '$8 == role { print $1 }' "$scratch/out"; }
shows_the_leader() {
  leader=$(with leader)
  [ -n "$leader" ] && is "$(figure "$leader" plays_leader)" 1
}
says() { ctl status && grep -e "$1" "$scratch/out"; }

leader=
sentence 'three replicas start' start_cluster --phase 5 --replicas 3
sentence 'status names the leader' eventually shows_the_leader
sentence 'its first seven columns keep their places' \
  says '^node  *state  *pid  *tcp  *udp  *rpc  *http  *role$'
pid=$(awk '$1 == 2 { print $3 }' "$scratch/out")
kill -STOP "$pid"
sentence 'a replica that a signal has stopped is silent' eventually prints 2 with silent
kill -CONT "$pid"
ctl kill 3
rm -r "$dir/data/node3"
ctl restart 3
sentence 'a replica on an empty disk is refused' eventually prints 3 with refused
sentence 'and status says how to replace it' says 'disk of node 3 .*remove 3.*add 3'
ctl status --json
sentence 'so does the JSON' grep -q '"node": 3, [^}]*"disk_refused": true' "$scratch/out"
ctl replace 2
sentence 'a member that answers is not replaced' grep -q 'still answers' "$scratch/err"
ctl replace 3
sentence 'the refused one is' is "$status" 0
sentence 'and its folder stands aside' [ -d "$dir/data/node3.left" ]
capture "$quintet" ctl --servers "127.0.0.1:$(port_of 1 rpc)" status
sentence 'with --servers, one address finds all' is "$(grep -cE ' (leader|follower) +voter ' "$scratch/out")" 3
ctl kill 3
ctl pause 1
sentence 'without a majority it says that no replica leads' eventually says '^no replica leads'
appears 'no majority' "$dir/logs/server-2.err"
kill -KILL "$pid"
sentence 'the end of a killed replica is not blamed on its last advice' \
  appears 'node 2 ended by itself (signal 9);' "$scratch/cluster.err"
stop_cluster
