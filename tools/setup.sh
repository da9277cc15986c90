#!/bin/sh
# Installs missing Debian packages: setup.sh SET…, with the sets build, test, test_deep, package,
# gateway, bench, bench_rpc, pytest, chaos, soak, lint, fuzz, playground, playground_test.
# The sets test, test_deep, bench and lint also put packages for Node.js into build/npm.
# Says what it installs. Does nothing if all are installed.
set -eu

packages_of() {
  case "$1" in
    build)
      echo "g++ make cmake ninja-build libevent-dev libspdlog-dev libfmt-dev libcli11-dev libxxhash-dev libssl-dev"
      echo "liblua5.1-0-dev lua-cjson-dev lua-bitop-dev libboost"
      ;;
    test)
      echo "clang clang-format libclang-rt-dev openssl shellcheck xfsprogs ccache git python3 python3-pytest"
      echo "redis-tools python3-redis libmemcached-tools python3-pymemcache nodejs npm"
      ;;
    test_deep)
      echo "dpkg-dev file netcat-openbsd pkg-config procps redis-server memcached haproxy prometheus"
      echo "systemd logrotate docker-compose python3-yaml busybox-static curl iproute2 iptables valgrind"
      echo "python3-django-redis python3-tooz php-cli php-redis php-symfony-lock nutcracker php-predis ruby-redis"
      ;;
    package) echo "dpkg-dev file" ;;
    gateway) echo "libgrpc++-dev libprotozero-dev etcd-server etcd-client" ;;
    bench) echo "memcached redis-server redis-tools etcd-server zookeeper python3 python3-redis nodejs npm php-cli php-predis ruby-redis valgrind" ;;
    bench_rpc)
      echo "libgrpc++-dev libprotobuf-dev protobuf-compiler-grpc libthrift-dev thrift-compiler"
      echo "libcapnp-dev capnproto"
      ;;
    pytest) echo "python3-pytest" ;;
    chaos) echo "iptables iproute2 e2fsprogs" ;;
    soak) echo "openssl python3 python3-redis" ;;
    lint) echo "clang clang-format clang-tidy shellcheck flake8 mypy nodejs npm libgrpc++-dev libprotozero-dev" ;;
    fuzz) echo "clang libclang-rt-dev" ;;
    playground) echo "clang-19 lld-19 libc++-19-dev-wasm32 libclang-rt-19-dev-wasm32 wasi-libc" ;;
    playground_test) echo "chromium nodejs" ;;
    *)
      echo "setup: '$1' is not a set: take build, test, test_deep, package, gateway, bench, bench_rpc, pytest, chaos, soak, lint, fuzz, playground or playground_test" >&2
      exit 2
      ;;
  esac
}

is_installed() {
  [ "$(dpkg-query -W -f '${db:Status-Status}' "$1" 2>/dev/null)" = installed ]
}

boost_version() {
  sed -n 's/^#define BOOST_VERSION \([0-9]*\).*/\1/p' /usr/include/boost/version.hpp 2>/dev/null
}

# Boost 1.81 or later. Debian 12 has it in packages with a version number, besides an older default,
# and only one of them can be installed. Later releases have it as the default.
boost_packages() {
  version=$(boost_version || true)
  if [ "${version:-0}" -ge 108100 ] &&
     ls /usr/lib/*/libboost_unit_test_framework.so /usr/lib/*/libboost_json.so >/dev/null 2>&1; then
    return
  fi
  if apt-cache show libboost1.81-dev 2>/dev/null | grep -q .; then
    echo libboost1.81-dev libboost-test1.81-dev libboost-json1.81-dev
  else
    echo libboost-dev libboost-test-dev libboost-json-dev
  fi
}

missing_of() {
  for set in "$@"; do
    for package in $(packages_of "$set"); do
      case "$package" in
        libboost) boost_packages ;;
        npm) command -v npm >/dev/null 2>&1 || echo npm ;;  # some packages of nodejs bring it
        *) is_installed "$package" || echo "$package" ;;
      esac
    done
  done
}

# install_for_node NAME@VERSION…: if it fails, the tests that need them say so.
install_for_node() {
  for package in "$@"; do
    [ ! -d "build/npm/node_modules/${package%@*}" ] || continue
    echo "setup: installing $* into build/npm"
    npm install --silent --no-audit --no-fund --prefix build/npm "$@" || echo "setup: npm failed" >&2
    return
  done
}

install_packages() {
  as_root=
  if [ "$(id -u)" -ne 0 ]; then
    as_root=sudo
    command -v sudo >/dev/null 2>&1 || {
      echo "setup: missing: $missing- run as root or install sudo: apt-get install $missing" >&2
      exit 1
    }
  fi
  $as_root apt-get update -qq
  missing=$(missing_of "$@" | tr '\n' ' ')  # now that the package lists exist
  echo "setup: installing $missing"
  for package in $missing; do
    case "$package" in
      haproxy | prometheus | redis-server | memcached | nutcracker)
        echo "setup: Debian may start the service $package. No test needs it: systemctl disable --now $package"
        ;;
      etcd-server) echo "setup: Debian may start the service etcd. No test needs it: systemctl disable --now etcd" ;;
    esac
  done
  # shellcheck disable=SC2086 # a list of names
  $as_root env DEBIAN_FRONTEND=noninteractive \
    apt-get install -y -qq --no-install-recommends $missing >/dev/null
}

[ $# -gt 0 ] || set -- build
for set in "$@"; do packages_of "$set" >/dev/null; done
if ! command -v dpkg-query >/dev/null 2>&1; then
  wanted=$(for set in "$@"; do packages_of "$set"; done | tr '\n' ' ')
  echo "setup: this is no Debian; install by hand what stands for: $wanted" >&2
  exit 0
fi
missing=$(missing_of "$@" | tr '\n' ' ')
[ -z "$missing" ] || install_packages "$@"
case " $* " in
  *" test "*) install_for_node redis@6 ioredis@6 redlock@4 redis-semaphore@5 ;;  # for tests/e2e/redis_clients.js
esac
case " $* " in
  *" test_deep "*) install_for_node socket.io@4 socket.io-client@4 @socket.io/redis-adapter@8 ;;
esac
case " $* " in
  *" bench "*) install_for_node redis@6 ioredis@6 ;;
esac
case " $* " in
  *" lint "*) install_for_node eslint@9 @eslint/js@9 globals@16 typescript@5 @types/node@20 ;;
esac
