"""Replicas find the right process when several claim a node's number, or only one side can dial."""
import pytest

from harness.members import ADD, REMOVE, change
from harness.replicas import found

pytestmark = [pytest.mark.deep, pytest.mark.parametrize("phase", [3, 4, 5])]


def test_a_replaced_machine_that_boots_again_does_not_cut_off_its_successor(box, replicas, phase):
    one, two, old = replicas.start_all()
    replicas.works()
    old.kill()
    change([one, two], REMOVE, 3)
    address = box.free_address()
    new = replicas.start(4, node=3, rpc=address, peers=replicas.peers({3: address}), join=True)
    change([one, two], ADD, 3, address)
    new.comes_to_answer("PUT k new", "OK$")
    replicas.start(3).err.shows("the cluster refuses data3")
    if phase != 3:
        two.kill()
    one.comes_to_answer("PUT k later", "OK$")


def test_a_removed_node_that_starts_on_its_old_directory_serves_nobody_and_has_no_vote(replicas):
    one, two, removed = replicas.start_all()
    removed.comes_to_answer("PUT k old", "OK$")
    removed.kill()  # so it does not learn of its removal
    change([one, two], REMOVE, 3)
    one.comes_to_answer("PUT k new", "OK$")
    two.kill()
    removed = replicas.start(3)
    assert removed.ask("GET k").startswith("UNAVAILABLE")
    assert not one.ask("PUT other value").startswith("OK")
    replicas.start(2).comes_to_answer("GET k", "VALUE new$")
    assert removed.ask("GET k").startswith("UNAVAILABLE")


@pytest.mark.parametrize("size", [2])
def test_two_members_work_when_only_one_can_dial_the_other(box, replicas):
    replicas.start_all()
    replicas.works()
    replicas.start(1, routes=f"2={box.free_address()}").err.shows("replica 2 at .* does not answer")
    replicas.works()


@pytest.mark.parametrize("size", [2])
def test_a_new_node_takes_data_only_from_the_cluster_that_adds_it(box, replicas):
    foreign, dead = replicas.start_all()
    foreign.comes_to_answer("PUT whose of-the-other-cluster", "OK$")
    ours_at, new_at = box.free_address(), box.free_address()
    found(box, replicas.phase, 1, f"1={ours_at}", "data8")
    ours = replicas.start(8, node=1, rpc=ours_at, peers=f"1={ours_at}", join=True)
    ours.comes_to_answer("PUT whose ours", "OK$")
    # It has the number of a dead member of the other cluster, and only that cluster's address.
    dead.kill()
    new = replicas.start(9, node=2, rpc=new_at, peers=replicas.peers({2: new_at}), join=True)
    new.err.shows("serves nobody until it is added")
    change([ours], ADD, 2, new_at)
    new.comes_to_answer("GET whose", "VALUE ours$")
    new.kill()
    assert not [file for file in (box / "data9").iterdir() if b"of-the-other-cluster" in file.read_bytes()]
