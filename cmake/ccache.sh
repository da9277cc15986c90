#!/bin/sh
# Runs a compiler through ccache: ccache.sh ROOT COMPILER ARGUMENT…
# Paths below ROOT count as relative ones, so that clones in different folders share the cache.
# If ROOT is -, paths stay absolute.
[ "$1" = - ] || export CCACHE_BASEDIR="$1" CCACHE_NOHASHDIR=1 CCACHE_ABSSTDERR=1
shift
export CCACHE_SLOPPINESS=pch_defines,time_macros,include_file_mtime,include_file_ctime  # for precompiled headers
command -v ccache >/dev/null || exec "$@"  # it was removed after CMake had chosen it
exec ccache "$@"
