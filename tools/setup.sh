#!/bin/sh
# Installs missing Debian packages: setup.sh SET…, with the sets of packages_of(). Says what it installs.
# GCC, CMake and Node.js must be there already: see toolchain.sh.
# The sets test, test_deep and lint also put packages for Node.js into build/npm.
#
# If it can't install, it names the packages. It then fails, unless only optional libraries or tools of the tests are
# missing outside CI. It installs nothing in the environment of environment.yml, or on a system without dpkg.
set -eu

# A command that the user may copy stays on one line, so it does not go through this.
# An image's build has this script alone, without fit.sh.
say() {
  fit=$(dirname "$0")/fit.sh
  if [ -t 1 ] && [ -x "$fit" ]; then echo "setup: $*" | "$fit"; else echo "setup: $*"; fi
}

packages_of() {
  case "$1" in
    build)
      echo "libc6-dev binutils make ninja-build libevent-dev libspdlog-dev libfmt-dev libcli11-dev libxxhash-dev libssl-dev"
      echo "liblua5.1-0-dev lua-cjson-dev lua-bitop-dev libjemalloc-dev libboost"
      ;;
    test)
      echo "openssl xfsprogs ccache git python3 python3-pytest"
      echo "redis-tools python3-redis libmemcached-tools python3-pymemcache xz-utils iproute2"
      ;;
    ci) echo "netcat-openbsd pkg-config procps patch redis-server memcached locales libfaketime" ;;
    test_deep)
      packages_of ci
      echo "dpkg-dev file haproxy prometheus"
      echo "systemd logrotate docker-compose python3-yaml busybox-static curl iptables valgrind"
      echo "python3-django-redis python3-tooz php-cli php-redis php-symfony-lock nutcracker php-predis ruby-redis"
      ;;
    package) echo "dpkg-dev file" ;;
    gateway) echo "libgrpc++-dev libprotozero-dev etcd-server etcd-client" ;;
    bench)
      echo "memcached redis-server redis-tools etcd-server python3 python3-grpcio strace valgrind"
      ;;
    bench_rpc)
      echo "libgrpc++-dev libprotobuf-dev protobuf-compiler-grpc libthrift-dev thrift-compiler"
      echo "libcapnp-dev capnproto"
      ;;
    lesson) echo "python3 patch" ;;
    pytest) echo "python3-pytest" ;;
    chaos) echo "iptables iproute2 e2fsprogs" ;;
    soak) echo "openssl python3 python3-redis" ;;
    lint)
      packages_of bench_rpc  # clang-tidy reads the benchmark's peers too
      echo "clang-22 clang-tidy-22 clang-tools-22 clang-format-22 shellcheck flake8 mypy libprotozero-dev"
      ;;
    fuzz) echo "clang-22 libclang-rt-22-dev" ;;
    playground) echo "clang-22 lld-22 libc++-22-dev-wasm32 libclang-rt-22-dev-wasm32 wasi-libc" ;;
    playground_test) echo chromium ;;
    fresh) echo "debootstrap debian-archive-keyring git" ;;
    container_test)
      echo "podman buildah runc netavark aardvark-dns iptables iproute2 catatonit docker-compose python3-pytest"
      echo "systemd-container procps"
      ;;
    booted) echo "systemd dbus logrotate curl" ;;  # for the system that container_test boots
    *)
      echo "setup: '$1' is not a set of packages: choose build, test, ci, test_deep, package, gateway, bench, bench_rpc, lesson, pytest, chaos, soak, lint, fuzz, playground, playground_test, fresh, container_test or booted" >&2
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
        *) is_installed "$package" || echo "$package" ;;
      esac
    done
  done
}

# has_version COMMAND OLDEST
has_version() {
  printf '%s\n' "$2" "$($1 --version 2>/dev/null | grep -oE '[0-9]+\.[0-9]+\.[0-9]+' | head -n 1)" | sort -VC
}

# install_for_node NAME@VERSION…: if it fails, the tests that need them say so.
install_for_node() {
  if ! has_version node 26; then
    echo "setup: continuing without $*, which need Node.js 26 (docs/BUILDING.md)" >&2
    return
  fi
  for package in "$@"; do
    ! grep -qs "\"version\": \"${package##*@}\." "build/npm/node_modules/${package%@*}/package.json" || continue
    say "installing $* into build/npm"
    npm install --silent --no-audit --no-fund --prefix build/npm "$@" || echo "setup: npm failed" >&2
    return
  done
}

as_root() {
  if [ "$(id -u)" -eq 0 ]; then "$@"; else sudo "$@"; fi
}

# Fails if this user may not install. A package source that is down need not matter.
prepare_apt() {
  [ "$(id -u)" -eq 0 ] || command -v sudo >/dev/null 2>&1 || return 1
  as_root apt-get update -qq || [ $? -eq 100 ]
}

apt_install() {
  as_root env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "$@" >/dev/null
}

# install_packages SET…: as many as it can.
install_packages() {
  missing=$(missing_of "$@" | xargs)
  [ -n "$missing" ] || return 0
  say "installing $missing"
  for package in $missing; do
    case "$package" in
      haproxy | prometheus | redis-server | memcached | nutcracker)
        echo "setup: Debian may start the service $package. No test needs it: systemctl disable --now $package"
        ;;
      etcd-server) echo "setup: Debian may start the service etcd. No test needs it: systemctl disable --now etcd" ;;
    esac
  done
  # shellcheck disable=SC2086 # a list of names
  apt_install $missing || for package in $missing; do  # one unknown package must not keep the others out
    apt_install "$package" || true
  done
}

# is_required SET MISSING
is_required() {
  [ "${CI:-}" != true ] || return 0
  for package in $2; do
    case $1:$package in
      build:lua-cjson-dev | build:lua-bitop-dev | build:libjemalloc-dev) ;;
      test:* | ci:* | test_deep:* | lint:* | fuzz:* | playground_test:*) ;;
      *) return 0 ;;
    esac
  done
  return 1
}

has_conda_environment() {
  [ -n "${CONDA_PREFIX:-}" ] && [ -x "$CONDA_PREFIX/bin/c++" ] && [ -f "$CONDA_PREFIX/include/boost/version.hpp" ]
}

show_the_other_way() {
  cat >&2 <<END
setup: conda-forge has all that the build needs, also without root (docs/BUILDING.md):
  conda env create -f environment.yml && conda activate quintet
END
}

[ $# -gt 0 ] || set -- build
for set in "$@"; do packages_of "$set" >/dev/null; done
if [ "$(uname -s)" != Linux ]; then
  say "Quintet needs Linux. With Docker or podman, deploy/demo.sh runs the demo in a container" >&2
  exit 1
fi
! has_conda_environment || exit 0
case " $* " in
  *" build "*)
    if ! has_version "${CXX:-c++}" 16 || ! has_version cmake 4.4; then
      say "Quintet needs GCC 16 and CMake 4.4. On Debian, tools/toolchain.sh installs them" >&2
      show_the_other_way
      exit 1
    fi
    ;;
esac
if ! command -v dpkg-query >/dev/null 2>&1; then
  wanted=$(for set in "$@"; do packages_of "$set"; done | tr '\n' ' ')
  say "this system is not based on Debian; install its equivalents of these packages by hand: $wanted" >&2
  show_the_other_way
  exit 0
fi

missing=$(missing_of "$@" | xargs)
if [ -n "$missing" ]; then
  [ "$(id -u)" -eq 0 ] || say "missing: $missing"
  if prepare_apt; then install_packages "$@"; fi
  for name in "$@"; do
    missing=$(missing_of "$name" | xargs)
    [ -n "$missing" ] || continue
    echo "setup: these are still missing, and need root: apt-get install $missing" >&2
    if is_required "$name" "$missing"; then
      [ "$name" != build ] || show_the_other_way
      exit 1
    fi
    echo "setup: continuing without them" >&2
  done
fi
case " $* " in
  *" test "*) install_for_node redis@6 ioredis@6 redlock@4 redis-semaphore@5 ;;  # for tests/e2e/redis_clients.js
esac
case " $* " in
  *" test_deep "*) install_for_node socket.io@4 socket.io-client@4 @socket.io/redis-adapter@8 ;;
esac
case " $* " in
  *" lint "*) install_for_node eslint@10 @eslint/js@10 globals@17 typescript@7 @types/node@26 ;;
esac
