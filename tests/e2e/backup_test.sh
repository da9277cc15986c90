#!/bin/bash
# quintet backup and quintet restore, on real processes.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
built quintet phase3_server phase4_server phase5_server
needs_python redis || exit 0
"$python" -B tests/e2e/backup.py "$@"
