#!/bin/bash
# The longest command crosses narrow links between real processes.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
built phase3_server phase4_server phase5_server
needs_python socket || exit 0
"$python" -B tests/e2e/slow_links.py "$@"
