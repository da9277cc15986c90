"""A leader hands over before it stops. A replica restarts with any --peers of its cluster."""
import concurrent.futures
import signal
import threading

import pytest

from harness.members import ADD, CHANGE, REMOVE, call, change
from harness.stalls import expect, undisturbed

pytestmark = pytest.mark.ci

PHASES = [pytest.param(3, marks=pytest.mark.deep), pytest.param(4, marks=pytest.mark.deep), 5]
TRANSFER, RESIGN = 2, 4


def start_with_leader_1(replicas, **flags):
    """Only node 1 starts an election while a test runs."""
    names = ["election_min", "election_max"] if replicas.phase == 4 else ["election_timeout"]
    for node in replicas.rpc:
        replicas.start(node, **dict.fromkeys(names, "1s" if node == 1 else "600s"), **flags)
    replicas.works()


@pytest.mark.real_time
@pytest.mark.parametrize("phase, colocate", [(4, False), (4, True), (5, False)], ids=["4", "4-colocated", "5"])
def test_a_leader_hands_over_at_sigterm(replicas, colocate):
    start_with_leader_1(replicas, colocate=colocate)
    assert replicas[1].stop() == 0
    expect("OK", replicas[2].ask("PUT after stop"))
    assert "event=transfer" in replicas[1].log.text


@pytest.mark.real_time
@pytest.mark.parametrize("size", [5])
@pytest.mark.parametrize("phase", PHASES[1:])
def test_writes_get_their_answers_while_the_leader_and_a_follower_stop(replicas):
    start_with_leader_1(replicas)
    have_stopped = threading.Event()

    def write(node):
        answers = set()
        while not have_stopped.is_set():
            answers.add(replicas[node].ask(f"PUT from {node}"))
        return answers | {replicas[node].ask("PUT after stop")}

    with concurrent.futures.ThreadPoolExecutor() as pool:
        answers = pool.map(write, (3, 4, 5))
        try:
            replicas[2].signal(signal.SIGTERM)
            assert replicas[1].stop() == replicas[2].wait() == 0
        finally:
            have_stopped.set()
        expect("OK", *set().union(*answers))


@pytest.mark.real_time
@pytest.mark.parametrize("phase", [4, 5])
def test_a_leader_without_a_majority_to_follow_it_does_not_hand_over(replicas):
    start_with_leader_1(replicas)
    leader = replicas[1]
    assert replicas[3].stop() == 0
    leader.log.shows("event=peer_lost")
    assert leader.stop() == 0
    assert "event=transfer" not in leader.log.text
    undisturbed("event=no_successor" in leader.log.text, "it no longer led when it stopped")
    assert 'event=no_successor why="too few voters stay' in leader.log.text


@pytest.mark.parametrize("phase", [4])
def test_leadership_goes_round_under_leases_and_no_caller_makes_a_replica_resign(replicas):
    replicas.start_all(reads="lease")
    replicas.works()
    for node in 1, 2, 3:
        change(replicas.values(), TRANSFER, node)
        replicas[node].comes_to_answer(f"PUT leader {node}", "OK")
        replicas[node % 3 + 1].comes_to_answer("GET leader", f"VALUE {node}$")
    assert b"by itself when it is stopped" in call(replicas[3], CHANGE, bytes([RESIGN, 3, 0]))


@pytest.mark.parametrize("phase", PHASES)
def test_a_member_restarts_with_the_founders_or_the_members_or_some_of_them(box, replicas):
    founders = replicas.start_all()
    replicas.works()
    all_founders, only_two = replicas.peers(), f"2={replicas.rpc[2]}"
    replicas.rpc[4] = box.free_address()
    replicas.start(4, join=True, peers=only_two)
    change(founders, ADD, 4, replicas.rpc[4])
    change(replicas.values(), REMOVE, 3)
    replicas[3].kill()
    del replicas.rpc[3]
    replicas.works()
    for node, peers in (1, replicas.peers()), (4, replicas.peers()), (1, only_two), (4, None), (1, all_founders):
        assert replicas[node].stop() == 0
        restarted = replicas.start(node, peers=peers, join=peers is None)
        replicas.works()
        assert restarted.log.count("adds no member|cluster of its own") == 0, (node, peers)


def test_a_node_in_peers_that_is_no_member_is_named(box, replicas):
    replicas.start_all()
    replicas.works()
    one = replicas.start(1, peers=replicas.peers({9: box.free_address()}))
    one.err.shows("--peers has nodes 9, .* adds no member")
    replicas.works()
    replicas[2].kill()
    one = replicas.start(1, peers=replicas.peers({3: None}), data="data2", must_start=False)
    one.err.shows("data2 belongs to phase=5 node=2")


@pytest.mark.parametrize("phase", PHASES)
def test_other_peers_are_refused_until_the_directory_is_a_members(replicas):
    def is_refused(node, reason, **changed):
        replica = replicas.start(node, must_start=False, **changed)
        return not replica.ready and replica.err.shows(reason)

    replicas.start(1)
    assert is_refused(1, "first started with --peers of nodes 1,2,3, but --peers now", peers=replicas.peers({3: None}))
    replicas.start(2, join=True)
    assert is_refused(2, "first started with --peers of a cluster that this node joins")
    replicas.start(3, peers=None).comes_to_answer("PUT k v", "OK")
    assert is_refused(3, "data3 is a cluster of its own with no other members, but --peers also names nodes 1,2")


@pytest.mark.parametrize("phase, size", [(4, 1)])
def test_a_damaged_note_of_the_first_start_is_named_and_costs_no_data(box, replicas):
    replicas.start(1).comes_to_answer("PUT k v", "OK")
    for name, damage in ("owner", b""), ("founders", b"\xff\0"), ("choices", b"\0" * 20):
        note = box / "data1" / name
        note.write_bytes(damage)
        replicas.start(1, must_start=False).err.shows(f"data1/{name} is damaged.* delete only that file")
        note.unlink()
        assert replicas.start(1).ready
    replicas[1].comes_to_answer("GET k", "VALUE v$")
