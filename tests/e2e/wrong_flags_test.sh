#!/bin/bash
# Each likely mistake in a cluster's flags gets a message, whose advice leads to a working cluster.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
built phase2_server phase3_server phase4_server phase5_server
needs openssl && needs_python socket || exit 0
"$python" -B tests/e2e/wrong_flags.py "$@"
