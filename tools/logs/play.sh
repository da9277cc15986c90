#!/bin/bash
# play.sh PHASE SCRIPT FOLDER [FLAG…]
#
# Plays a script (see logs/README.md) on a new cluster of this phase, and prints each line with its
# result. FOLDER must have no earlier run. It gets the logs, server.txt, steps.txt and a copy of the
# script, but keeps no data. The flags go to `quintet cluster`. QUINTET_BIN names the folder of the programs.
set -euo pipefail
# shellcheck source=tools/logs/run_files.sh
. "$(dirname "$0")/run_files.sh"
[ $# -ge 3 ] || { echo "usage: $0 PHASE SCRIPT FOLDER [FLAG…] (PHASE is 1 to 5, and FOLDER must have no earlier run)" >&2; exit 2; }
quintet=${QUINTET_BIN:-build/bin}/quintet
phase=$1 script=$2 folder=$3

has_no_run "$folder" || { echo "$0: $folder has the files of an earlier run: give another folder" >&2; exit 1; }
mkdir -p "$folder"
"$quintet" cluster --phase "$phase" --script "$script" --dir "$folder" --base-port 0 "${@:4}" </dev/null &
cluster=$!
trap 'kill -TERM $(jobs -p) 2>/dev/null || true; wait; remove_data "$folder"' EXIT
trap 'exit 130' INT
trap 'exit 143' TERM
wait "$cluster"

sed -i -E "s/ phase=[0-9]+ / phase=$phase /" "$folder/client.log" # clients don't know the phase
umask 077 # these files have values
cat "$script" >"$folder/script.txt"
"$quintet" trace "$folder" >"$folder/server.txt"
"$quintet" trace --steps "$folder" >"$folder/steps.txt"
