#!/bin/bash
# python3-redis and ioredis by Sentinel's discovery, while the replica in use fails.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
built phase3_server phase4_server phase5_server
needs openssl && needs_python redis && needs_node ioredis || exit 0
"$python" -B tests/e2e/sentinel_clients.py "$@"
