"""Sentinel's clients find a healthy replica, and leave one that fails."""
import contextlib
import shutil
import subprocess
import sys
import time

import pytest

from harness.credentials import certificates
from harness.health import becomes_healthy, becomes_unhealthy, leader_first, start_healthy
from harness.links import Links
from harness.needs import needs, needs_node, needs_python
from harness.programs import ROOT
from harness.replicas import Replicas
from harness.resp import plain
from harness.server import start_server
from harness.stalls import undisturbed
from harness.waiting import becomes, eventually

pytestmark = pytest.mark.ci

redis = needs_python("redis")

PASSWORD = "open-sesame"
CLIENTS = ROOT / "tests/e2e/sentinel_clients"


@pytest.fixture
def links(replicas):
    return Links(replicas)


def start_guarded(replicas, links, /, **flags):
    """As in docs/operations/security.md: clients need no certificate. Returns the authority's file."""
    box = replicas.box
    certificates(box, hosts="127.0.0.1")
    replicas.flags.update(tls_cert="tls/server.pem", tls_key="tls/server.key", tls_ca="tls/ca.pem", udp=None,
                          tls_client_certs="optional", password_file=box.write("password", PASSWORD),
                          cluster_secret=box.write("secret", "only-for-replicas"), **flags)
    start_healthy(replicas, links)
    for replica in replicas.values():
        assert 364 < (replica.metrics()["certificate_end_seconds"] - time.time()) / 86400 < 366
    return str(box / "tls/ca.pem")


def ports_of(replicas):
    """The leader's first, so that clients use the replica whose loss takes longest."""
    return [replicas[node].ports["resp"] for node in leader_first(replicas)]


def python_writer(replicas, name="quintet", **options):
    sentinel = redis.Sentinel([("127.0.0.1", port) for port in ports_of(replicas)], sentinel_kwargs=options, **options)
    master = sentinel.master_for(name)

    def write():
        eventually(lambda: master.set("k", "v"), what="python3-redis does not write", despite=redis.RedisError)
        return master.connection_pool.master_address[1]

    write()
    first_answer = eventually(lambda: [sentinel.slave_for(name).get("k")], despite=redis.TimeoutError)
    assert first_answer == [b"v"]
    return write


class Writer:
    """A program of tests/e2e/sentinel_clients.*."""

    def __init__(self, box, *words):
        self.process = box.start(*words, stdin=subprocess.PIPE, env=needs_node("ioredis", "redis"))

    def begin_write(self, sentinels=()):
        """With sentinels, a new client writes."""
        self.process.type(",".join(map(str, sentinels)) + "\n")

    def port(self):
        """Waits until the write has succeeded, and returns who took it."""
        return int(self.process.out.take())

    def write(self, sentinels=()):
        self.begin_write(sentinels)
        return self.port()


def survives_a_cut_and_a_kill(replicas, links, write):
    """write() tries until it succeeds, and returns the port that took the write."""
    node_at = {replica.ports["resp"]: node for node, replica in replicas.items()}
    cut_off = node_at[write()]
    links.isolate(cut_off)
    killed = node_at[write()]
    assert killed != cut_off
    links.heal()
    becomes_healthy(*replicas.values())
    replicas[killed].kill()
    assert node_at[write()] != killed


@pytest.mark.parametrize("phase", [4])
def test_python_with_its_defaults_survives_a_cut_and_a_kill(replicas, links):
    start_healthy(replicas, links)
    survives_a_cut_and_a_kill(replicas, links, python_writer(replicas))


@pytest.mark.deep
def test_python_with_a_timeout_tls_and_a_password_survives_a_cut_and_a_kill(replicas, links):
    authority = start_guarded(replicas, links, cluster="shop")
    write = python_writer(replicas, "shop", socket_timeout=0.5, password=PASSWORD, ssl=True, ssl_ca_certs=authority)
    survives_a_cut_and_a_kill(replicas, links, write)


def test_ioredis_with_its_defaults_survives_a_cut_and_a_kill(replicas, links):
    start_healthy(replicas, links)
    writer = Writer(replicas.box, "node", f"{CLIENTS}.js", "ioredis-defaults")
    writer.write(ports_of(replicas))
    survives_a_cut_and_a_kill(replicas, links, writer.write)


def start_libraries(box, *access):
    """Predis sends no password to sentinels."""
    needs("ruby", "php")
    programs = [(sys.executable, "-B", f"{CLIENTS}.py", "python3-redis"),
                (sys.executable, "-B", f"{CLIENTS}.py", "jedis"), ("node", f"{CLIENTS}.js", "ioredis"),
                ("node", f"{CLIENTS}.js", "node-redis"), ("ruby", f"{CLIENTS}.rb")]
    if not access:
        programs.append(("php", f"{CLIENTS}.php"))
    return [Writer(box, *program, *access) for program in programs]


@contextlib.contextmanager
def clients_leave(replicas, writers):
    """All clients use the leader, whose node this gives. After the block, all must write elsewhere."""
    becomes_healthy(*replicas.values())
    ports = ports_of(replicas)
    for writer in writers:
        becomes(lambda: writer.write(ports), ports[0])
    yield next(node for node, replica in replicas.items() if replica.ports["resp"] == ports[0])
    for sentinels in (), ports:  # the clients that it had, and new ones that ask it first
        for writer in writers:
            writer.begin_write(sentinels)
        assert all(writer.port() in ports[1:] for writer in writers)


@pytest.mark.deep
@pytest.mark.parametrize("phase, is_guarded", [(4, True), (5, False)])
def test_every_library_survives_a_cut_a_freeze_a_kill_and_a_lost_disk(box, replicas, links, is_guarded):
    if is_guarded:
        writers = start_libraries(box, start_guarded(replicas, links), PASSWORD)
    else:
        start_healthy(replicas, links)
        writers = start_libraries(box)
    with clients_leave(replicas, writers) as node:
        links.isolate(node)
    links.heal()
    with clients_leave(replicas, writers) as node:
        replicas[node].pause()
    replicas[node].resume()
    with clients_leave(replicas, writers) as node:
        replicas[node].kill()
    start_again(replicas, links, node)
    with clients_leave(replicas, writers) as node:
        start_empty(replicas, links, node)


def start_again(replicas, links, node, **flags):
    ports = replicas[node].ports
    replicas.start(node, http=ports["http"], resp=ports["resp"], routes=links and links.routes(node), **flags)


def start_empty(replicas, links, node, **flags):
    """Then it waits for `replace`."""
    replicas[node].kill()
    shutil.rmtree(replicas.box / f"data{node}")
    start_again(replicas, links, node, **flags)
    becomes_unhealthy(replicas[node], "no member")


def address_of(replica):
    return ["127.0.0.1", str(replica.ports["resp"])]


def master_by(replica):
    return replica.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "quintet")


def sentinels_by(replica):
    entries = (dict(zip(entry[::2], entry[1::2])) for entry in replica.call("SENTINEL", "SENTINELS", "quintet"))
    return [[entry["ip"], entry["port"], entry["runid"], entry["flags"]] for entry in entries]


def become_acquainted(*replicas):
    for replica in replicas:
        becomes(lambda: sentinels_by(replica), [[*address_of(other), other.call("SENTINEL", "MYID"), "sentinel"]
                                                for other in replicas if other is not replica])


@pytest.mark.parametrize("phase", [3, 5])
def test_replicas_at_a_wildcard_list_each_other_and_check_the_quorum(replicas):
    start_healthy(replicas, resp="0.0.0.0:0", insecure=True)
    become_acquainted(*replicas.values())
    assert len({replica.call("SENTINEL", "MYID") for replica in replicas.values()}) == 3
    eventually(lambda: replicas[1].call("SENTINEL", "CKQUORUM", "quintet").startswith("OK 3 usable Sentinels."))
    replicas[2].kill()
    replicas[3].kill()
    eventually(lambda: replicas[1].call("SENTINEL", "CKQUORUM", "quintet").startswith("NOQUORUM 1 usable Sentinels."))
    becomes(lambda: master_by(replicas[1]), None)
    listener = replicas.box.keep(replicas[1].resp())
    assert listener.call("SUBSCRIBE", "+switch-master") == ["subscribe", "+switch-master", 1]
    assert listener.call("PSUBSCRIBE", "[-+]sdown") == ["psubscribe", "[-+]sdown", 2]


def test_the_survivors_publish_a_switch_away_from_a_dead_replica(box, replicas):
    listeners = []
    for node in 3, 1, 2:
        listeners.append(box.keep(replicas.start(node, http=0, resp=0).resp()))
        listeners[-1].call("SUBSCRIBE", "+switch-master")
    becomes_healthy(*replicas.values())
    become_acquainted(*(replicas[node] for node in (1, 2, 3)))
    replicas[3].kill()
    wanted = [["quintet", *address_of(replicas[3]), *address_of(replicas[node])] for node in (1, 2)]
    for listener in listeners[1:]:
        eventually(lambda: plain(listener.read())[2].split() in wanted)


@pytest.mark.real_time
@pytest.mark.parametrize("cuts", [[], [(3, 4)]], ids=["all answer", "one is silent"])
def test_the_first_answer_after_a_start_names_a_master(box, replicas, cuts):
    start_healthy(replicas)
    members = [address_of(replica) for replica in replicas.values()]
    replicas.rpc[4] = box.free_address()
    joiner = replicas.start(4, join=True, resp=0)
    becomes(lambda: master_by(joiner), members[0])  # now node 1 reports that it takes writes

    slow_links = Links(replicas, bytes_a_second=10_000)
    slow_links.cut(*cuts)
    master = master_by(replicas.start(4, join=True, resp=0, routes=slow_links.routes(4)))
    undisturbed(master, "it names no master")
    assert master in members


@pytest.mark.deep
def test_a_replica_that_is_no_member_names_one_of_its_own_cluster(box, replicas):
    start_healthy(replicas)
    members = [address_of(replica) for replica in replicas.values()]
    stranger = Replicas(box, replicas.phase, size=0, http=0, resp=0)
    stranger.rpc = {9: box.free_address()}
    becomes_healthy(stranger.start(9))

    peers = replicas.peers({4: (address := box.free_address())})
    joiner = replicas.start(4, peers=peers, rpc=address, join=True, resp=0)
    eventually(lambda: master_by(joiner) in members)

    start_empty(replicas, None, 1, join=True, peers=replicas.peers(stranger.rpc))
    becomes(lambda: [entry[:2] for entry in sentinels_by(replicas[1])], members[1:])
    eventually(lambda: master_by(replicas[1]) in members[1:])


@pytest.mark.parametrize("announce, host, port",
                         [(None, "127.0.0.1", None), ("kv.test", "kv.test", None), ("[::1]:7", "::1", 7)])
def test_a_replica_names_the_address_that_was_reached_or_announced(box, announce, host, port):
    replica = start_server(box, 3, http=0, resp=0, announce=announce)
    becomes_healthy(replica)
    named = redis.Sentinel([("127.0.0.1", replica.ports["resp"])]).discover_master("quintet")  # does not dial it
    assert named == (host, port or replica.ports["resp"])


@pytest.mark.parametrize("announce, resp, why", [
    ("0.0.0.0", 0, "no client can connect"), ("[::]:1", 0, "no client can connect"),
    ("a:0", 0, "no client can connect"), ("6379", 0, "should be HOST"), ("a b", 0, "should be HOST"),
    ("::1", 0, "ambiguous"), ("a", None, "needs --resp")])
def test_an_announced_address_that_no_client_can_use_is_refused(box, announce, resp, why):
    replica = start_server(box, 3, resp=resp, announce=announce, must_start=False)
    replica.err.shows("--announce.*" + why)
    assert replica.wait() == 2
