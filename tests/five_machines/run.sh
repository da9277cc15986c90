#!/bin/bash
# Types docs/operations/five_machines.md for Paxos and for Raft at once: run.sh [--loopback] [ROOT].
# ROOT has the files of an unpacked package; by default the test installs build/ into a root of its own.
# With --loopback it does without namespaces, as it does where it may not make them.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../e2e/lib.sh"
needs_python redis && needs openssl curl || exit 0

# Each run has a private network and its own processes and mounts. They end with it, however it ends.
private=(setpriv --pdeathsig KILL unshare --net --mount --pid --fork --kill-child --mount-proc)
may_make_machines() {
  # shellcheck disable=SC2016 # the inner shell expands it
  "${private[@]}" sh -ec 'ip link add name lan type bridge
    ip link add name one type veth peer name other
    iptables -I INPUT -p tcp --dport 1 -j DROP
    mount -t overlay -o "lowerdir=$0:/usr" overlay /usr' "$scratch" 2>/dev/null
}

kind=namespaces
if [ "${1:-}" = --loopback ]; then
  kind=loopback
  shift
elif [ "$(id -u)" -ne 0 ] || ! needs ip iptables unshare nsenter setpriv || ! may_make_machines; then
  kind=loopback
  skip 'five network namespaces' 'they need root, veth, iptables and overlayfs; loopback addresses stand in'
fi
[ $kind = namespaces ] || private=()

root=${1:-$scratch/root}
if [ $# -eq 0 ]; then
  sentence 'the package is installed into a root of its own' env DESTDIR="$root" cmake --install build --prefix /usr
  [ -z "$failures" ] || exit
fi

runs=()
for phase in 4 5; do
  mkdir "$scratch/$phase"
  "${private[@]}" "$python" -B tests/five_machines/type_page.py $phase $kind "$(realpath "$root")" "$scratch/$phase" \
    >"$scratch/$phase.out" 2>&1 </dev/null &
  runs[phase]=$!
done
trap 'kill "${runs[@]}"; exit 1' INT TERM
for phase in 4 5; do
  wait "${runs[phase]}" || failures=1
  cat "$scratch/$phase.out"
done
