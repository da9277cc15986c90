#!/bin/bash
# A cluster is founded once. A founder that lost its disk does not answer for it.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
built phase3_server phase4_server phase5_server
needs_python socket || exit 0
"$python" -B tests/e2e/founding.py "$@"
