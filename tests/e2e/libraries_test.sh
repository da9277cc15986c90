#!/bin/bash
# django-redis, tooz and Symfony Lock, unchanged, against phase 1 and five replicas of phases 3, 4 and 5.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/e2e/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
needs php && needs_python django_redis tooz || exit 0

# libraries WHAT PORT PORT
libraries() {
  sentence "$1: django-redis and tooz" timeout "$patience_s" "$python" -B tests/e2e/libraries.py "$2" "$3"
  sentence "$1: Symfony Lock" timeout "$patience_s" php tests/e2e/libraries.php "$2" "$3"
}

start_server "$bin/phase1_server" --tcp 0 --udp 0 --resp 0
# shellcheck disable=SC2154 # start_server sets it
libraries 'phase 1' "$resp_port" "$resp_port"
stop_server

for phase in 3 4 5; do
  sentence "phase $phase: five replicas start" start_cluster --phase "$phase"
  mapfile -t ports < <(ports_of resp)
  libraries "phase $phase" "${ports[0]}" "${ports[4]}"
  stop_cluster
done
