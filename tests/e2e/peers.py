"""Replicas find the right process when several claim a node's number, or only one side can dial."""
import pathlib

from member_calls import ADD, REMOVE, change
from replicas_by_hand import run_tests, test


@test(3, 4, 5)
def a_replaced_machine_that_boots_again_does_not_cut_off_its_successor(cluster):
    one, two, old = cluster.start_all()
    cluster.works()
    old.kill()
    change([one, two], REMOVE, 3)
    address = cluster.address()
    new = cluster.start(4, node=3, rpc=address, peers=cluster.peers({3: address}), join=True)
    change([one, two], ADD, 3, address)
    new.comes_to_answer("PUT k new", "OK$")
    cluster.start(3).says("the cluster refuses data3")
    if cluster.phase != 3:
        two.kill()
    one.comes_to_answer("PUT k later", "OK$")


@test(3, 4, 5, size=2)
def two_members_work_when_only_one_can_dial_the_other(cluster):
    cluster.start_all()
    cluster.works()
    one = cluster.start(1, routes=f"2={cluster.address()}")
    one.says("replica 2 at .* does not answer")
    cluster.works()


@test(3, 4, 5, size=2)
def a_new_node_takes_data_only_from_the_cluster_that_adds_it(cluster):
    foreign, _ = cluster.start_all()
    foreign.comes_to_answer("PUT whose of-the-other-cluster", "OK$")
    ours_at, new_at = cluster.address(), cluster.address()
    ours = cluster.start(8, node=1, rpc=ours_at, peers=f"1={ours_at}")
    ours.comes_to_answer("PUT whose ours", "OK$")
    # It has the number of a dead member of the other cluster, and only that cluster's address.
    cluster.replicas[2].kill()
    new = cluster.start(9, node=2, rpc=new_at, peers=cluster.peers({2: new_at}), join=True)
    new.says("serves nobody until it is added")
    change([ours], ADD, 2, new_at)
    new.comes_to_answer("GET whose", "VALUE ours$")
    new.kill()
    for file in pathlib.Path(cluster.folder, "data9").iterdir():
        assert b"of-the-other-cluster" not in file.read_bytes(), file


run_tests()
