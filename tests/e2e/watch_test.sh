#!/bin/bash
# CHANGES, subscriptions, `quintet watch` and `quintet lock` at real servers, and the page of recipes.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
built quintet phase1_server phase2_server phase3_server phase4_server phase5_server
needs_python redis || exit 0
"$python" -B tests/e2e/watch.py "$@"
