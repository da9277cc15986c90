"""A leader hands over before it stops. A replica restarts with any --peers of its cluster."""
import concurrent.futures
import pathlib
import re
import threading

from member_calls import ADD, CHANGE, REMOVE, call, change, comes_true
from replicas_by_hand import TIMEOUT_S, run_tests, test

TRANSFER, RESIGN = 2, 4


def log_of(cluster, node):
    return pathlib.Path(cluster.folder, f"{node}.log").read_text()


def start_with_leader_1(cluster, **flags):
    """Only node 1 starts an election while a test runs."""
    names = ["election_min", "election_max"] if cluster.phase == 4 else ["election_timeout"]
    for node in cluster.rpc:
        cluster.start(node, **dict.fromkeys(names, "1s" if node == 1 else "600s"), **flags)
    cluster.works()


def stop(*replicas):
    for replica in replicas:
        replica.process.terminate()
    assert [replica.process.wait(TIMEOUT_S) for replica in replicas] == [0] * len(replicas)


def is_succeeded(cluster, **flags):
    start_with_leader_1(cluster, **flags)
    stop(cluster.replicas[1])
    return cluster.replicas[2].ask("PUT after stop") == "OK"


@test(4, 5)
def a_leader_hands_over_at_sigterm(cluster):
    assert is_succeeded(cluster)
    assert "event=transfer" in log_of(cluster, 1)


@test(4)
def a_leader_with_all_roles_on_one_thread_hands_over_too(cluster):
    assert is_succeeded(cluster, colocate=True)


@test(4, 5, size=5)
def writes_get_their_answers_while_the_leader_and_a_follower_stop(cluster):
    start_with_leader_1(cluster)
    has_stopped = threading.Event()

    def write(node):
        answers = set()
        while not has_stopped.is_set():
            answers.add(cluster.replicas[node].ask(f"PUT from {node}"))
        return answers | {cluster.replicas[node].ask("PUT after stop")}

    with concurrent.futures.ThreadPoolExecutor() as pool:
        writers = [pool.submit(write, node) for node in (3, 4, 5)]
        try:
            stop(cluster.replicas[2], cluster.replicas[1])
        finally:
            has_stopped.set()
        assert [writer.result() for writer in writers] == [{"OK"}] * 3


@test(4, 5)
def a_leader_without_a_majority_to_follow_it_does_not_hand_over(cluster):
    start_with_leader_1(cluster)
    stop(cluster.replicas[3])
    comes_true(lambda: "event=peer_lost" in log_of(cluster, 1), "node 1 does not miss node 3")
    stop(cluster.replicas[1])
    assert "event=transfer" not in log_of(cluster, 1)
    assert 'event=no_successor why="too few voters stay' in log_of(cluster, 1)


@test(4)
def leadership_goes_round_under_leases_and_no_caller_makes_a_replica_resign(cluster):
    replicas = cluster.start_all(reads="lease")
    cluster.works()
    for node in (1, 2, 3):
        change(replicas, TRANSFER, node)
        replicas[node - 1].comes_to_answer(f"PUT leader {node}", "OK")
        replicas[node % 3].comes_to_answer("GET leader", f"VALUE {node}")
    assert b"only when it is stopped" in call(replicas[2], CHANGE, bytes([RESIGN, 3, 0]))


@test(3, 4, 5)
def a_member_restarts_with_the_founders_or_the_members_or_some_of_them(cluster):
    one, two, three = cluster.start_all()
    cluster.works()
    founders = cluster.peers()
    cluster.rpc[4] = cluster.address()
    only_two = f"2={cluster.rpc[2]}"
    cluster.start(4, join=True, peers=only_two)
    change([one, two, three], ADD, 4, cluster.rpc[4])
    change([one, two, three, cluster.replicas[4]], REMOVE, 3)
    three.kill()
    del cluster.rpc[3]
    cluster.works()
    for node, peers in (1, cluster.peers()), (4, cluster.peers()), (1, only_two), (4, None), (1, founders):
        stop(cluster.replicas[node])
        restarted = cluster.start(node, peers=peers)
        assert restarted.ready, restarted.says(".+")[0]
        cluster.works()
        doubts = re.findall(".*(?:adds no member|cluster of its own).*", log_of(cluster, node))
        assert not doubts, (node, peers, doubts)


@test(5)
def a_node_in_peers_that_is_no_member_is_named(cluster):
    cluster.start_all()
    cluster.works()
    cluster.start(1, peers=cluster.peers({9: cluster.address()})).says("--peers has nodes 9, .* adds no member")
    cluster.works()
    cluster.replicas[2].kill()
    cluster.start(1, peers=cluster.peers({3: None}), data="data2").says("data2 belongs to phase=5 node=2")


@test(3, 4, 5)
def other_peers_are_refused_until_the_directory_is_a_members(cluster):
    cluster.start(1)
    cluster.start(1, peers=cluster.peers({3: None})).says("first started with --peers of nodes 1,2,3, and this is")
    cluster.start(2, join=True)
    cluster.start(2).says("first started with --peers of a cluster that this node joins")
    cluster.start(3, peers=None).comes_to_answer("PUT k v", "OK")
    cluster.start(3).says("data3 is a cluster of its own, and --peers has nodes 1,2")
    assert not any(replica.ready for replica in cluster.replicas.values())


@test(4, size=1)
def a_damaged_note_of_the_first_start_is_named_and_costs_no_data(cluster):
    cluster.start(1).comes_to_answer("PUT k v", "OK")
    for name, damage in ("owner", b""), ("founders", b"\xff\0"), ("choices", b"\0" * 20):
        note = pathlib.Path(cluster.folder, "data1", name)
        note.write_bytes(damage)
        cluster.start(1).says(f"data1/{name} is damaged.* delete only that file")
        note.unlink()
        assert cluster.start(1).ready
    cluster.replicas[1].comes_to_answer("GET k", "VALUE v")


if __name__ == "__main__":
    run_tests()
