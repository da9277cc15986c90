"""`quintet backup` and `quintet restore`: a backup of any phase founds a cluster of any other."""
import concurrent.futures
import hashlib
import os
import shutil
import threading

import pytest

from harness.backups import answer_to, back_up, back_up_directory, by_redis, lose, restore_all, token_from
from harness.members import ADD, REMOVE, change
from harness.needs import needs
from harness.programs import ROOT
from harness.waiting import eventually

DATA = ROOT / "tests/data"
NEXT_PHASE = {3: 4, 4: 5, 5: 3}
HASH = {b"field%d" % number: b"v" * 2000 for number in range(200)}  # several pages, and several pieces
YEAR_2100_MS = 4102444800000


def deep(phase):
    return pytest.param(phase, marks=pytest.mark.deep)


def write_all_kinds(replica):
    """Returns the name of a script."""
    by_redis(replica, "SET", "lasting", "text", "PXAT", YEAR_2100_MS)
    by_redis(replica, "HSET", "hash", *(word for pair in HASH.items() for word in pair))
    by_redis(replica, "SADD", "set", *HASH)
    by_redis(replica, "ZADD", "ranks", *(word for pair in enumerate(HASH) for word in pair))
    by_redis(replica, "SET", b"\0\n", b"\xff", database=9)
    return by_redis(replica, "SCRIPT", "LOAD", "return 7")


def has_all_kinds(replica, script):
    assert by_redis(replica, "PEXPIRETIME", "lasting") == YEAR_2100_MS
    assert by_redis(replica, "HGETALL", "hash") == HASH
    assert by_redis(replica, "SMEMBERS", "set") == set(HASH)
    assert by_redis(replica, "ZRANGE", "ranks", 0, -1) == list(HASH)
    assert by_redis(replica, "GET", b"\0\n", database=9) == b"\xff"
    assert by_redis(replica, "EVALSHA", script, 0) == 7


def back_up_under_load(replicas):
    """Writes w0, w1, w2 … meanwhile, one at a time. Returns how many were acknowledged before the backup."""
    acknowledged, is_over = [], threading.Event()

    def write():
        while not is_over.is_set():
            number = len(acknowledged)
            assert answer_to(replicas[number % len(replicas) + 1], f"PUT w{number} v") == "OK"
            acknowledged.append(number)

    with concurrent.futures.ThreadPoolExecutor() as pool:
        writer = pool.submit(write)
        try:
            before = eventually(lambda: len(acknowledged), lambda count: count > 20, what="no write succeeds")
            assert f"(phase {replicas.phase})" in back_up(replicas)
        finally:
            is_over.set()
            writer.result()
    return before


@pytest.mark.parametrize("phase", [deep(3), deep(4), 5])
def test_a_backup_under_load_founds_the_next_phase_with_all_items_and_higher_revisions(box, replicas):
    replicas.start_all(resp=0)
    replicas.works()
    script = write_all_kinds(replicas[1])
    before = back_up_under_load(replicas)
    assert (box / "saved").stat().st_mode & 0o777 == 0o600
    assert answer_to(replicas[2], "PUT later 1") == "OK"
    token = token_from(replicas[3])

    replicas.phase = NEXT_PHASE[replicas.phase]
    restore_all(replicas)
    one = replicas[1]
    assert answer_to(one, "GET later") == "NOT_FOUND"
    written = sorted(int(key[1:]) for key in by_redis(one, "KEYS", "w*"))
    assert written == list(range(len(written))) and len(written) >= before
    assert by_redis(one, "REVISION", "lasting") > token
    assert token < token_from(replicas[2]) < 2**53

    replicas.rpc[4] = box.free_address()
    four = replicas.start(4, join=True, resp=0)
    change([replicas[node] for node in (1, 2, 3)], ADD, 4, replicas.rpc[4])
    assert answer_to(four, "GET lasting") == "VALUE text"
    has_all_kinds(four, script)


@pytest.mark.parametrize("phase", [deep(3), deep(4), 5])
@pytest.mark.parametrize("size", [1])
def test_a_killed_replica_gives_its_last_write_and_a_second_restore_has_higher_revisions(box, replicas):
    one = replicas.start(1)
    assert answer_to(one, "PUT last written") == "OK"
    assert "is in use" in box.quintet("backup", "--data", "data1", "saved", status=1).text
    one.kill()
    said = back_up_directory(box, "data1", "saved")
    assert ("while node 1 was a member" if replicas.phase == 3 else "the writes that node 1 did not get") in said
    assert ", last write at 2" in said and "no member" not in said
    token = 0
    for _ in range(2):
        restore_all(replicas)
        assert answer_to(replicas[1], "GET last") == "VALUE written"
        assert token_from(replicas[1]) > token
        token = max(token_from(replicas[1]) for _ in range(5))
    assert token_from(replicas.start(1, join=True)) > token


@pytest.mark.parametrize("phase", [4])
def test_a_directory_without_the_acknowledged_writes_is_refused(box, replicas):
    one = replicas.start_all(acceptor="diskless")[0]
    assert answer_to(one, "PUT last written") == "OK"
    one.kill()
    assert "with --servers" in box.quintet("backup", "--data", "data1", "saved", status=1).text
    (box / "data1/second_cluster").write_text("stopped\n")
    assert "a second cluster" in box.quintet("backup", "--data", "data1", "saved", status=1).text
    assert not (box / "saved").exists()


@pytest.mark.parametrize("phase", [deep(3), deep(4), 5])
def test_the_backup_of_a_removed_replica_says_so(box, replicas):
    *_, three = replicas.start_all()
    assert answer_to(three, "PUT last written") == "OK"
    change(replicas.values(), REMOVE, 3)  # only the leader takes it, and that may be node 3
    three.comes_to_answer("GET last", "UNAVAILABLE .*no member", meanwhile="VALUE written$")
    three.stop()
    assert "was no member when it stopped" in back_up_directory(box, "data3", "saved")


@pytest.mark.parametrize("phase", [3, 4, 5])
@pytest.mark.parametrize("size", [1])
def test_the_directories_of_releases_give_backups(box, replicas):
    needs("xz")
    box.run("tar", "-xf", DATA / "0.2.0.tar.xz", f"phase{replicas.phase}/data/node4")
    back_up_directory(box, f"phase{replicas.phase}/data/node4", "of_0.2")
    restore_all(replicas, "of_0.2")
    assert by_redis(replicas[1], "HGET", "late:hash", "city") == b"Paris"
    assert by_redis(replicas[1], "PEXPIRETIME", "late:lasting") == YEAR_2100_MS
    lose(replicas, 1)

    shutil.copytree(DATA / f"0.1.0/phase{replicas.phase}", box / "old")
    for segment in (box / "old").glob("segment-*"):
        os.truncate(segment, 32 << 20)
    back_up_directory(box, "old", "of_0.1")
    restore_all(replicas, "of_0.1")
    assert answer_to(replicas[1], "GET colour") == "VALUE deep blue"
    assert answer_to(replicas[1], "GET last") == "VALUE after the snapshot"


@pytest.mark.parametrize("size", [1])
def test_a_file_of_format_1_is_restored(box, replicas):
    """Never write that file again: users keep such files for years."""
    file = DATA / "backups/format_1"
    assert "backup b45e040b411bf0a0, 8 keys" in box.quintet("restore", "--check", file).text
    restore_all(replicas, file, memcache=0)
    one = replicas[1]
    assert answer_to(one, "GET colour") == "VALUE deep blue"
    assert answer_to(one, "GET deleted") == answer_to(one, "GET expired") == "NOT_FOUND"
    assert one.ask("get flagged", "memcache") == "VALUE flagged 77 4"
    assert by_redis(one, "GET", "k" * 1000) == b"v" * 600
    assert by_redis(one, "PEXPIRETIME", "lasting") == YEAR_2100_MS
    assert by_redis(one, "GET", b"\0\n", database=9) == b"\xff"
    assert by_redis(one, "HGETALL", "small") == {b"city": b"Paris"}
    assert by_redis(one, "HGETALL", "paged") == {b"field%d" % number: b"v" * 100 for number in range(40)}
    assert by_redis(one, "EVALSHA", hashlib.sha1(b"return 7").hexdigest(), 0) == 7
