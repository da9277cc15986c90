# shellcheck shell=bash disable=SC2034 # what is set here, deploy.sh and run_client.sh use
# Every name, address and port of a deployment. Each can be set from outside:
#   QUINTET_TCP=2222 deploy/deploy.sh
root=$(CDPATH='' cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)

: "${QUINTET_MODE:=auto}"                # docker, podman, process, or auto: the first that works
: "${QUINTET_HOST:=127.0.0.1}"           # where the server is reached from this machine
: "${QUINTET_TCP:=1111}"                 # its ports; 0, in process mode: a free one
: "${QUINTET_UDP:=5555}"
: "${QUINTET_LEGACY:=no}"                # yes: UDP speaks the original course's text
: "${QUINTET_LOGS:=$root/logs/phase1_sockets}"
: "${QUINTET_STATE:=$root/build/deploy}" # process mode: who runs
: "${QUINTET_PATIENCE_S:=15}"            # for a start or an end
: "${QUINTET_IMAGE:=quintet-phase1}"     # with containers
: "${QUINTET_SERVER:=quintet-server}"
: "${QUINTET_NETWORK:=quintet}"

bin=$root/build/bin

say() {
  if [ -t 1 ]; then echo "$(basename "$0"): $*" | "$root/tools/fit.sh"; else echo "$(basename "$0"): $*"; fi
}
# shown PATH: at a terminal, the path is relative if that makes it shorter.
if [ -t 1 ]; then shown() { echo "${1#"$PWD"/}"; }; else shown() { echo "$1"; }; fi
fail() {
  say "$*" >&2
  exit 1
}

# check NAME PATTERN WHAT: refuses a setting with a wrong value.
check() { [[ ${!1} =~ ^($2)$ ]] || fail "$1 is '${!1}', but must be $3"; }
check QUINTET_MODE 'docker|podman|process|auto' 'docker, podman, process or auto'
check QUINTET_LEGACY 'yes|no' 'yes or no'
check QUINTET_PATIENCE_S '[1-9][0-9]{0,4}' 'whole seconds, such as 15'
for name in QUINTET_TCP QUINTET_UDP; do
  check $name '0|[1-9][0-9]{0,4}' 'a port, 0 to 65535'
  [ "${!name}" -le 65535 ] || fail "$name is '${!name}', but must be a port, 0 to 65535"
done
for name in QUINTET_SERVER QUINTET_NETWORK; do
  check $name '[A-Za-z0-9][A-Za-z0-9_.-]*' 'a name of A-Z a-z 0-9 _ . -'
done
for name in QUINTET_LOGS QUINTET_STATE; do  # for an engine, a relative path is no folder
  [[ ${!name} == /* ]] || printf -v $name '%s/%s' "$PWD" "${!name}"
done

server_log=$QUINTET_LOGS/server-1.log
server_text=$QUINTET_LOGS/server.txt

# real_path FOLDER: without links, even if it is gone.
real_path() { (cd "$1" 2>/dev/null && pwd -P) || echo "$(real_path "$(dirname "$1")")/$(basename "$1")"; }

# shellcheck source=deploy/engine.sh
. "$root/deploy/engine.sh"

# For root, UID:GID of the user who has typed sudo, or else of the clone's owner. Empty if that is root too.
owner=
if [ "$(id -u)" -eq 0 ]; then
  # shellcheck disable=SC2012 # the flags of `stat` differ on a Mac
  owner=$(ls -nd "$root/" | awk '$3 != 0 { print $3 ":" $4 }')
  [ "${SUDO_UID:-0}" = 0 ] || owner=$SUDO_UID:${SUDO_GID:-$SUDO_UID}
fi

# return_to_owner FOLDER: in that user's own clone, the user gets what root has made in the folder.
return_to_owner() {
  if [ -n "$owner" ] && [ -d "$1" ] && [ -n "$(find "$root/" -prune -user "${owner%:*}")" ]; then
    find "$1" -user 0 -exec chown -h "$owner" {} +
  fi
}

# Creates the folders for logs and state, or says which one can't be written.
make_folders() {
  local folder
  for folder in "$QUINTET_LOGS" "$@"; do
    { mkdir -p "$folder" && [ -w "$folder" ]; } 2>/dev/null ||
      fail "the folder $folder cannot be written: set QUINTET_LOGS and QUINTET_STATE to writable folders"
  done
  return_to_owner "$root/logs"
}

# endpoint PORT: this machine's address with a port, for the server's flags.
endpoint() {
  case $QUINTET_HOST in
    *:*) echo "[$QUINTET_HOST]:$1" ;;
    *) echo "$QUINTET_HOST:$1" ;;
  esac
}

# --- server.txt, the file to hand in ---

# Prints what the server did. It builds nothing, so that a client or a cleanup ends at once.
trace_logs() {
  if [ "$mode" != process ] && engine image inspect "$QUINTET_IMAGE" >/dev/null 2>&1; then
    set_container_flags
    engine run --rm --network none "${logs_flags[@]}" --no-healthcheck "$QUINTET_IMAGE" quintet trace /quintet/logs
  elif [ -x "$bin/quintet_logs" ] || head -c 4 "$bin/quintet" 2>/dev/null | grep -q ELF; then
    "$bin/quintet" trace "$QUINTET_LOGS"  # without quintet_logs, tools/stand_in.sh would begin a build
  else
    say "quintet trace is not built: run deploy/deploy.sh" >&2
    return 1
  fi </dev/null
}

# Replaces server.txt in one step, or not at all. It quotes values, so it keeps mktemp's mode 0600.
replace_server_text() {
  local new
  new=$(mktemp "$QUINTET_LOGS/.server.txt.XXXXXX") || return 1
  # shellcheck disable=SC2012 # the flags of `stat` differ on a Mac
  if trace_logs >"$new" &&
    { [ "$(id -u)" -ne 0 ] || chown -h "$(ls -nd "$server_log" | awk '{ print $3 ":" $4 }')" "$new"; } &&
    mv -f "$new" "$server_text"; then
    return 0
  fi
  rm -f "$new"
  return 1
}

log_sizes() { wc -c "$QUINTET_LOGS"/*.log 2>/dev/null || true; }

# Brings server.txt up to date. Fails if the server has had no request, or after it has said why not.
# Two scripts may do this at once, and the slower one may have read the older logs. So each one
# repeats it if a log has grown meanwhile. A client that still runs does it again when it ends.
write_server_text() {
  local sizes
  grep -qs ' event=request ' "$server_log" || return 1
  for _ in 1 2 3; do
    sizes=$(log_sizes)
    if ! replace_server_text; then
      say "$(shown "$server_text") could not be brought up to date" >&2
      return 1
    fi
    [ "$(log_sizes)" != "$sizes" ] || break
  done
}

# --- processes: NAME.pid has a process and its start time, because numbers are reused ---

# started_at PID: nothing if there is no such process.
started_at() {
  local stat
  stat=$(cat "/proc/$1/stat" 2>/dev/null) || return 0
  [[ $stat =~ \)\ Z ]] && return 0  # over, and only not yet waited for
  awk '{ print $20 }' <<<"${stat##*) }"
}

remember() { echo "$2 $(started_at "$2")" >"$QUINTET_STATE/$1.pid"; }

# running NAME: prints the process if it is still the one that was remembered.
running() {
  local pid since
  read -r pid since 2>/dev/null <"$QUINTET_STATE/$1.pid" || return 1
  [ -n "$since" ] && [ "$(started_at "$pid")" = "$since" ] && echo "$pid"
}

# held_files: prints "/proc/PID/fd/N FILE" for each process that may be ours. See forgotten().
held_files() {
  find /proc/[0-9]*/fd/{1,9} -maxdepth 0 \( -lname '*/server.out*' -o -lname '*.pid*' \) \
    -printf '%p %l\n' 2>/dev/null || true
}

# forgotten: prints "NAME PID" for each of our processes whose pid file was removed, as by
# `make clean`. They still hold a removed file of QUINTET_STATE open: the server its output as
# descriptor 1, a client its pid file as descriptor 9.
forgotten() {
  local state link file pid name
  [ -d /proc/self ] || return 0  # no Linux, so no processes
  state=$(real_path "$QUINTET_STATE")
  while read -r link file; do
    pid=${link#/proc/}
    pid=${pid%%/*}
    file=${file% (deleted)}
    case $(cat "/proc/$pid/comm" 2>/dev/null):$file in
      "phase1_server:$state/server.out") name=$QUINTET_SERVER ;;
      ???"_client:$state/"*.pid) name=$(basename "$file" .pid) ;;
      *) continue ;;
    esac
    [ "$(running "$name")" = "$pid" ] || echo "$name $pid"
  done < <(held_files)
}

# stop_process NAME PID: asks the process to end, and kills it after QUINTET_PATIENCE_S. Fails if it
# still runs after as long again.
stop_process() {
  local since signal deadline
  since=$(started_at "$2")
  for signal in TERM KILL; do
    [ $signal = TERM ] || say "$1 (process $2) does not end: killed"
    kill -$signal "$2" 2>/dev/null || [ -z "$(started_at "$2")" ] ||
      fail "$1 (process $2) still runs: stop it as the user who started it"
    kill -CONT "$2" 2>/dev/null || true  # a paused process handles no signal
    deadline=$((SECONDS + QUINTET_PATIENCE_S))
    while [ "$SECONDS" -lt "$deadline" ]; do
      if [ -z "$since" ] || [ "$(started_at "$2")" != "$since" ]; then
        say "stopped $1 (process $2)"
        stopped=$((stopped + 1))
        return 0
      fi
      sleep 0.05
    done
  done
  fail "$1 (process $2) still runs, even after SIGKILL"
}
stopped=0  # processes and containers

# stop NAME: stops the remembered process, and removes its pid file.
stop() {
  local pid
  if pid=$(running "$1"); then
    stop_process "$1" "$pid"
  fi
  rm -f "$QUINTET_STATE/$1.pid"
}
