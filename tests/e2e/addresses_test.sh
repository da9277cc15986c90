#!/bin/bash
# A name with several addresses: the server listens at all of them, or does not start.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"

built phase1_server
needs unshare "$python" || exit 0

# One address comes twice, and two are not of this machine.
printf '%s many\n' 192.0.2.1 127.0.0.2 127.0.0.3 127.0.0.2 2001:db8::1 >"$scratch/hosts"
printf '%s part\n' 127.0.0.4 127.0.0.3 >>"$scratch/hosts"
echo 'multi on' >"$scratch/host.conf"
# shellcheck disable=SC2016 # the inner shell expands it
with_hosts=(env RESOLV_HOST_CONF="$scratch/host.conf" unshare -rm
  sh -c 'mount --bind "$0" /etc/hosts && exec "$@"' "$scratch/hosts")
if ! "${with_hosts[@]}" true 2>/dev/null; then
  skip 'names with several addresses' 'this machine allows no namespace with its own hosts file'
  exit 0
fi

# answers tcp|udp HOST PORT REQUEST TEXT: the answer has this text. The request has Python's escapes.
answers() {
  "$python" - "$@" "$patience_s" <<'END'
import socket, sys
kind, host, port, request, text, patience = sys.argv[1:]
client = socket.socket(type=socket.SOCK_STREAM if kind == "tcp" else socket.SOCK_DGRAM)
client.settimeout(int(patience))
client.connect((host, int(port)))
client.send(request.encode().decode("unicode_escape").encode())
sys.exit(text.encode() not in client.recv(4096))
END
}

# is_refused FLAG PORT: a second server with this port says so in one line.
is_refused() {
  capture "${with_hosts[@]}" "$bin/phase1_server" --tcp 0 --udp off --log "$scratch/second.log" \
    "$1" "part:$2"
  cat "$scratch/err"
  is "$status" 1 && is "$(wc -l <"$scratch/err")" 1 &&
    grep -q "${1#--} part:$2 at 127.0.0.3:$2: Address already in use" "$scratch/err"
}

resp_port='' memcache_port=''
start_server "${with_hosts[@]}" "$bin/phase1_server" --threads 2 --insecure \
  --tcp many:0 --udp many:0 --http many:0 --resp many:0 --memcache many:0 || exit 1
for host in 127.0.0.2 127.0.0.3; do
  sentence "TCP is served at $host" answers tcp "$host" "$tcp_port" 'PING\n' OK
  sentence "UDP is served at $host" answers udp "$host" "$udp_port" 'PING\n' OK
  sentence "HTTP is served at $host" answers tcp "$host" "$http_port" 'GET /healthz HTTP/1.0\n\n' 200
  sentence "Redis's clients are served at $host" answers tcp "$host" "$resp_port" 'PING\r\n' PONG
  sentence "memcached's datagrams are served at $host" \
    answers udp "$host" "$memcache_port" '\0\1\0\0\0\1\0\0get a\r\n' END
done
sentence 'a second server does not start on the free part of a TCP port' is_refused --tcp "$tcp_port"
sentence 'a second server does not start on the free part of a UDP port' is_refused --udp "$udp_port"
sentence 'the reason names the flag' is_refused --resp "$resp_port"
stop_server TERM
sentence 'the server stops with 0' is "$status" 0
