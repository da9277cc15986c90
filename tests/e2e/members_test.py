"""The members of a running cluster change: by `quintet ctl add`, `transfer` and `remove`."""
import re
import shutil

import pytest

from harness.cluster import Cluster
from harness.load import Load
from harness.logs import Log
from harness.members import add
from harness.waiting import becomes, eventually

pytestmark = [pytest.mark.deep, pytest.mark.busy]


def leader_of(cluster):
    """Waits until a replica's /status says that it leads."""
    def look():
        for node, row in cluster.status().items():
            if row.state == "running" and re.search('"plays_leader": *1', cluster[node].page("/status").body):
                return node
        return None

    return eventually(look, what="no replica leads", despite=OSError)


def named_leader(finished):
    named = re.search(r"^leader is node (\d+)$", finished.out, re.MULTILINE)
    assert named, finished
    return int(named[1])


def wait_for_100_answers(load):
    def answered():
        return Log(load.history).count('"result": *"ok"')

    wanted = answered() + 100
    eventually(answered, lambda count: count >= wanted, what="the load is not answered")


def grow_to_five(cluster):
    add(cluster, 4)
    add(cluster, 5)
    refusal = "quintet ctl: node 5 is a member already; to replace its disk, remove it first\n"
    assert cluster.ctl("add", 5, status=1).text == refusal
    cluster[1].comes_to_answer("PUT marker five", "OK$")
    cluster[5].comes_to_answer("GET marker", "VALUE five$")


def hand_leadership_to_a_newcomer(cluster):
    newcomer = 5 if leader_of(cluster) == 4 else 4
    cluster.ctl("transfer", newcomer)

    def leader():
        if (now := leader_of(cluster)) != newcomer:  # on a slow machine, another one may have been elected meanwhile
            cluster.ctl("transfer", newcomer, status=None)
        return now

    becomes(leader, newcomer)


def remove_the_leader(cluster):
    """Returns the removed node. Phase 3 has no leader, and loses node 2."""
    if cluster.phase == 3:
        cluster.ctl("remove", gone := 2)
    else:
        gone = named_leader(cluster.ctl("remove", "leader"))
        assert leader_of(cluster) != gone
    assert set(cluster.status()) == {1, 2, 3, 4, 5} - {gone}
    assert (cluster.dir / f"data/node{gone}.left").is_dir(), "its folder stands aside"
    return gone


def lose_a_disk_and_come_back_as_a_new_member(cluster, node):
    cluster.ctl("kill", node)
    if cluster.phase == 5:
        refusal = cluster.ctl("transfer", node, status=1).err
        assert re.match(f"quintet ctl: node {node}(: it has not answered lately| did not take over)", refusal)
    shutil.rmtree(cluster.dir / f"data/node{node}")
    (cluster.dir / f"data/node{node}").mkdir()
    cluster.ctl("restart", node)
    cluster[node].log.shows("event=refused .*quintet ctl remove, then add")
    cluster.ctl("remove", node)
    add(cluster, node).comes_to_answer("GET marker", "VALUE five$")


@pytest.mark.parametrize("phase", [3, 4, 5])
def test_the_history_is_linearizable_while_members_change(box, phase, cluster):
    load = Load(box, cluster.addresses(), clients=6, ids=True, seconds=600, keys=40, swaps=10,
                attempt_timeout="500ms", timeout="20s")
    wait_for_100_answers(load)
    grow_to_five(cluster)
    if phase != 3:
        hand_leadership_to_a_newcomer(cluster)
    renewed = 2 if remove_the_leader(cluster) == 3 else 3
    lose_a_disk_and_come_back_as_a_new_member(cluster, renewed)
    assert cluster.ctl("remove", 9, status=1).text.startswith("quintet ctl: node 9 is no member")
    wait_for_100_answers(load)
    load.stop()
    load.check()
    assert cluster.stop().err == "", "no replica ended by itself"

    assert len(Log(cluster.dir / "members").lines[1:]) == 4
    again = Cluster(box, phase, replicas=3)
    assert len(again.status()) == 4, "started again, the cluster has the members that it had"
    again[renewed].comes_to_answer("GET marker", "VALUE five$")
    assert again.stop().err == "", "no replica ended by itself"


@pytest.mark.parametrize("size", [5])
def test_members_change_beside_dead_nodes_and_nodes_that_only_the_replicas_know(box, cluster):
    cluster.ctl("add", 6)
    first = leader_of(cluster)
    assert cluster.ctl("kill", "leader").out == f"leader is node {first}\n"
    second = named_leader(cluster.ctl("kill", "leader"))  # as soon as another one leads
    assert second != first
    cluster.ctl("restart", first)
    cluster.ctl("remove", "leader")
    cluster.ctl("restart", second)
    cluster.ctl("add", 7)
    cluster.stop()

    members = cluster.dir / "members"
    members.write_text(re.sub(r"(?m)^7 .*\n", "", members.read_text()))
    again = Cluster(box, 5, replicas=5)
    assert 7 not in again
    again.ctl("remove", 7)
    assert again.ctl("remove", 7, status=1).text.startswith("quintet ctl: node 7 is no member")


def test_each_replacement_keeps_the_old_folder(cluster):
    cluster[1].comes_to_answer("PUT k 1", "OK$")
    for name in "first", "second", "third":
        cluster.ctl("kill", 3)
        (cluster.dir / "data/node3" / name).touch()
        cluster.ctl("replace", 3)
    (cluster.dir / "data/node4").mkdir()
    (cluster.dir / "data/node4/stray").touch()
    cluster.ctl("add", 4)
    for kept in "node3.left/first", "node3.left.2/second", "node3.left.3/third", "node4.left/stray":
        assert (cluster.dir / "data" / kept).exists()
