"""Phase 3: a majority removes a replica that is cut off. A minority needs --force, unless the process has ended."""
import shutil

import pytest

from harness.members import REMOVE, change
from harness.waiting import eventually

pytestmark = pytest.mark.ci


@pytest.fixture
def phase():
    return 3


def removes(cluster, *words):
    """The first call may find the node silent for too short a time."""
    eventually(lambda: cluster.ctl("remove", *words, status=None), lambda removal: removal.status == 0)


def test_only_a_minority_needs_force_to_remove_a_replica_that_may_still_run(cluster):
    one = cluster[1]
    one.comes_to_answer("PUT k 1", "OK$")
    cluster.ctl("partition", "1,2", 3)
    one.comes_to_answer("PUT other 1", ".*does not answer")
    removes(cluster, 3)
    one.comes_to_answer("PUT k 2", "OK$")

    cluster.pause(2)
    one.comes_to_answer("PUT other 1", ".*does not answer")
    eventually(lambda: cluster.ctl("remove", 2, status=1).err, lambda refusal: "--force" in refusal)
    removes(cluster, 2, "--force")
    one.comes_to_answer("PUT k 3", "OK$")

    cluster.ctl("add", 2)
    cluster.ctl("kill", 2)
    shutil.rmtree(cluster.dir / "data/node2")
    removes(cluster, 2)
    assert "can't leave" in cluster.ctl("remove", 1, status=1).err, "the last member stays"
    cluster.ctl("status", "--force", status=2)  # other verbs refuse it


@pytest.mark.parametrize("size", [2])
def test_a_request_that_names_no_dead_node_is_not_forced(cluster):
    cluster[1].comes_to_answer("PUT k 1", "OK$")
    cluster.pause(2)
    cluster[1].comes_to_answer("PUT other 1", ".*does not answer")
    change([cluster[1]], REMOVE, 2, refusal="the field `dead`")
