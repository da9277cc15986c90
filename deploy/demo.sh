#!/bin/bash
# Runs the demo in a container, and copies its logs and its report to logs/container/. It needs only
# Docker or podman. The replicas' data stays in the container, because a Mac's shared folders are slow.
set -euo pipefail
# shellcheck source=deploy/settings.sh
. "$(dirname "${BASH_SOURCE[0]}")/settings.sh"
# shellcheck source=tools/logs/run_files.sh
. "$root/tools/logs/run_files.sh"

[ $# -eq 0 ] || fail "this script takes no arguments"
mode=$(mode)
[ "$mode" != process ] || fail "this script needs Docker or podman: start one. On Linux, \`make demo\` needs neither"
logs=$root/logs/container

build_image quintet-demo --target build
container=$(engine create --network none --cap-drop ALL --security-opt no-new-privileges \
  -e QUINTET_LOGS=logs/container quintet-demo tools/demo.sh)
trap 'engine rm -f "$container" >/dev/null; return_to_owner "$root/logs"' EXIT
status=0
engine start --attach "$container" || status=$?
[ "$status" -eq 0 ] || logs=$root/logs/before/failed_container  # the last report stays
remove_demo "$logs/demo"
rm -f "$logs/report.html"
mkdir -p "$logs"
engine cp "$container:/src/logs/container/." "$logs" || fail "the demo has left no logs"
[ "$status" -eq 0 ] || fail "the demo failed; its logs are in $logs"
say "the report: $logs/report.html"
