#!/bin/bash
# Members of a running cluster change under load. Three replicas become five, the leader is removed,
# and a node that lost its disk comes back as a new member. quintet check judges what the clients
# saw.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
quintet=$bin/quintet
built quintet phase{3..5}_server

# start_cluster PHASE DIR [REPLICAS]: leaves the founders' TCP addresses in $targets.
start_cluster() {
  local fifo="$scratch/cluster.$1"
  rm -f "$fifo"
  mkfifo "$fifo"
  "$quintet" cluster --phase "$1" --replicas "${3:-3}" --dir "$2" --base-port 0 >"$fifo" \
    2>"$2.err" </dev/null &
  cluster_pid=$!
  cluster_ready "$fifo"
}

ctl() {
  capture "$quintet" ctl --dir "$dir" "$@"
  cat "$scratch/out" "$scratch/err"
  return "$status"
}
# column NODE NAME: of ctl status
column() {
  "$quintet" ctl --dir "$dir" status | awk -v node="$1" -v n="$2" '$1 == node { print $n }'
}
nodes() { "$quintet" ctl --dir "$dir" status | awk '$1 ~ /^[0-9]+$/ { printf "%s ", $1 }'; }
# page NODE: its /status
page() {
  local http
  http=$(column "$1" 7)
  # shellcheck disable=SC2016 # the inner shell expands it
  timeout "$patience_s" bash -c 'exec 3<>"/dev/tcp/$0/$1"; printf "GET /status HTTP/1.0\r\n\r\n" >&3; cat <&3' \
    "${http%:*}" "${http##*:}" 2>/dev/null
}
leader_now() {
  local node
  for node in $(nodes); do
    if page "$node" | grep -q '"plays_leader": *1'; then
      echo "$node"
      return
    fi
  done
  false
}
leader() { eventually leader_now; }
# leads NODE: if not, it is asked to. On a slow machine another one may have been elected meanwhile.
leads() { is "$(leader)" "$1" || { ctl transfer "$1"; false; }; }
# another_leads NODE: another node than this one, which is gone, leads.
another_leads() {
  local now
  now=$(leader)
  [ -n "$now" ] && [ "$now" != "$1" ]
}
# answers NODE LINE WANTED: waits until the node gives this answer.
answers() {
  local tcp
  tcp=$(column "$1" 4)
  eventually prints "$3" ask "${tcp%:*}" "${tcp##*:}" "$2"
}
answered() { grep -c '"result": *"ok"' "$dir/history.jsonl"; }
# recorded COUNT: the load has had so many operations answered.
recorded() { [ "$(answered)" -ge "$1" ]; }

members_change() {
  local phase=$1 what="phase $1" old new left
  dir=$scratch/phase$phase
  mkdir -p "$dir"
  sentence "$what: three replicas start" start_cluster "$phase" "$dir"
  "$quintet" bench --target "line://$targets" --clients 6 --ids --seconds 600 --keys 40 \
    --swaps 10 --attempt-timeout 500ms --timeout 20s --seed 1 --history "$dir/history.jsonl" \
    >"$dir.json" 2>"$dir.bench" </dev/null &
  bench_pid=$!
  sentence "$what: the load begins" eventually recorded 100
  sentence "$what: a fourth is added" ctl add 4
  sentence "$what: and a fifth" ctl add 5
  sentence "$what: who is a member cannot be added" \
    is "$(ctl add 5)" 'quintet ctl: node 5 is a member already; to replace its disk, remove it first'
  answers 1 'PUT marker five' OK >/dev/null
  sentence "$what: the newcomers serve what was written before and since" \
    answers 5 'GET marker' 'VALUE five'
  if [ "$phase" != 3 ]; then
    old=$(leader)
    new=$((old == 4 ? 5 : 4))
    sentence "$what: leadership goes to a newcomer" ctl transfer "$new"
    sentence "$what: which leads then" eventually leads "$new"
  fi
  old=" $(nodes)"
  if [ "$phase" = 3 ]; then  # nobody leads
    sentence "$what: one is removed" ctl remove 2
    echo 'leader is node 2' >>"$scratch/out"
  else
    sentence "$what: the leader is removed" ctl remove leader
  fi
  for new in $old; do
    [[ " $(nodes)" = *" $new "* ]] || break  # this one is gone
  done
  sentence "$what: it was named" grep -q "^leader is node $new$" "$scratch/out"
  sentence "$what: its process is gone" is "$(nodes | wc -w)" 4
  sentence "$what: and its folder stands aside" [ -d "$dir/data/node$new.left" ]
  [ "$phase" = 3 ] || sentence "$what: another one leads" another_leads "$new"

  # A disk is lost. The node is refused, and can only come back as a new member.
  left=$((new == 3 ? 2 : 3))
  ctl kill "$left" >/dev/null
  if [ "$phase" = 5 ]; then
    ctl transfer "$left" >/dev/null
    sentence "$what: leadership is not handed to the dead, and that is said at once" \
      grep -qE "^quintet ctl: node $left(: it has not been heard| did not take over)" "$scratch/err"
  fi
  rm -rf "$dir/data/node$left"
  mkdir "$dir/data/node$left"
  ctl restart "$left" >/dev/null
  sentence "$what: a node that lost its disk is refused" \
    appears 'event=refused .*quintet ctl remove, then add' "$dir/logs/server-$left.log"
  sentence "$what: it is removed" ctl remove "$left"
  sentence "$what: and added, on a new disk" ctl add "$left"
  sentence "$what: and serves again" answers "$left" 'GET marker' 'VALUE five'
  sentence "$what: who was never there cannot be removed" \
    is "$(ctl remove 9)" 'quintet ctl: node 9 is no member'

  sentence "$what: the load is answered after all these changes" \
    eventually recorded $(($(answered) + 100))
  sentence "$what: the load ends" stop_bench
  capture "$quintet" check "$dir/history.jsonl"
  head -n 20 "$scratch/out" | sed 's/^/# /'
  sentence "$what: the history is linearizable" is "$status" 0
  ctl stop >/dev/null
  wait "$cluster_pid"
  exec 8<&-
  old=$(sed 1d "$dir/members" | wc -l)
  sentence "$what: started again, the cluster has the members that it had" \
    start_cluster "$phase" "$dir"
  sentence "$what: as many" [ "$old" = 4 -a "$(nodes | wc -w)" = 4 ]
  sentence "$what: which serve" answers "$left" 'GET marker' 'VALUE five'
  ctl stop >/dev/null
  wait "$cluster_pid"
  cluster_pid=
  exec 8<&-
  sentence "$what: no replica ended by itself" [ ! -s "$dir.err" ]
  cat "$dir.json" "$dir.bench" "$dir.err" | sed 's/^/# /'
}

# The dead nodes, and nodes that only the replicas know.
troubled_members() {
  local what="phase 5" dead old
  dir=$scratch/troubled
  mkdir -p "$dir"
  sentence "$what: five replicas start" start_cluster 5 "$dir" 5
  sentence "$what: and a sixth is added" ctl add 6
  old=$(leader)
  sentence "$what: the leader is killed" ctl kill leader
  sentence "$what: it was the one that is named" is "$(cat "$scratch/out")" "leader is node $old"
  sentence "$what: as soon as another leads, that is killed" ctl kill leader
  dead=$(sed -n 's/^leader is node //p' "$scratch/out")
  sentence "$what: it was another" [ -n "$dead" -a "$dead" != "$old" ]
  ctl restart "$old" >/dev/null
  sentence "$what: with one dead, the leader is removed" ctl remove leader
  ctl restart "$dead" >/dev/null
  sentence "$what: a newcomer is added" ctl add 7
  ctl stop >/dev/null
  wait "$cluster_pid"
  exec 8<&-
  sed -i '/^7 /d' "$dir/members"
  sentence "$what: the cluster starts again without it" start_cluster 5 "$dir" 5
  sentence "$what: whom only the replicas remember is removed all the same" ctl remove 7
  sentence "$what: and is no member then" is "$(ctl remove 7)" 'quintet ctl: node 7 is no member'
  ctl stop >/dev/null
  wait "$cluster_pid"
  cluster_pid=
  exec 8<&-
  sed 's/^/# /' "$dir.err"
}

troubled_members
for phase in 3 4 5; do
  members_change "$phase"
done
