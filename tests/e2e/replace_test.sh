#!/bin/bash
# Every member of a cluster is replaced, one by one, twice, under load, each killed by kill -9 before it
# is removed. Whatever was acknowledged stays, and any majority goes on. Phases 3 to 5.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/e2e/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"

address() { "$quintet" ctl --dir "$dir" status | awk -v node="$1" '$1 == node { print $4 }'; }
# comes_to_say NODE LINE WANTED: within the patience
comes_to_say() {
  local at
  at=$(address "$1")
  eventually prints "$3" ask "${at%:*}" "${at##*:}" "$2"
}
# load FILE NODE…: a history of clients that ask these, until load_ends
load() {
  local history=$1 node targets=
  shift
  for node; do targets+=${targets:+,}$(address "$node"); done
  "$quintet" bench --target "line://$targets" --no-fill --clients 4 --ids --seconds 4 --keys 20 --swaps 10 \
    --attempt-timeout 500ms --timeout 20s --seed "$RANDOM" --history "$history.jsonl" \
    >"$history.json" 2>&1 </dev/null &
  load_pid=$!
}

replace_all() {
  local phase=$1 what="phase $1" old new fine=yes
  dir=$scratch/phase$phase
  rm -f "$scratch/fifo" "$scratch/printed"
  sentence "$what: three replicas start" start_cluster --phase "$phase" --replicas 3
  sentence "$what: a write is acknowledged" comes_to_say 1 'PUT kept 1' OK
  for old in 1 2 3 4 5 6; do
    new=$((old + 3))
    load "$dir/load$old" $((old + 1)) $((old + 2))
    ctl add "$new"
    [ "$status" = 0 ] || fine="add $new: $(cat "$scratch/err")"
    ctl kill "$old"
    ctl remove "$old"
    ! grep -q 'try again' "$scratch/err" || ctl remove "$old"
    [ "$status" = 0 ] || fine="remove $old: $(cat "$scratch/err")"
    wait "$load_pid" || fine="load: $(cat "$dir/load$old.json")"
  done
  sentence "$what: all three were replaced, twice" is "$fine" yes
  sentence "$what: what was acknowledged before is there" comes_to_say 9 'GET kept' 'VALUE 1'
  capture "$quintet" check "$dir"/load*.jsonl
  sentence "$what: what clients saw meanwhile is linearizable" is "$status" 0
  tail -n 5 "$scratch/out" | sed 's/^/# /'
  if [ "$phase" != 3 ]; then
    ctl kill 7
    sentence "$what: any two of the new ones go on" comes_to_say 8 'PUT kept 2' OK
  fi
  ctl stop
  wait "$cluster_pid"
  cluster_pid=
  exec 8<&-
  sed 's/^/# /' "$scratch/cluster.err"
}

for phase in 3 4 5; do
  replace_all "$phase"
done
