#!/bin/bash
# Clients end on a signal in every state, and outlive their sessions.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
built phase2_server phase5_server quintet tcp_client udp_client rpc_client
needs_python pty || exit 0
"$python" -B tests/e2e/client_troubles.py "$@"
