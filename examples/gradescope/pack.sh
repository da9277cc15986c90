#!/bin/sh
# Makes the archive that you upload to Gradescope: pack.sh build/bin/quintet build/autograder.zip
#
# The libraries of Gradescope's Ubuntu 22.04 are too old to build Quintet. So the archive has your
# `quintet` with all its libraries and their loader, and needs no library of the image.
set -eu
if [ $# -ne 2 ] || ! libraries=$(ldd "$1"); then
  echo "usage: pack.sh QUINTET ARCHIVE.zip, where QUINTET is the program that 'make judge' builds" >&2
  exit 2
fi
here=$(dirname "$0")
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT

mkdir "$folder/judge"
cp "$here/setup.sh" "$here/run_autograder" "$folder"
cp "$1" "$folder/judge/quintet"
echo "$libraries" | sed -n 's|^[^/]*\(/.*\) (0x[0-9a-f]*)$|\1|p' | while IFS= read -r library; do
  case ${library##*/} in
    ld-*) cp "$library" "$folder/judge/loader" ;;
    *) cp "$library" "$folder/judge" ;;
  esac
done
python3 -m zipfile -c "$2" "$folder"/*
echo "Upload $2 as the autograder of your assignment."
