#!/bin/bash
# A program that calls a closed local port may be given this very port, and TCP then connects it to
# itself. In a private network with few ports that happens at once.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"

built rpc_client phase2_server phase5_server
PATH=$PATH:/usr/sbin:/sbin
ports=/proc/sys/net/ipv4/ip_local_port_range

if [ "${1:-}" != private ]; then
  needs unshare ip || exit 0
  if ! unshare --map-root-user --net bash -c "echo 50000 50001 >$ports" 2>/dev/null; then
    skip 'connections to the own port' 'this machine allows no private network'
    exit 0
  fi
  rm -r "$scratch"
  exec unshare --map-root-user --net bash "$PWD/tests/e2e/rpc_own_port_test.sh" private
fi
ip link set lo up

is_not_done() {
  "$bin/rpc_client" 127.0.0.1:50000 --no-demo --timeout 200ms --log "$scratch/client.log" \
    <<<'PUT a 1' 2>&1 | grep 'not done' && grep 'Connection refused' "$scratch/client.log"
}
first_failure() { grep -m1 -o 'event=peer_unreachable.*' "$scratch/server.log"; }

echo 50000 50001 >$ports
sentence 'a client that reaches itself says that it was refused' is_not_done
sentence 'the server can start afterwards' \
  start_server "$bin/phase2_server" --tcp off --udp off --rpc 50000
stop_server TERM

echo 50010 50011 >$ports
start_server "$bin/phase5_server" --tcp off --udp off --rpc 50020 --data "$scratch/data" \
  --peers 1=127.0.0.1:50020,2=127.0.0.1:50010
sentence 'a replica that reaches itself says that its peer has refused it' \
  eventually prints 'event=peer_unreachable peer=2 at=127.0.0.1:50010 why="Connection refused"' \
  first_failure
stop_server TERM
