"""The table "What a cluster survives" of docs/operations/recovery.md, row by row, in phases 3 to 5."""
import contextlib
import shutil
import tempfile

import pytest

from harness.cluster import Cluster
from harness.members import add, remove


def disk_of(cluster, node):
    return cluster.dir / f"data/node{node}"


@contextlib.contextmanager
def while_down(cluster, node):
    """Gives the node's data directory, between a kill and a restart."""
    cluster.ctl("kill", node)
    yield disk_of(cluster, node)
    cluster.ctl("restart", node)


def lose_disk(cluster, node):
    """Returns where the disk lies now."""
    with while_down(cluster, node) as disk:
        return disk.rename(tempfile.mkdtemp(prefix=f"lost{node}-", dir=cluster.box.folder))


def put_back(cluster, node, copy):
    with while_down(cluster, node) as disk:
        shutil.rmtree(disk)
        copy.rename(disk)


def replace_disk(cluster, node):
    """As the table says it. Returns the new member."""
    cluster.ctl("kill", node)
    remove(cluster, node)
    return add(cluster, node)


def assert_guesses_nothing(replica):
    """On an empty disk, it must not answer for what others still have."""
    assert replica.ask("GET kept").startswith(("UNAVAILABLE", "UNKNOWN"))


def one_process_is_gone(cluster):
    with while_down(cluster, 3):
        cluster[1].comes_to_answer("GET kept", "VALUE 1$")
        cluster[2].comes_to_answer("PUT other 1", "ABORTED|UNAVAILABLE|UNKNOWN" if cluster.phase == 3 else "OK$")
    cluster[3].comes_to_answer("PUT other 2", "OK$")


def one_disk_is_lost(cluster):
    lose_disk(cluster, 2)
    assert_guesses_nothing(cluster[2])
    replace_disk(cluster, 2).comes_to_answer("GET kept", "VALUE 1$")


def a_disk_is_an_older_copy(cluster):
    with while_down(cluster, 1) as disk:
        older = shutil.copytree(disk, cluster.box / "older")
    cluster[1].comes_to_answer("PUT other 3", "OK$")
    put_back(cluster, 1, older)
    cluster[1].comes_to_answer("GET other", "UNAVAILABLE")
    replace_disk(cluster, 1).comes_to_answer("GET other", "VALUE 3$")


def a_journal_is_lost(cluster):
    cluster.ctl("kill", 3)
    for segment in disk_of(cluster, 3).glob("segment-*"):
        segment.unlink()
    cluster.ctl("restart", 3, status=1)  # the replica refuses to start
    shutil.rmtree(disk_of(cluster, 3))
    cluster.ctl("restart", 3)
    replace_disk(cluster, 3).comes_to_answer("GET kept", "VALUE 1$")


def two_disks_are_lost_and_one_comes_back(cluster):
    lost = lose_disk(cluster, 1)
    lose_disk(cluster, 2)
    assert_guesses_nothing(cluster[1])
    assert_guesses_nothing(cluster[2])
    put_back(cluster, 1, lost)
    replace_disk(cluster, 2).comes_to_answer("GET kept", "VALUE 1$")
    cluster[1].comes_to_answer("PUT other 4", "OK$")


def all_disks_are_lost(cluster):
    for node in 1, 2, 3:
        lose_disk(cluster, node)
    assert_guesses_nothing(cluster[1])


def test_a_replica_that_lost_its_disk_guesses_nothing_and_is_replaced(cluster):
    cluster[1].comes_to_answer("PUT kept 1", "OK$")
    one_disk_is_lost(cluster)


@pytest.mark.deep
@pytest.mark.parametrize("phase", [3, 4, 5])
def test_one_cluster_meets_each_loss_as_the_table_says(cluster):
    cluster[1].comes_to_answer("PUT kept 1", "OK$")
    one_process_is_gone(cluster)
    one_disk_is_lost(cluster)
    a_disk_is_an_older_copy(cluster)
    a_journal_is_lost(cluster)
    two_disks_are_lost_and_one_comes_back(cluster)
    all_disks_are_lost(cluster)


@pytest.mark.deep
@pytest.mark.parametrize("phase", [4, 5])
def test_a_member_that_missed_all_changes_is_a_majority_with_one_that_it_never_met(box, phase):
    cluster = Cluster(box, phase, replicas=3, links="direct")
    cluster[3].comes_to_answer("PUT kept 2", "OK$")
    with while_down(cluster, 3):
        add(cluster, 4)
        add(cluster, 5)
        cluster.ctl("remove", 1)
        cluster.ctl("remove", 2)
        cluster.ctl("kill", 4)
    cluster[3].comes_to_answer("PUT other 1", "OK$")
    cluster[5].comes_to_answer("GET kept", "VALUE 2$")
