"""Redis's own tools, python3-redis, node-redis, ioredis, redlock and redis-semaphore, at one server and at replicas."""
import concurrent.futures

import pytest

from harness.clients import first_answer
from harness.needs import needs, needs_node
from harness.programs import ROOT, run
from harness.server import start_server
from harness.stores import redis, redis_at, shared_ports

pytestmark = pytest.mark.busy  # phase 3 aborts a write if a replica votes late
needs("redis-cli", "redis-benchmark", "script")

ports = shared_ports("resp", [1, *(pytest.param(phase, marks=pytest.mark.deep) for phase in (3, 4, 5))])
PASSWORD = "open sesame"
TWO_MEGABYTES = "".join(f"SET large:{number} {7:020000}\n" for number in range(1, 101))


def cli(port, *words, password=None, **how):
    return run("redis-cli", "-p", port, *words, env={"REDISCLI_AUTH": password}, **how).text.rstrip("\n")


@pytest.fixture
def clients(box, ports):
    return [box.keep(redis_at(port, socket_timeout=10)) for port in ports]


@pytest.fixture
def first(clients):
    return clients[0]


@pytest.fixture
def last(clients):
    return clients[-1]


def test_redis_cli_sets_and_gets_also_in_resp3_and_at_a_terminal(box, ports):
    assert cli(ports[0], "set", "city", "Paris") == "OK"
    assert cli(ports[0], "get", "city") == "Paris"
    assert cli(ports[0], "-3", "get", "city") == "Paris"
    typed = box.run("script", "-qec", f"redis-cli -p {ports[0]}", "/dev/null", input="get city\nquit\n",
                    env={"TERM": "dumb", "HOME": box.folder})
    assert '"Paris"' in typed.out


def test_redis_cli_reads_lines(ports):
    assert cli(ports[0], input="MULTI\nINCR n\nEXEC\n") == "OK\nQUEUED\n1"


def test_redis_cli_pipes_and_scans(ports):
    requests = "".join(f"SET pipe:{number} {number}\r\n" for number in range(200))
    assert "errors: 0, replies: 200" in cli(ports[0], "--pipe", input=requests)
    assert len(set(cli(ports[0], "--scan", "--pattern", "pipe:*").splitlines())) == 200


def test_redis_cli_shows_statistics(box, ports):
    box.start("stdbuf", "-oL", "redis-cli", "-p", ports[0], "--stat", "-i", 0.1).out.shows("keys.*mem.*clients")


@pytest.mark.parametrize("pipeline", [1, 16])
def test_redis_benchmark_gives_all_its_rates(ports, pipeline):
    rates = run("redis-benchmark", "-q", "--csv", "-c", 10, "-n", 160, "-t", "ping,set,get,incr,mset", "-p", ports[0],
                "-P", pipeline)
    assert sum(line.startswith('"') for line in rates.lines) == 7, rates


def test_python_keeps_strings(first, last):
    assert first.set("py:a", b"\x00\r\n\xff") is True
    assert last.get("py:a") == b"\x00\r\n\xff"
    assert first.mset({"py:b": 1, "py:c": 2}) is True
    assert last.mget("py:b", "py:c", "py:none") == [b"1", b"2", None]
    assert first.set("k" * 4096, "v") and last.get("k" * 4096) == b"v"
    assert last.delete("py:a", "py:b", "py:none") == 2
    assert first.info()["redis_version"] == "7.0.15"


def test_python_keeps_hashes(first, last):
    assert first.hset("py:h", mapping={"a": 1, "b": b"\x00\xff"}) == 2
    assert last.hincrby("py:h", "a", 4) == 5
    assert first.hincrbyfloat("py:h", "f", 0.5) == 0.5
    assert last.hgetall("py:h") == {b"a": b"5", b"b": b"\x00\xff", b"f": b"0.5"}
    assert first.hmget("py:h", "a", "none") == [b"5", None]
    assert dict(last.hscan_iter("py:h", match="[ab]")) == {b"a": b"5", b"b": b"\x00\xff"}
    assert last.type("py:h") == b"hash"
    with pytest.raises(redis.ResponseError, match="^WRONGTYPE"):
        last.get("py:h")
    assert first.hdel("py:h", "a", "b", "f") == 3
    assert last.exists("py:h") == 0, "a hash without fields is gone"


def test_python_sees_a_key_expire_at_all_replicas_at_once(clients, first, last):
    first.set("py:late", "x", px=3_600_000)
    assert last.get("py:late") == b"x"
    assert 0 < last.pttl("py:late") <= 3_600_000
    assert first.set("py:soon", "x", px=100) is True
    assert first_answer(lambda: first.get("py:soon"), meanwhile=[b"x"]) is None
    assert [client.get("py:soon") for client in clients] == [None] * len(clients)


def test_python_loses_no_increment_in_transactions(clients, first, last):
    def add(client):
        for _ in range(20):
            client.transaction(lambda pipe: (pipe.multi(), pipe.incr("py:n")), "py:n")

    first.set("py:n", 0)
    adders = clients * 2
    with concurrent.futures.ThreadPoolExecutor(len(adders)) as pool:
        list(pool.map(add, adders))
    assert last.get("py:n") == b"%d" % (20 * len(adders))


def test_python_scans_all_keys(first, last):
    with first.pipeline(transaction=False) as pipe:
        for number in range(500):
            pipe.set(f"py:walk:{number}", number)
        pipe.execute()
    assert len(set(last.scan_iter("py:walk:*", count=37))) == 500


def test_python_has_a_lock_that_only_its_holder_releases(first, last):
    one, other = first.lock("py:lock", timeout=20), last.lock("py:lock", timeout=20)
    assert one.acquire(blocking=False) is True
    assert other.acquire(blocking=False) is False
    assert one.extend(10) is True
    assert one.reacquire() is True
    one.release()
    assert other.acquire(blocking=False) is True
    one.local.token = b"another's"
    with pytest.raises(redis.exceptions.LockNotOwnedError):
        one.release()
    other.release()


def test_node_redis_ioredis_redlock_and_redis_semaphore_work(ports):
    env = needs_node("redis", "ioredis", "redlock", "redis-semaphore")
    done = run("node", ROOT / "tests/e2e/redis_clients.js", *ports, env=env, timeout_s=60)
    assert done.lines == ["nodeRedis", "ioredis", "redlock", "semaphores"]


def start_small_server(box, **flags):
    return start_server(box, 1, tcp="off", udp="off", resp=0, password_file=box.write("password", PASSWORD + "\n"),
                        memory_max="1MiB", **flags)


def test_a_server_needs_its_password_and_takes_deletes_when_it_is_full(box):
    port = start_small_server(box).ports["resp"]
    assert cli(port, "get", "city") == "NOAUTH Authentication required."
    assert cli(port, "set", "city", "Paris", password=PASSWORD) == "OK"
    assert "\nOOM the store is full" in cli(port, input=TWO_MEGABYTES, password=PASSWORD)
    assert cli(port, "del", "city", password=PASSWORD) == "1"


def test_a_full_cache_takes_every_write_and_counts_what_it_evicts(box):
    server = start_small_server(box, http=0, when_full="evict")
    port = server.ports["resp"]
    assert cli(port, input=TWO_MEGABYTES, password=PASSWORD).splitlines() == ["OK"] * 100
    assert cli(port, "exists", "large:100", password=PASSWORD) == "1"
    assert cli(port, "exists", "large:1", password=PASSWORD) == "0"
    assert server.metrics()["evicted_total"] > 0
