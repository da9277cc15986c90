#!/bin/bash
# Prometheus's own tool checks the alert rules and /metrics.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
built phase1_server phase2_server phase3_server phase4_server phase5_server
needs promtool && needs_python socket || exit 0
sentence 'the alert rules are valid' promtool check rules --lint-fatal deploy/alerts.yml
sentence 'each alert fires for its trouble only' promtool test rules tests/e2e/alerts_test.yml
"$python" -B tests/e2e/documented_metrics.py promtool
