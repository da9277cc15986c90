# shellcheck shell=bash disable=SC2034 # what is set here, the scripts use
# Shared by the e2e scripts: source it first. Each script has its own scratch folder, $scratch. The
# server that it started is stopped at the end, however the script ends.
#
#   . "$(dirname "$0")/lib.sh"
#   start_server build/bin/phase1_server --tcp 0 --udp off
#   answer=$(ask "$tcp_host" "$tcp_port" 'PING')
#   sentence 'a ping is answered' [ "$answer" = OK ]
#   stop_server
set -u
cd "$(dirname "${BASH_SOURCE[0]}")/../.." || exit 1
bin=$PWD/build/bin
scratch=$(mktemp -d)
failures=
status=
server_pid=
cluster_pid=  # of a `quintet cluster`
bench_pid=  # of a `quintet bench` that runs until stop_bench
ready=
tcp_host='' tcp_port='' udp_host='' udp_port='' http_host='' http_port=''
patience_s=30  # for whatever should come at once; only a failure waits as long
poll_s=0.05  # the pause between two tries
python=/usr/bin/python3  # the one that sees Debian's packages

cleanup() {
  local process
  for process in $server_pid $cluster_pid $bench_pid; do
    kill -KILL "$process" 2>/dev/null
    wait "$process" 2>/dev/null
  done
  rm -rf "$scratch"
  [ -z "$failures" ] || exit 1
}
trap cleanup EXIT

# sentence NAME COMMAND…: prints `ok NAME` if the command succeeds, else `not ok NAME` and its
# output.
sentence() {
  local name=$1
  shift
  if "$@" >"$scratch/sentence" 2>&1; then
    echo "ok $name"
  else
    failures=1
    echo "not ok $name"
    echo "# failed: $*"
    sed 's/^/# /' "$scratch/sentence"
  fi
}

# skip WHAT REASON: says that this machine forbids a part of the test. tests/run lists these lines.
skip() { echo "skipped $1: $2"; }

# lacks THING: a missing program or package is a skip, and in CI a failure. Returns 1.
lacks() {
  if [ "${CI:-}" = true ]; then
    failures=1
    echo "not ok $1 is installed"
  else
    skip "the tests in ${0##*/} that need $1" "it is not installed; see tools/setup.sh"
  fi
  return 1
}

# needs PROGRAM…; needs_python MODULE…; needs_node PACKAGE…: succeed if all are installed.
#   needs openssl redis-cli || exit 0
needs() {
  local program result=0
  for program in "$@"; do
    command -v "$program" >/dev/null || lacks "the program $program" || result=1
  done
  return "$result"
}
needs_python() {
  local module result=0
  needs "$python" || return
  for module in "$@"; do
    "$python" -c "import $module" 2>/dev/null || lacks "the Python module $module" || result=1
  done
  return "$result"
}
needs_node() {
  local package result=0
  needs node || return
  for package in "$@"; do
    [ -d "build/npm/node_modules/$package" ] || lacks "the Node.js package $package" || result=1
  done
  return "$result"
}

# built PROGRAM…: ends the script with a failure unless these programs of ours are in $bin.
built() {
  local program
  for program in "$@"; do
    [ -x "$bin/$program" ] || { failures=1; echo "not ok $program is built"; exit; }
  done
}

# eventually COMMAND…: repeats the command, with pauses, until it succeeds. Gives up after
# $patience_s. Prints the output of the last try. The command runs in this shell, and its arguments
# are expanded once: put what must be read anew into a function.
#   sentence 'the replica catches up' eventually has_applied 3 100
eventually() {
  local deadline=$((SECONDS + patience_s)) last_try=$scratch/try.$BASHPID.${#FUNCNAME[@]}
  until "$@" >"$last_try" 2>&1; do
    [ "$SECONDS" -lt "$deadline" ] || { cat "$last_try"; return 1; }
    sleep "$poll_s"
  done
  cat "$last_try"
}

# prints TEXT COMMAND…: succeeds if the command prints this text.
#   eventually prints 'VALUE 1' tell 2 'GET a'
prints() { is "$("${@:2}")" "$1"; }

# cluster_ready FIFO: waits until the `quintet cluster` that prints there is ready. Leaves its
# replicas' TCP addresses in $targets.
cluster_ready() {
  local line
  exec 8<"$1"
  targets=
  while IFS= read -r -t "$patience_s" line <&8; do
    [ "$line" != ready ] || return 0
    line=${line##* tcp=}
    targets+=${targets:+,}${line%% *}
  done
  return 1
}

# is ONE OTHER; equals ONE OTHER, for texts of several lines. For sentence: they print the
# difference.
is() { [ "$1" = "$2" ] || { echo "$1 is not $2"; false; }; }
equals() { [ "$1" = "$2" ] || { printf 'got:\n%s\nnot:\n%s\n' "$1" "$2"; false; }; }

# capture COMMAND…: runs it, and leaves $status, $scratch/out and $scratch/err.
capture() {
  timeout "$patience_s" "$@" >"$scratch/out" 2>"$scratch/err" </dev/null
  status=$?
}

# loses_output STATUS COMMAND…: with a full disk as standard output, the command says so in one line
# and exits with that status.
loses_output() {
  local wanted=$1
  shift
  # shellcheck disable=SC2016 # the inner shell expands it
  capture bash -c 'exec "$@" >/dev/full' lost "$@"
  cat "$scratch/err"
  is "$status" "$wanted" && is "$(wc -l <"$scratch/err")" 1 &&
    grep -q ': cannot write to standard output: No space left on device' "$scratch/err"
}

# appears PATTERN FILE: waits until a line of a growing file has the pattern. A program's log lines
# reach the file a moment later.
appears() {
  timeout "$patience_s" grep -qm1 -e "$1" < <(tail -n +1 -F --pid=$$ "$2" 2>/dev/null)
}

# start_server PROGRAM FLAGS…: waits for its `ready` line and leaves it in $ready, the process in
# $server_pid, its standard error in $scratch/server.err, and $tcp_host, $tcp_port, $udp_host … from
# the line. Fails if the line does not come.
start_server() {
  local fifo="$scratch/ready.$RANDOM" word key
  mkfifo "$fifo"
  "$@" --log "$scratch/server.log" >"$fifo" 2>"$scratch/server.err" </dev/null &
  server_pid=$!
  exec 9<"$fifo"
  if ! IFS= read -r -t "$patience_s" ready <&9 || [ "${ready%% *}" != ready ]; then
    echo "# no ready line from: $*"
    sed 's/^/# /' "$scratch/server.err"
    return 1
  fi
  for word in ${ready#ready}; do
    key=${word%%=*}
    declare -g "${key}_host=$(endpoint_host "${word#*=}")" "${key}_port=${word##*:}"
  done
}

# endpoint_host HOST:PORT or [IPv6]:PORT
endpoint_host() {
  local host=${1%:*}
  host=${host#[}
  echo "${host%]}"
}

# stop_server [SIGNAL]: ends the server, waits, and leaves its exit status in $status.
stop_server() {
  kill -"${1:-TERM}" "$server_pid"
  wait "$server_pid"
  status=$?
  server_pid=
  exec 9<&-
}

# stop_bench: ends the load, which then prints its results. Returns its exit status.
stop_bench() {
  local process=$bench_pid
  bench_pid=
  kill -TERM "$process"
  wait "$process"
}

# ask HOST PORT LINE…: sends the lines and EXIT over TCP, and prints everything that comes back.
ask() {
  local host=$1 port=$2
  shift 2
  # shellcheck disable=SC2016 # the inner shell expands it
  timeout "$patience_s" bash -c \
    'exec 3<>"/dev/tcp/$0/$1"; shift; printf "%s\n" "$@" EXIT >&3; cat <&3' "$host" "$port" "$@"
}

mebibyte=$(printf '%01048000d' 7)
# fill HOST PORT: puts values of a MiB until one is refused, and leaves its answer in $answer.
fill() {
  local i
  exec 3<>"/dev/tcp/$1/$2" || return
  for i in $(seq 1 200); do
    printf 'PUT large%s %s\n' $((i % 20)) "$mebibyte" >&3
    IFS= read -r -t "$patience_s" answer <&3 || return 1
    [ "$answer" = OK ] || return 0
  done
  return 1
}
