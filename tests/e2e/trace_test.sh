#!/bin/bash
# An operation without a client's ID is followed through every replica, because the front door gave
# it an ID.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
quintet=$bin/quintet

# start_cluster PHASE: leaves node 2's TCP port in $port.
start_cluster() {
  local fifo="$scratch/cluster.$1" line
  mkfifo "$fifo"
  "$quintet" cluster --phase "$1" --replicas 3 --dir "$dir" --base-port 0 --log-level debug \
    >"$fifo" 2>"$scratch/cluster.err" </dev/null &
  cluster_pid=$!
  exec 8<"$fifo"
  while IFS= read -r -t "$patience_s" line <&8; do
    [ "$line" != ready ] || return 0
    case $line in 'node 2 '*) port=${line##* tcp=127.0.0.1:} port=${port%% *} ;; esac
  done
  sed 's/^/# /' "$scratch/cluster.err"
  return 1
}

# Ten operations, a second apart, each slower than the one before; nobody knows their IDs.
mkdir -p "$scratch/made"
for second in 0 1 2 3 4 5 6 7 8 9; do
  head="2026-01-01T00:00:0$second"
  echo "$head.000000Z info phase=1 client=c event=request op=c.$second verb=get key=k"
  echo "$head.0${second}0000Z info phase=1 client=c event=answer op=c.$second result=not_found us=${second}0000"
done >"$scratch/made/client.log"
listed() { sed -n 's/.* --op=//p' "$scratch/out" | paste -sd' ' -; }
capture "$quintet" trace "$scratch/made" --slowest 3
sentence 'the slowest are found without an ID' is "$(listed)" 'c.9 c.8 c.7'
capture "$quintet" trace "$scratch/made" --between 2s 3500ms
sentence 'and those of a certain time' is "$(listed)" 'c.3 c.2'
capture "$quintet" trace --between 2s 3500ms --slowest 1 "$scratch/made"
sentence 'both together, in any order' is "$(listed)" 'c.3'
capture "$quintet" trace "$scratch/made" --between 20s 30s
sentence 'if there is none, trace says so and exits with 1' [ "$status" = 1 -a -s "$scratch/err" ]
capture "$quintet" trace "$scratch/made" --between 3s
sentence 'one time alone is a wrong flag' is "$status" 2

# By hand: the clients' log lies in phase 1's folder, whatever they talked to.
hand=$scratch/hand
mkdir -p "$hand"/{phase1_sockets,phase4_paxos,phase5_raft/logs}
logged() { echo "2026-01-01T12:00:0$1Z info ${*:2}"; }
for phase in 4 5; do
  logged "$phase.000000" "phase=1 client=c event=request op=c.$phase verb=put key=k value=v"
  logged "$phase.020000" "phase=1 client=c event=answer op=c.$phase result=ok us=20000"
done >"$hand/phase1_sockets/tcp_client.log"
logged 6.000000 'phase=1 client=d event=request op=d.1 verb=get key=k' >"$hand/phase1_sockets/udp_client.log"
served() {
  logged "$1.001000" "phase=$1 node=1 event=request op=c.$1 transport=tcp verb=put key=k"
  logged "$1.018000" "phase=$1 node=1 event=$2 from=$(($1 - 2)) us=17000"
  logged "$1.019000" "phase=$1 node=1 event=answer op=c.$1 transport=tcp verb=put result=ok us=18000"
}
served 4 'chosen slot=1' >"$hand/phase4_paxos/client.log"
served 5 'commit index=1' >"$hand/phase5_raft/logs/server-1.log"
prints() { grep -q -- "$1" "$scratch/out"; }
TZ=XYZ-2 capture "$quintet" trace "$hand" --op c.5
sentence 'by hand, an operation has the lines of its client and of its server' \
  is "$(grep -cE '  (request|answer) ' "$scratch/out")" 4
sentence 'and is explained by the phase that served it' prints "node 3's acknowledgement"
sentence 'the time of day is local, and names its zone' prints '14:00:05.000 XYZ'
capture "$quintet" trace "$hand" --slowest 5
sentence 'the slowest are listed under the phase that served them' \
  is "$(sed -n 's|.*trace .*/||p' "$scratch/out" | paste -sd' ' -)" 'phase4_paxos --op=c.4 phase5_raft --op=c.5'
sentence 'even if its server logs to a file called client.log' prints "node 2's acceptance"
capture "$quintet" trace "$hand" --op d.1
sentence 'an operation that reached no server shows the lines of its client' prints '  request verb=get'

for phase in 3 4 5; do
  built "phase${phase}_server"
  dir=$scratch/phase$phase
  port=
  sentence "phase $phase: a cluster starts" start_cluster "$phase"
  sentence "phase $phase: a PUT without an ID is done" is "$(ask 127.0.0.1 "$port" 'PUT k v')" OK
  appears 'event=answer .*verb=put' "$dir/logs/server-2.log"
  op=$(sed -n 's/.*event=request op=\([^ ]*\) .*verb=put.*/\1/p' "$dir/logs/server-2.log")
  for node in 1 3; do
    sentence "phase $phase: a line of node $node carries its name" \
      appears "op=$op " "$dir/logs/server-$node.log"
  done
  "$quintet" ctl --dir "$dir" stop >/dev/null
  wait "$cluster_pid"
  cluster_pid=
  exec 8<&-
  capture "$quintet" trace "$dir" --op "$op"
  sed 's/^/# /' "$scratch/out"
  sentence "phase $phase: trace shows its request and its answer" \
    is "$(grep -cE ' (request from|answer to)' "$scratch/out")" 2
  sentence "phase $phase: and what each node did for it" \
    is "$(awk '/ [a-z_]+ [a-z]+=/ && !/----/ { at[index($0, " o ")] = 1 } END { print length(at) }' \
      "$scratch/out")" 3
done
