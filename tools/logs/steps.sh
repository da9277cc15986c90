#!/bin/bash
# steps.sh PHASE FOLDER
#
# Plays one fixed script on a new cluster of this phase: PUT, GET and DELETE over TCP and UDP. Then
# it kills an acceptor, a replica, and the leader or coordinator, and sends a PUT after each kill.
# Phase 2 begins with a PUT and a GET by RPC.
#
# The script leaves the logs in FOLDER, which must not exist, and prints their steps. QUINTET_BIN
# names the folder of the programs.
set -euo pipefail
[ $# -eq 2 ] || { echo "usage: $0 PHASE FOLDER (PHASE is 1 to 5, and FOLDER must not exist yet)" >&2; exit 2; }
bin=${QUINTET_BIN:-build/bin}
phase=$1
folder=$2
timeout_s=60
# `quintet trace --steps` prints one block, a scene, for each action. A scene includes replies
# that are up to 250 ms late (SceneReader::delay). The pause is longer, so that no scene includes a
# part of the next action, such as the reply of a restarted replica.
pause_s=0.3
catch_up_s=1
coordinator=4       # the coordinator of the key "colour" among five replicas
flags=(--log-steps)
[ "$phase" -ne 2 ] || flags+=(--handlers pool --threads 2)

fail() {
  echo "steps: phase $phase: $* (the logs are in $folder)" >&2
  exit 1
}

mkdir -p "$(dirname "$folder")"
mkdir "$folder"
exec 9< <(exec "$bin/quintet" cluster --phase "$phase" --dir "$folder" --base-port 0 "${flags[@]}" </dev/null)
cluster=$!
trap 'kill -TERM "$cluster" 2>/dev/null || true; wait "$cluster" || true; rm -rf "$folder/data"' EXIT
trap 'exit 130' INT
trap 'exit 143' TERM
addresses=
until IFS= read -r -t "$timeout_s" line <&9 || fail "the cluster did not start"; [ "$line" = ready ]; do
  addresses+=$line$'\n'
done

last_leader() {
  sort "$folder"/logs/server-*.log | sed -nE 's/.* node=([0-9]+) .*event=leader .*/\1/p' | tail -n 1
}

ctl() {
  "$bin/quintet" ctl --dir "$folder" "$@" >/dev/null
  sleep "$pause_s"
}

# The client asks the leader or coordinator. Of the other replicas, the script first kills the one
# with the highest number.
sleep "$pause_s"
case $phase in
  1 | 2) asked=1 ;;
  3) asked=$coordinator ;;
  *) asked=$(last_leader) ;;
esac
[ -n "$asked" ] || fail "the cluster has no leader"
victim=$((phase <= 2 ? 1 : asked == 5 ? 4 : 5))

# ask TRANSPORT LINE
ask() {
  local transport=$1 address
  address=$(sed -nE "s/^node $asked .*\\b$transport=([^ ]*).*/\\1/p" <<<"$addresses")
  "$bin/${transport}_client" "$address" --no-demo --log "$folder/client.log" <<<"$2" 2>&1
}

must_succeed() {
  local said
  said=$(ask "$@") || fail "$said"
  sleep "$pause_s"
}

# Only Paxos and Raft can write while a replica is down. In the other phases the PUT may fail.
put_after_crash() {
  if [ "$phase" -ge 4 ]; then
    must_succeed tcp "PUT colour $1"
  else
    ask tcp "PUT colour $1" >/dev/null || true
    sleep "$pause_s"
  fi
}

if [ "$phase" -eq 2 ]; then
  must_succeed rpc 'PUT colour white'
  must_succeed rpc 'GET colour'
fi
must_succeed tcp 'PUT colour blue'
must_succeed udp 'GET colour'
must_succeed tcp 'DELETE colour'
if [ "$phase" -eq 4 ]; then
  ctl kill "$victim" acceptor
  must_succeed tcp 'PUT colour green'
fi
ctl kill "$victim"
put_after_crash red
if [ "$phase" -ge 3 ]; then
  ctl restart "$victim"
  sleep "$catch_up_s"
  dead=$asked
  ctl kill "$dead"
  [ "$phase" -ge 4 ] || asked=$victim
  for ((tries = 0; asked == dead; ++tries)); do
    [ "$tries" -lt $((3 * timeout_s)) ] || fail "the cluster elected no new leader"
    sleep "$pause_s"
    asked=$(last_leader)
  done
  sleep "$pause_s"
  put_after_crash yellow
fi
if [ "$phase" -eq 3 ]; then
  ctl restart "$dead"
  sleep "$catch_up_s"
  asked=$dead
  put_after_crash yellow # on a slow machine, the restarted replica may still refuse it
fi
ctl stop
wait "$cluster" || fail "the cluster ended with exit status $?"
sed -i -E "s/ phase=[0-9]+ / phase=$phase /" "$folder/client.log" # clients don't know the phase
"$bin/quintet" trace --steps "$folder"
