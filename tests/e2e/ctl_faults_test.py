"""What `quintet ctl` does to single roles and what it confirms, and what replicas conclude from faults."""
import re

import pytest

from harness import rpc
from harness.cluster import Cluster
from harness.waiting import eventually

pytestmark = pytest.mark.ci

ROLES_CHANGE = 14


def dead_roles(cluster):
    return re.findall(r"(?m)^dead: the (\w+) of node (\d)\. `quintet ctl restart \2 \1`", cluster.ctl("status").out)


def test_a_killed_role_outlasts_the_failures_of_its_kind_until_it_is_restarted(box):
    cluster = Cluster(box, 4, replicas=3, fail="acceptor=300ms:10ms")
    assert cluster.ctl("kill", 2, "acceptor").out == "node 2: its acceptor is killed\n"
    assert "killed already" in cluster.ctl("kill", 2, "acceptor", status=1).complaint()
    cluster[2].comes_to_answer("PUT marker 1", "OK$")
    killed_at = cluster[2].log.shows("event=request .*key=marker").end()
    births = cluster[1].log.count("event=role_born")
    eventually(lambda: cluster[1].log.count("event=role_born") >= births + 5)
    assert "event=role_born" not in cluster[2].log.text[killed_at:]
    assert dead_roles(cluster) == [("acceptor", "2")]

    assert cluster.ctl("restart", 2, "acceptor").out == "node 2: its acceptor is restarted\n"
    cluster[2].log.shows("event=role_born role=acceptor", start=killed_at)
    assert dead_roles(cluster) == []


@pytest.mark.parametrize("phase, role", [(3, "participant"), (4, "acceptor"), (5, "raft")])
def test_writes_need_the_killed_role_and_a_restart_of_the_node_brings_it_back(box, phase, role):
    cluster = Cluster(box, phase, replicas=2, answer_timeout="1s")
    cluster.ctl("kill", 2, role)
    assert cluster[1].ask("PUT colour red") != "OK"
    assert cluster.ctl("restart", 2).out == "node 2 is restarted\n"
    cluster[1].comes_to_answer("PUT colour blue", "OK$")
    assert dead_roles(cluster) == []


def test_what_cannot_be_done_to_a_role_is_refused_with_the_reason(box):
    cluster = Cluster(box, 3, replicas=3)
    cluster.ctl("kill", 2)
    cluster.ctl("pause", 3)
    for command, reason in [("kill 1 acceptor", "no such role, only coordinator, participant"),
                            ("kill 1 cook", "no such role, only coordinator, participant"),
                            ("restart 1 coordinator", "its coordinator was not killed"),
                            ("kill 2 coordinator", "node 2 is down"), ("restart 2 coordinator", "node 2 is down"),
                            ("kill 3 coordinator", "node 3 is paused")]:
        assert reason in cluster.ctl(*command.split(), status=1).complaint()
    assert "has no roles" in Cluster(box, 1, dir="one").ctl("kill", 1, "acceptor", status=1).complaint()


def test_a_scenario_kills_roles(box):
    cluster = Cluster(box, 4, replicas=3)
    scenario = "nodes 3\nat 1ms for 20ms kill proposer of 2\nat 1ms kill all of 3\n"
    assert "skipped" not in cluster.ctl("play", box.write("roles.scn", scenario)).text
    cluster[2].log.shows("event=role_born role=proposer")
    assert dead_roles(cluster) == [("proposer", "3"), ("acceptor", "3"), ("learner", "3")]
    cluster.ctl("restart", "all", "all")
    assert dead_roles(cluster) == []


def test_only_a_caller_with_the_secret_kills_a_role(box):
    cluster = Cluster(box, 5, replicas=1, cluster_secret=box.write("secret", "the secret of this cluster"))
    assert rpc.call(cluster[1], ROLES_CHANGE, b"\4raft\1").code != rpc.OK
    assert dead_roles(cluster) == []
    assert rpc.call(cluster[1], ROLES_CHANGE, b"\4raft\1", secret="the secret of this cluster").code == rpc.OK
    assert dead_roles(cluster) == [("raft", "1")]
    cluster.ctl("restart", 1, "raft")


def test_each_change_is_confirmed_in_one_line(box):
    cluster = Cluster(box, 5, replicas=3)
    for command, line in [("heal", "nothing to do: no link is cut or slow"),
                          ("resume all", "nothing to do: no node is paused"),
                          ("pause 2", "node 2 is paused"),
                          ("resume all", "node 2 is resumed"),
                          ("partition 1 2,3", "the links between node 1 and nodes 2, 3 are cut"),
                          ("cut 1 to 2", "the link from node 1 to node 2 is cut already"),
                          ("for 9s slow 2 3 delay=1ms", "the link between node 2 and node 3 is slower by 1ms for 9s"),
                          ("heal", "all links are healed"),
                          ("kill 3", "node 3 is killed"),
                          ("restart 3", "node 3 is restarted")]:
        assert cluster.ctl(*command.split()).out == line + "\n"
    killed = cluster.ctl("kill", "leader")
    assert killed.err == killed.out.replace("leader is ", "").replace("\n", " is killed\n")
    assert cluster.ctl("stop").out == "the cluster is stopped\n"


@pytest.mark.parametrize("phase, timeouts", [(4, "--election-min 2s --election-max 2500ms"),
                                             (5, "--election-timeout 2s")])
def test_a_killed_leader_is_given_up_because_its_port_refuses(box, phase, timeouts):
    cluster = Cluster(box, phase, *timeouts.split(), replicas=3)
    cluster[1].comes_to_answer("PUT colour blue", "OK$")
    cluster.ctl("kill", "leader")
    eventually(lambda: any(node.log.count("event=leader_given_up") for node in cluster.values()))
