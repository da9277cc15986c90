"""python3-redis and ioredis find a healthy replica by Sentinel's discovery, and leave one that fails."""
import os
import select
import subprocess
import time

import redis
from redis.sentinel import Sentinel

from replicas_by_hand import TIMEOUT_S, run_tests, test
from watched_replicas import Links, becomes_healthy, leader_first, metrics, start_watched, until

PASSWORD = "open-sesame"


def ports_of(cluster):
    """The leader's first, so that clients use the replica whose loss takes longest."""
    return [cluster.replicas[node].ports["resp"] for node in leader_first(cluster)]


def node_at(cluster, port):
    return next(node for node, replica in cluster.replicas.items() if replica.ports["resp"] == port)


def survives_a_cut_and_a_kill(cluster, links, write):
    """write() tries until it succeeds, and returns the port that took the write."""
    cut_off = node_at(cluster, write())
    links.isolate(cut_off)
    killed = node_at(cluster, write())
    assert killed != cut_off
    links.heal()
    becomes_healthy(*cluster.replicas.values())
    cluster.replicas[killed].kill()
    assert node_at(cluster, write()) != killed


def python_writer(cluster, name="quintet", **options):
    sentinel = Sentinel([("127.0.0.1", port) for port in ports_of(cluster)], sentinel_kwargs=options, **options)
    master = sentinel.master_for(name)

    def attempt():
        try:
            return master.set("k", "v") and master.connection_pool.master_address[1]
        except redis.RedisError:
            return None
    port = until(attempt, "a first write")
    assert port and sentinel.slave_for(name).get("k") == b"v"
    return lambda: until(attempt, "a write")


def with_ioredis(cluster, links, authority=""):
    ports = ",".join(map(str, ports_of(cluster)))
    with subprocess.Popen(["node", "tests/e2e/sentinel_clients.js", ports, authority, PASSWORD], text=True,
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          env={**os.environ, "NODE_PATH": "build/npm/node_modules"}) as client:
        def write():
            print(file=client.stdin, flush=True)
            assert select.select([client.stdout], [], [], TIMEOUT_S)[0], "ioredis does not write"
            return int(client.stdout.readline())
        try:
            survives_a_cut_and_a_kill(cluster, links, write)
        finally:
            client.kill()


def start_guarded(cluster, links, /, **flags):
    """As in docs/operations/security.md: clients need no certificate. Returns the authority's file."""
    subprocess.run(["bash", "deploy/certificates.sh", f"{cluster.folder}/tls", "own=127.0.0.1"], check=True,
                   capture_output=True)
    for name, text in ("password", PASSWORD), ("secret", "only-for-replicas"):
        with open(f"{cluster.folder}/{name}", "w", opener=lambda path, how: os.open(path, how, 0o600)) as file:
            file.write(text)
    start_watched(cluster, links, tls_cert="tls/own.pem", tls_key="tls/own.key", tls_ca="tls/ca.pem", udp=None,
                  tls_client_certs="optional", password_file="password", cluster_secret="secret", **flags)
    for replica in cluster.replicas.values():
        assert 364 < (metrics(replica)["certificate_end_seconds"] - time.time()) / 86400 < 366
    return f"{cluster.folder}/tls/ca.pem"


@test(4)
def python_with_its_defaults_survives_a_cut_and_a_kill(cluster):
    links = Links(cluster)
    start_watched(cluster, links)
    survives_a_cut_and_a_kill(cluster, links, python_writer(cluster))


@test(5)
def python_with_a_timeout_tls_and_a_password_survives_a_cut_and_a_kill(cluster):
    links = Links(cluster)
    authority = start_guarded(cluster, links, cluster="shop")
    write = python_writer(cluster, "shop", socket_timeout=0.5, password=PASSWORD, ssl=True, ssl_ca_certs=authority)
    survives_a_cut_and_a_kill(cluster, links, write)


@test(5)
def ioredis_with_its_defaults_survives_a_cut_and_a_kill(cluster):
    links = Links(cluster)
    start_watched(cluster, links)
    with_ioredis(cluster, links)


@test(4)
def ioredis_with_tls_and_a_password_survives_a_cut_and_a_kill(cluster):
    links = Links(cluster)
    with_ioredis(cluster, links, start_guarded(cluster, links))


@test(3, size=1)
def a_replica_names_the_address_that_was_reached_or_announced(cluster):
    for announce, host, port in [(None, "127.0.0.1", None), ("kv.test", "kv.test", None), ("[::1]:7", "::1", 7)]:
        replica = cluster.start(1, http=0, resp=0, announce=announce)
        becomes_healthy(replica)
        named = Sentinel([("127.0.0.1", replica.ports["resp"])]).discover_master("quintet")
        assert named == (host, port or replica.ports["resp"]), named
    for announce, resp, why in [("0.0.0.0", 0, "no client can connect"), ("[::]:1", 0, "no client can connect"),
                                ("a:0", 0, "no client can connect"), ("6379", 0, "should be HOST"),
                                ("a b", 0, "should be HOST"), ("::1", 0, "ambiguous"), ("a", None, "needs --resp")]:
        replica = cluster.start(1, resp=resp, announce=announce)
        replica.says("--announce.*" + why)
        assert replica.process.wait() == 2


run_tests()
