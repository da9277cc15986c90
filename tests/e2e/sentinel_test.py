"""python3-redis and ioredis find a healthy replica by Sentinel's discovery, and leave one that fails."""
import subprocess
import time

import pytest

from harness.credentials import certificates
from harness.health import becomes_healthy, leader_first, start_healthy
from harness.links import Links
from harness.needs import needs_node, needs_python
from harness.programs import ROOT
from harness.server import start_server
from harness.waiting import eventually

redis = needs_python("redis")

PASSWORD = "open-sesame"


@pytest.fixture
def links(replicas):
    return Links(replicas)


def start_guarded(replicas, links, /, **flags):
    """As in docs/operations/security.md: clients need no certificate. Returns the authority's file."""
    box = replicas.box
    certificates(box, hosts="127.0.0.1")
    start_healthy(replicas, links, tls_cert="tls/server.pem", tls_key="tls/server.key", tls_ca="tls/ca.pem", udp=None,
                  tls_client_certs="optional", password_file=box.write("password", PASSWORD),
                  cluster_secret=box.write("secret", "only-for-replicas"), **flags)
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


def ioredis_writer(replicas, authority=""):
    client = replicas.box.start("node", ROOT / "tests/e2e/sentinel_clients.js", ",".join(map(str, ports_of(replicas))),
                                authority, PASSWORD, stdin=subprocess.PIPE, env=needs_node("ioredis"))

    def write():
        client.type("\n")
        return int(client.out.take())

    return write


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
    survives_a_cut_and_a_kill(replicas, links, ioredis_writer(replicas))


@pytest.mark.deep
@pytest.mark.parametrize("phase", [4])
def test_ioredis_with_tls_and_a_password_survives_a_cut_and_a_kill(replicas, links):
    authority = start_guarded(replicas, links)
    survives_a_cut_and_a_kill(replicas, links, ioredis_writer(replicas, authority))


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
