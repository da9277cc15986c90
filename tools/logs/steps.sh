#!/bin/bash
# steps.sh PHASE FOLDER
#
# Plays one fixed script on a new cluster of this phase: PUT, GET, DELETE, kill a replica, PUT. It
# leaves the logs in FOLDER, which must not exist, and prints their steps. Setting: QUINTET_BIN.
set -euo pipefail
[ $# -eq 2 ] || { echo "usage: $0 PHASE FOLDER" >&2; exit 2; }
bin=${QUINTET_BIN:-build/bin}
phase=$1
folder=$2
timeout_s=60
pause_s=0.2         # so that no two operations share a message or a sync
coordinator=4       # of the key "colour", among five replicas
flags=(--log-steps)
[ "$phase" -ne 2 ] || flags+=(--handlers pool --threads 2)

fail() {
  echo "steps: phase $phase: $*" >&2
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
until IFS= read -r -t "$timeout_s" line <&9 || fail "it did not start"; [ "$line" = ready ]; do
  addresses+=$line$'\n'
done

# The client asks the leader or coordinator. The last of the others dies.
sleep "$pause_s"
case $phase in
  1 | 2) asked=1 ;;
  3) asked=$coordinator ;;
  *) asked=$(sort "$folder"/logs/server-*.log | sed -nE 's/.* node=([0-9]+) .*event=leader .*/\1/p' | tail -n 1) ;;
esac
[ -n "$asked" ] || fail "it has no leader"
victim=$((phase <= 2 ? 1 : asked == 5 ? 4 : 5))

# ask TRANSPORT LINE: from phase 2 on the client uses RPC.
ask() {
  local transport=$1 address
  [ "$phase" -eq 1 ] || transport=rpc
  address=$(sed -nE "s/^node $asked .*\\b$transport=([^ ]*).*/\\1/p" <<<"$addresses")
  "$bin/${transport}_client" "$address" --no-demo --log "$folder/client.log" <<<"$2" 2>&1
}

for operation in 'tcp PUT colour blue' 'udp GET colour' 'tcp DELETE colour'; do
  said=$(ask "${operation%% *}" "${operation#* }") || fail "$said"
  sleep "$pause_s"
done
"$bin/quintet" ctl --dir "$folder" kill "$victim" >/dev/null
ask tcp 'PUT colour red' >/dev/null || [ "$phase" -le 3 ] || fail "the write after the crash got no answer"
sleep "$pause_s"
"$bin/quintet" ctl --dir "$folder" stop >/dev/null
wait "$cluster" || fail "the cluster ended with exit status $?"
"$bin/quintet" trace --steps "$folder"
