"""The pages of a SCAN without COUNT: alone, in a MULTI and in a script."""
import pytest

from harness.resp import plain
from harness.server import start_server

LONG_VALUE = "x" * 150_000
SCAN = "return redis.call('scan', ARGV[1])"
SCAN_AND_WRITE = "redis.call('incr', 'count') " + SCAN  # the store checks this script's page at the commit
WAYS = {
    "alone": lambda client, cursor: client.call("SCAN", cursor),
    "MULTI": lambda client, cursor: plain(client.pipeline([["MULTI"], ["PING"], ["SCAN", cursor], ["EXEC"]])[-1])[1],
    "script": lambda client, cursor: client.call("EVAL", SCAN, 0, cursor),
    "writing script": lambda client, cursor: client.call("EVAL", SCAN_AND_WRITE, 0, cursor),
}


def client_of(box, phase, values, **flags):
    server = start_server(box, phase, resp=0, log_level="warn", **flags)
    server.comes_to_answer("PUT count 0", "OK$")
    client = box.keep(server.resp())
    for number, value in enumerate(values):
        assert client.call("SET", number, value) == "OK"
    return client


def pages_of(client, way):
    cursor = None
    while cursor != "0":
        cursor, keys = WAYS[way](client, cursor or 0)
        yield keys


@pytest.mark.parametrize("phase, threads", [(1, 1), (1, 2), (2, 2), (3, None), (4, None), (5, None)])
def test_one_mget_reads_a_page_of_long_values(box, phase, threads):
    client = client_of(box, phase, [LONG_VALUE] * 130, threads=threads)
    for way in WAYS:
        pages = list(pages_of(client, way))
        assert sorted(sum(pages, [])) == sorted([*map(str, range(130)), "count"]), way
        assert all(21 <= len(keys) <= 22 for keys in pages[:-1]) and len(pages[-1]) <= 22, way  # 3 MiB, and `count`
    assert LONG_VALUE in client.call("MGET", *pages[0])
    assert len(client.call("SCAN", 0, "COUNT", 100)[1]) == 100


@pytest.mark.parametrize("threads", [1, 2])
def test_a_page_has_ten_keys_however_long_their_values_are(box, threads):
    client = client_of(box, 1, ["x" * 2**20] * 24, threads=threads)
    assert [len(keys) for keys in pages_of(client, "alone")] == [10, 10, 5]


def test_the_fields_of_hashes_count_as_values(box):
    client = client_of(box, 1, [])
    for number in range(24):
        assert client.call("HSET", number, *(word for field in range(400) for word in (field, "x" * 1000))) == 400
    assert [len(keys) for keys in pages_of(client, "alone")] == [10, 10, 5]


@pytest.mark.parametrize("level, keys", [(1, 10), (3, 10), (4, 256), (5, 256)])
def test_a_page_of_short_values_has_the_length_of_its_feature_level(box, level, keys):
    client = client_of(box, 5, ["short"] * 300, feature_level_max=level)
    assert {way: len(next(pages_of(client, way))) for way in WAYS} == dict.fromkeys(WAYS, keys)


def test_level_4_ends_no_page_early_because_older_replicas_must_agree(box):
    client = client_of(box, 5, [LONG_VALUE] * 40, feature_level_max=4)
    assert {way: len(next(pages_of(client, way))) for way in WAYS} == dict.fromkeys(WAYS, 41)
