#!/bin/bash
# The real clusters of `make soak` run for some seconds, and its rule for growth is right.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../e2e/lib.sh"
built quintet phase{3,4,5}_server
needs_python redis && needs openssl || exit 0
"$python" -B tests/endurance/growth_test.py || failures=1
tests/endurance/endure.py "$bin" --minutes 0.2 --seed $RANDOM || failures=1
