#!/bin/bash
# The units and the logrotate file of deploy/. No systemd runs here: the test runs their commands.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
built phase{1,3,4,5}_server
needs_python socket && needs systemd-analyze systemctl /usr/sbin/logrotate /bin/kill || exit 0
"$python" -B tests/e2e/units.py "$@"
