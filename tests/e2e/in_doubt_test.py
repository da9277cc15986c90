"""A coordinator of phase 3 crashes between the promises and its decision, with real processes."""
import re
import select

import pytest

from harness.cluster import Cluster
from harness.health import becomes_healthy
from harness.stalls import note_repetition
from harness.waiting import TimedOut, becomes, eventually


def wait_for_doubts(cluster, count, **how):
    becomes(lambda: [cluster[node].metrics()["in_doubt"] for node in (2, 3)], [count, count], **how)


def wait_until_prepared_or_answered(cluster, client, op):
    """On a slow machine, node 1 finds the others silent before the write, and refuses it without a prepare."""
    eventually(lambda: all(cluster[node].log.count(f"event=prepare op={op} ") for node in (2, 3)) or
               select.select([client.link], [], [], 0)[0], what=f"{op} is neither prepared nor answered")


def crash_the_coordinator_in_a_write(cluster):
    """The votes get lost, and node 1 crashes before it gives up. Returns the ID of the write."""
    for attempt in range(1, 6):
        op = f"try.{attempt}"
        cluster.ctl("cut", 2, "to", 1)
        cluster.ctl("cut", 3, "to", 1)
        with cluster[1].talk() as client:
            client.send(f"@{op} PUT k new")
            wait_until_prepared_or_answered(cluster, client, op)
            cluster.ctl("kill", 1)
        cluster.ctl("heal")
        try:
            wait_for_doubts(cluster, 1, timeout_s=5)
            return op
        except TimedOut:
            note_repetition("the coordinator gave up before its crash, so no promise is in doubt")
            cluster.ctl("restart", 1)
            cluster[1].comes_to_answer("PUT k old", "OK$")
    pytest.fail("five crashes left no promise in doubt at both other replicas")


def test_a_key_in_doubt_is_visible_and_refused_until_its_coordinator_restarts(box):
    cluster = Cluster(box, 3, replicas=3, conflict="wait-die", log_level="debug")
    one, two, three = cluster.values()
    one.comes_to_answer("PUT k old", "OK$")  # a replica that waits for the processor counts as silent
    op = crash_the_coordinator_in_a_write(cluster)

    assert re.search('"in_doubt": *1', two.page("/status").body)
    eventually(lambda: two.metrics()["in_doubt_oldest_seconds"] > 0)
    two.log.shows(rf"event=in_doubt op={op} .*key=k age_us=\d")
    assert two.ask("GET k").split()[0] == "UNAVAILABLE"
    for write in "PUT k newer", "PUT other v":
        assert three.ask(write).startswith(("ABORTED", "UNAVAILABLE")), "a write is certainly not done"
    assert two.ask("GET other") == "NOT_FOUND"
    assert two.page("/healthz").status == 503

    cluster.ctl("restart", 1)
    wait_for_doubts(cluster, 0)
    assert two.ask("GET k") == "VALUE old", "the coordinator had no commit record: that means abort"
    becomes_healthy(three)
    assert three.ask("PUT k newest") == "OK"
