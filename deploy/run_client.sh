#!/bin/bash
# Runs a client with the server that deploy.sh started: run_client.sh NAME PORT TCP|UDP. Several
# clients can run at once with different names. When the client has ended, it brings server.txt up to
# date. Exits like the client: see docs/operations/clients.md.
set -euo pipefail
# shellcheck source=deploy/settings.sh
. "$(dirname "${BASH_SOURCE[0]}")/settings.sh"

if [ $# -ne 3 ]; then
  echo "Usage: ./run_client.sh <container-name> <port-number> <protocol>"
  exit 1
fi
name=$1
port=$2
case $3 in
  [Tt][Cc][Pp]) program=tcp_client ;;
  [Uu][Dd][Pp]) program=udp_client ;;
  *) fail "'$3' is no protocol: choose TCP or UDP" ;;
esac
[[ $name =~ ^[A-Za-z0-9][A-Za-z0-9_-]{0,39}$ ]] ||
  fail "'$name' is no name for a client: use 1 to 40 of the characters A-Z a-z 0-9 _ -, and begin with a letter or digit"
[[ $name != server-[0-9]* ]] || fail "'$name' is the name of a server's log: choose another name"
[ "$name" != "$QUINTET_SERVER" ] || fail "'$name' is the server's name: choose another name"

# start COMMAND…: the client runs in the background, because only then can this script pass a signal on.
start() {
  "$@" <&0 &
  client=$!
  trap 'is_signalled=yes; kill -TERM "$client" 2>/dev/null || true' INT TERM HUP
}

# Sets status to the client's. A signal interrupts `wait`.
await_client() {
  is_signalled=yes
  while [ $is_signalled = yes ]; do
    is_signalled=no status=0
    wait "$client" || status=$?
  done
  trap : INT TERM HUP  # server.txt takes only a moment
}

# The server collects its lines for a moment. So this waits, for up to 2 s, until its log has the last answer.
await_server_log() {
  local answer tries
  answer=$(grep -so ' event=answer op=[^ ]* ' "$QUINTET_LOGS/$name.log" | tail -n 1) || return 0
  for ((tries = 0; tries < 40; ++tries)); do
    if [ ! -e "$server_log" ] || grep -qsF "$answer" "$server_log"; then return 0; fi
    sleep 0.05 || true
  done
}

start_process() {
  [ -x "$bin/$program" ] || fail "$program is not built: run deploy/deploy.sh first"
  make_folders "$QUINTET_STATE"
  local other
  other=$(running "$name") || other=$(forgotten | sed -n "s/^$name //p")
  if [ -n "$other" ]; then
    fail "a client named $name runs already, as process $other"
  fi
  remember "$name" "$$"  # until the client runs
  touch "$QUINTET_LOGS/$name.log"
  return_to_owner "$root/logs"
  return_to_owner "$root/build/deploy"
  exec 9<"$QUINTET_STATE/$name.pid"  # see forgotten()
  start "$bin/$program" "$QUINTET_HOST" "$port" --name "$name" --log "$(shown "$QUINTET_LOGS")/$name.log"
  remember "$name" "$client"
}

start_container() {
  local terminal=-i
  [ ! -t 0 ] || terminal=-it
  make_folders
  set_container_flags
  start "$mode" run --rm "$terminal" --name "$name" "${container_flags[@]}" \
    -e TERM="${TERM:-dumb}" --no-healthcheck "$QUINTET_IMAGE" \
    "$program" "$QUINTET_SERVER" "$port" --name "$name" --log "/quintet/logs/$name.log"
}

mode=$(mode)
case $mode in
  docker | podman) say "a ${mode/docker/Docker} engine runs: $name is a container" ;;
  process) say "no container engine is used: $name is a plain process" ;;
esac
if [ "$mode" = process ]; then start_process; else start_container; fi
await_client
await_server_log
write_server_text || true
exit "$status"
