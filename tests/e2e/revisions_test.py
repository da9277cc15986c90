"""What belongs to the whole cluster, on real processes: revisions, scripts, the order of a scan, and the time.

A server without replicas has revisions too, which must rise across its restarts.
"""
import threading
import time

import pytest

from harness.cluster import Cluster
from harness.sandbox import Sandbox
from harness.server import start_server
from harness.waiting import eventually


@pytest.fixture(scope="module", params=[3, 4, 5])
def nodes(request):
    with Sandbox() as box:
        yield list(Cluster(box, request.param, replicas=3).values())


def guarded(node, condition):
    """The answer to a batch with this condition."""
    return node.tell("MULTI", condition, "PUT other 1", "EXEC")[-1]


def test_a_write_has_one_revision_for_every_retry_replica_and_port(nodes):
    one, two, three = nodes
    revision = one.ask("@a.1 REV PUT k v").split()[2]
    assert two.ask("@a.1 REV PUT k v") == f"@a.1 REV {revision} OK"
    assert two.ask("REV GET k") == f"REV {revision} VALUE v"
    assert str(three.call("REVISION", "k")) == revision


def test_a_guard_holds_until_the_same_value_is_written_again(nodes):
    one, two, three = nodes
    revision = one.ask("REV PUT same v").split()[1]
    assert guarded(three, f"IFREV same {revision}") == "OK"
    assert two.ask("PUT same v") == "OK"
    assert guarded(three, f"IFREV same {revision}") == "CONFLICT"


def test_a_guard_notices_a_key_that_came_and_went(nodes):
    one, two, three = nodes
    absent = one.ask("REV GET visitor").split()[1]
    assert two.tell("PUT visitor v", "DELETE visitor") == ["OK", "OK"]
    assert guarded(three, f"IFGONE visitor {absent}") == "CONFLICT"


def test_every_replica_knows_a_script(nodes):
    name = nodes[0].call("SCRIPT", "LOAD", "return 7")
    assert [node.call("EVALSHA", name, 0) for node in nodes[1:]] == [7, 7]


def test_replicas_scan_in_the_same_order(nodes):
    one, two, three = nodes
    assert one.call("MSET", *range(1, 201)) == "OK"
    cursor, keys = two.call("SCAN", 0, "COUNT", 30)
    assert keys
    assert three.call("SCAN", 0, "COUNT", 30) == [cursor, keys]


def test_items_expire_at_other_replicas_even_if_nobody_reads_them(nodes):
    one, two, three = nodes
    assert one.tell("PUT lasting v", "PUTFOR 50 short v", "PUTFOR 50 unread v") == 3 * ["OK"]
    three.comes_to_answer("GET short", "NOT_FOUND$", meanwhile="VALUE v$")
    eventually(lambda: two.call("INFO", "keyspace"), lambda keyspace: "expires=0," in keyspace)


def test_the_skew_of_clocks_is_a_metric(nodes):
    assert "clock_skew_seconds" in nodes[0].metrics()


@pytest.mark.parametrize("phase, threads", [(1, 1), (1, 2), (2, 2)])
def test_no_condition_from_before_a_restart_holds_after_it(box, phase, threads):
    def start_and_write():
        server = start_server(box, phase, memcache=0, threads=threads)
        assert server.ask("PUT k v") == "OK"
        return server, int(server.ask("REV GET k").split()[1])

    server, old = start_and_write()
    unique = server.memcache("gets k")[0].split()[-1]
    absent = server.ask("REV GET visitor").split()[1]
    assert server.ask("PUT visitor v") == "OK"
    server.kill()
    server, new = start_and_write()
    assert new > old
    assert guarded(server, f"IFREV k {old}") == guarded(server, f"IFGONE visitor {absent}") == "CONFLICT"
    assert server.memcache(f"cas k 0 0 1 {unique}", "x") == ["EXISTS"]
    assert guarded(server, f"IFREV k {new}") == "OK"
    assert guarded(server, "IFGONE visitor " + server.ask("REV GET visitor").split()[1]) == "OK"


@pytest.mark.parametrize("threads", [1, 2])
def test_the_first_watch_leaves_the_revisions_where_they_are(box, threads):
    server = start_server(box, 1, resp=0, threads=threads)
    before = int(server.ask("REV PUT k v").split()[1])
    assert server.call("CHANGES", "k", "AFTER", before)[1] == []
    assert before < int(server.ask("REV PUT k w").split()[1]) <= before + 2


@pytest.mark.parametrize("threads", [1, 2])
def test_a_flood_of_writes_takes_no_revisions_of_the_next_start(box, threads):
    writes = 3_000_000
    server = start_server(box, 1, threads=threads, log_level="warn")
    with server.connect() as link:
        sender = threading.Thread(target=link.sendall, args=[b"PUT k v\n" * writes])
        sender.start()
        with link.makefile("rb") as answers:
            assert answers.read(3 * writes) == b"OK\n" * writes
        sender.join()
    revision = int(server.ask("REV GET k").split()[1])
    assert revision <= time.time() * 1000 * 2048
    server.kill()
    assert int(start_server(box, 1, threads=threads).ask("REV PUT k v").split()[1]) > revision


TOKEN = 3684712345678901


@pytest.mark.parametrize("phase", [1])
def test_the_functions_of_lua_write_a_token_in_full(server):
    for expression, text in {
        "tostring(n)": "N", "tostring(-n)": "-N", "string.format('%s %d %.0f %q', n, n, n, n)": 'N N N "N"',
        "table.concat({n, 'a', 1.5}, n)": "NNaN1.5", "table.concat({1, n, 2, {}}, ',', 2, 3)": "N,2",
        "string.sub(n, 1) .. string.upper(n) .. string.rep(n, 1) .. string.len(n)": "NNN16",
        "string.match(n, '%d+')": "N", "(('a'):gsub('a', n))": "N", "(('a'):gsub('a', {a = n}))": "N",
        "redis.call('echo', n)": "N", "tostring(cmsgpack.unpack(cmsgpack.pack(n)))": "N",
        "tostring(redis.sha1hex(n) == redis.sha1hex(ARGV[1]))": "true",
        "tostring(2^53 - 1) .. ' ' .. tostring(1e14)": "9007199254740991 100000000000000",
        "tostring(2^53) .. ' ' .. tostring(1e14 + 0.5)": "9.007199254741e+15 1e+14",
    }.items():
        answer = server.call("EVAL", f"local n = tonumber(ARGV[1]) return {expression}", 0, TOKEN)
        assert answer == text.replace("N", str(TOKEN)), expression


@pytest.mark.parametrize("phase", [1])
def test_cjson_writes_a_token_in_full_wherever_it_is(server):
    if server.call("EVAL", "return type(rawget(_G, 'cjson'))", 0) == "nil":
        pytest.skip("this build has no cjson")
    for value, text in {
        "n": "N", "{token = -n}": '{"token":-N}', "{[n] = n}": '{"N":N}',
        "{0.1, n, nil, {}, {{a = {n}}}, true, cjson.null}": '[0.1,N,null,{},[{"a":[N]}],true,null]',
        r"""{'",]}\\', {['":'] = n}, '3.6847123456789e+15'}""": r'["\",]}\\",{"\":":N},"3.6847123456789e+15"]',
    }.items():
        answer = server.call("EVAL", f"local n = tonumber(ARGV[1]) return cjson.encode({value})", 0, TOKEN)
        assert answer == text.replace("N", str(TOKEN)), value
    neighbours = """local all = {} for i = 1, 100 do all['k' .. i] = ARGV[1] + i end
        for key, n in pairs(cjson.decode(cjson.encode(all))) do if n ~= all[key] then return key end end
        return 'same'"""
    assert server.call("EVAL", neighbours, 0, TOKEN) == "same"
