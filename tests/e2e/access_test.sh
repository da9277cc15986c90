#!/bin/bash
# One password for all ports, TLS without client certificates, reloads, and the script for certificates.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
built phase1_server phase2_server phase3_server phase4_server phase5_server tcp_client rpc_client quintet
needs openssl node && needs_python ssl || exit 0
"$python" -B tests/e2e/access.py "$@"
