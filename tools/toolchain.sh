#!/bin/sh
# Makes GCC 16, CMake 4.4 and Node.js 26 the defaults of a Debian system, whose own packages are older.
# It needs root and micromamba. It installs them in /opt/quintet-toolchain/, and their commands in /usr/local/bin/.
# The compiler takes Debian's headers and libraries, which tools/setup.sh installs.
set -eu
if [ $# -ne 0 ] || [ "$(id -u)" -ne 0 ] || ! command -v micromamba >/dev/null; then
  echo "usage: toolchain.sh, as root, with micromamba on the PATH. docs/BUILDING.md has a way without root." >&2
  exit 2
fi
umask 022 # all users need these files, whatever root's own mask is
prefix=/opt/quintet-toolchain
machine=$(uname -m)

create() {
  folder=$1
  shift
  [ ! -d "$prefix/$folder/bin" ] || return 0
  micromamba create --yes --quiet --override-channels --channel conda-forge --prefix "$prefix/$folder" "$@"
}

# Every program will load libraries from the compiler's folder. CMake and Node.js get another folder, so that their
# libraries, such as OpenSSL, don't replace Debian's.
create gcc "gxx_impl_linux-$(echo "$machine" | sed s/x86_//)=16"
create tools cmake=4.4 nodejs=26
micromamba clean --yes --quiet --all

for name in gcc cc g++ c++; do
  printf '#!/bin/sh\nexec %s --sysroot=/ "$@"\n' "$prefix/gcc/bin/$machine-conda-linux-gnu-$name" |
    install /dev/stdin "/usr/local/bin/$name"
done
for name in cmake ctest cpack node npm; do
  ln -sf "$prefix/tools/bin/$name" /usr/local/bin/
done
echo "$prefix/gcc/lib" >/etc/ld.so.conf.d/00-quintet-toolchain.conf
ldconfig
