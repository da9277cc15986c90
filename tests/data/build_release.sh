#!/bin/sh
# Builds the servers of phases 3 to 5 at an earlier commit, from git: tests/data/build_release.sh COMMIT FOLDER
# FOLDER gets the three programs. If it exists, nothing is done.
set -eu
commit=$1
folder=$2
[ ! -d "$folder" ] || exit 0
if ! git cat-file -e "$commit^{commit}" 2>/dev/null; then
  echo "This folder lacks commit $commit. Take a full clone (git fetch --unshallow)," \
    "or name the programs of that release: make upgrade OLD_BIN=FOLDER" >&2
  exit 1
fi

echo "Building the servers of commit $commit into $folder, once."
source=$folder.source
if [ -e "$source" ] && [ ! -d "$source/programs" ]; then  # an interrupted build continues there
  echo "$source is not from this script, which would delete it. Name another FOLDER." >&2
  exit 1
fi
mkdir -p "$source/programs"
git archive --output "$source/source.tar" "$commit"
tar -xf "$source/source.tar" -C "$source"
for phase in 3 4 5; do
  CMAKE_BUILD_PARALLEL_LEVEL=$(cmake/jobs.sh) MAKEFLAGS='' make -C "$source" MODE=release "build/bin/phase${phase}_server"
  cp "$source/build/bin/phase${phase}_server" "$source/programs"
done
mv "$source/programs" "$folder"
rm -rf "$source"
