#!/bin/bash
# `quintet run` on free ports, and `quintet ctl` without flags. tests/pages/by_hand_test.py has the usual ports.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
cd "$scratch" || exit 1
# Ours, and not in the tree: `ctl` would also find a cluster that a person runs there.
mkdir -p far/bin
cp "$bin/quintet" far/bin
ln -s "$bin"/phase?_server far/bin
quintet=$scratch/far/bin/quintet

start() {
  : >terminal
  "$quintet" run --base-port 0 "$@" >>terminal 2>&1 </dev/null &
  cluster_pid=$!
  appears '^Ctrl-C stops it' terminal || { cat terminal; false; }
}
stop() {
  kill -TERM "$cluster_pid"
  wait "$cluster_pid"
  cluster_pid=
}
tell() { ask 127.0.0.1 "$(sed -n 's/.*tcp_client 127.0.0.1 \([0-9]*\).*/\1/p' terminal)" "$@"; }

capture "$quintet" ctl status
sentence 'without a cluster, ctl says how to start one' grep -q 'make run PHASE' err

mkdir -p logs/phase4_paxos/data
touch logs/phase4_paxos/{history.jsonl,server-1.log}
sentence 'phase 4 starts where the demo ran' start --phase 4 --replicas 3 --seed 1
sentence "the demo's files move to before/" test -e logs/before/phase4_paxos/history.jsonl
sentence 'the log of a replica that was started directly stays' test -e logs/phase4_paxos/server-1.log
sentence 'the port that it tells serves' eventually prints OK tell 'PUT colour blue'
sentence 'the terminal names the leader' appears '^..:..:.. node . is the leader, in ballot [0-9]' terminal
sentence 'an acceptor fails there' appears 'node .: its acceptor failed$' terminal
sentence 'and restarts' appears 'node .: its acceptor restarted$' terminal
sentence 'ctl finds the cluster without flags' "$quintet" ctl kill 2
sentence 'the terminal shows that too' appears 'node 2 is down: .*ctl restart 2' terminal
kill -STOP "$cluster_pid"
eventually grep -q ') T' "/proc/$cluster_pid/stat"
capture "$quintet" ctl kill 3
kill -CONT "$cluster_pid"
sentence 'after Ctrl-Z, ctl says that the cluster is suspended' grep -q 'suspended.*type fg' err
sentence 'and its command is not left to run later' "$quintet" ctl pause 3
sentence 'the terminal says how to resume a replica' appears 'node 3 is paused: .*ctl resume 3' terminal
sentence 'and relays that the majority is lost' appears '^..:..:.. node 1: no majority' terminal
sentence "but no advice about the proxy's ports" is "$(grep -c -e --routes terminal)" 0
capture "$quintet" run --phase 4 --base-port 0 --fresh
sentence 'a second start is refused' grep -q 'a cluster runs in logs/phase4_paxos already' err
sentence 'and moves nothing' test -e logs/before/phase4_paxos/history.jsonl
stop

sentence 'it starts again' start --phase 4 --replicas 3 --fail learner=1h:1s
sentence 'with the data of the last run' eventually prints 'VALUE blue' tell 'GET colour'
stop
capture "$quintet" run --phase 4 --replicas 3 --base-port 0 --fresh --log-levl debug
sentence 'a mistyped flag is refused' is "$status" 2
sentence 'and the last run stays where it was' grep -q 'verb=put key=colour' logs/phase4_paxos/logs/server-1.log
sentence 'it starts with --fresh' start --phase 4 --replicas 3 --fresh
sentence 'and is empty' eventually prints NOT_FOUND tell 'GET colour'
stop

mkdir logs/phase1_sockets
touch logs/phase1_sockets/{tcp_client.log,server-1.log}
sentence 'phase 1 starts' start --phase 1
sentence "the clients' logs stay: they have other phases' operations too" test -e logs/phase1_sockets/tcp_client.log
sentence "an earlier server's log moves" test -e logs/before/phase1_sockets/server-1.log
stop
