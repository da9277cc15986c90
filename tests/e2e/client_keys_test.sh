#!/bin/bash
# What is typed at a client's terminal is stored byte for byte.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
built phase2_server tcp_client
needs_python pty || exit 0
"$python" -B tests/e2e/client_keys.py "$@"
