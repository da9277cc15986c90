#!/bin/bash
# Under any limit a program starts or says why not, and a signal ends it in every state.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
built phase{1,2,3,4,5}_server phase{3,4,5}_sim quintet
needs prlimit && needs_python socket || exit 0
"$python" -B tests/e2e/process_life.py "$@"
