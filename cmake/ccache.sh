#!/bin/sh
# Runs a compiler through ccache: ccache.sh ROOT COMPILER ARGUMENT…
# For GCC, paths below ROOT count as relative ones, so that clones in different folders share the cache.
# For clang, ROOT is -, and paths stay absolute.
# ccache lets clones share a precompiled header only if it knows that the compiler is GCC. The name `c++` may not tell.
[ "$1" = - ] || export CCACHE_BASEDIR="$1" CCACHE_NOHASHDIR=1 CCACHE_ABSSTDERR=1 CCACHE_COMPILERTYPE=gcc
shift
export CCACHE_SLOPPINESS=pch_defines,time_macros,include_file_mtime,include_file_ctime  # for precompiled headers
command -v ccache >/dev/null || exec "$@"  # it was removed after CMake had chosen it
exec ccache "$@"
