"""Five Paxos replicas whose roles, each on a thread, crash all the time, while whole processes are killed.

QUINTET_CHAOS_SECONDS and QUINTET_CHAOS_SEED choose another run. How long a client may wait meanwhile is tested in
virtual time, in tests/phase4_paxos/simulated_test.cc.
"""
import random

import pytest

from harness.chaos import NODES, SEED, chaos_seconds, judge, play, start_load
from harness.cluster import Cluster
from harness.logs import Log
from harness.waiting import TIMEOUT_S

SECONDS = chaos_seconds(8)

pytestmark = [pytest.mark.deep, pytest.mark.busy, pytest.mark.timeout(2 * SECONDS + 300)]


def test_every_operation_is_answered_while_roles_and_processes_die(box):
    chance = random.Random(SEED)
    one_at_a_time = [f"at {at_ms}ms for 700ms crash {chance.randint(1, NODES)}"
                     for at_ms in range(800, 1000 * (SECONDS - 2), 1500)]
    cluster = Cluster(box, 4, seed=SEED, fail="all=2s:500ms")
    load = start_load(box, cluster.addresses(), SECONDS, timeout_s=TIMEOUT_S)
    play(cluster, "roles die everywhere, and processes one at a time", one_at_a_time, SECONDS)
    assert judge(load, SECONDS)["ops"] > 100
    assert sum(node.log.count("event=role_died") for node in cluster.values()) >= 15
    assert Log(load.history).count('"return": *null') == 0, "every operation was answered"
    assert cluster.stop().err == "", "no replica ended by itself"
