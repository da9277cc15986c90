#!/bin/bash
# The feature level: `quintet ctl` shows and raises it, and old programs stay out after the raise.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/e2e/cluster_lib.sh
. "$(dirname "$0")/cluster_lib.sh"
built quintet phase3_server phase4_server phase5_server

says() { ctl status && grep -e "$1" "$scratch/out"; }
refuses() { ctl raise "$1"; is "$status" 1 && grep -e "$2" "$scratch/err"; }
raises() { ctl raise "$1"; is "$status" 0; }

sentence 'three replicas start' start_cluster --phase 3 --replicas 3 --feature-level-max 3
sentence 'status offers the raise' eventually says '^feature level: 1. All replicas support 3'
sentence 'a level that is no number is refused' refuses two 'is no feature level'
sentence 'a level beyond a member is refused' refuses 4 'node 1 supports only feature level 3'
sentence 'ctl raises the level' raises 2
sentence 'status shows it' eventually says '^feature level: 2. '
sentence 'it never falls' eventually refuses 1 'never falls'
ctl upgrade
sentence 'upgrade takes the highest level' grep -q 'the feature level is 3' "$scratch/out"
sentence 'and then status offers no more' eventually says '^feature level: 3$'
stop_cluster

needs_python socket || exit 0
"$python" -B tests/e2e/upgrade.py "$@"
