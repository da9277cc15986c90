#!/bin/bash
# What docs/SCALING.md says about several clusters behind the real nutcracker.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
built quintet phase5_server
PATH=$PATH:/usr/sbin
needs nutcracker haproxy openssl && needs_python redis || exit 0
"$python" -B tests/e2e/shards.py "$@"
