#!/bin/bash
# libmemcached's tools and python3-pymemcache against phase 1 and five replicas of phases 3, 4 and 5.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/e2e/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
needs memc{capable,cp,cat,exist,dump,stat,touch,rm,ping,slap,aslap,flush} || exit 0
needs_python pymemcache || exit 0

tool() { timeout "$patience_s" "memc$1" --servers="127.0.0.1:$port" "${@:2}" 2>&1; }

capable() {
  timeout 60 memccapable -v -t "$patience_s" -h 127.0.0.1 -p "$port" -a 2>&1 | tee "$scratch/capable"
  [ "$(grep -c '\[pass\]' "$scratch/capable")" = 27 ]
}

# clients WHAT PORT…
clients() {
  local what=$1
  port=$2
  shift
  sentence "$what: memccapable, 27 of 27" capable
  echo 'deep blue' >"$scratch/colour"
  sentence "$what: memccp" tool cp "$scratch/colour"
  sentence "$what: memccat" is "$(tool cat colour)" 'deep blue'
  sentence "$what: memcexist" tool exist colour
  sentence "$what: memcdump" grep -qx colour <(tool dump)
  sentence "$what: memcstat" grep -q 'curr_items: [1-9]' <(tool stat)
  sentence "$what: memctouch" tool touch colour
  sentence "$what: memcrm" tool rm colour
  sentence "$what: it is gone" [ "$(tool cat colour)" != 'deep blue' ]
  sentence "$what: memcping" tool ping
  sentence "$what: memcslap" grep -q 'set *40 keys' <(tool slap --concurrency=4 --execute-number=10 --test=set)
  sentence "$what: memcaslap" grep -q 'Ops: 100 ' \
    <(timeout "$patience_s" memcaslap -s "127.0.0.1:$port" -T 1 -c 4 -x 100 2>&1)
  sentence "$what: memcflush" tool flush
  sentence "$what: python3-pymemcache" "$python" tests/e2e/memcache_clients.py "$@"
}

start_server "$bin/phase1_server" --tcp 0 --udp 0 --memcache 0
# shellcheck disable=SC2154 # start_server sets it
clients 'phase 1' "$memcache_port"
stop_server

for phase in 3 4 5; do
  sentence "phase $phase: five replicas start" start_cluster --phase "$phase"
  mapfile -t ports < <(ports_of memcache)
  clients "phase $phase" "${ports[@]}"
  stop_cluster
done
