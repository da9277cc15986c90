#!/bin/bash
# The image and the compose files of deploy/. No Docker engine runs here: the test makes the image's
# files, and runs the containers' commands as processes.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
built quintet phase{1,2,3,4,5}_server phase{3,4,5}_sim {tcp,udp,rpc}_client cs3700_replica
needs_python redis yaml && needs docker-compose busybox strip || exit 0

root=$scratch/image
# shellcheck disable=SC2162 # it joins the lines that end in a backslash
read line < <(sed -n '/^RUN deploy\/image_root.sh/,$p' deploy/Dockerfile)
line=${line#RUN }
sentence "the Dockerfile's command makes the files of the image" sh -c "${line/ \/image / $root }"

runs_alone() {
  local program
  for program in "$root"/bin/{quintet,*_server,*_sim,*_client}; do
    chroot --userspec 65532:65532 "$root" "${program#"$root"}" --version || return
  done
  chroot --userspec 65532:65532 "$root" /bin/sh -c 'wget --help && : >/quintet/data/new && : >/quintet/volumes/5/new'
}
if chroot / true 2>/dev/null; then
  sentence 'its user can run its programs without other files, and write to new volumes' runs_alone
else
  skip 'the programs of the image without other files' 'chroot needs root'
fi
IMAGE_ROOT=$root "$python" -B tests/e2e/containers.py "$@"
