#!/bin/bash
# tools/demo.sh for phase 4: faults by role, and the run in which acceptors fail.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
export QUINTET_LOGS=$scratch/logs QUINTET_DEMO_PHASES=4 QUINTET_DEMO_SECONDS=2
export QUINTET_DEMO_SCENARIO=$scratch/short.scn
printf 'nodes 5\nat 300ms for 1s crash follower\n' >"$QUINTET_DEMO_SCENARIO"
patience_s=180

capture tools/demo.sh
sed 's/^/# /' "$scratch/err"
sentence 'the demo succeeds' is "$status" 0
sentence 'a follower is found' grep -q 'fault at 300ms crash follower (node [1-5])$' "$scratch/out"
sentence 'the terminal shows acceptors that fail' \
  grep -q '^  the acceptor of node [1-5] fails$' "$scratch/out"
sentence 'their run is judged' \
  grep -q 'Acceptor threads failed .* Every answer was right' "$scratch/out"
sentence 'it has no row' is "$(awk '/^phase[0-9]_/ && NF == 20' "$scratch/out" | wc -l)" 1
sentence 'no acceptor fails in the run that is compared' \
  is "$(cat "$scratch"/logs/phase4_paxos/logs/*.log | grep -c event=role_died)" 0
sentence 'the report shows them' grep -q '"lessons":\[{.*"dead":\[\[' "$scratch/logs/report.html"
