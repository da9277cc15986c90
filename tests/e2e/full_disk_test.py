"""A full disk at one replica of three, in two-phase commit.

Every update needs that replica's promise. So each update is refused at once, at any replica, with the reason. No key
is in doubt, and reads continue.
"""
import pytest

from harness.cluster import Cluster
from harness.disks import SmallDisk, fill
from harness.stalls import expect, undisturbed
from harness.waiting import becomes

FULL = "UNAVAILABLE the disk of replica 3 is full"


@pytest.mark.real_time
def test_one_full_disk_stops_all_writes_and_no_read_until_it_has_space(box):
    disk = SmallDisk(box, "cluster/data/node3")
    cluster = Cluster(box, 3, replicas=3)
    cluster[1].comes_to_answer("PUT small 1", "OK$")  # a replica that waits for the processor counts as silent
    becomes(lambda: cluster[1].metrics()["full_disks"], 0)
    disk.skip_unless_mounted()

    expect(FULL, fill(cluster[1]))
    expect(FULL, cluster[2].ask("PUT small 3"))
    expect("UNAVAILABLE the disk is full", cluster[3].ask("PUT small 3").split(":")[0])
    expect("VALUE 1", *(node.ask("GET small") for node in cluster.values()))
    becomes(lambda: cluster[1].metrics()["in_doubt"], 0)
    becomes(lambda: cluster[1].metrics()["full_disks"], 1)
    assert cluster[1].page("/healthz").status == 503

    assert "the disk of node 3 is too small: it needs" in cluster.ctl("status").out

    disk.enlarge()
    cluster[1].comes_to_answer("PUT small 2", "OK$")
    expect("VALUE 2", *(node.ask("GET small") for node in cluster.values()))
    health = cluster[1].page("/healthz")
    undisturbed(health.status == 200, f"node 1 is unhealthy: {health.body}")
