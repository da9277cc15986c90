#!/bin/bash
# examples.sh [FOLDER]
#
# Regenerates the example logs, by default in logs/examples. For each phase it runs steps.sh, and
# saves the client's log, the logs of the servers that the client asked, and steps.txt.
# QUINTET_BIN names the folder of the programs.
set -euo pipefail
here=$(dirname "$0")
examples=${1:-logs/examples}
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

for name in phase1_sockets phase2_rpc phase3_2pc phase4_paxos phase5_raft; do
  run=$scratch/$name
  "$here/steps.sh" "${name:5:1}" "$run" >"$scratch/steps.txt"
  mkdir -p "$examples/$name"
  cp "$scratch/steps.txt" "$examples/$name/steps.txt"
  cat "$run/client.log" >"$examples/$name/client.log"
  # Keep the lines from the first connection to the last answer, and the line of the acceptor that
  # fails.
  mapfile -t asked < <(grep -l ' event=request .* key=colour' "$run"/logs/server-*.log)
  { cat "${asked[@]}"; grep -h ' event=role_died ' "$run"/logs/server-*.log || true; } |
    sort -s -k1,1 | uniq | sed "s|$run/||g" |
    sed -nE '/ event=(connected|request) /,$p' | tac | sed -n '/ event=answer /,$p' | tac \
    >"$examples/$name/server.log"
done
