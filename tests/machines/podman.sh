#!/bin/bash
# Runs podman_test.py on a clone of the last commit: podman.sh [ARGUMENT OF PYTEST…]
# podman gets its own storage and network, and a base image from debootstrap. It pulls nothing.
# At the end, it makes $scratch/quintet.deb from what the Dockerfile has compiled.
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=tests/machines/debian.sh
. tests/machines/debian.sh
isolate "$@"

clone_to "$scratch/clone"
base=$scratch/base
make_debian 12 "$base" --include=ca-certificates
add_toolchain "$base"
cp tools/setup.sh "$base/tmp"
inside "$base" sh -c '/tmp/setup.sh build package && apt-get install -y -qq busybox-static >/dev/null && apt-get clean'

export CONTAINERS_STORAGE_CONF=$scratch/storage.conf CONTAINERS_CONF=$scratch/containers.conf
cat >"$CONTAINERS_STORAGE_CONF" <<END
[storage]
driver = "overlay"
graphroot = "$scratch/storage"
runroot = "/run/storage"
END
# These settings need no systemd, and stay below the hard limits of small machines.
cat >"$CONTAINERS_CONF" <<END
[containers]
default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
[network]
network_backend = "netavark"
network_config_dir = "$scratch/networks"
END
mount -t tmpfs tmpfs /run
mount -t tmpfs tmpfs /dev/shm
tar -c -C "$base" . | podman import --quiet - "$(sed -n 's/^FROM \(.*\) AS build/\1/p' deploy/Dockerfile)"

status=0
unshare --net sh -c 'ip link set lo up && exec "$@"' sh \
  tests/pytest --sentences -v tests/machines/podman_test.py "$@" || status=$?

echo "making the package"
BUILDAH_FORMAT=docker unshare --net podman build --quiet --target build --tag compiled \
  --file "$scratch/clone/deploy/Dockerfile" "$scratch/clone" >/dev/null
podman run --rm --network none --volume "$scratch:/scratch" compiled \
  sh -c 'make package && cp build/quintet_*.deb /scratch/quintet.deb'
exit "$status"
