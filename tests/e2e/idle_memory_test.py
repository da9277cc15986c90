"""Idle replicas and idle connections give back the memory that they needed earlier."""
import pytest

from harness import resp, rpc
from harness.certificates import make_certificate
from harness.cluster import Cluster
from harness.needs import needs, needs_jemalloc
from harness.process import memory_kib
from harness.server import start_server
from harness.waiting import eventually

VALUE = b"x" * 1_000_000
RPC_GET, RPC_PUT = 16, 17
RPC_PONG = 6
# For each port: a long request, and one with a long answer.
WRITE_AND_READ = {
    "tcp": b"PUT k %b\nGET k\n" % VALUE,
    "resp": resp.encode("SET", "k", VALUE) + resp.encode("GET", "k"),
    "memcache": b"set k 0 0 1000000\r\n%b\r\nget k\r\n" % VALUE,
    "rpc": rpc.frame(rpc.HELLO, bytes(5)) + rpc.frame(rpc.REQUEST, b"\1k\xc0\x84\x3d%b\0" % VALUE, RPC_PUT, 1)
    + rpc.frame(rpc.REQUEST, b"\1k", RPC_GET, 2),
}


@pytest.mark.parametrize("phase", [3, 4, 5])
def test_five_idle_replicas_take_under_30_mb_of_their_own(box, phase):
    pids = [row.pid for row in Cluster(box, phase).status().values()]
    assert len(pids) == 5
    eventually(lambda: sum(map(memory_kib, pids)), lambda kib: kib < 30_000)


def test_idle_connections_hold_nothing_of_the_megabyte_that_each_wrote(box):
    server = start_server(box, 1, udp="off", resp=0, threads=1)
    for _ in range(60):
        assert box.keep(server.resp()).ask("SET", "k", b"0" * 1_000_000) == ("+", b"OK")
    eventually(lambda: memory_kib(server.pid), lambda kib: kib < 20_000)


@pytest.mark.ci
@pytest.mark.parametrize("phase", [1, 2, 3, 4, 5])
def test_the_memory_of_erased_items_goes_back_to_the_system(box, phase):
    server = start_server(box, phase, udp="off", resp=0, history_max="1MiB")
    needs_jemalloc(server)
    server.comes_to_answer("PUT a 1", "OK$")
    client = box.keep(server.resp())
    keys = [f"key{number}" for number in range(3000)]
    for key in keys:
        client.ask("SET", key, VALUE[:50_000])
    full_kib = memory_kib(server.pid)
    del keys[::100]  # these keep the heap from shrinking at its end
    client.ask("DEL", *keys)
    eventually(lambda: full_kib - memory_kib(server.pid), lambda kib: kib > 120_000)


@pytest.mark.ci
def test_a_growing_hash_leaves_few_gaps_in_the_heap(box):
    needs("redis-benchmark")
    server = start_server(box, 1, udp="off", resp=0, http=0, threads=1)
    empty_kib = memory_kib(server.pid)
    box.run("redis-benchmark", "-p", server.ports["resp"], "-t", "hset", "-P", 64, "-r", 10**9, "-n", 500_000, "-q")
    store_kib = server.metrics()["store_bytes"] / 1024
    eventually(lambda: (memory_kib(server.pid) - empty_kib) / store_kib, lambda ratio: ratio < 1.4)


def test_a_cache_stays_near_its_limit_whichever_thread_fills_it(box):
    server = start_server(box, 1, udp="off", resp=0, threads=8, memory_max="16MiB", when_full="evict")
    needs_jemalloc(server)
    empty_kib = memory_kib(server.pid)
    for job in range(8):
        client = box.keep(server.resp())
        for number in range(300):
            assert client.ask("SET", f"{job}:{number}", VALUE[:60_000]) == ("+", b"OK")
    assert memory_kib(server.pid) - empty_kib < 36_000


@pytest.mark.ci
@pytest.mark.parametrize("port", WRITE_AND_READ)
def test_idle_threads_keep_nothing_of_long_requests_and_long_answers(box, port):
    server = start_server(box, 2, udp="off", resp=0, memcache=0, threads=16)
    needs_jemalloc(server)
    before = memory_kib(server.pid)
    for link in [box.keep(server.connect(port)) for _ in range(32)]:
        link.sendall(WRITE_AND_READ[port])
        with link, link.makefile("rb") as answers:
            assert answers.read(len(VALUE)).endswith(b"xxx")
    eventually(lambda: memory_kib(server.pid) - before, lambda kib: kib < 9_000)


@pytest.mark.deep
@pytest.mark.parametrize("port, has_tls", [("rpc", False), *((port, True) for port in WRITE_AND_READ)])
def test_an_idle_connection_keeps_little_of_a_long_request_and_a_long_answer(box, port, has_tls):
    connections, kib_each_max = 200, 70 if has_tls else 40
    certificate = make_certificate(box)
    flags = certificate.flags if has_tls else {}
    tls = certificate.context() if has_tls else None
    # With this setting, `before` has no free pages.
    server = start_server(box, 5, udp="off", resp=0, memcache=0, env={"MALLOC_CONF": "dirty_decay_ms:0"}, **flags)
    needs_jemalloc(server)
    for _ in range(20):  # fills the history of changes
        server.comes_to_answer("PUT k " + VALUE.decode(), "OK$", tls=tls)
    before, links = memory_kib(server.pid), []

    def keep_alive():
        for link in links if port == "rpc" else []:
            link.sendall(rpc.frame(RPC_PONG, b""))

    def kib_each():
        keep_alive()
        return (memory_kib(server.pid) - before) / connections

    for _ in range(connections):
        links.append(link := box.keep(server.connect(port, tls=tls)))
        link.sendall(WRITE_AND_READ[port])
        assert box.keep(link.makefile("rb")).read(len(VALUE)).endswith(b"xxx")
        if len(links) % 10 == 0:
            keep_alive()
    eventually(kib_each, lambda kib: kib < kib_each_max)
