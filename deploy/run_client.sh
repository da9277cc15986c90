#!/bin/bash
# Runs a client with the server that deploy.sh started: run_client.sh NAME PORT TCP|UDP. Several
# clients can run at once with different names. Exits like the client: see
# docs/operations/clients.md.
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

run_process() {
  [ -x "$bin/$program" ] || fail "$program is not built: run deploy/deploy.sh first"
  make_folders "$QUINTET_STATE"
  local other
  other=$(running "$name") || other=$(forgotten | sed -n "s/^$name //p")
  if [ -n "$other" ]; then
    fail "a client named $name runs already, as process $other"
  fi
  remember "$name" "$$"  # this process becomes the client
  touch "$QUINTET_LOGS/$name.log"
  return_to_owner "$root/logs"
  return_to_owner "$root/build/deploy"
  exec 9<"$QUINTET_STATE/$name.pid"  # see forgotten()
  exec "$bin/$program" "$QUINTET_HOST" "$port" --name "$name" --log "$(shown "$QUINTET_LOGS")/$name.log"
}

run_container() {
  local terminal=-i
  [ ! -t 0 ] || terminal=-it
  make_folders
  set_container_flags
  exec "$mode" run --rm "$terminal" --name "$name" "${container_flags[@]}" \
    -e TERM="${TERM:-dumb}" --no-healthcheck "$QUINTET_IMAGE" \
    "$program" "$QUINTET_SERVER" "$port" --name "$name" --log "/quintet/logs/$name.log"
}

mode=$(mode)
case $mode in
  docker | podman) say "a ${mode/docker/Docker} engine runs: $name is a container" ;;
  process) say "no container engine is used: $name is a plain process" ;;
esac
if [ "$mode" = process ]; then run_process; else run_container; fi
