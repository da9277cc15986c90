"""Restores with a human's mistakes. The replicas have the units' flags: --join, and all nodes in --peers."""
import random
import re

import pytest

from harness.backups import answer_to, back_up, files_in, lose, restore, restore_words
from harness.members import Ctl
from harness.waiting import eventually

pytestmark = pytest.mark.deep
PHASES = [3, 4, 5]


@pytest.fixture
def saved(replicas):
    """Replicas that run. In the file `saved` the colour is blue, and in their store it is red."""
    one, *_ = replicas.start_all()
    one.comes_to_answer("PUT colour blue", "OK$")
    back_up(replicas)
    one.comes_to_answer("PUT colour red", "OK$")
    return replicas


def restore_without(replicas, node, flag):
    lose(replicas, node)
    words = restore_words(replicas, node)
    del words[words.index(flag):words.index(flag) + 2]
    replicas.box.quintet(*words)


def boot_empty(replicas, node):
    lose(replicas, node)
    return replicas.start(node, join=True)


def restore_and_start(replicas, node):
    restore(replicas, node)
    return replicas.start(node, join=True)


def serves_the_backup(replicas):
    replicas.works()
    return all(answer_to(each, "GET colour") == "VALUE blue" for each in replicas.values())


@pytest.mark.parametrize("phase", PHASES)
def test_without_peers_a_restored_replica_refuses_the_usual_flags_and_can_grow(saved):
    for node, joins in (1, True), (2, True), (3, None):
        restore_without(saved, node, "--peers")
        refused = saved.start(node, join=joins, must_start=False)
        assert not refused.ready and refused.wait() == 1
        assert re.search("restore again with the same --peers.*give --peers only this node", refused.err.text)

    one = saved.start(1, join=True, peers=saved.peers({2: None, 3: None}))
    assert answer_to(one, "GET colour") == "VALUE blue"
    ctl = Ctl(saved.rpc[1])
    for node in 2, 3:
        boot_empty(saved, node)
        ctl.does("add", node, saved.rpc[node])
        assert saved.start(1, join=True).ready
        ctl.all_healthy(*range(1, node + 1))
    assert serves_the_backup(saved)
    for node in 3, 2:
        ctl.does("remove", node)
    assert answer_to(saved.start(1, join=True), "GET colour") == "VALUE blue"


@pytest.mark.parametrize("phase", PHASES)
@pytest.mark.parametrize("size", [2])
def test_deliberate_clusters_of_one_warn_and_status_fails_when_it_meets_two(box, saved):
    for node in saved.rpc:
        lose(saved, node)
        box.quintet(*restore_words(saved, node, peers=f"{node}={saved.rpc[node]}"))
        saved.start(node, join=True)
    saved[1].err.shows("--peers has nodes 2, which the member list in data1 lacks")
    for node, address in saved.rpc.items():
        Ctl(address).all_healthy(node)
    both = Ctl(saved.servers)
    eventually(lambda: both.run("status"), lambda done: done.status == 1 and "more than one cluster" in done.err)
    both.comes_to_show(lambda status: not status["writable"] and "more than one cluster" in status["why"])


@pytest.mark.parametrize("phase", PHASES)
def test_a_restore_works_beside_replicas_that_booted_on_empty_disks(saved):
    for node in saved.rpc:
        boot_empty(saved, node)
    one = restore_and_start(saved, 1)
    one.err.shows("replicas 2 and 3 began on an empty directory with --join.* restore the same file there")
    saved[3].err.shows("replica 1 was restored from backup .* restore the same file here")
    assert all(each.ask("GET colour").startswith("UNAVAILABLE") for each in saved.values())
    restore_and_start(saved, 2)
    Ctl(",".join(reversed(saved.rpc.values()))).comes_to_show(lambda status: set(status["members"]) == {1, 2, 3})
    one.err.shows("replica 3 began on an empty directory")
    restore_and_start(saved, 3)
    assert serves_the_backup(saved)


@pytest.mark.parametrize("phase", PHASES)
def test_a_founder_that_is_restored_twice_is_told_how_all_can_begin(saved):
    lose(saved, 3)
    restore(saved, 1)
    restore(saved, 2)
    one = saved.start(1, join=True)

    def is_told():
        """The first one must have met an earlier disk of the second."""
        two = restore_and_start(saved, 2)
        two.err.shows("replica 3 at .* does not answer")
        return "are of different restores" in two.err.text + one.err.text

    eventually(is_told)
    saved[2].err.shows("stop all founders, and only then move their directories away and restore again")
    for node in saved.rpc:
        restore(saved, node)
    saved.start_all(join=True)
    assert serves_the_backup(saved)


@pytest.mark.parametrize("phase", PHASES)
def test_one_member_that_is_restored_into_a_running_cluster_is_replaced_as_advised(saved):
    saved.works()
    restore_and_start(saved, 3).err.shows("start node 3 with --join and an empty --data, and `quintet ctl replace`")
    eventually(lambda: Ctl(saved.servers).run("status").out, lambda said: "node 3 waits to found another" in said)
    boot_empty(saved, 3)
    Ctl(saved.servers).does("replace", 3)
    assert answer_to(saved[3], "GET colour") == "VALUE red"


def restore_other_backup(replicas, node):
    restore(replicas, node, "other")


def restore_with_other_peers(replicas, node):
    lose(replicas, node)
    replicas.box.quintet(*restore_words(replicas, node, peers=replicas.peers({9: replicas.box.free_address()})))


# What the operator does at a machine, and what its replica then advises.
MISTAKES = [
    (lambda replicas, node: restore_without(replicas, node, "--peers"), "restore again with the same --peers"),
    (lambda replicas, node: restore_without(replicas, node, "--node"), "move the directory away and restore again"),
    (restore_other_backup, "restore the same file with the same flags at all founders"),
    (restore_with_other_peers, "restore again at the founder whose --peers were wrong"),
    (lose, "restore the same file here"),
    (lambda replicas, node: None, "stop node {node}, and restore there too"),
]


@pytest.mark.parametrize("phase", PHASES)
@pytest.mark.parametrize("night", range(2))
def test_after_drawn_mistakes_one_store_serves_at_most_and_the_advice_leads_to_the_backup(saved, phase, night):
    draw = random.Random(10 * phase + night)
    saved.works()
    back_up(saved, "other")
    mistake = MISTAKES[2 * (phase - 3) + night]  # so each one is made
    made = {1: (restore, None), 2: mistake, 3: draw.choice(MISTAKES) if night else mistake}
    for node in draw.sample(list(made), 3):
        made[node][0](saved, node)
        saved.start(node, join=True, must_start=False)
    for node in 2, 3:
        saved[node].err.shows(made[node][1].format(node=node))
    statuses = [Ctl(address).status() for address in saved.rpc.values()]
    assert len({status["cluster_id"] for status in statuses if status["writable"]}) <= 1
    for node in draw.sample([2, 3], 2):
        restore_and_start(saved, node)
    assert serves_the_backup(saved)


@pytest.mark.parametrize("size", [1])
def test_restore_and_its_replica_touch_only_their_own_files(box, saved):
    notes = ["owners.txt", "spare-parts.csv", "founded-in-may.md", "restored.txt", "unfinished-snapshots", "lock"]
    lose(saved, 1)
    (box / "data1").mkdir()
    for name in notes:
        box.write(f"data1/{name}", "mine")
    before = files_in(box / "data1")
    box.write("data1/restoring", "as after kill -9")
    box.quintet(*restore_words(saved, 1))
    assert answer_to(saved.start(1, join=True), "GET colour") == "VALUE blue"
    assert before.items() <= files_in(box / "data1").items()

    for name in "restored", "founded", "segment-notes.txt", "spare-2024", "owner.new":
        lose(saved, 1)
        (box / "data1").mkdir()
        box.write(f"data1/{name}", "mine")
        before = files_in(box / "data1")
        assert f"({name}), and a restore replaces nothing" in box.quintet(*restore_words(saved, 1), status=1).text
        assert files_in(box / "data1") == before
