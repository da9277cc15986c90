#!/bin/bash
# Makes docs/report.png, the picture in README.md, from the report of a real run:
#
#   make demo && tools/logs/report_picture.sh [REPORT [PICTURE]]
#
# The script needs Chromium (Debian: apt install chromium), or a browser with the same flags in
# $BROWSER.
set -euo pipefail
cd "$(dirname "$0")/../.."
report=$(realpath "${1:-logs/report.html}")
picture=${2:-docs/report.png}
browser=${BROWSER:-chromium}

profile=$(mktemp -d)
trap 'rm -rf "$profile"' EXIT
flags=(--headless --disable-gpu --disable-quic --no-first-run --disable-background-networking
  --disable-component-update --disable-sync --hide-scrollbars --user-data-dir="$profile")
if [ "$(id -u)" -eq 0 ]; then
  flags+=(--no-sandbox) # Chromium does not start as root without it
fi
"$browser" "${flags[@]}" --window-size=1180,1050 --screenshot="$picture" "file://$report" 2>/dev/null
echo "$picture"
