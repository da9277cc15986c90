#!/bin/sh
# Prints a path of the current folder that CMake and Ninja can use. They fail at some characters,
# such as the # in "C#". For such a folder this makes a link with a plain name in the user's cache.
set -eu
root=$(pwd -P)
case $root in
  *[\#\;\"\\\<\>\|\$\`\[\]]*)
    links=${XDG_CACHE_HOME:-$HOME/.cache}/quintet
    link=$links/$(printf %s "$root" | sha1sum | cut -c 1-16)
    mkdir -p "$links"
    ln -sfn "$root" "$link"
    root=$link
    ;;
esac
printf '%s\n' "$root"
