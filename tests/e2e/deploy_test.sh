#!/bin/bash
# shellcheck disable=SC2154 # lib.sh sets what is not set here
# deploy.sh and run_client.sh with plain processes. What they ask of a Docker engine is seen with a
# docker that only writes it down: whether an engine does it, this cannot tell.
. "$(dirname "$0")/lib.sh"
export QUINTET_MODE=process QUINTET_TCP=0 QUINTET_UDP=0
export QUINTET_STATE="$scratch/state" QUINTET_LOGS="$scratch/logs"
trap 'deploy/deploy.sh cleanup-only >/dev/null 2>&1; cleanup' EXIT

capture deploy/run_client.sh alice 1111
sentence 'a wrong number of arguments is exit 1' is "$status" 1
sentence 'and prints how it is used' is "$(cat "$scratch/out")" \
  'Usage: ./run_client.sh <container-name> <port-number> <protocol>'
capture deploy/run_client.sh alice 1111 SCTP
sentence 'an unknown protocol is exit 1' is "$status" 1
capture deploy/run_client.sh ../alice 1111 TCP
sentence 'a name that is a path is refused' is "$status" 1
capture deploy/run_client.sh server-1 1111 TCP
sentence "a client cannot have the name of the server's log" is "$status" 1
QUINTET_LOGS=/proc/nowhere capture deploy/run_client.sh alice 1111 TCP
sentence 'a folder that cannot be written is one clear line' \
  grep -q 'the folder /proc/nowhere cannot be written' "$scratch/err"
mkdir "$scratch/no_engine"
ln -s /bin/false "$scratch/no_engine/docker"
QUINTET_MODE=docker PATH="$scratch/no_engine:$PATH" capture deploy/deploy.sh cleanup-only
sentence 'asking for containers without an engine is one clear line' \
  grep -q 'no Docker engine answers' "$scratch/err"
refuses_setting() {
  local wrong
  for wrong in "$@"; do
    capture env "$wrong" deploy/deploy.sh
    cat "$scratch/out" "$scratch/err"
    is "$status" 1 && is "$(wc -l <"$scratch/err")" 1 && grep -qF "${wrong%%=*} is '${wrong#*=}'" "$scratch/err" ||
      return 1
  done
}
sentence 'a wrong setting is one clear line and exit 1' refuses_setting \
  QUINTET_PATIENCE_S=15s QUINTET_PATIENCE_S=08 QUINTET_TCP=abc QUINTET_UDP=70000 QUINTET_LEGACY=1 \
  QUINTET_MODE=podman QUINTET_SERVER=../server
capture deploy/deploy.sh twice
sentence 'an unknown argument of deploy.sh is exit 1' is "$status" 1
capture deploy/deploy.sh cleanup-only
sentence 'cleaning up where nothing runs is no error' is "$status" 0

QUINTET_LEGACY=yes patience_s=280 capture deploy/deploy.sh
sentence 'deploy.sh starts a server' is "$status" 0
sentence 'and says that it is a plain process' grep -q 'running plain processes' "$scratch/out"
port() { sed -n "s/^ready .*$1=[^ ]*:\([0-9]*\).*/\1/p" "$scratch/state/server.out"; }
server=$(cut -d' ' -f1 "$scratch/state/quintet-server.pid")

deploy/run_client.sh alice "$(port tcp)" TCP </dev/null >"$scratch/alice" 2>&1 &
alice=$!
deploy/run_client.sh bob "$(port udp)" udp </dev/null >"$scratch/bob" 2>&1 &
bob=$!
wait $alice
sentence 'a TCP client gets all its answers' is "$?" 0
wait $bob
sentence 'and a UDP client at the same time' is "$?" 0
# shellcheck disable=SC2016 # the inner shell expands it
legacy() {
  timeout "$patience_s" bash -c 'exec 3<>"/dev/udp/127.0.0.1/$0"; printf %s "$1" >&3; head -c "$2" <&3' "$@"
}
sentence "the original course's UDP clients are served where that is set" \
  is "$(legacy "$(port udp)" 'PUT k one' 15)" 'Stored k -> one'
sentence 'each has a log of its own' test -s "$scratch/logs/alice.log" -a -s "$scratch/logs/bob.log"

mkfifo "$scratch/typing"
: >"$scratch/carol"
deploy/run_client.sh carol "$(port tcp)" TCP <"$scratch/typing" >"$scratch/carol" 2>&1 &
carol=$!
exec 8>"$scratch/typing"
eventually grep -q no-such-fruit "$scratch/carol"
capture deploy/run_client.sh carol "$(port tcp)" TCP
sentence 'a second client of the same name is refused' grep -q 'runs already' "$scratch/err"

tail -f /dev/null &
stranger=$!
echo "$stranger 1" >"$scratch/state/stranger.pid"  # a process number that came again
capture deploy/deploy.sh cleanup-only
gone() { ! grep -q '^State:[[:space:]]*[^ZX[:space:]]' "/proc/$1/status" 2>/dev/null; }
sentence 'cleanup-only ends the server' gone "$server"
wait $carol
sentence 'and a client that still waits for input, politely' is "$?" 0
sentence "a client's name stands in the server's log" \
  grep -q 'op=alice-' "$scratch/logs/server-1.log"
sentence 'but no stranger whose number a pid file holds' kill -0 $stranger
kill $stranger
sentence 'and leaves no pid file' is "$(find "$scratch/state" -name '*.pid')" ''
exec 8>&-

# `make clean` removes the folder with the pid files.
capture deploy/deploy.sh
server=$(cut -d' ' -f1 "$scratch/state/quintet-server.pid")
deploy/run_client.sh erin "$(port tcp)" TCP <"$scratch/typing" >"$scratch/erin" 2>&1 &
erin=$!
exec 8>"$scratch/typing"
appears no-such-fruit "$scratch/erin"
tcp=$(port tcp)
rm -r "$scratch/state"
capture deploy/run_client.sh erin "$tcp" TCP
sentence "without its pid file, a client's name is still taken" grep -q 'runs already' "$scratch/err"
kill -STOP "$server"
capture deploy/deploy.sh cleanup-only
sentence 'without the pid files, cleanup-only still ends the server' gone "$server"
sentence 'politely, although it was paused' is "$(grep -c killed "$scratch/out")" 0
sentence 'and the client' gone "$erin"
exec 8>&-
gone "$server" || kill -KILL "$server"
capture deploy/deploy.sh cleanup-only
sentence 'a second cleanup-only says that nothing ran' grep -q 'nothing .* was running' "$scratch/out"

sentence 'the scripts name no address and no port but in settings.sh' \
  is "$(grep -nE '127\.0\.0\.1|[^0-9](1111|5555)' deploy/deploy.sh deploy/run_client.sh)" ''

mkdir "$scratch/bin"
cat >"$scratch/bin/docker" <<END
#!/bin/sh
echo "\$*" >>"$scratch/docker"
case \$1 in
  ps) echo left-over ;;
  logs) echo 'ready tcp=0.0.0.0:7 udp=0.0.0.0:8' ;;
esac
END
chmod +x "$scratch/bin/docker"
export QUINTET_MODE=auto PATH="$scratch/bin:$PATH" QUINTET_TCP=7 QUINTET_UDP=8
asked() { grep -q -- "$1" "$scratch/docker"; }
tail -f /dev/null &
earlier=$!
echo "$earlier $(cut -d' ' -f22 "/proc/$earlier/stat")" >"$scratch/state/earlier.pid"
capture deploy/deploy.sh
sentence 'a process from before the engine started is stopped too' gone "$earlier"
gone "$earlier" || kill "$earlier"
sentence 'where an engine runs, deploy.sh says that it uses containers' \
  grep -q 'using containers' "$scratch/out"
sentence 'it removes what an earlier call left' asked '^rm -f left-over$'
sentence 'it starts the server with both ports' asked '^run -d .* -p [^ ]*:7:7/tcp -p [^ ]*:8:8/udp '
sentence 'never as root' [ "$(grep -c -- '--user 0' "$scratch/docker")" = 0 ]
sentence 'and says what is ready' grep -q 'ready tcp=' "$scratch/out"
capture deploy/run_client.sh dave 8 UDP
sentence 'a client is a container of its own name' asked '^run --rm -i --name dave '
sentence 'that runs the client against the server' asked ' udp_client quintet-server 8 --name dave '
