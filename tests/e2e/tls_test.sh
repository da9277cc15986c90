#!/bin/bash
# TLS on every port, with the same certificates as RPC: redis-cli and openssl's client.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"

needs openssl redis-cli script || exit 0

# sign NAME: NAME.pem and NAME.key, of the authority in ca.pem
sign() {
  openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost \
    -keyout "$scratch/$1.key" -out "$scratch/$1.csr" &&
    openssl x509 -req -days 2 -in "$scratch/$1.csr" -CA "$scratch/ca.pem" -CAkey "$scratch/ca.key" \
      -CAcreateserial -out "$scratch/$1.pem"
}
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=ours \
  -keyout "$scratch/ca.key" -out "$scratch/ca.pem" 2>/dev/null
sentence 'certificates are signed' eval 'sign server && sign client'

server_flags=(--tls-cert "$scratch/server.pem" --tls-key "$scratch/server.key" --tls-ca "$scratch/ca.pem")
# shellcheck disable=SC2154 # start_server sets $resp_port
cli() {
  timeout "$patience_s" redis-cli --tls --cert "$scratch/client.pem" --key "$scratch/client.key" \
    --cacert "$scratch/ca.pem" -p "$resp_port" "$@" 2>&1
}
# talk PORT: what standard input says, and all that comes back
talk() {
  timeout "$patience_s" openssl s_client -quiet -verify_quiet -cert "$scratch/client.pem" \
    -key "$scratch/client.key" -CAfile "$scratch/ca.pem" -connect "127.0.0.1:$1" 2>/dev/null
}

for program in phase1_server phase5_server; do
  rpc=()
  [ "$program" = phase1_server ] || rpc=(--rpc 0 --data "$scratch/data")
  start_server "$bin/$program" "${rpc[@]}" --tcp 0 --udp off --http 0 --resp 0 --memcache 0 \
    "${server_flags[@]}" --tls-ports tcp,http,resp,memcache || exit 1
  # shellcheck disable=SC2154 # start_server sets them
  {
    sentence "$program: redis-cli --tls" is "$(cli set city Paris) $(cli get city)" 'OK Paris'
    sentence "$program: the line protocol" is "$(printf 'GET city\nEXIT\n' | talk "$tcp_port")" 'VALUE Paris'
    sentence "$program: https" grep -q '^quintet_' \
      <(printf 'GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n' | talk "$http_port")
    sentence "$program: memcached's protocol" grep -q 'VALUE city 0 5' \
      <(printf 'get city\r\nquit\r\n' | talk "$memcache_port")
    sentence "$program: who comes in plain gets nothing" \
      grep -q closed <(timeout "$patience_s" redis-cli -p "$resp_port" get city 2>&1)
  }
  stop_server
done

start_server "$bin/phase1_server" --tcp 0 --udp off --resp 0 "${server_flags[@]}"
sentence 'by default the line protocol stays as it is' is "$(ask 127.0.0.1 "$tcp_port" 'PUT city Rome')" OK
sentence "and Redis's needs a certificate" is "$(cli get city)" Rome
stop_server

everywhere() { capture "$bin/phase1_server" --tcp off --udp off --log "$scratch/log" "$@"; cat "$scratch/err"; }
for port in --resp --memcache; do
  sentence "$port for other machines wants a password or TLS, or --insecure" \
    grep -q -- '--requirepass-file or --tls-cert.*--insecure' <(everywhere "$port" 0.0.0.0:0)
done
sentence 'a port that nobody knows is a wrong flag' \
  grep -q "'smtp' is not tcp" <(everywhere --resp 0 "${server_flags[@]}" --tls-ports resp,smtp)
sentence 'and so is a port that should speak TLS without a certificate' \
  grep -q -- '--tls-ports: TLS needs' <(everywhere --resp 0 --tls-ports tcp)
start_server "$bin/phase1_server" --tcp off --udp off --resp 0.0.0.0:0 "${server_flags[@]}"
sentence 'with TLS they may come' is "$(cli ping)" PONG
stop_server

openssl pkey -aes256 -passout pass:secret -in "$scratch/server.key" -out "$scratch/locked.key"
# Without a terminal, OpenSSL cannot ask for the passphrase.
sentence 'an encrypted key without a terminal is said to be one' grep -q 'locked.key: is encrypted.*openssl pkey' \
  <(setsid -w "$bin/phase1_server" --tcp off --udp off --resp 0 --log - "${server_flags[@]}" \
    --tls-key "$scratch/locked.key" 2>&1 </dev/null)
# In the background of a terminal, asking would stop it. `timeout` puts it there, unless it is the
# last command: then bash becomes it, and it stays in the foreground.
sentence 'and neither does it wait for one in the background' grep -q 'locked.key: is encrypted' \
  <(timeout "$patience_s" script -qec "timeout 20 $bin/phase1_server --tcp off --udp off --resp 0 --log - \
    ${server_flags[*]} --tls-key $scratch/locked.key; true" /dev/null </dev/null)
