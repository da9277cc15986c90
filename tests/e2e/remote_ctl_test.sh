#!/bin/bash
# `quintet ctl --servers`, with replicas that are started by hand.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
built quintet phase3_server phase4_server phase5_server

needs openssl && needs_python socket || exit 0
"$python" -B tests/e2e/remote_ctl.py "$@"
