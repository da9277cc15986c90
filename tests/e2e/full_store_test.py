"""At --memory-max: the space of scripts, what a cache evicts, and memcached's writes without an answer."""
import hashlib

import pytest

from harness.cluster import Cluster
from harness.server import start_server
from harness.stores import redis, redis_of, until_served

pytestmark = pytest.mark.busy
MIB = 1 << 20
CACHE = {"when_full": "evict"}
STORES = [pytest.param(1, {"threads": 1}, id="one_thread"), pytest.param(1, {"threads": 2}, id="shards"),
          pytest.param(2, {}, id="phase2"), pytest.param(3, {}, id="phase3"),
          pytest.param(4, {}, id="phase4", marks=pytest.mark.deep), pytest.param(5, {}, id="phase5")]
CACHES = [pytest.param(1, {"threads": threads, **CACHE}, id=f"cache_of_{threads}") for threads in (1, 2)]


def start(box, phase, **flags):
    """Returns a server that takes writes, with python3-redis as its `redis`."""
    if phase <= 2:
        server = start_server(box, phase, resp=0, memcache=0, **flags)
    else:
        server = Cluster(box, phase, replicas=3, sync="never", log_level="warn", **flags)[1]
    server.redis = box.keep(redis_of(server))
    until_served(server.redis.delete, "ready")
    return server


def text_of(number, size):
    return f"return {number} --".ljust(size, "x")


def name_of(text):
    return hashlib.sha1(text.encode()).hexdigest()


def count_kept(client, texts):
    return sum(client.script_exists(*map(name_of, texts)))


def fill(client):
    with pytest.raises(redis.ResponseError, match="the store is full"):
        for number in range(100):
            client.set(f"other{number}", "x" * 100_000)


@pytest.mark.parametrize("phase", [1, 3, 4, 5])
def test_the_retry_of_a_refused_write_is_executed_or_told_to_take_a_new_id(box, phase):
    """Each replica is asked, so in Raft the write is forwarded too."""
    flags = {"memory_max": "1MiB"}
    if phase == 1:
        servers = [start_server(box, phase, **flags)]
    else:
        cluster = Cluster(box, phase, replicas=3, sync="never", log_level="warn", **flags)
        servers = [cluster[node] for node in (1, 2, 3)]
    for server in servers:
        server.comes_to_answer("DELETE ready", "NOT_FOUND$")
    assert servers[0].ask("PUT large " + "x" * MIB) == "OK"
    full = "@c.1 UNAVAILABLE the store is full (--memory-max): this write would make it larger"
    assert servers[0].ask("@c.1 PUT job done") == full
    assert servers[0].ask("DELETE large") == "OK"
    for server in servers:
        server.ask("GET large")  # a follower that lags would answer the retry when it applies the first attempt
        again = server.ask("@c.1 PUT job done")
        assert again == "@c.1 OK" if phase <= 3 else again.startswith(full) and "new ID" in again
    assert servers[0].ask("@c.2 PUT job done") == "@c.2 OK"


@pytest.mark.parametrize("phase, flags", STORES + CACHES)
def test_texts_of_eval_displace_neither_keys_nor_loaded_scripts(box, phase, flags):
    client = start(box, phase, memory_max="1MiB", **flags).redis
    keys = {f"session:{number}": "x" * 100 for number in range(1000)}
    client.mset(keys)
    loaded = [text_of(-number, 5000) for number in range(1, 100)]
    client.eval(loaded[0], 0)  # it is loaded only afterwards
    for text in loaded:
        client.script_load(text)
    texts = [text_of(number, 600_000 if number % 20 == 0 else 100_000) for number in range(150)]
    for number, text in enumerate(texts):
        assert client.eval(text, 0) == client.evalsha(name_of(text), 0) == number
    kept_bytes = sum(len(text) for text in texts if count_kept(client, [text]))
    assert 6 * MIB < kept_bytes < 8 * MIB
    assert count_kept(client, loaded) == len(loaded)
    assert client.set("new", "x") and client.exists(*keys) == len(keys)
    assert client.info("memory")["used_memory_dataset"] < 200_000


@pytest.mark.parametrize("phase", [1, 5])
def test_loaded_scripts_stay_within_the_limit_and_leave_space_for_eval(box, phase):
    client = start(box, phase, memory_max="1MiB").redis
    short = [text_of(-number, 200) for number in range(1, 50)]
    for text in short:
        client.eval(text, 0)
    texts = [text_of(number, 100_000) for number in range(150)]
    for number, text in enumerate(texts):
        assert client.pipeline().script_load(text).evalsha(name_of(text), 0).execute()[1] == number  # in a MULTI
    assert 70 < count_kept(client, texts) < 84
    assert count_kept(client, short) == len(short)


def test_many_short_texts_of_eval_displace_no_loaded_script(box):
    client = start(box, 1).redis
    name, batch = client.script_load("return 1"), client.pipeline(transaction=False)
    texts = [text_of(number, 20) for number in range(20_000)]
    for text in texts:
        batch.eval(text, 0)
    batch.execute()
    assert client.evalsha(name, 0) == 1 and count_kept(client, texts[-500:]) == 500
    assert client.info("memory")["number_of_cached_scripts"] <= 8193


def test_below_level_5_scripts_count_and_a_refused_set_erases_nothing(box):
    server = start(box, 5, memory_max="1MiB", feature_level_max=4)
    server.redis.set("price", 9)
    for number in range(11):
        server.redis.script_load(text_of(number, 100_000))
    assert server.redis.info("memory")["used_memory_dataset"] > MIB
    assert "the store is full" in server.ask("PUT new x")
    assert server.memcache("set price 0 0 2 noreply", "10", "get price") == ["VALUE price 0 1", "9", "END"]


@pytest.mark.parametrize("threads", [1, 2])
@pytest.mark.parametrize("write", [lambda client, key: client.set(key, "x" * 400_000),
                                   lambda client, key: client.setrange(key, 400_000, "x"),
                                   lambda client, key: client.eval("redis.call('setrange', KEYS[1], 4e5, 1)", 1, key)],
                         ids=["set", "setrange", "script"])
def test_a_cache_of_long_values_keeps_the_newest_ones(box, threads, write):
    client = start(box, 1, memory_max="32MiB", threads=threads, **CACHE).redis
    lost = 0
    for number in range(400):
        write(client, f"image:{number}")
        lost += number >= 5 and 1 - client.exists(f"image:{number - 5}")
    assert lost <= 3  # two keys can share an age


def test_a_cache_of_long_values_keeps_those_that_were_read_last(box):
    client = start(box, 1, memory_max="32MiB", threads=1, **CACHE).redis
    lost = 0
    for number in range(250):
        keys = client.keys()
        for key in keys:
            client.get(key)
        client.set(f"image:{number}", "x" * 800_000)
        lost += number >= 3 and 3 - client.exists(*keys[-3:])
    assert lost <= 3


@pytest.mark.parametrize("phase, flags", STORES)
def test_a_full_store_erases_a_value_that_a_client_has_silently_replaced(box, phase, flags):
    server = start(box, phase, memory_max="1MiB", **flags)
    erasing = ["set {} 0 0 2 noreply", "replace {} 0 0 2 noreply", "ms {} 2 q", "ms {} 2 MR q"]
    keeping = ["set {} 0 0 2", "ms {} 2", "add {} 0 0 2 noreply", "append {} 0 0 2 noreply", "ms {} 2 q MA",
               "cas {} 0 0 2 1 noreply"]
    server.redis.mset({f"k{number}": 9 for number in range(len(erasing + keeping))} | {"same": 1})
    fill(server.redis)
    assert server.memcache("set same 0 0 1 noreply", "2", "get same") == ["VALUE same 0 1", "2", "END"]
    for number, line in enumerate(erasing + keeping):
        answers = server.memcache(line.format(f"k{number}"), "10", f"get k{number}")
        if "noreply" not in line:
            assert answers.pop(0).startswith("SERVER_ERROR out of memory"), line
        assert answers == (["END"] if line in erasing else [f"VALUE k{number} 0 1", "9", "END"]), line


@pytest.mark.parametrize("phase, flags", CACHES)
def test_a_cache_erases_the_old_value_if_the_silent_new_one_is_too_large_for_it(box, phase, flags):
    server = start(box, phase, memory_max="1MiB", **flags)
    server.redis.mset({"page": "old", "other": "old"})
    answers = server.memcache("set page 0 0 600000 noreply", "x" * 600_000, "set other 0 0 600000", "x" * 600_000,
                              "get page other")
    assert answers[0].startswith("SERVER_ERROR out of memory") and answers[1:] == ["VALUE other 0 3", "old", "END"]
