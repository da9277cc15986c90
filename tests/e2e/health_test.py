"""/healthz is 200 only where a write could succeed, and a replica without a majority sends its clients away."""
import time

import pytest

from harness.certificates import make_certificate
from harness.disks import TroubledDisks
from harness.health import becomes_healthy, becomes_unhealthy, leader_first, start_healthy
from harness.links import Links
from harness.server import Server, server_words
from harness.stalls import may_time_out, undisturbed
from harness.waiting import becomes, eventually

pytestmark = pytest.mark.deep
every_phase = pytest.mark.parametrize("phase", [3, 4, 5])

STALE_S = 2  # longer than a round trip stays recent


@pytest.fixture
def links(replicas):
    """The replicas run, and talk over these links."""
    links = Links(replicas)
    start_healthy(replicas, links, memcache=0)
    return links


@pytest.fixture
def disks(box, replicas):
    """The replicas run, and sync to these disks."""
    disks = TroubledDisks(box.folder)
    for node in replicas.rpc:
        replicas.start(node, http=0, resp=0, sync="always", env=disks.environment(node))
    becomes_healthy(*replicas.values())
    return disks


@every_phase
def test_a_replica_that_is_cut_off_answers_its_clients_and_closes_their_connections(box, replicas, links, phase):
    node = leader_first(replicas)[0]
    replica = replicas[node]
    idle, writer, memcached, line = (box.keep(replica.talk(port)) for port in ("resp", "resp", "memcache", "tcp"))
    assert idle.ask("PING") == writer.ask("PING") == "+PONG"
    assert memcached.ask("mn") == "MN" and line.ask("PUT k v") == "OK"
    links.isolate(node)
    assert writer.ask("SET k w").startswith(("-UNKNOWN", "-CLUSTERDOWN not done", "-TRYAGAIN not done"))
    assert writer.read() == idle.read() == memcached.read() == ""
    reason = "needs all 3 replicas" if phase == 3 else "no majority: replicas"
    becomes_unhealthy(replica, reason)
    read_reason = "A read needs 2 of 3" if phase == 3 else reason
    assert read_reason in line.ask("GET k")
    late = box.keep(replica.talk("resp"))
    for answer, why in (late.ask("PING"), reason), (late.ask("GET k"), read_reason):
        assert answer.startswith("-CLUSTERDOWN") and why in answer
    others = [["127.0.0.1", str(other.ports["resp"])] for other in replicas.values() if other is not replica]
    assert replica.call("SENTINEL", "get-master-addr-by-name", "quintet") in ([None] if phase == 3 else others)
    assert late.ask("INFO").startswith("$")
    assert replica.page("/livez") == (200, "ok\n") and replica.metrics()["healthy"] == 0
    links.heal()
    becomes_healthy(*replicas.values())
    assert replica.ask("PING", "resp") == "+PONG"


@every_phase
def test_a_replica_that_hears_the_others_but_is_not_heard_is_unhealthy(box, replicas, links, phase):
    leader, follower, other = leader_first(replicas)
    idle = box.keep(replicas[follower].talk("resp"))
    links.cut((follower, leader), *([] if phase == 3 else [(follower, other)]))
    becomes_unhealthy(replicas[follower])
    if phase == 3:
        becomes_unhealthy(replicas[other], "reach all the others")
    else:
        assert idle.read() == ""
    links.heal()
    becomes_healthy(*replicas.values())


@pytest.mark.parametrize("phase", [4, 5])
def test_a_follower_that_reaches_only_followers_is_unhealthy_unless_the_leader_changes(replicas, links):
    leader, follower, _ = leader_first(replicas)
    links.cut((follower, leader), (leader, follower))
    eventually(lambda: replicas[follower].page("/healthz").status == 503 or leader_first(replicas)[0] != leader)


@every_phase
def test_a_resumed_replica_does_not_trust_what_it_knew_before(replicas, phase):
    start_healthy(replicas)
    first, second, third = (replicas[node] for node in leader_first(replicas))
    first.pause()
    stale_at = time.monotonic() + STALE_S
    eventually(lambda: time.monotonic() > stale_at)  # a paused process shows no event
    second.kill()
    if phase != 3:
        third.kill()
    first.resume()

    def reason():
        page = first.page("/healthz")
        assert page.status == 503
        return page.body

    eventually(reason, lambda body: "start or resume" in body)


@every_phase
def test_a_leader_whose_disk_hangs_is_unhealthy(box, replicas, disks, phase):
    leader, follower, _ = leader_first(replicas)
    disks.set(leader, "hung")
    box.keep(replicas[leader].talk()).send("PUT k v")
    becomes_unhealthy(replicas[leader], "the disk hangs")
    if phase == 3:
        becomes_unhealthy(replicas[follower], f"the disk of replica {leader} is hung")
    else:
        becomes_healthy(replicas[follower])
    disks.set(leader, "no")
    becomes_healthy(*replicas.values())
    metrics = replicas[leader].metrics()
    assert metrics['sync_seconds_bucket{le="1"}'] < metrics["sync_seconds_count"]


@every_phase
def test_clients_stay_while_the_disks_of_all_replicas_hang(box, replicas, disks):
    idle = [box.keep(replica.talk("resp")) for replica in replicas.values()]
    for node in replicas:
        disks.set(node, "hung")
    answer = replicas[leader_first(replicas)[0]].ask("PUT k v")  # after its timeout
    assert answer.startswith(("UNKNOWN", "UNAVAILABLE", "ABORTED"))
    for node in replicas:
        disks.set(node, "no")
    becomes_healthy(*replicas.values())
    assert [talk.ask("PING") for talk in idle] == ["+PONG"] * 3


@pytest.mark.real_time
@pytest.mark.parametrize("phase", [4])
def test_a_leader_whose_followers_confirm_reads_but_cannot_write_is_unhealthy(box, replicas, disks):
    leader, *followers = leader_first(replicas)
    for node in followers:
        disks.set(node, "hung")
    box.keep(replicas[leader].talk()).send("PUT k v")
    with may_time_out("another replica leads"):
        becomes_unhealthy(replicas[leader], "no majority can write: the disks of replicas")


@pytest.mark.parametrize("phase", [3])
def test_without_one_member_reads_and_connections_continue(box, replicas):
    start_healthy(replicas)
    one = replicas[1]
    reader = box.keep(one.talk("resp"))
    assert reader.ask("PING") == "+PONG"
    replicas[3].kill()
    becomes_unhealthy(one, "start or resume replica 3")
    end = time.monotonic() + STALE_S
    eventually(lambda: time.monotonic() > end)  # no event marks that the replica has kept its clients
    assert reader.ask("GET k") == "$-1" and reader.ask("PING") == "+PONG"
    assert one.ask("SENTINEL replicas quintet", "resp") == "*1"


@pytest.mark.real_time
@every_phase
def test_an_idle_cluster_stays_healthy_and_writes_nothing(replicas):
    start_healthy(replicas)
    one = replicas[1]

    def writes_nothing():
        before, end, statuses = one.metrics()["records_total"], time.monotonic() + STALE_S, set()
        eventually(lambda: statuses.add(one.page("/healthz").status) or time.monotonic() > end)
        undisturbed(statuses == {200}, "an idle replica was unhealthy")
        return one.metrics()["records_total"] == before

    eventually(writes_nothing, what="the records of the start do not end")


@pytest.mark.parametrize("phase", [4])
def test_paxos_without_a_leader_is_healthy_while_a_majority_answers(replicas):
    start_healthy(replicas, leader="none")
    replicas[2].kill()
    replicas[3].kill()
    becomes_unhealthy(replicas[1], "no majority")


def test_a_node_that_is_not_added_says_so(box, replicas):
    start_healthy(replicas)
    replicas.rpc[4] = box.free_address()
    becomes_unhealthy(replicas.start(4, http=0, join=True), "no member")


@pytest.mark.parametrize("phase, has_tls", [(3, False), (4, False), (5, False), (5, True)])
def test_a_replica_is_live_but_not_healthy_while_it_opens_its_data(box, phase, has_tls):
    flags, tls = {"http": box.free_address(), "sync": "always"}, None
    if has_tls:
        certificate = make_certificate(box)
        flags.update(certificate.flags, tls_ports="tcp,http")
        tls = certificate.context()
    disks = TroubledDisks(box.folder)
    environment = disks.environment(1)
    disks.set(1, "hung")
    server = box.start(*server_words(box, phase, **flags), kind=Server, env=environment)
    server.read_addresses(f"http={flags['http']}")
    eventually((box / "data").exists)
    assert server.page("/livez", tls=tls) == (200, "ok\n")
    for path in "/healthz", "/metrics", "/status":
        status, body = server.page(path, tls=tls)
        assert status == 503 and "is starting" in body
    assert server.out.text == ""
    with server.connect("http"):  # a silent client does not delay the start
        disks.set(1, "")
        server.wait_until_ready()
    becomes(lambda: server.page("/healthz", tls=tls), (200, "ok\n"))
