#!/bin/bash
# A leader hands over before it stops. A replica restarts with any --peers of its cluster.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
built phase3_server phase4_server phase5_server
needs_python socket || exit 0
"$python" -B tests/e2e/restarts.py "$@"
