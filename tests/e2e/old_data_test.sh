#!/bin/bash
# Data directories of killed replicas of each release, in tests/data. Today's replicas read them,
# write more, and read both again.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/e2e/cluster_lib.sh
. tests/e2e/cluster_lib.sh

# --- 0.1.0: one replica, its segment without the zeros at the end ---------------------------------

start_replica() {
  start_server "$bin/phase$1_server" --tcp 0 --udp off --rpc 127.0.0.1:0 --data "$scratch/phase$1"
}
# answers_to LINE…: when the replica serves
answers_to() { eventually served "$@"; }
served() { ! ask "$tcp_host" "$tcp_port" "$@" | tee "$scratch/answers" | grep -c UNAVAILABLE >/dev/null && cat "$scratch/answers"; }

old=$'VALUE deep blue\nNOT_FOUND\nVALUE anew\nVALUE after the snapshot'
for phase in 3 4 5; do
  cp -r "tests/data/0.1.0/phase$phase" "$scratch"
  truncate -s 32M "$scratch/phase$phase"/segment-*
  sentence "phase $phase: it starts on old data" start_replica "$phase"
  sentence "phase $phase: every write is there" \
    equals "$(answers_to 'GET colour' 'GET key1' 'GET key2' 'GET last')" "$old"
  sentence "phase $phase: it writes on" is "$(answers_to 'PUT new 1')" OK
  stop_server KILL 2>/dev/null
  sentence "phase $phase: it starts on old and new data" start_replica "$phase"
  sentence "phase $phase: old and new writes are there" \
    equals "$(answers_to 'GET colour' 'GET key1' 'GET key2' 'GET last' 'GET new')" "$old"$'\nVALUE 1'
  stop_server TERM
done

# --- 0.2.0: clusters whose members changed, as tests/data/write.sh says ---------------------------

needs redis-cli || exit 0
tar -xf tests/data/0.2.0.tar.xz -C "$scratch" --one-top-level

# items_at NODE NAME: what the items that begin with NAME hold
items_at() {
  printf '%s\n' "get $2:text" "get $2:deleted" "hlen $2:hash" "hget $2:hash city" "hget $2:hash river" \
    "get $2:lasting" "pexpiretime $2:lasting" "hget $2:lasting_hash until" "pexpiretime $2:lasting_hash" \
    "get $2:expired" "get $2:counter" "get $2:$(printf '%01000d' 0)" "get $2:bytes" |
    redis-cli --no-raw -p "$(port_of "$1" resp)" | sed -E '/^\([0-9.]+s\)$/d'  # it adds the time of a slow answer
  exec 3<>"/dev/tcp/127.0.0.1/$(port_of "$1" memcache)"
  printf 'get %s:flags\r\n' "$2" >&3
  timeout "$patience_s" head -n 2 <&3 | tr -d '\r' | sed "s/$2://"
}
items='"deep blue"
(nil)
(integer) 2
"Paris"
"Seine"
"until 2100"
(integer) 4102444800000
"2100"
(integer) 4102444800000
(nil)
"42"
"a long key"
"nul\x00line\n\xff"
VALUE flags 77 4
flag'
# The GET of an expired item needs a write. Phase 3 refuses that while a replica on a busy machine is silent.
items_served_at() { ! items_at "$@" | tee "$scratch/items" | grep -c 'CLUSTERDOWN not done' >/dev/null && cat "$scratch/items"; }
has_all_items() {
  equals "$(eventually items_served_at "$1" early)" "$items" && equals "$(eventually items_served_at "$1" late)" "$items"
}

for phase in 3 4 5; do
  cp -r "$scratch/0.2.0/phase$phase" "$dir"
  sentence "phase $phase: a cluster starts on data of 0.2.0" start_cluster --phase "$phase" --replicas 3
  for node in 1 3 4; do
    sentence "phase $phase: node $node has every item" has_all_items "$node"
  done
  # Phase 3 needs all members, and would wait for node 2. Phases 4 and 5 need two, and node 4 is one of them.
  [ "$phase" -eq 3 ] || ctl kill 3
  sentence "phase $phase: the changed members write on" eventually prints OK tell 1 'PUT new 1'
  ctl kill 4
  ctl restart 4
  sentence "phase $phase: node 4 starts on old and new data" eventually prints 'VALUE 1' tell 4 'GET new'
  sentence "phase $phase: it still has every old item" has_all_items 4
  stop_cluster
done
