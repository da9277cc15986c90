"""A backup of any phase founds a cluster of any other."""
import hashlib
import os
import shutil
import subprocess
import threading

from backup_steps import (answer_to, back_up, back_up_directory, by_redis, lose, path, quintet, restore_all,
                          token_from)
from member_calls import ADD, REMOVE, change, comes_true
from replicas_by_hand import run_tests, test

NEXT_PHASE = {3: 4, 4: 5, 5: 3}
HASH = {b"field%d" % number: b"v" * 2000 for number in range(200)}  # several pages, and several pieces
YEAR_2100_MS = 4102444800000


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


class Writer(threading.Thread):
    """Writes w0, w1, w2 …, each after the answer to the one before."""

    def __init__(self, replicas):
        super().__init__(daemon=True)
        self.replicas = replicas
        self.acknowledged = 0
        self.stops = False

    def run(self):
        while not self.stops:
            replica = self.replicas[self.acknowledged % len(self.replicas)]
            assert answer_to(replica, f"PUT w{self.acknowledged} v") == "OK"
            self.acknowledged += 1


@test(3, 4, 5)
def a_backup_under_load_founds_the_next_phase_with_all_items_and_higher_revisions(cluster):
    replicas = cluster.start_all(resp=0)
    cluster.works()
    script = write_all_kinds(replicas[0])
    writer = Writer(replicas)
    writer.start()
    comes_true(lambda: writer.acknowledged > 20, "no write succeeds")
    before = writer.acknowledged
    assert f"(phase {cluster.phase})" in back_up(cluster)
    writer.stops = True
    writer.join()
    assert path(cluster, "saved").stat().st_mode & 0o777 == 0o600
    assert answer_to(replicas[1], "PUT later 1") == "OK"
    token = token_from(replicas[2])

    cluster.phase = NEXT_PHASE[cluster.phase]
    restore_all(cluster)
    one = cluster.replicas[1]
    assert answer_to(one, "GET later") == "NOT_FOUND"
    written = sorted(int(key[1:]) for key in by_redis(one, "KEYS", "w*"))
    assert written == list(range(len(written))) and len(written) >= before
    assert by_redis(one, "REVISION", "lasting") > token
    assert token < token_from(cluster.replicas[2]) < 2**53

    cluster.rpc[4] = cluster.address()
    four = cluster.start(4, join=True, resp=0)
    change([cluster.replicas[node] for node in (1, 2, 3)], ADD, 4, cluster.rpc[4])
    assert answer_to(four, "GET lasting") == "VALUE text"
    has_all_kinds(four, script)


@test(3, 4, 5, size=1)
def a_killed_replica_gives_its_last_write_and_a_second_restore_has_higher_revisions(cluster):
    one = cluster.start(1)
    assert answer_to(one, "PUT last written") == "OK"
    assert "is in use" in quintet(cluster, "backup", "--data", "data1", "saved", status=1)
    one.kill()
    said = back_up_directory(cluster, "data1", "saved")
    assert ("while node 1 was a member" if cluster.phase == 3 else "the writes that node 1 did not get") in said
    assert ", last write at 2" in said and "no member" not in said
    token = 0
    for _ in range(2):
        restore_all(cluster)
        assert answer_to(cluster.replicas[1], "GET last") == "VALUE written"
        assert token_from(cluster.replicas[1]) > token
        token = max(token_from(cluster.replicas[1]) for _ in range(5))
    assert token_from(cluster.start(1, join=True)) > token


@test(4)
def a_directory_without_the_acknowledged_writes_is_refused(cluster):
    one = cluster.start_all(acceptor="diskless")[0]
    assert answer_to(one, "PUT last written") == "OK"
    one.kill()
    assert "with --servers" in quintet(cluster, "backup", "--data", "data1", "saved", status=1)
    path(cluster, "data1/second_cluster").write_text("stopped\n")
    assert "a second cluster" in quintet(cluster, "backup", "--data", "data1", "saved", status=1)
    assert not path(cluster, "saved").exists()


@test(3, 4, 5)
def the_backup_of_a_removed_replica_says_so(cluster):
    one, two, three = cluster.start_all()
    assert answer_to(three, "PUT last written") == "OK"
    change([one, two], REMOVE, 3)
    three.comes_to_answer("GET last", "UNAVAILABLE .*no member")
    three.process.terminate()
    three.process.wait()
    assert "was no member when it stopped" in back_up_directory(cluster, "data3", "saved")


@test(3, 4, 5, size=1)
def the_directories_of_releases_give_backups(cluster):
    subprocess.run(["tar", "-xf", "tests/data/0.2.0.tar.xz", "-C", cluster.folder, f"phase{cluster.phase}/data/node4"],
                   check=True)
    back_up_directory(cluster, f"phase{cluster.phase}/data/node4", "of_0.2")
    restore_all(cluster, "of_0.2")
    assert by_redis(cluster.replicas[1], "HGET", "late:hash", "city") == b"Paris"
    assert by_redis(cluster.replicas[1], "PEXPIRETIME", "late:lasting") == YEAR_2100_MS
    lose(cluster, 1)

    shutil.copytree(f"tests/data/0.1.0/phase{cluster.phase}", path(cluster, "old"))
    subprocess.run(["truncate", "-s", "32M", *path(cluster, "old").glob("segment-*")], check=True)
    back_up_directory(cluster, "old", "of_0.1")
    restore_all(cluster, "of_0.1")
    assert answer_to(cluster.replicas[1], "GET colour") == "VALUE deep blue"
    assert answer_to(cluster.replicas[1], "GET last") == "VALUE after the snapshot"


@test(5, size=1)
def a_file_of_format_1_is_restored(cluster):
    """Never write that file again: users keep such files for years."""
    file = os.path.abspath("tests/data/backups/format_1")
    assert "backup b45e040b411bf0a0, 8 keys" in quintet(cluster, "restore", "--check", file)
    restore_all(cluster, file, memcache=0)
    one = cluster.replicas[1]
    assert answer_to(one, "GET colour") == "VALUE deep blue"
    assert answer_to(one, "GET deleted") == answer_to(one, "GET expired") == "NOT_FOUND"
    assert one.ask("get flagged", "memcache") == "VALUE flagged 77 4"
    assert by_redis(one, "GET", "k" * 1000) == b"v" * 600
    assert by_redis(one, "PEXPIRETIME", "lasting") == YEAR_2100_MS
    assert by_redis(one, "GET", b"\0\n", database=9) == b"\xff"
    assert by_redis(one, "HGETALL", "small") == {b"city": b"Paris"}
    assert by_redis(one, "HGETALL", "paged") == {b"field%d" % number: b"v" * 100 for number in range(40)}
    assert by_redis(one, "EVALSHA", hashlib.sha1(b"return 7").hexdigest(), 0) == 7


run_tests()
