#!/bin/bash
# shellcheck disable=SC2154 # start_server sets the ports
# The three clients and their servers: the forms of the arguments, lists, a paused server, and the
# port of another protocol.
. "$(dirname "$0")/lib.sh"
first_pid=
trap '[ -z "$first_pid" ] || kill -KILL "$first_pid"; cleanup' EXIT
doors=(--tcp 0 --udp 0 --rpc 0 --http 0 --resp 0 --memcache 0)

# typed LINES PROTOCOL ARGUMENT…: leaves $status, and both outputs in $scratch/PROTOCOL.
typed() {
  timeout "$patience_s" "$bin/$2_client" "${@:3}" --no-demo --log /dev/null <<<"$1" >"$scratch/$2" 2>&1
  status=$?
}
shows() { grep -q -- "$2" "$scratch/$1" || { cat "$scratch/$1"; false; }; }

start_server "$bin/phase2_server" "${doors[@]}" || exit 1
first_pid=$server_pid
declare -A first=([tcp]=$tcp_port [udp]=$udp_port [rpc]=$rpc_port)
start_server "$bin/phase2_server" "${doors[@]}" || exit 1
declare -A second=([tcp]=$tcp_port [udp]=$udp_port [rpc]=$rpc_port)

for protocol in tcp udp rpc; do
  port=${first[$protocol]}
  for form in '127.0.0.1 PORT' 127.0.0.1:PORT localhost:PORT 'localhost,127.0.0.1 PORT' \
    '[::ffff:127.0.0.1]:PORT --x' '[::ffff:127.0.0.1] PORT --x' '::ffff:127.0.0.1 PORT --x'; do
    read -ra words <<<"${form/PORT/$port}"
    if [ "${words[-1]}" = --x ]; then  # only parsed, since a machine may have no IPv6
      typed '' $protocol "${words[@]:0:${#words[@]}-1}" --timeout 0s
      sentence "${protocol}_client reads ${form% --x}" shows $protocol 'timeout: must be above 0'
    else
      typed 'GET a' $protocol "${words[@]}" --timeout 20s
      sentence "${protocol}_client takes $form" shows $protocol 'GET a -> NOT_FOUND'
    fi
  done
  for form in localhost '[::1]' 'a:1 b:2' 'a 1 2' 'a 0' 'a 70000' 'a:1,' ',a 1'; do
    read -ra words <<<"$form"
    typed '' $protocol "${words[@]}"
    sentence "${protocol}_client refuses '$form' in one line" is "$status $(wc -l <"$scratch/$protocol")" '2 1'
  done
done

for other in "RPC:$rpc_port" "HTTP:$http_port" "Redis:$resp_port" "memcached:$memcache_port"; do
  typed 'PUT a 1' tcp "127.0.0.1:${other#*:}" --timeout 20s
  sentence "tcp_client recognizes the port of ${other%:*}" shows tcp "not done: .* speaks ${other%:*}"
done
typed 'PUT a 1' rpc "127.0.0.1:$tcp_port" --timeout 100ms
sentence 'rpc_client sends no write to the TCP port' shows rpc 'not done: .*(rpc= in the server'

kill -STOP "$first_pid"
clients=()
for protocol in tcp udp rpc; do
  typed "PUT $protocol 1" $protocol "127.0.0.1:${first[$protocol]},127.0.0.1:${second[$protocol]}" \
    --timeout 20s &
  clients+=($!)
done
wait "${clients[@]}"
for protocol in tcp udp rpc; do
  sentence "${protocol}_client writes at the second server while the first is paused" \
    shows $protocol "PUT $protocol 1 -> OK"
  sentence "${protocol}_client says that it moved" shows $protocol 'moved from .* perhaps paused'
  typed 'GET a' $protocol "127.0.0.1:${first[$protocol]}" --timeout 100ms
  sentence "${protocol}_client says what to do about its only server" \
    shows $protocol ' -> .*silent, perhaps paused.*fg'
done
kill -CONT "$first_pid"
sentence 'the paused server got none of these writes' \
  equals "$(ask 127.0.0.1 "${first[tcp]}" 'GET tcp' 'GET udp' 'GET rpc')" $'NOT_FOUND\nNOT_FOUND\nNOT_FOUND'
kill -TERM "$first_pid"
wait "$first_pid"
first_pid=
stop_server
