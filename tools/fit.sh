#!/bin/sh
# Copies its input, which fold(1) wraps if the output is a terminal. It serves scripts that run before a build.
set -eu
[ -t 1 ] || exec cat
{ size=$(stty size <&3) || size='0 0'; } 3>&1
[ "${size#* }" -gt 0 ] || exec cat
exec fold -s -w "${size#* }"
