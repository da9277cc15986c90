#!/bin/bash
# The table "What a cluster survives" of docs/operations/recovery.md, row by row, in phases 3 to 5.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/e2e/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"

# says NODE LINE: its answer, now
says() {
  local tcp
  tcp=$("$quintet" ctl --dir "$dir" status | awk -v node="$1" '$1 == node { print $4 }')
  ask "${tcp%:*}" "${tcp##*:}" "$2"
}
# says_like NODE LINE PATTERN
says_like() {
  local got
  got=$(says "$1" "$2")
  echo "node $1 says to $2: $got"
  # shellcheck disable=SC2053 # a pattern
  [[ $got = $3 ]]
}
comes_to_say() { eventually says_like "$@"; }
# guesses_nothing NODE: on an empty disk it must not answer for what others still have
guesses_nothing() { says_like "$1" 'GET kept' '@(UNAVAILABLE|UNKNOWN)*'; }
# replace_disk NODE: as the table says it
replace_disk() {
  ctl kill "$1"
  ctl remove "$1"
  # Phase 3: the replica that was asked may first learn something from the others. Then it says so.
  ! grep -q 'try again' "$scratch/err" || ctl remove "$1"
  ctl add "$1"
}
lose_disk() {
  ctl kill "$1"
  rm -rf "$dir/lost$1"
  mv "$dir/data/node$1" "$dir/lost$1"
  ctl restart "$1"
}

survives() {
  local phase=$1 what="phase $1" node
  dir=$scratch/phase$phase
  sentence "$what: three replicas start" start_cluster --phase "$phase" --replicas 3
  sentence "$what: a write is acknowledged" comes_to_say 1 'PUT kept 1' OK

  ctl kill 3
  sentence "$what: while one process is gone, the others answer reads" comes_to_say 1 'GET kept' 'VALUE 1'
  if [ "$phase" = 3 ]; then
    sentence "$what: and refuse writes" comes_to_say 2 'PUT other 1' '[AU][BN]*'
  else
    sentence "$what: and take writes" comes_to_say 2 'PUT other 1' OK
  fi
  ctl restart 3
  sentence "$what: once it is back, all write" comes_to_say 3 'PUT other 2' OK

  lose_disk 2
  sentence "$what: a replica that lost its disk guesses nothing" guesses_nothing 2
  replace_disk 2
  sentence "$what: removed and added, it has all again" comes_to_say 2 'GET kept' 'VALUE 1'

  ctl kill 1
  cp -a "$dir/data/node1" "$dir/older"
  ctl restart 1
  sentence "$what: a replica writes after its disk was copied" comes_to_say 1 'PUT other 3' OK
  ctl kill 1
  rm -r "$dir/data/node1"
  mv "$dir/older" "$dir/data/node1"
  ctl restart 1
  sentence "$what: on that older copy it refuses to serve" comes_to_say 1 'GET other' 'UNAVAILABLE*'
  replace_disk 1
  sentence "$what: replaced, it has the later write" comes_to_say 1 'GET other' 'VALUE 3'

  ctl kill 3
  rm "$dir"/data/node3/segment-*
  ctl restart 3
  sentence "$what: without its journal a replica refuses to start" test "$status" -ne 0
  rm -r "$dir/data/node3"
  ctl restart 3
  replace_disk 3
  sentence "$what: replaced, it has all again" comes_to_say 3 'GET kept' 'VALUE 1'

  lose_disk 1
  lose_disk 2
  sentence "$what: two that lost their disks found no second cluster" guesses_nothing 1
  sentence "$what: nor do they answer together" guesses_nothing 2
  ctl kill 1
  rm -rf "$dir/data/node1"
  mv "$dir/lost1" "$dir/data/node1"
  ctl restart 1
  replace_disk 2
  sentence "$what: with one of those disks back, nothing is lost" comes_to_say 2 'GET kept' 'VALUE 1'
  sentence "$what: and all write" comes_to_say 1 'PUT other 4' OK

  for node in 1 2 3; do lose_disk $node; done
  sentence "$what: when all disks are lost, no replica guesses" guesses_nothing 1
  stop_cluster
}

misses_a_change() {
  local what="phase $1"
  dir=$scratch/away$1
  sentence "$what: three replicas start without the proxy" start_cluster --phase "$1" --replicas 3 --links direct
  sentence "$what: a member takes a write before it goes away" comes_to_say 3 'PUT kept 2' OK
  ctl kill 3
  ctl add 4
  ctl add 5
  ctl remove 1
  ctl remove 2
  sentence "$what: meanwhile all its peers are replaced" is "$status" 0
  ctl kill 4
  ctl restart 3
  sentence "$what: it returns, and is a majority with a member that it never met" comes_to_say 3 'PUT other 1' OK
  sentence "$what: they have its write" comes_to_say 5 'GET kept' 'VALUE 2'
  stop_cluster
}

for phase in 3 4 5; do
  survives "$phase"
done
misses_a_change 4
misses_a_change 5
