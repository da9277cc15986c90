#!/bin/bash
# deploy/haproxy.cfg with the real HAProxy.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
built phase5_server
PATH=$PATH:/usr/sbin
needs haproxy && needs_python socket || exit 0
"$python" -B tests/e2e/haproxy.py "$@"
