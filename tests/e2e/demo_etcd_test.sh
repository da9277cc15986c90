#!/bin/bash
# tools/demo.sh as `make demo ENGINE=etcd` runs it, but with one phase, and shorter.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
needs etcd || exit 0
built etcd_gateway
export QUINTET_LOGS=$scratch/logs QUINTET_DEMO_PHASES='1 etcd' QUINTET_DEMO_SECONDS=8
export QUINTET_DEMO_SCENARIO=$scratch/short.scn
cat >"$QUINTET_DEMO_SCENARIO" <<'END'
nodes 5
at 500ms for 500ms crash follower
at 2s for 4s partition alone of leader
END
patience_s=120

capture tools/demo.sh
sed 's/^/# /' "$scratch/err"
sentence 'the demo succeeds' is "$status" 0
sentence 'etcd has the last row, and is linearizable' \
  is "$(awk '/^(phase1_|etcd )/ && NF > 15 { print $1, $NF }' "$scratch/out" | tail -n 1)" 'etcd yes'
sentence 'a member is killed, and returns' \
  is "$(grep -c 'event=replica_ready' "$scratch/logs/etcd/logs/cluster.log")" 6
leader=$(sed -n 's/.*fault at 2s partition alone of leader (node \(.\))$/\1/p' "$scratch/out" | tail -n 1)
sentence 'the partition is real: another member becomes the leader' \
  grep -q "node=[^$leader] event=leader " "$scratch"/logs/etcd/logs/server-?.log
no_member_runs() { ! find /proc/[0-9]*/cwd -maxdepth 0 -lname "$scratch/logs/etcd/*" 2>/dev/null | grep .; }
sentence 'no member is left' eventually no_member_runs
