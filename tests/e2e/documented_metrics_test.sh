#!/bin/bash
# The metrics of the manual and of the alert rules, in every phase.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
built phase1_server phase2_server phase3_server phase4_server phase5_server
needs_python socket || exit 0
"$python" -B tests/e2e/documented_metrics.py store
