#!/bin/bash
# Phase 3: a majority removes a replica that is cut off. A minority needs --force, unless the silent
# replica's process has ended.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/e2e/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"

# removes NODE FLAG…: the first call may find the node silent for too short a time
removes() {
  ctl remove "$@"
  [ "$status" = 0 ]
}
asks_for_force() { ! removes "$1" && grep -q -e --force "$scratch/err"; }
misses() { [[ $(tell "$1" 'PUT other 1') = *'does not answer'* ]]; }

sentence 'three replicas start' start_cluster --phase 3 --replicas 3
sentence 'a write is acknowledged' eventually prints OK tell 1 'PUT k 1'
ctl partition 1,2 3
eventually misses 1
sentence 'two remove the third, which is cut off' eventually removes 3
sentence 'and write again' eventually prints OK tell 1 'PUT k 2'
ctl pause 2
eventually misses 1
sentence 'one of two is asked for --force to remove a paused one' eventually asks_for_force 2
sentence 'with --force it is removed' eventually removes 2 --force
sentence 'and the last one writes' eventually prints OK tell 1 'PUT k 3'
ctl add 2
ctl kill 2
rm -r "$dir/data/node2"
sentence 'a replica whose process and disk are gone needs no --force' eventually removes 2
ctl remove 1
sentence 'the last member is told that it stays' grep -q "can't leave" "$scratch/err"
ctl status --force
sentence 'other verbs refuse --force' is "$status" 2
stop_cluster
