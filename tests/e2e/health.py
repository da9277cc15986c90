"""/healthz is 200 only where a write could succeed, and a replica without a majority sends its clients away."""
import os
import pathlib
import signal
import subprocess
import time

from replicas_by_hand import run_tests, test
from watched_replicas import (Links, Talk, becomes_healthy, becomes_unhealthy, leader_first, metrics, page,
                              start_watched, until)


def start_on_troubled_disks(cluster):
    """Returns a function that sets the state of a node's disk: see troubled_disk.c."""
    library = f"{cluster.folder}/troubled_disk.so"
    subprocess.run(["cc", "-shared", "-fPIC", "-o", library, "tests/e2e/troubled_disk.c", "-ldl"], check=True)
    for node in cluster.rpc:
        cluster.environment = {**os.environ, "LD_PRELOAD": library, "TROUBLE": f"{cluster.folder}/trouble{node}"}
        cluster.start(node, http=0, resp=0, sync="always")
    becomes_healthy(*cluster.replicas.values())
    return lambda node, state: pathlib.Path(f"{cluster.folder}/trouble{node}").write_text(state)


@test(3, 4, 5)
def a_replica_that_is_cut_off_answers_its_clients_and_closes_their_connections(cluster):
    links = Links(cluster)
    start_watched(cluster, links, memcache=0)
    node = leader_first(cluster)[0]
    replica = cluster.replicas[node]
    idle, writer, memcached, line = (Talk(replica.ports[port]) for port in ("resp", "resp", "memcache", "tcp"))
    assert idle.ask("PING") == writer.ask("PING") == "+PONG"
    assert memcached.ask("mn") == "MN" and line.ask("PUT k v") == "OK"
    links.isolate(node)
    assert writer.ask("SET k w").startswith(("-UNKNOWN", "-CLUSTERDOWN not done", "-TRYAGAIN not done"))
    assert writer.read() == idle.read() == memcached.read() == ""
    reason = "needs all 3 replicas" if cluster.phase == 3 else "no majority: replicas"
    becomes_unhealthy(replica, reason)
    assert reason in line.ask("GET k")
    late = Talk(replica.ports["resp"])
    for command in "PING", "GET k":
        assert (answer := late.ask(command)).startswith("-CLUSTERDOWN") and reason in answer, answer
    assert late.ask("SENTINEL get-master-addr-by-name quintet") == "*-1"
    assert late.ask("INFO").startswith("$")
    assert page(replica, "/livez") == (200, "ok\n") and metrics(replica)["healthy"] == 0
    links.heal()
    becomes_healthy(*cluster.replicas.values())
    assert replica.ask("PING", "resp") == "+PONG"


@test(3, 4, 5)
def a_replica_that_hears_the_others_but_is_not_heard_is_unhealthy(cluster):
    links = Links(cluster)
    start_watched(cluster, links)
    leader, follower, other = leader_first(cluster)
    idle = Talk(cluster.replicas[follower].ports["resp"])
    links.cut((follower, leader), *([] if cluster.phase == 3 else [(follower, other)]))
    becomes_unhealthy(cluster.replicas[follower])
    if cluster.phase == 3:
        becomes_unhealthy(cluster.replicas[other], "reach all the others")
    else:
        assert idle.read() == ""
    links.heal()
    becomes_healthy(*cluster.replicas.values())


@test(4, 5)
def a_follower_that_reaches_only_followers_is_unhealthy_unless_the_leader_changes(cluster):
    links = Links(cluster)
    start_watched(cluster, links)
    leader, follower, _ = leader_first(cluster)
    links.cut((follower, leader), (leader, follower))
    until(lambda: page(cluster.replicas[follower], "/healthz")[0] == 503 or leader_first(cluster)[0] != leader,
          "a 503 or another leader")


@test(3, 4, 5)
def a_resumed_replica_does_not_trust_what_it_knew_before(cluster):
    start_watched(cluster)
    first, second, third = (cluster.replicas[node] for node in leader_first(cluster))
    first.process.send_signal(signal.SIGSTOP)
    long_enough = time.monotonic() + 2  # longer than a round trip stays recent
    until(lambda: time.monotonic() > long_enough, "the time")
    second.kill()
    if cluster.phase != 3:
        third.kill()
    first.process.send_signal(signal.SIGCONT)

    def knows_why():
        status, body = page(first, "/healthz")
        assert status == 503
        return "start or resume" in body
    until(knows_why, "the missing replicas")


@test(3, 4, 5)
def a_leader_whose_disk_hangs_is_unhealthy(cluster):
    set_disk = start_on_troubled_disks(cluster)
    leader, follower, _ = leader_first(cluster)
    set_disk(leader, "hung")
    writer = Talk(cluster.replicas[leader].ports["tcp"])
    writer.send("PUT k v")
    becomes_unhealthy(cluster.replicas[leader], "the disk hangs")
    if cluster.phase == 3:
        becomes_unhealthy(cluster.replicas[follower], f"the disk of replica {leader} is hung")
    else:
        becomes_healthy(cluster.replicas[follower])
    set_disk(leader, "well")
    becomes_healthy(*cluster.replicas.values())
    found = metrics(cluster.replicas[leader])
    assert found['sync_seconds_bucket{le="1"}'] < found["sync_seconds_count"], found


@test(3, 4, 5)
def clients_stay_while_the_disks_of_all_replicas_hang(cluster):
    set_disk = start_on_troubled_disks(cluster)
    replicas = cluster.replicas.values()
    idle = [Talk(replica.ports["resp"]) for replica in replicas]
    for node in cluster.replicas:
        set_disk(node, "hung")
    assert cluster.replicas[leader_first(cluster)[0]].ask("PUT k v") != "OK"  # after its timeout
    for node in cluster.replicas:
        set_disk(node, "well")
    becomes_healthy(*replicas)
    assert [talk.ask("PING") for talk in idle] == ["+PONG"] * 3


@test(4)
def a_leader_whose_followers_confirm_reads_but_cannot_write_is_unhealthy(cluster):
    set_disk = start_on_troubled_disks(cluster)
    leader, *followers = leader_first(cluster)
    for node in followers:
        set_disk(node, "hung")
    writer = Talk(cluster.replicas[leader].ports["tcp"])
    writer.send("PUT k v")
    becomes_unhealthy(cluster.replicas[leader], "no majority can write: the disks of replicas")


@test(3)
def without_one_member_reads_and_connections_go_on(cluster):
    start_watched(cluster)
    one = cluster.replicas[1]
    reader = Talk(one.ports["resp"])
    assert reader.ask("PING") == "+PONG"
    cluster.replicas[3].kill()
    becomes_unhealthy(one, "start or resume replica 3")
    asked = metrics(one)["replica_requests_total"]
    until(lambda: metrics(one)["replica_requests_total"] > asked + 5, "further probes")
    assert reader.ask("GET k") == "$-1" and reader.ask("PING") == "+PONG"
    assert one.ask("SENTINEL replicas quintet", "resp") == "*1"


@test(3, 4, 5)
def an_idle_cluster_stays_healthy_and_writes_nothing(cluster):
    start_watched(cluster)
    one = cluster.replicas[1]

    def stays_healthy_without_records():
        before = metrics(one)
        end = time.monotonic() + 2  # longer than a round trip stays recent
        statuses = set()
        until(lambda: statuses.add(page(one, "/healthz")[0]) or time.monotonic() > end, "the time")
        return statuses == {200} and metrics(one)["records_total"] == before["records_total"]
    until(stays_healthy_without_records, lambda: page(one, "/healthz"))


@test(4)
def paxos_without_a_leader_is_healthy_while_a_majority_answers(cluster):
    start_watched(cluster, leader="none")
    cluster.replicas[2].kill()
    cluster.replicas[3].kill()
    becomes_unhealthy(cluster.replicas[1], "no majority")


@test(5)
def a_node_that_is_not_added_says_so(cluster):
    start_watched(cluster)
    address = cluster.address()
    joiner = cluster.start(4, http=0, rpc=address, peers=cluster.peers({4: address}), join=True)
    becomes_unhealthy(joiner, "no member")


run_tests()
