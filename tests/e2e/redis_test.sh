#!/bin/bash
# Redis's own tools, python3-redis, node-redis, ioredis, redlock and redis-semaphore against phase 1 and five replicas
# of phases 3, 4 and 5.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/e2e/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
export NODE_PATH=$PWD/build/npm/node_modules
needs redis-cli redis-benchmark script || exit 0
with_python=true with_node=true
needs_python redis || with_python=false
needs_node redis ioredis redlock redis-semaphore || with_node=false

cli() { timeout "$patience_s" redis-cli -p "$1" "${@:2}" 2>&1; }
benchmark() {
  timeout "$patience_s" redis-benchmark -q --csv -c 10 -n 160 -t ping,set,get,incr,mset "$@" 2>&1 | tee "$scratch/rates"
  is "$(grep -c '^"' "$scratch/rates")" 7
}

# clients WHAT PORT…
clients() {
  local what=$1 port=$2 i
  shift
  sentence "$what: redis-cli sets and gets" is "$(cli "$port" set city Paris) $(cli "$port" get city)" 'OK Paris'
  sentence "$what: redis-cli -3" is "$(cli "$port" -3 get city)" Paris
  sentence "$what: redis-cli at a terminal" grep -q '"Paris"' \
    <(timeout "$patience_s" env TERM=dumb script -qec "redis-cli -p $port" /dev/null <<<$'get city\nquit')
  sentence "$what: redis-cli reads lines" \
    equals "$(printf 'MULTI\nINCR n\nEXEC\n' | cli "$port")" "$(printf 'OK\nQUEUED\n1')"
  sentence "$what: redis-cli --pipe" grep -q 'errors: 0, replies: 200' \
    <(for i in $(seq 200); do printf 'SET pipe:%s %s\r\n' "$i" "$i"; done | cli "$port" --pipe)
  sentence "$what: redis-cli --scan" is "$(cli "$port" --scan --pattern 'pipe:*' | sort -u | wc -l)" 200
  sentence "$what: redis-cli --stat" grep -q 'keys.*mem.*clients' \
    <(timeout "$patience_s" stdbuf -oL redis-cli -p "$port" --stat -i 0.1)
  for i in 1 16; do
    sentence "$what: redis-benchmark -P $i" benchmark -p "$port" -P "$i"
  done
  if $with_python; then
    sentence "$what: python3-redis" "$python" tests/e2e/redis_clients.py "$@"
  fi
  if $with_node; then
    sentence "$what: node-redis, ioredis, redlock and redis-semaphore" \
      timeout 60 node tests/e2e/redis_clients.js "$@"
  fi
}

start_server "$bin/phase1_server" --tcp 0 --udp 0 --resp 0
# shellcheck disable=SC2154 # start_server sets it
clients 'phase 1' "$resp_port"
stop_server

echo 'open sesame' >"$scratch/password"
start_server "$bin/phase1_server" --tcp off --udp off --resp 0 --requirepass-file "$scratch/password" --memory-max 1MiB
sentence 'without the password nothing is told' is "$(cli "$resp_port" get city)" 'NOAUTH Authentication required.'
with_password() { REDISCLI_AUTH='open sesame' cli "$resp_port" "$@"; }
sentence 'with it all is' is "$(with_password set city Paris)" OK
# fill_up: with 2 MB
fill_up() { for i in $(seq 100); do echo "SET large:$i $(printf '%020000d' 7)"; done | with_password; }
sentence 'a full store says so' grep -q '^OOM the store is full' <(fill_up)
sentence 'and takes deletes' is "$(with_password del city)" 1
stop_server

start_server "$bin/phase1_server" --tcp off --udp off --http 0 --resp 0 --requirepass-file "$scratch/password" \
  --memory-max 1MiB --when-full evict
sentence 'a full cache takes every write' is "$(fill_up | grep -c OK)" 100
sentence 'the last one is there, and the first is not' \
  is "$(with_password exists large:100) $(with_password exists large:1)" '1 0'
# shellcheck disable=SC2154
sentence 'and a metric counts what went' grep -q '^quintet_evicted_total [1-9]' \
  <(ask 127.0.0.1 "$http_port" $'GET /metrics HTTP/1.0\r\n\r')
stop_server

for phase in 3 4 5; do
  sentence "phase $phase: five replicas start" start_cluster --phase "$phase"
  mapfile -t ports < <(ports_of resp)
  clients "phase $phase" "${ports[@]}"
  stop_cluster
done
