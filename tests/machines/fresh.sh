#!/bin/bash
# On a minimal Debian with the toolchain, an ordinary user with sudo types the README's two commands in a clone of the
# last commit: fresh.sh 12|13. The last line is that of `make test`. The logs of failed tests go to build/test-logs/.
#
# With CCACHE=FOLDER, the system gets ccache, and the folder keeps its cache. QUINTET_WERROR is passed on.
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=tests/machines/debian.sh
. tests/machines/debian.sh
isolate "$@"

system=$scratch/system
home=$system/home/student
make_debian "${1:-}" "$system" --include="sudo,git,make,ca-certificates${CCACHE:+,ccache}"
add_toolchain "$system"
inside "$system" useradd --create-home --shell /bin/bash student
echo 'student ALL=(ALL) NOPASSWD: ALL' >"$system/etc/sudoers.d/student"
clone_to "$home/quintet"
if [ -n "${CCACHE:-}" ]; then
  mkdir -p "$CCACHE"
  cp -rT "$CCACHE" "$home/.ccache"
  trap 'cp -rT "$home/.ccache" "$CCACHE"' EXIT
fi
inside "$system" chown -R student: /home/student

type_command() {
  echo "\$ $1"
  local settings="QUINTET_WERROR=${QUINTET_WERROR:-} ${LANG:+LANG=C.UTF-8}"  # both are part of ccache's keys
  inside "$system" su --login student --command \
    "cd quintet && $settings NODE_EXTRA_CA_CERTS=/etc/ssl/certs/ca-certificates.crt $1"
}

type_command 'make demo'
[ -s "$home/quintet/logs/report.html" ] || fail "the demo has left no report"
if ! type_command 'make test'; then
  mkdir -p build/test-logs
  cp -rT "$home/quintet/build/test-logs" "build/test-logs/debian$1"
  exit 1
fi
