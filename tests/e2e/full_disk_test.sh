#!/bin/bash
# A full disk at one replica of three. In two-phase commit every update needs its promise. So each
# update is refused at once, at any replica, with the reason. No key is in doubt, and reads
# continue.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/e2e/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"

readonly small=$dir/data/node3
readonly full='UNAVAILABLE the disk of replica 3 is full'

end() {
  stop_cluster
  ! mountpoint -q "$small" || umount "$small"
  cleanup
}
stop_cluster() {
  [ -z "$cluster_pid" ] || { kill -TERM "$cluster_pid"; wait "$cluster_pid"; }
  cluster_pid=
}
trap end EXIT

mkdir -p "$small"
mounted=true
mount -t tmpfs -o size=80m tmpfs "$small" 2>"$scratch/mount" || mounted=false

# all_say LINE ANSWER: every replica gives this answer.
all_say() {
  local node
  for node in 1 2 3; do
    is "$(tell "$node" "$1")" "$2" || return
  done
}
healthy() { page "$1" /healthz | head -n 1; }
# takes_writes VALUE: soon. A replica that gets no processor time for a moment counts as silent.
takes_writes() { eventually prints OK tell 1 "PUT small $1"; }

sentence 'three replicas start' start_cluster --phase 3 --replicas 3
sentence 'a write is taken' takes_writes 1
sentence 'no disk is full' becomes 1 full_disks 0
if ! $mounted; then
  skip 'a full disk' "a small file system cannot be mounted: $(head -n 1 "$scratch/mount")"
  exit
fi
sentence 'writes go on until that disk is full' fill 127.0.0.1 "$(port_of 1 tcp)"
sentence 'the first one that finds no space is refused with the reason' equals "$answer" "$full"
sentence 'another replica refuses too' is "$(tell 2 'PUT small 3')" "$full"
sentence 'and the full one itself' \
  is "$(tell 3 'PUT small 3')" 'UNAVAILABLE the disk is full'
sentence 'every key is read everywhere' all_say 'GET small' 'VALUE 1'
sentence 'nothing is in doubt' becomes 1 in_doubt 0
sentence 'the others know whose disk it is' becomes 1 full_disks 1
sentence '/healthz says that no write could succeed' grep -q ' 503 ' <<<"$(healthy 1)"
sentence 'there is space again' mount -o remount,size=300m "$small"
sentence 'and writes are taken again' takes_writes 2
sentence 'every replica has them' all_say 'GET small' 'VALUE 2'
sentence '/healthz says that writes succeed' grep -q ' 200 ' <<<"$(healthy 1)"
