"""Requests in Redis's protocol that have many words or bytes, or do much work."""
import pytest

from harness import resp
from harness.process import memory_kib
from harness.server import start_server
from harness.stores import redis, serve

pytestmark = pytest.mark.ci

MIB = 2**20


@pytest.mark.parametrize("phase", [1, 2, 5])
def test_a_long_request_is_executed_or_refused_on_a_connection_that_stays(replicas, phase):
    db = serve(replicas)[0]
    db.flushall()
    connection = db.client_id()
    assert db.set("k69999", 1) and db.delete(*(f"k{number}" for number in range(70_000))) == 1
    values = {f"k{number}": "v" * MIB for number in range(40)}
    with pytest.raises(redis.ResponseError, match="32 MiB"):
        db.mset(values)
    with pytest.raises(redis.ResponseError, match="32 MiB"):
        db.pipeline().set("k", 1).set("photo", "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n" * 2 * MIB).execute()
    assert db.dbsize() == 0
    with pytest.raises(redis.ResponseError, match="4194304"):
        db.execute_command("UNSUBSCRIBE", *[""] * 70_000)
    ten = dict(list(values.items())[:10])
    if phase <= 2:
        assert db.mset(ten) and db.dbsize() == 10
    else:
        with pytest.raises(redis.ResponseError, match="4 MiB"):
            db.mset(ten)
    assert db.client_id() == connection


@pytest.mark.parametrize("phase, command, key, count, answer", [
    (1, "SINTER", "{:04x}", 600_000, []),
    (1, "EXISTS", "", 600_000, 0),
    (3, "DEL", "{:07}", 300_000, 1),
    (4, "SDIFF", "", 600_000, []),
    (5, "SUNION", "{:07}", 400_000, []),
    (5, "DEL", "{:04x}", 600_000, 0),
])
def test_a_request_of_many_keys_takes_at_most_15_times_its_size(box, phase, command, key, count, answer):
    server = start_server(box, phase, udp="off", resp=0, threads=2 if phase == 1 else None)
    server.comes_to_answer(f"PUT {'0000007' if answer else 'other'} v", "OK$")
    words = [command, *map(key.format, range(count))]
    before = memory_kib(server.pid, "VmRSS")
    assert box.keep(server.resp()).call(*words) == answer
    assert (memory_kib(server.pid, "VmHWM") - before) * 1024 <= 15 * len(resp.encode(*words))


@pytest.mark.deep
@pytest.mark.parametrize("size", [1])
@pytest.mark.parametrize("phase", [1, 4, 5])
def test_a_large_cleanup_is_executed_by_a_script_and_by_a_command(replicas):
    db = serve(replicas)[0]
    for first in range(0, 160_000, 5000):
        db.zadd("seen", {f"{number:036}": number for number in range(first, first + 5000)})
    assert db.eval("return redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', '(8000')", 1, "seen") == 8000
    assert db.zremrangebyscore("seen", "-inf", "(150000") == 142_000
