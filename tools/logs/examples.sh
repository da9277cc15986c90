#!/bin/bash
# examples.sh [FOLDER]
#
# Regenerates the example logs, by default in logs/examples. For each phase it plays the course's
# experiment, and saves server.txt, steps.txt, the client's log, and the logs of the servers that the
# client asked.
# QUINTET_BIN names the folder of the programs.
set -euo pipefail
here=$(dirname "$0")
examples=${1:-logs/examples}
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

for name in phase1_sockets phase2_rpc phase3_2pc phase4_paxos phase5_raft; do
  run=$scratch/$name
  "$here/play.sh" "${name:5:1}" "$here/../../docs/experiment.txt" "$run"
  mkdir -p "$examples/$name"
  for file in server.txt steps.txt client.log; do
    cat "$run/$file" >"$examples/$name/$file" # unlike cp, without the private mode
  done
  # Keep the lines from the first connection to the last answer, and the line of the acceptor that
  # fails.
  mapfile -t asked < <(grep -l ' event=request ' "$run"/logs/server-*.log)
  { cat "${asked[@]}"; grep -h ' event=role_died ' "$run"/logs/server-*.log || true; } |
    sort -s -k1,1 | uniq | sed "s|$run/||g" |
    sed -nE '/ event=(connected|request) /,$p' | tac | sed -n '/ event=answer /,$p' | tac \
    >"$examples/$name/server.log"
done
