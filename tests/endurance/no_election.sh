#!/bin/bash
# no_election.sh MINUTES: Paxos and Raft keep their leaders under full load. Four clusters share the
# cores. The disks of two of them take 50 ms longer for each sync.
minutes=${1:?say for how many minutes}
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../e2e/lib.sh"
clients=256

needs cc || exit 1
cc -O1 -shared -fPIC -o "$scratch/troubled_disk.so" tests/e2e/troubled_disk.c -ldl || exit 1

# The term or round of each replica. It rises with every election. The other protocol's is 0.
terms() {
  local address
  grep -o 'http=[^ ]*' "$1.out" | cut -d = -f 2 | while read -r address; do
    "$python" -c 'import sys, urllib.request as u; print(u.build_opener(u.ProxyHandler({})).open(sys.argv[1]).read().decode())' \
      "http://$address/metrics" | sed -n 's/^quintet_\(raft_term\|paxos_round\) \([1-9]\)/\2/p'
  done | xargs
}
has_one_term() { [[ $(terms "$1" | xargs -n 1 | uniq -c | xargs) =~ ^5\ [1-9][0-9]*$ ]]; }

clusters=("$scratch"/{4,5}.{usual,slow})
for dir in "${clusters[@]}"; do
  name=${dir##*/}
  echo "${name#*.}" >"$dir.trouble"
  TROUBLE=$dir.trouble LD_PRELOAD=$scratch/troubled_disk.so "$bin/quintet" cluster --phase "${name%.*}" \
    --dir "$dir" --base-port 0 --links direct --log-level warn >"$dir.out" 2>&1 </dev/null &
  cluster_pid+=" $!"
  sentence "phase $name starts" eventually grep -qx ready "$dir.out"
done

for dir in "${clusters[@]}"; do
  sentence "phase ${dir##*/} has a leader" eventually has_one_term "$dir"
  terms "$dir" >"$dir.before"
done
for dir in "${clusters[@]}"; do
  "$bin/quintet" bench --target "line://$(grep -o 'tcp=[^ ]*' "$dir.out" | cut -d = -f 2 | paste -sd ,)" \
    --clients "$clients" --gets 0 --no-fill --seconds $((60 * minutes)) >"$dir.json" </dev/null &
  bench_pid+=" $!"
done
# shellcheck disable=SC2086 # a list
wait $bench_pid
bench_pid=

for dir in "${clusters[@]}"; do
  sentence "phase ${dir##*/} had no election in $minutes minutes" is "$(terms "$dir")" "$(cat "$dir.before")"
  sentence "phase ${dir##*/} answered every write" grep -q '"errors": 0,' "$dir.json"
  grep -o '"ops_per_s": [0-9.]*' "$dir.json" | sed 's/^/# /'
  capture "$bin/quintet" ctl --dir "$dir" stop
done
