#!/bin/bash
# Raft in the simulator: the kinds of runs of the CS3700 simulator (simple, crash, partition,
# unreliable, advanced), on replicas with disks that restart, and with loss between clients and
# replicas too.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"

built phase5_sim
patience_s=120
for family in simple crash partition unreliable advanced; do
  sentence "Raft holds in tests/scenarios/raft_$family.scn" \
    timeout "$patience_s" "$bin/phase5_sim" --scenario "tests/scenarios/raft_$family.scn" --seed 1 --seeds 3
done
