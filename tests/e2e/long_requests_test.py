"""Requests in Redis's protocol that have many words or bytes, or do much work."""
import pytest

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


@pytest.mark.deep
@pytest.mark.parametrize("size", [1])
@pytest.mark.parametrize("phase", [1, 4, 5])
def test_a_large_cleanup_is_executed_by_a_script_and_by_a_command(replicas):
    db = serve(replicas)[0]
    for first in range(0, 160_000, 5000):
        db.zadd("seen", {f"{number:036}": number for number in range(first, first + 5000)})
    assert db.eval("return redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', '(8000')", 1, "seen") == 8000
    assert db.zremrangebyscore("seen", "-inf", "(150000") == 142_000
