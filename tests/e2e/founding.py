"""A cluster is founded once. A founder that lost its disk does not answer for it."""
import pathlib
import shutil
import time

from replicas_by_hand import POLL_S, TIMEOUT_S, run_tests, test

SECOND_CLUSTER = "this replica founded a second cluster"


def found(cluster, node, **changed):
    """The one-time step. Returns its exit status."""
    return cluster.start(node, found=True, **changed).process.wait()


def data_of(cluster, node):
    return pathlib.Path(cluster.folder, f"data{node}")


def lose_disk(cluster, node):
    cluster.replicas[node].kill()
    shutil.rmtree(data_of(cluster, node))


def await_true(holds):
    deadline = time.monotonic() + TIMEOUT_S
    while not holds():
        assert time.monotonic() < deadline
        time.sleep(POLL_S)


def stop_a_working_cluster(cluster):
    """Afterwards node 2 has on its disk a committed member list, and where node 1 has answered."""
    cluster.start_all()
    cluster.works()
    addresses = data_of(cluster, 2) / "addresses"
    await_true(lambda: addresses.exists() and cluster.rpc[1] in addresses.read_text())
    log = pathlib.Path(cluster.folder, "2.log")
    await_true(lambda: cluster.phase == 5 or "event=members " in log.read_text())
    for _ in range(3):  # later records say that the list is committed
        cluster.works()
    for replica in cluster.started:
        replica.kill()


@test(3, 4, 5, size=2)
def after_the_step_the_same_flags_found_once_and_never_on_a_lost_disk(cluster):
    assert [found(cluster, node, join=True) for node in cluster.rpc] == [0, 0]
    cluster.start_all(join=True)
    cluster.works()
    assert found(cluster, 1) == 1
    cluster.replicas[1].says("a cluster is founded only once")
    cluster.start(1, join=True)
    cluster.works()
    for node in cluster.rpc:
        lose_disk(cluster, node)
    one, _ = cluster.start_all(join=True)
    one.says("serves nobody until it is added")
    assert one.ask("GET from").startswith("UNAVAILABLE")


@test(5, size=1)
def a_lone_founder_starts_with_join_only_on_the_directory_of_the_step(cluster):
    assert found(cluster, 1, join=True) == 0
    cluster.start(1, join=True)
    cluster.works()
    lose_disk(cluster, 1)
    assert not cluster.start(1, join=True).ready


@test(5)
def a_start_with_other_founders_than_those_of_the_step_is_refused(cluster):
    assert found(cluster, 1) == 0
    cluster.start(1, peers=cluster.peers({3: None})).says("was founded with --peers of nodes 1,2,3")


@test(3, 4, 5, size=2)
def a_second_cluster_stops_for_good_when_a_member_of_the_first_calls(cluster):
    stop_a_working_cluster(cluster)
    lose_disk(cluster, 1)
    one = cluster.start(1, peers=None)
    one.comes_to_answer("GET from", "NOT_FOUND")
    two = cluster.start(2)
    one.says(SECOND_CLUSTER)
    assert SECOND_CLUSTER in one.ask("PUT from 1")
    two.kill()
    one = cluster.start(1, peers=None)
    assert SECOND_CLUSTER in one.ask("GET from")
    (data_of(cluster, 1) / "second_cluster").unlink()
    cluster.start(1, peers=None).comes_to_answer("GET from", "NOT_FOUND")


@test(5, size=2)
def a_cluster_that_was_founded_by_the_step_keeps_the_address_of_an_old_member(cluster):
    stop_a_working_cluster(cluster)
    lose_disk(cluster, 1)
    assert found(cluster, 1, peers=None) == 0
    one = cluster.start(1, peers=None)
    one.comes_to_answer("PUT new 1", "OK")
    cluster.start(2).says("replica 1 at .* refuses this one")
    assert one.ask("GET new") == "VALUE 1"


@test(5, size=2)
def an_address_in_the_flags_of_a_stranger_stops_nobody(cluster):
    stop_a_working_cluster(cluster)
    elsewhere = cluster.address()
    other = cluster.start(1, peers=None, rpc=elsewhere, data="other")
    other.comes_to_answer("PUT new 1", "OK")
    cluster.start(2, peers=cluster.peers({1: elsewhere})).says("replica 1 at .* refuses this one")
    assert other.ask("GET new") == "VALUE 1"


if __name__ == "__main__":
    run_tests()
