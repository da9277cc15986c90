"""The rules for a server under a limit of memory, and the short paths of a store with a limit."""
import contextlib
import itertools

import pytest

from harness import resp, rpc
from harness.cluster import Cluster
from harness.members import Ctl
from harness.memory import MIB, client_of, fill, in_imitated_cgroup, memory_max_of, peak_mib, under_address_limit
from harness.process import memory_kib
from harness.replicas import Replicas
from harness.server import start_server
from harness.waiting import eventually

ALL_PHASES = [1, *(pytest.param(phase, marks=pytest.mark.ci) for phase in (2, 3, 4)), 5]


@pytest.mark.parametrize("phase", ALL_PHASES)
def test_under_a_limit_a_server_refuses_writes_takes_deletes_and_restarts(box, phase):
    flags = {"wrapper": under_address_limit(256), "resp": 0, "threads": 2 if phase <= 2 else None}
    server = start_server(box, phase, **flags)
    client = client_of(box, server)
    keys = fill(client, 100_000)
    assert memory_max_of(server) / 2 <= keys * 100_100 < memory_max_of(server) + MIB
    assert client.call("CONFIG", "GET", "maxmemory") == ["maxmemory", str(memory_max_of(server))]
    if phase >= 3:
        server.kill()
        server = start_server(box, phase, **flags)
        server.comes_to_answer("GET first", "VALUE 1$")
        client = resp.Client(box.keep(server.connect("resp")))
    assert client.call("DEL", *range(keys * 2 // 3)) == keys * 2 // 3
    assert client.call("SET", "new", "value") == "OK"
    assert client.call("GET", "first") == "1"


@pytest.mark.parametrize("phase, least_mib", [(1, 40), pytest.param(2, 20, marks=pytest.mark.ci)])
def test_128_mib_of_addresses_hold_much_data_and_deletes_make_space(box, phase, least_mib):
    client = client_of(box, start_server(box, phase, wrapper=under_address_limit(128), resp=0, threads=2))
    keys = fill(client, 5000)
    assert keys * 5000 >= least_mib * MIB
    assert client.call("DEL", *range(keys)) == keys
    eventually(lambda: fill(client, 5000) >= keys * 3 // 4)


@pytest.mark.ci
@pytest.mark.parametrize("phase, least_mib", [(3, 24), (4, 11), (5, 12)])
def test_a_full_replica_in_256_mib_of_addresses_survives_overwrites_and_restarts(box, phase, least_mib):
    flags = {"wrapper": under_address_limit(256), "resp": 0}
    server = start_server(box, phase, **flags)
    client = client_of(box, server)
    keys = fill(client, 500_000)
    assert keys * 500_000 >= least_mib * MIB
    assert client.call("DEL", 0, 1) == 2
    for _ in range(3):
        for number in range(120):
            assert client.call("SET", 2 + number % (keys - 2), b"y" * 500_000) == "OK"
        server.kill()
        server = start_server(box, phase, **flags)
        client = client_of(box, server)
    assert client.call("DBSIZE") == keys - 1


@pytest.mark.parametrize("phase, least_mib", [(1, 72), *(
    pytest.param(*each, marks=pytest.mark.ci) for each in [(2, 72), (3, 26), (4, 22), (5, 26)])])
def test_a_container_of_128_mib_holds_much_data_and_is_not_exceeded(box, phase, least_mib):
    server = start_server(box, phase, wrapper=in_imitated_cgroup(box, 128), resp=0, threads=2 if phase <= 2 else None)
    assert fill(client_of(box, server), 1000) * 1040 >= least_mib * MIB
    assert memory_kib(server.pid, "VmHWM") < 128 * 1024


@pytest.mark.ci
@pytest.mark.parametrize("threads", [1, 2])
def test_the_default_falls_when_remembered_ids_take_the_memory(box, threads):
    server = start_server(box, 1, wrapper=in_imitated_cgroup(box, 96), threads=threads, log_level="warn")
    link = box.keep(server.connect("tcp"))
    answers = link.makefile("rb")
    for first in range(0, 2_000_000, 1000):
        link.sendall(b"".join(b"@a.%d PUT %d %b\n" % (n + 1, n, b"x" * 64) for n in range(first, first + 1000)))
        if b"is full" in b"".join(answers.readline() for _ in range(1000)):
            break
    assert 300_000 < first < 1_000_000 and memory_kib(server.pid, "VmHWM") < 96 * 1024


def test_zero_is_no_limit_and_only_a_flag_makes_a_cache(box):
    limited = {"wrapper": under_address_limit(128), "resp": 0, "threads": 1}
    assert memory_max_of(start_server(box, 1, memory_max=0, log="none.log", **limited)) == 0
    cache = start_server(box, 1, when_full="evict", **limited)
    client = client_of(box, cache)
    for key in range(1500):
        assert client.call("SET", key, "x" * 100_000) == "OK"
    assert client.call("DBSIZE") * 100_000 < memory_max_of(cache)


@pytest.mark.parametrize("threads", [1, 2])
@pytest.mark.parametrize("port, write", [("tcp", b"PUT %04d %b\n"), ("resp", b"SET %04d %b\r\n"),
                                         ("resp", b"*3\r\n$3\r\nSET\r\n$4\r\n%04d\r\n$988\r\n%b\r\n"),
                                         ("memcache", b"set %04d 0 0 988\r\n%b\r\n")])
def test_a_pipeline_of_plain_writes_stops_at_the_limit(box, threads, port, write):
    server = start_server(box, 1, resp=0, memcache=0, threads=threads, memory_max="100KiB", log_level="warn")
    link = box.keep(server.connect(port))
    link.sendall(b"".join(write % (key, b"x" * 988) for key in range(200)))
    answers = link.makefile("rb")
    done = [answers.readline().strip() in (b"OK", b"+OK", b"STORED") for _ in range(200)]
    assert 100 <= sum(done) <= 104 and done == sorted(done, reverse=True)
    assert server.ask("PUT 0000 shorter") == "OK"


@pytest.mark.parametrize("phase", [*(pytest.param(phase, marks=pytest.mark.ci) for phase in (3, 4)), 5])
def test_a_default_binds_a_cluster_from_level_5_and_the_upgrade_waits_until_the_data_fits(box, phase):
    replicas = Replicas(box, phase, resp=0)
    replicas.start_all(feature_level_max=4)
    replicas.works()
    replicas.start_all(but=3)
    limit = memory_max_of(replicas.start(3, wrapper=in_imitated_cgroup(box, 48), log="small.log"))
    replicas.works()
    client, ctl = client_of(box, replicas[1]), Ctl(replicas.servers)
    keys = range(limit // 100_000 + 2)
    for key in keys:
        assert client.call("SET", key, "x" * 100_000) == "OK"
    eventually(lambda: ctl.all_healthy(1, 2, 3)["members"][1]["store_items"] > len(keys))
    for words in ["upgrade"], ["upgrade", 5]:
        ctl.refuses("the default --memory-max of node 3", *words)
    assert client.call("DEL", *keys) == len(keys)
    eventually(lambda: all(each["store_items"] < 5 for each in ctl.all_healthy(1, 2, 3)["members"].values()))
    assert "the feature level is 5" in ctl.does("upgrade")
    numbers = itertools.count()
    eventually(lambda: any(client.call("SET", next(numbers), "x" * 100_000).startswith("OOM") for _ in range(10)),
               what="node 1 refuses writes at the limit of node 3")


@pytest.mark.parametrize("phase", [*(pytest.param(phase, marks=pytest.mark.ci) for phase in (3, 4)), 5])
def test_a_replica_whose_data_far_exceed_its_default_does_not_start_and_stops_no_writes(box, phase):
    replicas = Replicas(box, phase, resp=0)
    replicas.start_all()
    client = client_of(box, replicas[1])
    for key in range(25):
        assert client.call("SET", key, "x" * 1_000_000) == "OK"
    replicas.works()
    small = in_imitated_cgroup(box, 64)
    refused = replicas.start(3, wrapper=small, must_start=False)
    assert not refused.ready and refused.wait() == 1
    assert "Raise the limit of memory, or give --memory-max" in refused.err.text
    if phase != 3:
        replicas[1].comes_to_answer("PUT more 1", "OK$")
    replicas.start(3, wrapper=small, memory_max=0)
    replicas.works()


@pytest.mark.ci
@pytest.mark.parametrize("phase", [4, 5])
def test_a_replica_that_joins_ends_if_the_data_far_exceed_its_default(box, phase):
    replicas = Replicas(box, phase, resp=0)
    replicas.start_all()
    client = client_of(box, replicas[1])
    for key in range(30):
        assert client.call("SET", key, "x" * 1_000_000) == "OK"
    members, address = list(replicas.values()), box.free_address()
    joiner = replicas.start(4, rpc=address, peers=replicas.peers({4: address}), join=True,
                            wrapper=in_imitated_cgroup(box, 64))
    box.start(box.program("quintet"), "ctl", "--servers", replicas.servers, "add", 4, address)
    joiner.err.shows("Raise the limit of memory, or give --memory-max")
    members[0].comes_to_answer("PUT more 1", "OK$")


@pytest.mark.parametrize("phase, threads", [(1, 1), (1, 2), (5, None)])
def test_a_shortage_holds_beside_a_given_limit_and_shows_in_the_log_and_in_healthz(box, phase, threads):
    server = start_server(box, phase, wrapper=in_imitated_cgroup(box, 96), memory_max="1GiB", resp=0, http=0,
                          threads=threads)
    client = client_of(box, server)
    assert 20 < fill(client, 100_000) // 10 < 96
    server.log.shows("event=memory_short .*limit of memory")
    eventually(lambda: fill(client, 100_000, "more") >= 0 and server.page("/healthz"),
               lambda page: page.status == 503 and "limit of memory" in page.body)
    assert client.call("FLUSHALL") == "OK"
    server.log.shows("event=memory_spare")
    assert client.call("SET", "new", "value") == "OK" and peak_mib(server) < 96


def test_the_gaps_of_deleted_values_take_longer_ones(box):
    client = client_of(box, start_server(box, 1, wrapper=in_imitated_cgroup(box, 96), resp=0, threads=1))
    keys = fill(client, 1100)
    assert client.call("DEL", *(key for key in range(keys) if key % 8)) > keys * 3 // 4
    assert fill(client, 100_000, "long") * 100_000 > keys * 1100 // 2


def test_shorter_values_do_not_pass_the_limit(box):
    server = start_server(box, 1, wrapper=in_imitated_cgroup(box, 96), resp=0, threads=1)
    client = client_of(box, server)
    keys = [key for key in range(fill(client, 2100)) if key % 8]
    for first in range(0, len(keys), 100):
        answers = client.pipeline([("SET", key, b"y" * 1750) for key in keys[first:first + 100]])
        assert {resp.plain(each) for each in answers} == {"OK"}
    assert peak_mib(server) < 96 - 12  # half of the reserve is left


def test_a_full_store_serves_an_eighth_of_the_reserve_and_refuses_much_more(box):
    server = start_server(box, 1, wrapper=under_address_limit(256), memory_max="1GiB", resp=0, threads=2)
    client = client_of(box, server)
    fill(client, 100_000)
    assert client.call("MGET", *range(80)) == ["x" * 100_000] * 80
    assert "lacks the memory" in client.call("MGET", *range(300))
    peak_kib = memory_kib(server.pid, "VmPeak")
    assert "lacks the memory" in client.call("EVAL", "return #string.rep('x', 30e6)", 0)
    assert memory_kib(server.pid, "VmPeak") == peak_kib  # it is refused before it has built the string
    assert client.call("MSET", *["key", b"y" * 1_000_000] * 30).startswith("OOM the server is near its limit")
    assert server.call("STRLEN", 0) == 100_000


@pytest.mark.parametrize("port, start, error", [
    ("tcp", b"PUT page ", b"ERROR the server is near its limit of memory"),
    ("resp", b"*3\r\n$3\r\nSET\r\n$4\r\npage\r\n$1000000\r\n", b"-OOM the server is near its limit of memory"),
    ("memcache", b"set page 0 0 1000000\r\n", b"SERVER_ERROR out of memory: the server is near its limit"),
    ("rpc", rpc.frame(rpc.HELLO, bytes(5)) + rpc.frame(rpc.REQUEST, bytes(1_000_000), 1, 1)[:-999_000],
     b"the server is near its limit of memory")], ids=["tcp", "resp", "memcache", "rpc"])
def test_too_many_uploads_get_an_error_that_names_the_cause(box, port, start, error):
    server = start_server(box, 2, wrapper=in_imitated_cgroup(box, 64), resp=0, memcache=0, threads=1)
    idle = client_of(box, server)
    links = [box.keep(server.connect(port)) for _ in range(100)]
    for link in links:
        link.sendall(start + b"x" * 900_000)
    received = {link: b"" for link in links}

    def has_error(link):
        link.setblocking(False)
        with contextlib.suppress(BlockingIOError):
            received[link] += link.recv(1000)
        return error in received[link]

    eventually(lambda: sum(map(has_error, links)) >= 30)
    assert idle.call("GET", "first") == "1" and peak_mib(server) < 64


def test_many_short_uploads_do_not_pass_the_limit(box):
    server = start_server(box, 1, wrapper=in_imitated_cgroup(box, 48), resp=0, threads=1)
    client = client_of(box, server)
    fill(client, 10_000)
    for _ in range(700):
        box.keep(server.connect("resp")).sendall(resp.encode("SET", "page", b"x" * 60_000)[:-10])
    server.log.shows("event=closed .*why=memory")
    assert client.call("GET", "first") == "1" and peak_mib(server) < 48


def test_subscribers_that_do_not_read_do_not_pass_the_limit(box):
    server = start_server(box, 1, wrapper=in_imitated_cgroup(box, 96), resp=0, threads=1)
    client = client_of(box, server)
    fill(client, 10_000)
    for channel in range(5):
        assert resp.Client(box.keep(server.connect("resp"))).call("SUBSCRIBE", channel)[2] == 1
    for number in range(2000):
        assert isinstance(client.call("PUBLISH", number % 5, b"x" * 50_000), int)
    assert peak_mib(server) < 96


def test_the_replicas_of_a_local_cluster_share_their_cgroup(box):
    words = " ".join(f"'{word}'" for word in in_imitated_cgroup(box, 384))
    box.write("limited", f'#!/bin/sh\nexec {words} {box.program("phase5_server")} "$@"\n').chmod(0o755)
    cluster = Cluster(box, 5, replicas=3, server=box / "limited")
    assert all(20 * MIB < memory_max_of(node) < 0.3 * 128 * MIB for node in cluster.values())
