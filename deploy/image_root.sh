#!/bin/sh
# Makes the file tree of a container image: image_root.sh DIR PROGRAM…. It has the programs, their
# libraries, a shell and wget for the health checks, found_volumes, and what line editing needs.
set -eu
root=$1
shift
mkdir -p "$root/bin" "$root/etc" "$root/tmp" "$root/quintet/logs"
# A new volume gets the owner of the folder on which it is first mounted.
for folder in data volumes/1 volumes/2 volumes/3 volumes/4 volumes/5; do
  mkdir -p "$root/quintet/$folder"
done
for program in "$@"; do
  strip -o "$root/bin/$(basename "$program")" "$program"
done
for library in $(ldd "$@" | grep -o '/[^ :]*\.so[^ :]*' | sort -u); do
  case $library in
    /lib* | /usr/lib*) install -D "$library" "$root$library" ;;
    # The compiler's runtime, which comes unstripped. Without its cache, the loader searches only the system's folders.
    *) install -D --strip "$library" "$root/usr/lib/$(basename "$library")" ;;
  esac
done
cp "$(command -v busybox)" "$root/bin/busybox"
for tool in sh wget cat ls; do
  ln -s busybox "$root/bin/$tool"
done
cp "$(dirname "$0")/cluster/found_volumes.sh" "$root/bin/found_volumes"
# So that people can type more than ASCII.
mkdir -p "$root/usr/lib/locale/C.utf8"
cp /usr/lib/locale/C.utf8/LC_CTYPE "$root/usr/lib/locale/C.utf8/"
echo 'quintet:x:65532:65532::/quintet:/bin/sh' >"$root/etc/passwd"
echo 'quintet:x:65532:' >"$root/etc/group"
chmod 1777 "$root/tmp"
[ "$(id -u)" -ne 0 ] || chown -R 65532:65532 "$root/quintet"
