"""A cluster is founded once. A founder that lost its disk does not answer for it."""
import re
import shutil

import pytest

from harness.logs import Log

pytestmark = pytest.mark.ci

PHASES = [pytest.param(3, marks=pytest.mark.deep), pytest.param(4, marks=pytest.mark.deep), 5]
SECOND_CLUSTER = "this replica founded a second cluster"


@pytest.fixture
def size():
    return 2


def found(replicas, node, **changed):
    """The one-time step. Returns its exit status."""
    return replicas.start(node, found=True, must_start=False, **changed).wait()


def lose_disk(replicas, node):
    replicas[node].kill()
    shutil.rmtree(replicas.box / f"data{node}")


@pytest.fixture
def stopped(box, replicas, phase):
    """Replicas that have worked. Node 2 has on its disk a committed member list, and where node 1 has answered."""
    replicas.start_all()
    replicas.works()
    Log(box / "data2/addresses").shows(re.escape(replicas.rpc[1]))
    if phase != 5:
        replicas[2].log.shows("event=members ")
    for _ in range(3):  # later records say that the list is committed
        replicas.works()
    for replica in replicas.values():
        replica.kill()
    return replicas


@pytest.mark.parametrize("phase", PHASES)
def test_after_the_step_the_same_flags_found_once_and_never_on_a_lost_disk(replicas):
    assert [found(replicas, node, join=True) for node in replicas.rpc] == [0, 0]
    replicas.start_all(join=True)
    replicas.works()
    assert found(replicas, 1) == 1
    replicas[1].err.shows("a cluster is founded only once")
    replicas.start(1, join=True)
    replicas.works()
    for node in replicas.rpc:
        lose_disk(replicas, node)
    one, _ = replicas.start_all(join=True)
    one.err.shows("serves nobody until it is added")
    assert one.ask("GET from").startswith("UNAVAILABLE")


@pytest.mark.parametrize("size", [1])
def test_a_lone_founder_starts_with_join_only_on_the_directory_of_the_step(replicas):
    assert found(replicas, 1, join=True) == 0
    replicas.start(1, join=True)
    replicas.works()
    lose_disk(replicas, 1)
    refused = replicas.start(1, join=True, must_start=False)
    assert not refused.ready
    assert refused.wait() > 0 and "--join" in refused.err.text


@pytest.mark.parametrize("size", [3])
def test_a_start_with_other_founders_than_those_of_the_step_is_refused(replicas):
    assert found(replicas, 1) == 0
    refused = replicas.start(1, peers=replicas.peers({3: None}), must_start=False)
    refused.err.shows("was founded with --peers of nodes 1,2,3")


@pytest.mark.parametrize("phase", PHASES)
def test_a_second_cluster_stops_for_good_when_a_member_of_the_first_calls(box, stopped):
    lose_disk(stopped, 1)
    one = stopped.start(1, peers=None)
    one.comes_to_answer("GET from", "NOT_FOUND")
    two = stopped.start(2)
    one.err.shows(SECOND_CLUSTER)
    assert SECOND_CLUSTER in one.ask("PUT from 1")
    two.kill()
    assert SECOND_CLUSTER in stopped.start(1, peers=None).ask("GET from")
    (box / "data1/second_cluster").unlink()
    stopped.start(1, peers=None).comes_to_answer("GET from", "NOT_FOUND")


def test_a_cluster_that_was_founded_by_the_step_keeps_the_address_of_an_old_member(stopped):
    lose_disk(stopped, 1)
    assert found(stopped, 1, peers=None) == 0
    one = stopped.start(1, peers=None)
    one.comes_to_answer("PUT new 1", "OK")
    stopped.start(2).err.shows("replica 1 at .* refuses this one")
    assert one.ask("GET new") == "VALUE 1"


def test_an_address_in_the_flags_of_a_stranger_stops_nobody(box, stopped):
    elsewhere = box.free_address()
    other = stopped.start(1, peers=None, rpc=elsewhere, data="other")
    other.comes_to_answer("PUT new 1", "OK")
    stopped.start(2, peers=stopped.peers({1: elsewhere})).err.shows("replica 1 at .* refuses this one")
    assert other.ask("GET new") == "VALUE 1"
