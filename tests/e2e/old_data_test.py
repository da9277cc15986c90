"""Data directories of killed replicas of each release, in tests/data.

Today's replicas read them, write more, and read both again. tests/data/write.py says what the archives hold.
"""
import contextlib
import hashlib
import json
import os
import shutil

import pytest

from harness.clients import first_answer
from harness.cluster import Cluster
from harness.members import Ctl
from harness.needs import needs
from harness.programs import ROOT
from harness.resp import plain
from harness.server import start_server
from harness.waiting import eventually

DATA = ROOT / "tests/data"
MEMBERS = [1, 3, 4]
AGES = ["early", "late"]
YEAR_2100_MS = 4102444800000
HEAD_MARK = b"\n\xeb\x75\xa5\x91\x63\x09\xee"
NUMBERS = {f"member{number}": str(number) for number in range(500, 2000)}  # in each large collection


def served(server, *lines):
    return [first_answer(lambda: server.ask(line)) for line in lines]


def level_of(server):
    return Ctl(server.addresses["rpc"]).comes_to_show(lambda status: status["cluster_id"])["feature_level"]


@pytest.mark.parametrize("phase", [3, 4, 5])
def test_a_replica_opens_the_data_of_0_1_0(box, phase):
    reads = ["GET colour", "GET key1", "GET key2", "GET last"]
    old = ["VALUE deep blue", "NOT_FOUND", "VALUE anew", "VALUE after the snapshot"]
    shutil.copytree(DATA / f"0.1.0/phase{phase}", box / "data")
    for segment in (box / "data").glob("segment-*"):
        os.truncate(segment, 32 * 2**20)  # it is stored without the zeros at its end

    replica = start_server(box, phase, sync=None)
    assert served(replica, *reads) == old
    assert served(replica, "PUT new 1") == ["OK"]
    assert level_of(replica) == 1
    replica.kill()
    assert served(start_server(box, phase, sync=None), *reads, "GET new") == [*old, "VALUE 1"]


def reads_of_0_2_0(age):
    """Requests, and their answers. An answer in bytes is compared as bytes."""
    yield ("GET", f"{age}:text"), "deep blue"
    yield ("GET", f"{age}:deleted"), None
    yield ("HLEN", f"{age}:hash"), 2
    yield ("HGET", f"{age}:hash", "city"), "Paris"
    yield ("HGET", f"{age}:hash", "river"), "Seine"
    yield ("GET", f"{age}:lasting"), "until 2100"
    yield ("PEXPIRETIME", f"{age}:lasting"), YEAR_2100_MS
    yield ("HGET", f"{age}:lasting_hash", "until"), "2100"
    yield ("PEXPIRETIME", f"{age}:lasting_hash"), YEAR_2100_MS
    yield ("GET", f"{age}:expired"), None
    yield ("GET", f"{age}:counter"), "42"
    yield ("GET", f"{age}:{'0' * 1000}"), "a long key"
    yield ("GET", f"{age}:bytes"), b"nul\0line\n\xff"


def flat(pairs):
    return [word for pair in pairs for word in pair]


def name_of(script):
    return hashlib.sha1(script.encode()).hexdigest()


def reads_of_0_3_0(age):
    yield from reads_of_0_2_0(age)
    yield ("GET", HEAD_MARK + age.encode()), HEAD_MARK + b"marked"
    yield ("GET", ""), "early;late;"
    yield ("SMEMBERS", f"{age}:set"), ["green", "red"]
    yield ("ZRANGE", f"{age}:sorted", 0, -1, "WITHSCORES"), ["lowest", "-inf", "low", "-1.5", "high", "2.25"]

    yield ("HGETALL", f"{age}:large_hash"), flat(sorted(NUMBERS.items()))
    yield ("HMGET", f"{age}:large_hash", *NUMBERS), list(NUMBERS.values())
    yield ("SMEMBERS", f"{age}:large_set"), sorted(NUMBERS)
    yield ("SMISMEMBER", f"{age}:large_set", *NUMBERS), [1] * len(NUMBERS)
    yield ("ZRANGE", f"{age}:large_sorted", 0, -1, "WITHSCORES"), flat(NUMBERS.items())
    yield ("ZMSCORE", f"{age}:large_sorted", *NUMBERS), list(NUMBERS.values())
    yield ("ZRANK", f"{age}:large_sorted", "member1234"), 734
    yield ("PEXPIRETIME", f"{age}:large_sorted"), YEAR_2100_MS

    yield ("EVALSHA", name_of(f"return '{age}:loaded'"), 0), f"{age}:loaded"
    yield ("SCRIPT", "EXISTS", name_of(f"redis.call('set', KEYS[1], 'by a script') return '{age}:run'")), [1]
    yield ("GET", f"{age}:scripted"), "by a script"

    yield ("SELECT", 1), "OK"
    yield ("GET", f"{age}:text"), "in database 1"
    yield ("SELECT", 2), "OK"
    yield ("DBSIZE",), 0
    yield ("SELECT", 15), "OK"
    yield ("SMEMBERS", f"{age}:large_set"), sorted(map(str, range(500)))
    yield ("SELECT", 0), "OK"


def reads_of_0_5_0(age):
    yield from reads_of_0_3_0(age)
    for number in range(1, 6):
        yield ("GET", f"{age}:long{number}"), bytes(900_000) + b"end %d" % number
    yield ("ZSCORE", f"{age}:replayed", "sum"), "15"
    yield ("PEXPIRETIME", f"{age}:long1"), YEAR_2100_MS


def reads_of_0_7_0(age):
    yield from reads_of_0_5_0(age)
    yield ("GET", f"{age}:edited"), "start" + "." * 19_995 + "end"
    yield ("PEXPIRETIME", f"{age}:edited"), YEAR_2100_MS


def reads_of_revisions(revisions):
    for database, keys in revisions.items():
        yield ("SELECT", database), "OK"
        yield ("KEYS", "*:*"), {key for key in keys if not key.endswith(":deleted")}
        for key, revision in keys.items():
            yield ("REVISION", key), revision


def ask(client, request):
    """Phase 3 refuses a write while a replica on a busy machine is silent. The GET of an expired item needs one."""
    return eventually(lambda: client.ask(*request),
                      lambda answer: answer.kind != "-" or not answer.content.startswith(b"CLUSTERDOWN not done"))


def check_answers(node, exchanges):
    with contextlib.closing(node.resp()) as client:
        for request, wanted in exchanges:
            answer = ask(client, request)
            found = answer.content if isinstance(wanted, bytes) else plain(answer)
            assert (set(found) if isinstance(wanted, set) else found) == wanted, request[:3]


def check_items(node, reads):
    for age in AGES:
        check_answers(node, reads(age))
        assert node.memcache(f"get {age}:flags") == [f"VALUE {age}:flags 77 4", "flag", "END"]


def start_cluster(box, release, phase):
    needs("xz")
    (box / "cluster").mkdir()
    box.run("tar", "-xf", DATA / f"{release}.tar.xz", "-C", "cluster", "--strip-components", 1, f"phase{phase}")
    return Cluster(box, phase, replicas=3)


def write_and_restart_node_4(cluster):
    """Phase 3 needs all members, and would wait for node 2. Phases 4 and 5 need two, and node 4 is one of them."""
    if cluster.phase != 3:
        cluster.ctl("kill", 3)
    cluster[1].comes_to_answer("PUT new 1", "OK$")
    cluster.ctl("kill", 4)
    cluster.ctl("restart", 4)
    cluster[4].comes_to_answer("GET new", "VALUE 1$")


@pytest.mark.parametrize("phase", [*(pytest.param(phase, marks=pytest.mark.ci) for phase in (3, 4)), 5])
def test_a_cluster_with_changed_members_opens_the_data_of_0_2_0(box, phase):
    cluster = start_cluster(box, "0.2.0", phase)
    for node in MEMBERS:
        check_items(cluster[node], reads_of_0_2_0)
    write_and_restart_node_4(cluster)
    check_items(cluster[4], reads_of_0_2_0)
    assert level_of(cluster[4]) == 1


@pytest.mark.parametrize("phase", [3, 4, 5])
@pytest.mark.parametrize("release, level, reads", [
    pytest.param("0.3.0", 1, reads_of_0_3_0, marks=pytest.mark.ci),
    pytest.param("0.4.0", 2, reads_of_0_3_0, marks=pytest.mark.ci),
    pytest.param("0.5.0", 3, reads_of_0_5_0, marks=pytest.mark.ci),
    pytest.param("0.6.0", 3, reads_of_0_5_0, marks=pytest.mark.ci),
    pytest.param("0.7.0", 4, reads_of_0_7_0, marks=pytest.mark.ci),
    ("0.8.0", 5, reads_of_0_7_0)])
def test_a_cluster_with_changed_members_opens_data_of_format_3(box, release, level, reads, phase):
    def check_all(node):
        check_items(node, reads)
        check_answers(node, reads_of_revisions(revisions))

    cluster = start_cluster(box, release, phase)
    revisions = json.loads((cluster.dir / "revisions.json").read_text())
    for node in MEMBERS:
        check_all(cluster[node])
    write_and_restart_node_4(cluster)
    check_all(cluster[4])
    assert level_of(cluster[4]) == level
    highest = max(revision for keys in revisions.values() for revision in keys.values())
    assert cluster[4].call("REVISION", "new") > highest

    lost = [(number, f"member{number}") for number in range(500)]  # they take the sorted set's free pages
    for age in AGES:
        check_answers(cluster[4], [
            (("ZADD", f"{age}:large_sorted", *flat(lost)), len(lost)),
            (("ZRANGE", f"{age}:large_sorted", 0, -1), [name for _, name in lost] + list(NUMBERS))])
