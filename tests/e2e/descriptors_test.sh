#!/bin/bash
# Three replicas with few descriptors, and clients that take all they can get, over HTTP, TCP and RPC. The
# replicas go on: they write, take snapshots, tell how they are, and let each other in.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/e2e/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"

built quintet phase5_server

# What `quintet` starts has so few as well.
printf '#!/bin/bash\nulimit -n 80\nexec "%s" "$@"\n' "$quintet" >"$scratch/with_few"
chmod +x "$scratch/with_few"
quintet=$scratch/with_few

# take_all: as many connections to every replica as it has descriptors.
take_all() {
  local node kind port held
  for node in 1 2 3; do
    for kind in http tcp rpc; do
      port=$(port_of "$node" "$kind")
      for _ in $(seq 40); do
        # shellcheck disable=SC2034 # it is to stay open, no more
        exec {held}<>"/dev/tcp/127.0.0.1/$port" || return
      done
    done
  done
}
# write_on COUNT: over the connection that was there before.
write_on() {
  local value answer
  value=$(printf '%0100000d' 7)
  for _ in $(seq "$1"); do
    printf 'PUT large %s\n' "$value" >&7
    IFS= read -r -t "$patience_s" answer <&7
    [ "$answer" = OK ] || { echo "$answer"; return 1; }
  done
}
healthy() { page "$1" /healthz | head -n 1 | grep -q ' 200 '; }
all_healthy() { healthy 1 && healthy 2 && healthy 3; }
comes_back() { ctl restart 3 && eventually healthy 3; }

sentence 'three replicas start with 80 descriptors each' \
  start_cluster --phase 5 --replicas 3 --links direct --snapshot-every 1MiB
exec 7<>"/dev/tcp/127.0.0.1/$(port_of 1 tcp)"
sentence 'a client writes' write_on 1
sentence 'others connect, more than there are descriptors' take_all
sentence 'the first one goes on' write_on 30
sentence 'snapshots are taken' appears 'event=snapshot ' "$(log_of 1)"
sentence 'each replica says that it is well' all_healthy
ctl kill 3
sentence 'a replica that was away is let in by the others' comes_back
sentence 'and writes go on' write_on 5
ctl status
sentence 'nobody ended' is "$(awk '$2 == "running"' "$scratch/out" | wc -l)" 3
