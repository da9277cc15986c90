# shellcheck shell=bash
# The files that the demo and a played script make in a run's folder. People keep notes and copies beside them. So a
# script deletes only these names, and removes a folder only if that is empty. tools/cluster/run_files.h follows the
# same rule for `make run`. deploy/demo.sh uses this file, so it must work with a Mac's bash 3.2.

# for_data_in FOLDER COMMAND…: runs the command with the replicas' data directories. Some of these paths don't exist.
for_data_in() { "${@:2}" "$1"/data/node[1-9]{,.left,.left.[2-9],.left.[1-9][0-9]}; }

# for_files_in FOLDER COMMAND…: the same for the run's other files.
for_files_in() {
  "${@:2}" "$1"/{members,control.sock,client.log,script.txt,server.txt,steps.txt} \
    "$1"/logs/{cluster.log,client.err,server-[1-9].log,server-[1-9].err}
}

none_exists() {
  local path
  for path; do
    [ ! -e "$path" ] || return 1
  done
}

remove_if_empty() { rmdir -- "$@" 2>/dev/null || true; }

has_no_run() { for_data_in "$1" none_exists && for_files_in "$1" none_exists; }

remove_data() {
  for_data_in "$1" rm -rf --
  remove_if_empty "$1/data"
}

remove_run() {
  remove_data "$1"
  for_files_in "$1" rm -f --
  remove_if_empty "$1/logs" "$1"
}

# remove_demo FOLDER: the runs that tools/demo.sh has left there.
remove_demo() {
  local name run
  for name in phase1_sockets phase2_rpc phase3_2pc phase4_paxos phase5_raft etcd; do
    rm -f -- "$1/$name"/{tcp,udp,rpc}_client.log
    for run in "$1/$name" "$1/close_up/$name"{,_acceptors,_steps}; do
      [[ $run == *_steps ]] || rm -f -- "$run/history.jsonl"
      remove_run "$run"
    done
  done
  remove_if_empty "$1/close_up" "$1"
}
