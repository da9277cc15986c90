#!/bin/bash
# Writes the data of a release, for tests/e2e/old_data_test.sh: write.sh FOLDER-OF-ITS-PROGRAMS tests/data/VERSION.tar.xz
#
# For each of phases 3 to 5 it packs the folder of a `quintet cluster` whose replicas were killed.
# Nodes 1 to 3 founded it, node 4 was added and node 2 removed. Each kind of item is written twice:
# `early` lies in a snapshot, `late` only in the journal.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../e2e/lib.sh"
bin=$1
# shellcheck source=tests/e2e/cluster_lib.sh
. tests/e2e/cluster_lib.sh
set -e

redis() { redis-cli -p "$(port_of 1 resp)" "$@" >/dev/null; }

write_items() {
  tell 1 "PUT $1:text deep blue" "PUT $1:deleted soon" "DELETE $1:deleted" >/dev/null
  redis hset "$1:hash" city Paris river Seine dropped soon
  redis hdel "$1:hash" dropped
  redis set "$1:lasting" 'until 2100' pxat 4102444800000
  redis hset "$1:lasting_hash" until 2100
  redis pexpireat "$1:lasting_hash" 4102444800000
  redis set "$1:expired" gone px 1000
  redis incrby "$1:counter" 42
  redis set "$1:$(printf '%01000d' 0)" 'a long key'
  printf 'nul\0line\n\377' | redis -x set "$1:bytes"
  exec 3<>"/dev/tcp/127.0.0.1/$(port_of 1 memcache)"
  printf 'set %s:flags 77 0 4\r\nflag\r\n' "$1" >&3
  read -r <&3
  exec 3<&-
}

for phase in 3 4 5; do
  start_cluster --phase "$phase" --replicas 3 --snapshot-every 64KiB
  write_items early
  "$quintet" ctl --dir "$dir" add 4
  for _ in $(seq 30); do
    redis set filler "$(printf '%04000d' 0)"
    redis del filler
  done
  "$quintet" ctl --dir "$dir" stop
  wait "$cluster_pid"
  start_cluster --phase "$phase" --replicas 3
  "$quintet" ctl --dir "$dir" remove 2
  write_items late
  for node in 1 3 4; do
    "$quintet" ctl --dir "$dir" kill "$node"
  done
  rm -r "$dir/data/node2.left"
  mkdir "$scratch/phase$phase"
  cp -r --sparse=always "$dir/data" "$dir/members" "$scratch/phase$phase"
  stop_cluster
done
tar -c --sparse --xz --owner 0 --group 0 --numeric-owner -f "$2" -C "$scratch" phase3 phase4 phase5
