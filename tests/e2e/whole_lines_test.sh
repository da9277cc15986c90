#!/bin/bash
# Every log line arrives whole: in shared pipes, sockets, terminals and files, and on a full disk.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
built phase1_server
needs_python socket || exit 0
"$python" -B tests/e2e/whole_lines.py "$@"
