#!/bin/sh
# Prints how many compilers may run at once: the number of `make -j`, or else CMAKE_BUILD_PARALLEL_LEVEL, or else one
# for each core, as far as the available memory allows. `jobs.sh tests` is for a build with the unit tests.
set -euf
compiler_mib=1000  # the largest takes about 900
[ "${1:-}" != tests ] || compiler_mib=1800  # about 1,650

jobs=${CMAKE_BUILD_PARALLEL_LEVEL:-}
for flag in ${MAKEFLAGS:-}; do
  case $flag in
    --) break ;;  # variables follow
    -j[0-9]*) jobs=${flag#-j} ;;
  esac
done
if [ -n "$jobs" ]; then
  echo "$jobs"  # CMake refuses a wrong one
  exit
fi

fit_into_mib() {
  [ $((jobs * compiler_mib)) -le "$1" ] || jobs=$(($1 / compiler_mib))
}

# fit_into_cgroup MOUNT GROUP FILE: a container or a login may have less than the machine. Parents' limits count too.
fit_into_cgroup() {
  folder=$1$2
  while [ "$folder" != "${1%/*}" ]; do
    bytes=$(cat "$folder/$3" 2>/dev/null) || bytes=max
    [ "$bytes" = max ] || fit_into_mib $((bytes / 1048576))
    folder=${folder%/*}
  done
}

jobs=$(nproc)
available_kib=$(sed -n 's/^MemAvailable: *\([0-9]*\).*/\1/p' /proc/meminfo)
[ -z "$available_kib" ] || fit_into_mib $((available_kib / 1024))
fit_into_cgroup /sys/fs/cgroup "$(sed -n 's/^0:://p' /proc/self/cgroup)" memory.max
fit_into_cgroup /sys/fs/cgroup/memory "$(sed -n 's/^[0-9]*:memory://p' /proc/self/cgroup)" memory.limit_in_bytes
echo $((jobs > 1 ? jobs : 1))
