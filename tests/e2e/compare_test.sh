#!/bin/bash
# `quintet compare` from a shell. tests/tools/logs/compare_test.cc tests its figures.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
quintet=$bin/quintet

capture "$quintet" compare "$scratch/nothing"
sentence 'comparing no logs is exit 1, with a reason' [ "$status" = 1 -a -s "$scratch/err" ]

mkdir -p "$scratch/made/phase1_made" "$scratch/made/phase2_made"
for phase in 1 2; do
  head='2026-01-01T00:00:0'
  for us in 3 1 5 2 4; do
    echo "$head$us.000000Z info phase=$phase client=c event=request op=c.$us verb=get" \
      'key="a client=x event=answer us=7"'
    echo "$head$us.0000${us}0Z info phase=$phase client=c event=answer op=c.$us result=not_found" \
      "us=${us}0"
  done >"$scratch/made/phase${phase}_made/made.log"
done
capture "$quintet" compare "$scratch/made" --html "$scratch/report.html"
sentence 'each folder called phase… is a row' \
  is "$(awk '/^phase[12]_made *5 / { print $1, $2, $7 }' "$scratch/out")" \
  $'phase1_made 5 0.03\nphase2_made 5 0.03'
sentence 'below it stands what to trust each with' \
  is "$(grep -c '^phase[12]_made *nothing yet' "$scratch/out")" 2
sentence 'the report is one file' grep -q '"name":"phase2_made"' "$scratch/report.html"
capture "$quintet" compare "$scratch/made/phase1_made" "$scratch/made/phase2_made"
sentence 'folders can be named one by one' is "$(grep -c '^phase[12]_made *5 ' "$scratch/out")" 2
capture "$quintet" check "$scratch/made/phase1_made/made.log"
sentence 'a client log is judged by check too' \
  is "$(cat "$scratch/out")" 'linearizable: 5 operations on 1 key'

# 400 MB of a server's log, with less memory than that.
mkdir -p "$scratch/large"
answer='2026-01-01T00:00:01.000030Z info phase=1 event=answer to=127.0.0.1:9 transport=tcp'
seq -f "$answer verb=get result=ok us=30 op=c.%.0f" 3500000 >"$scratch/large/server-1.log"
(ulimit -v 300000 && capture "$quintet" compare "$scratch/large" &&
  [ "$status" = 0 ] && cp "$scratch/out" "$scratch/large.out")
sentence 'a log that is larger than the memory is compared' \
  grep -q '^large \* *3500000' "$scratch/large.out"
rm -r "$scratch/large"

capture "$quintet" compare "$scratch/made" --html /nowhere/at/all.html
sentence 'a report that cannot be written is exit 1' is "$status" 1

# By hand: servers and clients log where they do by default, and phase 2 runs twice.
mkdir "$scratch/hand"
cd "$scratch/hand" || exit 1
mkdir -p lone/phase1_sockets
echo '2026-01-01T00:00:01.000000Z info phase=1 client=c event=request op=c.1 verb=get key=a' \
  >lone/phase1_sockets/tcp_client.log
capture "$quintet" compare lone
sentence 'a client that never reached a server is no run of phase 1' \
  grep -q '1 operation is left out' "$scratch/err"
for phase in 2 5 1 2; do
  doors=(--tcp 127.0.0.1:0 --udp 127.0.0.1:0)
  [ "$phase" = 1 ] || doors+=(--rpc 127.0.0.1:0)
  # start_server adds --log FILE, which the inner shell drops.
  # shellcheck disable=SC2016
  start_server bash -c 'exec "${@:1:$#-2}"' default "$bin/phase${phase}_server" "${doors[@]}"
  printf 'GET a\nPUT a %s\n' "$phase" |
    "$bin/tcp_client" "$tcp_host" "$tcp_port" --no-demo --timeout "${patience_s}s" >/dev/null
  echo 'GET a' |
    "$bin/udp_client" "$udp_host" "$udp_port" --no-demo --timeout "${patience_s}s" >/dev/null
  stop_server INT
done
capture "$quintet" compare logs
sentence 'phases that were run by hand each have their own operations, and the right verdict' \
  is "$(awk '/^phase[0-9]_/ && NF == 20 { print $1, $2, $NF }' "$scratch/out")" \
  $'phase1_sockets 3 yes\nphase2_rpc 6 yes\nphase5_raft 3 yes'
capture "$quintet" trace logs/phase5_raft --slowest 9
sentence 'trace finds the clients of a phase too' grep -q '^phase5_raft: 3 operations' "$scratch/out"
