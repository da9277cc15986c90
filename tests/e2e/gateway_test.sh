#!/bin/bash
# `quintet gateway` on Debian's etcd: our clients, etcd's limits, and kills under load.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
needs etcd etcdctl openssl && needs_python redis pymemcache || exit 0
built quintet tcp_client udp_client rpc_client etcd_gateway
"$python" -B tests/e2e/gateway.py "$@"
