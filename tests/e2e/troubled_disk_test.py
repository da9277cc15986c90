"""Raft with real processes and disk faults: first all disks are slow, then the leader's hangs.

tests/phase5_raft/election_test.cc tests the times, in virtual time: slow disks start no election, and a leader whose
disk hangs gives up within two election timeouts.
"""
import pytest

from harness.cluster import Cluster
from harness.disks import TroubledDisks
from harness.load import Load, check
from harness.logs import Log
from harness.waiting import TIMEOUT_S, eventually

pytestmark = [pytest.mark.deep, pytest.mark.busy]

CLIENTS = {"clients": 8, "ids": True, "keys": 40, "attempt_timeout": "500ms", "timeout": f"{TIMEOUT_S}s"}
# The cluster's server: each node gets a disk of its own.
SERVER = """#!/bin/bash
[[ " $* " =~ " --node "([0-9]+) ]]
TROUBLE={TROUBLE} LD_PRELOAD={LD_PRELOAD} exec {server} "$@"
"""


def leader_of(cluster):
    """The node that was elected last, if any."""
    elections = [(line, number) for number, node in cluster.items() for line in node.log.lines
                 if "event=leader " in line]
    return max(elections)[1] if elections else None


def wait_for_writes(load, count):
    def written():
        return Log(load.history).count('"op":"put".*"result":"ok"')

    wanted = written() + count
    eventually(lambda: written() >= wanted, what=f"fewer than {count} writes succeed")


def hang_the_leader(cluster, disks):
    """Returns the node that has given up because its disk hangs.

    On a busy machine another node may be elected first. Then that one's disk hangs instead.
    """
    def times_given_up():
        return cluster[hung].log.count("event=step_down .*own_disk_hangs")

    def has_given_up():
        nonlocal hung, times_before
        leader = leader_of(cluster)
        if hung and times_given_up() > times_before:
            return True
        if leader != hung:
            if hung:
                disks.set(hung, "no")
            hung = leader
            times_before = times_given_up()
            disks.set(hung, "hung")
        return False

    hung = times_before = None
    eventually(has_given_up, what="no leader gives up")
    return hung


def test_writes_go_on_with_slow_disks_and_a_leader_whose_disk_hangs_is_replaced(box):
    disks = TroubledDisks(box.folder)
    script = SERVER.format(server=box.program("phase5_server"), **disks.environment("${BASH_REMATCH[1]}"))
    cluster = Cluster(box, 5, server=box.write("server", script, 0o755), election_timeout="400ms")
    load = Load(box, cluster.addresses(), seconds=600, **CLIENTS)
    eventually(lambda: leader_of(cluster), what="no leader is elected")
    wait_for_writes(load, 100)

    for node in cluster:
        disks.set(node, "slow")
    wait_for_writes(load, 60)
    for node in cluster:
        disks.set(node, "no")

    hung = hang_the_leader(cluster, disks)
    eventually(lambda: leader_of(cluster) != hung, what="no other node leads")
    wait_for_writes(load, 100)
    disks.set(hung, "no")
    load.stop()

    reads = Load(box, cluster.addresses(), history="read_back.jsonl", seed=2, no_fill=True, ops=8, read_back=True,
                 **CLIENTS)
    results = reads.finish()
    assert (results["read_back"], results["read_back_failed"]) == (200, 0), "every key can be read at every replica"
    check(box, load.history, reads.history)
    assert cluster.stop().err == "", "no replica ended by itself"
