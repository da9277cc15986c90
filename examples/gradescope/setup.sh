#!/bin/sh
# Gradescope runs this once, as root, when it builds the image. pack.sh puts the judge beside it.
set -eu
judge=${AUTOGRADER:-/autograder}/source/judge

# Add the languages that your students use, such as golang-go, default-jdk-headless or ruby.
apt-get update
DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends python3 make g++ util-linux

# If the judge can't run here, the image's build fails, and no submission does.
chmod +x "$judge/loader"
"$judge/loader" --library-path "$judge" "$judge/quintet" --version
