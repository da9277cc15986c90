#!/bin/bash
# `quintet copy` between Quintet's own servers, with faults on the way.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
built quintet phase1_server phase3_server phase5_server
needs_python redis || exit 0
"$python" -B tests/e2e/copy_quintet.py "$@"
