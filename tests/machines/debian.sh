# shellcheck shell=bash
# Makes minimal Debian systems, for the scripts of this folder.

fail() {
  echo "${0##*/}: $*" >&2
  exit 1
}

# isolate ARGUMENT…: runs this script again, with a new folder in $scratch, and in its own namespaces for mounts and
# processes. They end with it, so nothing is mounted in the folder when it is deleted.
isolate() {
  scratch=${QUINTET_SCRATCH:-}
  [ -z "$scratch" ] || return 0
  [ "$(id -u)" -eq 0 ] || fail "it needs root"
  scratch=$(mktemp -d "${TMPDIR:-/var/tmp}/quintet.XXXXXX")
  chmod 755 "$scratch"
  trap 'rm -rf --one-file-system "$scratch"' EXIT
  QUINTET_SCRATCH=$scratch PATH=$PATH:/usr/sbin:/sbin unshare --mount --pid --fork --kill-child --mount-proc "$0" "$@"
  exit
}

# make_debian 12|13 FOLDER [FLAG OF DEBOOTSTRAP…]: from the source that apt uses here, or from MIRROR.
make_debian() {
  local suite mirror folder=$2
  case $1 in
    12) suite=bookworm ;;
    13) suite=trixie ;;
    *) fail "Debian $1 is unknown: take 12 or 13" ;;
  esac
  # shellcheck disable=SC2016 # apt's own variable
  mirror=${MIRROR:-$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)}
  [ -n "$mirror" ] || fail "apt has no source of Debian's packages: run apt-get update, or set MIRROR"
  eval "$(apt-config shell http_proxy Acquire::http::Proxy)"
  export http_proxy

  echo "making a minimal Debian $1"
  # The new system reaches its packages as this one does.
  mkdir -p "$folder/etc/apt/apt.conf.d" "$folder/usr/local/share"
  apt-config dump | sed -nE '/^Acquire::(https?::|Check-)/p' >"$folder/etc/apt/apt.conf.d/50host"
  [ ! -d /usr/local/share/ca-certificates ] || cp -rL /usr/local/share/ca-certificates "$folder/usr/local/share"
  debootstrap --variant=minbase "${@:3}" "$suite" "$folder" "$mirror" >"$folder.log" 2>&1 ||
    fail "debootstrap failed: $(tail "$folder.log")"
  cp /etc/hosts "$folder/etc"
  printf '#!/bin/sh\nexit 101\n' | install /dev/stdin "$folder/usr/sbin/policy-rc.d"  # packages start no services
  echo force-unsafe-io >"$folder/etc/dpkg/dpkg.cfg.d/no-syncs"
}

# inside FOLDER COMMAND…: as root of that system. After a chroot the kernel would refuse user namespaces.
inside() {
  # shellcheck disable=SC2016 # for the inner shell
  env -i PATH=/usr/local/bin:/usr/sbin:/usr/bin LANG=C.UTF-8 HOME=/ unshare --mount sh -ec '
    mount --rbind "$0" "$0" && cd "$0"
    for folder in dev sys proc; do mount --rbind /$folder $folder; done
    pivot_root . mnt
    umount --lazy /mnt
    exec "$@"' "$@" </dev/null
}

# add_toolchain FOLDER: runs tools/toolchain.sh in that system, with this one's micromamba. Root has a strict mask,
# and the tools must still work for another user.
add_toolchain() {
  install "$(command -v micromamba)" tools/toolchain.sh "$1/usr/local/bin" || fail "it needs micromamba"
  inside "$1" sh -c 'umask 077 && toolchain.sh'
  inside "$1" runuser -u nobody -- sh -c 'echo "int main() {}" | g++ -xc++ -c - -o /dev/null &&
    cmake --version && node --version' >/dev/null || fail "the toolchain works only for root"
}

# clone_to FOLDER: of the last commit. Under sudo, the repository is another user's.
clone_to() {
  git -c safe.directory="$PWD" bundle create --quiet "$scratch/bundle" HEAD
  git -c advice.detachedHead=false clone --quiet "$scratch/bundle" "$1"
}
