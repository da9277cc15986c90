#!/bin/bash
# `quintet judge` with right, wrong and rude programs.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
built quintet maelstrom_replica
needs_python json || exit 0
"$python" -B tests/e2e/judge.py "$@"
