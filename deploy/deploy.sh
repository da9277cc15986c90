#!/bin/bash
# Starts a phase 1 server: deploy.sh. Stops and removes what an earlier call started, with its
# clients: deploy.sh cleanup-only. Uses containers if Docker or podman runs, otherwise processes, and
# says which. The cleanup brings server.txt up to date. Settings: see settings.sh.
set -euo pipefail
# shellcheck source=deploy/settings.sh
. "$(dirname "${BASH_SOURCE[0]}")/settings.sh"

cleanup_process() {
  local file name pid deadline
  while read -r name pid; do
    stop_process "$name" "$pid"
  done < <(forgotten)
  for file in "$QUINTET_STATE"/*.pid; do
    [ -e "$file" ] || continue
    stop "$(basename "$file" .pid)"
  done
  # The run_client.sh of a stopped client still writes server.txt. It holds the client's pid file.
  deadline=$((SECONDS + QUINTET_PATIENCE_S))
  while [[ $(held_files) == *"/fd/9 $(real_path "$QUINTET_STATE")/"* ]] && [ "$SECONDS" -lt "$deadline" ]; do
    sleep 0.05
  done
}

cleanup_containers() {
  local ids id
  ids=$(engine ps -aq --filter "label=$label")
  for id in $ids; do  # `rm -f` kills, and the server's log would lack its last lines
    case $(engine inspect -f '{{.Name}}' "$id" 2>/dev/null) in
      "$QUINTET_SERVER" | "/$QUINTET_SERVER") engine stop -t "$QUINTET_PATIENCE_S" "$id" >/dev/null || true ;;
    esac
  done
  # shellcheck disable=SC2086 # a list of ids
  [ -z "$ids" ] || engine rm -f $ids >/dev/null
  stopped=$((stopped + $(wc -w <<<"$ids")))
  if has_network --filter "label=$label_name" && [ -z "$(engine ps -aq --filter "network=$QUINTET_NETWORK")" ]; then
    engine network rm "$QUINTET_NETWORK" >/dev/null
  fi
}

has_network() { engine network ls --format '{{.Name}}' "$@" | grep -xF "$QUINTET_NETWORK" >/dev/null; }

start_process() {
  local pid deadline out=$QUINTET_STATE/server.out legacy=
  [ "$QUINTET_LEGACY" = no ] || legacy=--legacy
  [ -d /proc/self ] || fail "plain processes need Linux: start Docker or podman"
  trap 'return_to_owner "$root/logs"; return_to_owner "$root/build"' EXIT
  make -s -C "$root" phase1
  "$bin/quintet" trace --help >/dev/null  # for server.txt: tools/stand_in.sh builds it at its first use
  make_folders "$QUINTET_STATE"
  : >"$out"
  setsid "$bin/phase1_server" \
    --tcp "$(endpoint "$QUINTET_TCP")" --udp "$(endpoint "$QUINTET_UDP")" \
    --log "$server_log" ${legacy:+"$legacy"} >"$out" 2>"$QUINTET_STATE/server.err" </dev/null &
  pid=$!
  deadline=$((SECONDS + QUINTET_PATIENCE_S))
  remember "$QUINTET_SERVER" "$pid"
  until grep -q '^ready ' "$out"; do
    if ! running "$QUINTET_SERVER" >/dev/null || [ "$SECONDS" -ge "$deadline" ]; then
      "$root/tools/fit.sh" <"$QUINTET_STATE/server.err" >&2
      stop "$QUINTET_SERVER"
      fail "the server did not start"
    fi
    sleep 0.05
  done
  say "the server runs as process $pid: $(grep '^ready ' "$out")"
}

start_container() {
  build_image "$QUINTET_IMAGE"
  make_folders
  set_container_flags
  has_network || engine network create --label "$label" "$QUINTET_NETWORK" >/dev/null
  engine run -d --name "$QUINTET_SERVER" "${container_flags[@]}" \
    -e QUINTET_TCP="$QUINTET_TCP" -e QUINTET_UDP="$QUINTET_UDP" \
    -e QUINTET_LEGACY="$QUINTET_LEGACY" \
    -p "$(endpoint "$QUINTET_TCP"):$QUINTET_TCP/tcp" \
    -p "$(endpoint "$QUINTET_UDP"):$QUINTET_UDP/udp" \
    "$QUINTET_IMAGE" >/dev/null ||
    fail "the server did not start. A second deployment needs its own QUINTET_SERVER, ports and folders"
  local deadline=$((SECONDS + QUINTET_PATIENCE_S))
  until engine logs "$QUINTET_SERVER" 2>/dev/null | grep -q '^ready '; do
    if [ "$SECONDS" -ge "$deadline" ]; then
      engine logs "$QUINTET_SERVER" >&2
      fail "the server did not start"
    fi
    sleep 0.2
  done
  say "the server runs as container $QUINTET_SERVER:" \
    "$(engine logs "$QUINTET_SERVER" | grep '^ready ')"
}

if [ $# -gt 1 ] || { [ $# -eq 1 ] && [ "$1" != cleanup-only ]; }; then
  echo "Usage: ./deploy.sh [cleanup-only]"
  exit 1
fi
mode=$(mode)
case $mode in
  docker | podman) say "a ${mode/docker/Docker} engine runs: using containers" ;;
  process) say "no container engine is used: running plain processes" ;;
esac
cleanup_process  # in both modes: the engine may have started after the earlier call
[ "$mode" = process ] || cleanup_containers
if [ $# -eq 1 ]; then
  if [ "$QUINTET_MODE:$mode" = auto:process ] && command -v docker podman >/dev/null; then
    say "no container engine answers: if it ran containers before, start it and clean up again"
  fi
  [ "$stopped" -gt 0 ] || say "nothing that it started from $(shown "$QUINTET_STATE") was running"
  if { [ "$stopped" -gt 0 ] || [ "$server_log" -nt "$server_text" ]; } && write_server_text; then
    say "what the server did is in $(shown "$server_text")"
  fi
  say "cleaned up"
  exit 0
fi
if [ "$mode" = process ]; then start_process; else start_container; fi
say "its log: $(shown "$server_log")"
say "to hand in, after a client has ended: $(shown "$server_text")"
say "clients: deploy/run_client.sh NAME PORT TCP|UDP; stop: deploy/deploy.sh cleanup-only"
