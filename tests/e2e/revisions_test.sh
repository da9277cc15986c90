#!/bin/bash
# What belongs to the whole cluster, on real processes: revisions, scripts, the order of a scan, and
# the time by which items expire.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/e2e/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
needs redis-cli || exit 0

cli() { timeout "$patience_s" redis-cli -p "$(port_of "$1" resp)" "${@:2}" 2>&1; }
# guarded NODE CONDITION: the answer to a batch with it
guarded() { tell "$1" MULTI "$2" 'PUT other 1' EXEC | tail -n 1; }
expiring() { cli "$1" info keyspace | grep -o 'expires=[0-9]*'; }
revision_in() { cut -d ' ' -f 2; }

for phase in 3 4 5; do
  sentence "phase $phase: three replicas start" start_cluster --phase "$phase" --replicas 3
  absent=$(tell 1 'REV GET k' | revision_in)
  written=$(tell 1 '@a.1 REV PUT k v' | cut -d ' ' -f 3)
  sentence "phase $phase: a retry gets the same revision" is "$(tell 2 '@a.1 REV PUT k v')" "@a.1 REV $written OK"
  sentence "phase $phase: every replica and port has it" \
    is "$(tell 2 'REV GET k') $(cli 3 revision k)" "REV $written VALUE v $written"
  sentence "phase $phase: a guard by it holds" is "$(guarded 3 "IFREV k $written")" OK
  tell 2 'PUT k v' >/dev/null
  sentence "phase $phase: but not after the same value was written again" is "$(guarded 3 "IFREV k $written")" CONFLICT
  tell 2 'DELETE k' >/dev/null
  sentence "phase $phase: a guard notices a key that came and went" is "$(guarded 3 "IFGONE k $absent")" CONFLICT

  name=$(cli 1 script load 'return 7')
  sentence "phase $phase: every replica knows a script" is "$(cli 2 evalsha "$name" 0) $(cli 3 evalsha "$name" 0)" '7 7'
  # shellcheck disable=SC2046 # a word for each number
  cli 1 mset $(seq 200) >/dev/null
  sentence "phase $phase: replicas scan in the same order" equals "$(cli 2 scan 0 count 30)" "$(cli 3 scan 0 count 30)"

  tell 1 'PUTFOR 50 short v' 'PUTFOR 50 unread v' >/dev/null
  sentence "phase $phase: an item expires at another replica" eventually prints NOT_FOUND tell 3 'GET short'
  sentence "phase $phase: one that nobody reads is erased" eventually prints expires=0 expiring 2
  sentence "phase $phase: the skew of clocks is a metric" test -n "$(figure 1 clock_skew_seconds)"
  stop_cluster
done
