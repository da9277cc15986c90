#!/bin/bash
# A replica's real disk: the process is killed during writes, and its file system becomes full.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"

built phase5_server
server=$bin/phase5_server

writer_pid=
small=
end() {
  [ -z "$writer_pid" ] || kill "$writer_pid" 2>/dev/null
  [ -z "$server_pid" ] || kill -KILL "$server_pid" 2>/dev/null
  wait
  [ -z "$small" ] || umount "$small"
  cleanup
}
trap end EXIT

# A single replica on the data directory $1.
start_replica() {
  start_server "$server" --tcp 0 --udp off --rpc 127.0.0.1:0 --http 0 --data "$1"
}

# write_for_ever FIRST: one PUT after the other, with a line in $scratch/acknowledged for each OK.
write_for_ever() {
  local i=$1 answer
  exec 3<>"/dev/tcp/$tcp_host/$tcp_port" || return
  while printf 'PUT key%s value%s\n' "$i" "$i" >&3 && IFS= read -r answer <&3; do
    [ "$answer" != OK ] || echo "$i" >>"$scratch/acknowledged"
    i=$((i + 1))
  done 2>/dev/null
}

has_acknowledged() { [ "$(wc -l <"$scratch/acknowledged")" -ge "$1" ]; }

# all_acknowledged_are_there: each acknowledged PUT can be read.
all_acknowledged_are_there() {
  mapfile -t keys <"$scratch/acknowledged"
  ask "$tcp_host" "$tcp_port" "${keys[@]/#/GET key}" >"$scratch/found"
  printf 'VALUE value%s\n' "${keys[@]}" | diff - "$scratch/found" | head -n 5
  [ "${PIPESTATUS[1]}" -eq 0 ]
}

# --- kill -9 -------------------------------------------------------------------------------------

: >"$scratch/acknowledged"
for boot in 1 2 3 4; do
  sentence "boot $boot: the replica starts on the data of the previous boot" \
    start_replica "$scratch/killed"
  [ "$boot" -eq 1 ] || sentence "boot $boot: what was acknowledged before the kill is there" \
    all_acknowledged_are_there
  write_for_ever "${boot}000000" &
  writer_pid=$!
  sentence "boot $boot: it acknowledges writes" \
    eventually has_acknowledged $(($(wc -l <"$scratch/acknowledged") + 150))
  kill -KILL "$server_pid"  # while the writer continues
  wait "$server_pid" 2>/dev/null
  exec 9<&-
  wait "$writer_pid"
  writer_pid=
done
server_pid=

# --- a full disk ---------------------------------------------------------------------------------

small=$scratch/small
mkdir "$small"
if ! mount -t tmpfs -o size=80m tmpfs "$small" 2>"$scratch/mount"; then
  small=
  skip 'a full disk' "a small file system cannot be mounted: $(head -n 1 "$scratch/mount")"
  exit
fi

# shellcheck disable=SC2016 # the inner shell expands it
healthy() { timeout "$patience_s" bash -c 'exec 3<>"/dev/tcp/$0/$1"
  printf "GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n" >&3; head -n 1 <&3' "$http_host" "$http_port"; }
takes_writes_again() { eventually prints OK ask "$tcp_host" "$tcp_port" 'PUT small 2'; }

sentence 'a replica starts on a small file system' start_replica "$small/data"
sentence 'and takes a write' equals "$(ask "$tcp_host" "$tcp_port" 'PUT small 1')" OK
sentence 'it fills until a write is refused' fill "$tcp_host" "$tcp_port"
sentence 'a write that finds no space is refused with the reason' \
  equals "$answer" 'UNAVAILABLE the disk is full'
sentence 'reads go on' equals "$(ask "$tcp_host" "$tcp_port" 'GET small')" 'VALUE 1'
sentence '/healthz says that no write could succeed' grep -q ' 503 ' <<<"$(healthy)"
sentence 'the log says so' appears 'error .*event=disk_full' "$scratch/server.log"
sentence 'there is space again' mount -o remount,size=300m "$small"
sentence 'and writes are taken again' takes_writes_again
sentence 'the log says that too' appears 'event=disk_has_room' "$scratch/server.log"
stop_server TERM
sentence 'it ends in order' [ "$status" -eq 0 ]
sentence 'and starts again' start_replica "$small/data"
sentence 'with everything that was acknowledged' \
  equals "$(ask "$tcp_host" "$tcp_port" 'GET small' 'GET large1' | cut -c 1-20)" \
  $'VALUE 2\nVALUE 00000000000000'
stop_server TERM

# --- a full disk on which each write takes new blocks -----------------------------------------------

umount "$small"
small=
shared=$scratch/shared
mkdir "$shared"
needs mkfs.xfs || exit 0
truncate -s 350M "$scratch/image"
sentence 'an xfs file system is made' mkfs.xfs -q "$scratch/image"
if ! mount -o loop "$scratch/image" "$shared" 2>"$scratch/mount"; then
  skip 'a full disk that copies on write' "xfs cannot be mounted: $(head -n 1 "$scratch/mount")"
  exit
fi
small=$shared

is_refused() {
  eventually prints 'UNAVAILABLE the disk is full' ask "$tcp_host" "$tcp_port" 'PUT small 3'
}

sentence 'a replica starts on a disk that shares blocks between copies' start_replica "$small/data"
sentence 'it takes a write' equals "$(ask "$tcp_host" "$tcp_port" 'PUT small 1')" OK
sentence 'its journal is copied by reference' cp -r --reflink=always "$small/data" "$small/copy"
dd if=/dev/zero of="$small/filler" bs=64k 2>/dev/null
sentence 'when the disk is full a write is refused with the reason' is_refused
rm "$small/filler"
sentence 'when there is space again writes are taken' takes_writes_again
stop_server TERM
sentence 'it ends in order, and never ended before' [ "$status" -eq 0 ]
