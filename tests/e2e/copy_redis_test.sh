#!/bin/bash
# `quintet copy` from Redis and to it. With REDIS_SERVER=valkey-server, from Valkey and to it.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
built quintet phase{1,2,3,4,5}_server
needs_python redis && needs "${REDIS_SERVER:-redis-server}" openssl prlimit || exit 0
"$python" -B tests/e2e/copy_redis.py "$@"
