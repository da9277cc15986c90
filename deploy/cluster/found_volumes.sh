#!/bin/sh
# Founds a cluster if all its directories are new: found_volumes SERVER PEERS DIR…, with the
# directories of nodes 1, 2, … in this order.
#
# If one has data, the cluster exists. An empty directory is then a lost disk, and must not be
# founded again. A founding that was interrupted is repeated.
set -eu
server=$1
peers=$2
shift 2
for directory in "$@"; do
  if [ ! -d "$directory" ] || [ ! -r "$directory" ] || [ ! -x "$directory" ]; then
    echo "found_volumes: cannot read the directory $directory" >&2
    exit 1
  fi
  for file in "$directory"/*; do
    case ${file##*/} in
      '*' | lost+found | founded*) ;;
      *)
        echo "the cluster exists: $directory has data"
        exit 0
        ;;
    esac
  done
done
node=0
for directory in "$@"; do
  node=$((node + 1))
  "$server" --found --node "$node" --peers "$peers" --data "$directory"
done
