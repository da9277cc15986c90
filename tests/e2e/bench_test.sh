#!/bin/bash
# Every group of `make bench` runs and prints its rows. No figure is judged.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
built quintet phase{1,2,3,4,5}_server bench_{echo,asio_echo,bare,floor,first_write,peer}
needs "$python" taskset redis-server redis-benchmark redis-cli memcached && needs_python redis || exit 0
if [ "$(nproc)" -lt 2 ]; then
  skip 'the benchmarks' 'they need two cores'
  exit 0
fi
"$python" -B tests/e2e/bench.py "$bin"
