#!/bin/bash
# Idle replicas and idle connections give back the memory that they needed earlier.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/e2e/cluster_lib.sh
. tests/e2e/cluster_lib.sh
built quintet phase1_server phase3_server phase4_server phase5_server

# takes_less_than MEGABYTES PROCESS…: of their own memory, without the code that processes share.
takes_less_than() {
  local process kib=0
  for process in "${@:2}"; do
    kib=$((kib + $(awk '$1 == "RssAnon:" { print $2 }' "/proc/$process/status")))
  done
  echo "$(($# - 1)) processes take $kib KiB"
  [ "$kib" -lt $(($1 * 1000)) ]
}

for phase in 3 4 5; do
  start_cluster --phase "$phase" || exit 1
  mapfile -t replicas < <(sed -n 's/^node .*pid=\([0-9]*\).*/\1/p' "$scratch/printed")
  sentence "phase $phase has five replicas" is "${#replicas[@]}" 5
  sentence "five idle replicas of phase $phase take under 30 MB of their own" \
    eventually takes_less_than 30 "${replicas[@]}"
  stop_cluster
done

start_server "$bin/phase1_server" --tcp 0 --udp off --resp 0 --threads 1 || exit 1
# shellcheck disable=SC2016 # RESP's own sign
printf '*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1000000\r\n%01000000d\r\n' 0 >"$scratch/request"
answers=
for _ in {1..60}; do
  # shellcheck disable=SC2154 # start_server sets it
  exec {connection}<>"/dev/tcp/127.0.0.1/$resp_port"
  cat "$scratch/request" >&"$connection"
  IFS= read -r -t "$patience_s" answer <&"$connection"
  [ "$answer" != $'+OK\r' ] || answers+=.
done
sentence '60 Redis clients write a megabyte each' is "${#answers}" 60
sentence 'their idle connections hold none of it' eventually takes_less_than 20 "$server_pid"
stop_server
