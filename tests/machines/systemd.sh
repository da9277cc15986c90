#!/bin/bash
# Runs systemd_test.py on a package for Debian 12: systemd.sh PACKAGE [ARGUMENT OF PYTEST…]
# The system has no compiler and none of our libraries, so apt must find them through the package's dependencies.
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=tests/machines/debian.sh
. tests/machines/debian.sh
[ -f "${1:-}" ] || fail "name a package, as \`make package\` makes it"
isolate "$@"

system=$scratch/system
make_debian 12 "$system"
cp tools/setup.sh "$system/tmp"
cp "$1" "$system/srv/quintet.deb"
inside "$system" /tmp/setup.sh booted
inside "$system" apt-get install -y -qq --no-install-recommends --download-only /srv/quintet.deb >/dev/null

mount -t tmpfs tmpfs /run
tests/pytest --sentences -v tests/machines/systemd_test.py "${@:2}"
