#!/bin/bash
# Clients and terminals name the replicas that are stopped, paused or not started.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
built phase3_server phase4_server phase5_server rpc_client quintet
needs_python socket || exit 0
"$python" -B tests/e2e/missing_replicas.py "$@"
