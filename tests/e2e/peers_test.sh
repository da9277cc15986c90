#!/bin/bash
# Replicas find the right process when several claim a node's number, or only one side can dial.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
built phase3_server phase4_server phase5_server
needs_python socket || exit 0
"$python" -B tests/e2e/peers.py "$@"
