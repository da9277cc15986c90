#!/bin/bash
# /healthz and the connections of clients under cuts, pauses and disks that hang.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
built phase3_server phase4_server phase5_server
needs cc && needs_python socket || exit 0
"$python" -B tests/e2e/health.py "$@"
