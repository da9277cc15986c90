#!/bin/bash
# Raft with real processes and disk faults: first all disks are slow, then the leader's hangs.
# tests/phase5_raft/election_test.cc tests the times, in virtual time: slow disks start no election,
# and a leader whose disk hangs gives up within two election timeouts.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
quintet=$bin/quintet
dir=$scratch/raft
election_ms=400  # a timeout is drawn from this to twice as much

needs cc || exit 0
cc -O1 -shared -fPIC -o "$scratch/troubled_disk.so" tests/e2e/troubled_disk.c -ldl || exit 1

# The cluster's server: node N reads its disk faults from $dir/trouble.N.
server=$scratch/server
cat >"$server" <<END
#!/bin/bash
for ((i = 1; i < \$#; i++)); do
  [ "\${!i}" != --node ] || { next=\$((i + 1)); node=\${!next}; }
done
export TROUBLE=$dir/trouble.\$node LD_PRELOAD=$scratch/troubled_disk.so
exec $bin/phase5_server "\$@"
END
chmod +x "$server"
mkdir -p "$dir"

start_cluster() {
  mkfifo "$scratch/cluster"
  "$quintet" cluster --phase 5 --server "$server" --dir "$dir" --base-port 0 \
    --election-timeout "${election_ms}ms" >"$scratch/cluster" 2>"$dir.err" </dev/null &
  cluster_pid=$!
  cluster_ready "$scratch/cluster"
}
leader() { cat "$dir"/logs/server-*.log | sort | sed -n 's/.* node=\([0-9]*\) .*event=leader .*/\1/p' | tail -n 1; }
trouble() { echo "$1" >"$dir/trouble.$2"; }
number() { sed -n "s/.*\"$1\": \([0-9]*\).*/\1/p" "$dir.json"; }
led() { [ -n "$(leader)" ]; }
led_by_another() { [ "$(leader)" != "$1" ]; }
puts() { cat "$dir"/logs/server-*.log | grep -c ' event=answer .*verb=put result=ok'; }
written() { [ "$(puts)" -ge "$1" ]; }
times_given_up() { grep -c 'event=step_down .*own_disk_hangs' "$dir/logs/server-$1.log"; }

# Hangs the leader's disk, and succeeds once node $hung has given up for that reason. On a busy
# machine another node may be elected first: then that one's disk hangs instead.
hung='' given_up_before=''
leader_gives_up() {
  [ -z "$hung" ] || [ "$(times_given_up "$hung")" = "$given_up_before" ] || return 0
  if led_by_another "$hung"; then
    [ -z "$hung" ] || trouble no "$hung"
    hung=$(leader)
    given_up_before=$(times_given_up "$hung")
    trouble hung "$hung"
  fi
  false
}

sentence 'the cluster starts' start_cluster
load=(--target "line://$targets" --clients 8 --ids --keys 40 --attempt-timeout 500ms
  --timeout "${patience_s}s")
"$quintet" bench "${load[@]}" --seconds 600 --history "$dir/history.jsonl" \
  >/dev/null 2>"$dir.bench" </dev/null &
bench_pid=$!

sentence 'a leader is elected' eventually led
sentence 'it takes writes' eventually written 100
for node in 1 2 3 4 5; do trouble slow "$node"; done
sentence 'on disks that take 50 ms longer for each sync, writes go on' \
  eventually written $(($(puts) + 60))
for node in 1 2 3 4 5; do trouble no "$node"; done

sentence 'a leader whose disk hangs gives up, and says why' eventually leader_gives_up
sentence 'another one leads' eventually led_by_another "$hung"
sentence 'and takes writes' eventually written $(($(puts) + 100))
trouble no "$hung"

sentence 'the load ends' stop_bench
"$quintet" bench "${load[@]}" --no-fill --ops 8 --seed 2 --read-back \
  --history "$dir/read_back.jsonl" >"$dir.json" 2>>"$dir.bench" </dev/null
sentence 'every key can be read at every replica' \
  is "$(number read_back) $(number read_back_failed)" '200 0'
capture "$quintet" check "$dir/history.jsonl" "$dir/read_back.jsonl"
head -n 20 "$scratch/out" | sed 's/^/# /'
sentence 'the history is linearizable' is "$status" 0
capture "$quintet" ctl --dir "$dir" stop
wait "$cluster_pid"
sentence 'no replica ended by itself' [ ! -s "$dir.err" ]
cluster_pid=
cat "$dir.json" "$dir.bench" "$dir.err" | sed 's/^/# /'
