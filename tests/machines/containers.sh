#!/bin/bash
# Runs podman.sh, and then systemd.sh with the package that it has made. The last line counts the tests of both.
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=tests/machines/debian.sh
. tests/machines/debian.sh
isolate "$@"

status=0
unshare --mount tests/machines/podman.sh | tee "$scratch/results" || status=$?
[ -s "$scratch/quintet.deb" ] || fail "no package was made, so the units are not tested"
tests/machines/systemd.sh "$scratch/quintet.deb" | tee -a "$scratch/results" || status=$?
echo "$(grep -c '^ok ' "$scratch/results") passed, $(grep -c '^not ok ' "$scratch/results") failed"
exit "$status"
