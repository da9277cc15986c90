#!/bin/bash
# Clients take every printed address, follow a name, and never talk to themselves.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
built phase2_server quintet tcp_client udp_client rpc_client
PATH=$PATH:/usr/sbin:/sbin
needs ip unshare && needs_python socket || exit 0
if ! unshare -rnm mount --bind /dev/null /etc/hosts 2>/dev/null; then
  skip "clients and their addresses" "this machine allows no namespaces"
  exit 0
fi
"$python" -B tests/e2e/client_addresses.py "$@"
