#!/usr/bin/python3 -B
"""Writes the data of a release, for tests/e2e/old_data_test.py.

For each of phases 3 to 5 it packs the folder of a `quintet cluster` whose replicas were killed. Nodes 1 to 3 founded
it, node 4 was added and node 2 removed. Each kind of item is written twice: `early` lies in a snapshot, `late` only in
the journal. revisions.json has the revisions that the release gave to the keys of each database.
"""
import argparse
import json
import pathlib
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1]))
from harness.cluster import Cluster  # noqa: E402
from harness.resp import Error  # noqa: E402
from harness.sandbox import Sandbox  # noqa: E402
from harness.waiting import eventually  # noqa: E402

PHASES = (3, 4, 5)
MEMBERS = (1, 3, 4)
DATABASES = (0, 1, 15)
YEAR_2100_MS = 4102444800000
HEAD_MARK = b"\n\xeb\x75\xa5\x91\x63\x09\xee"  # of common/kv/items/item.h: the store must escape it
LARGE = 2000  # members: a sorted set's tree then has three levels
BATCH = 500  # members that one command can add in phase 3
LARGE_SCRIPT = """for number = 1, 5 do
  redis.call('setrange', ARGV[1] .. ':long' .. number, 900000, 'end ' .. number)
  redis.call('zincrby', ARGV[1] .. ':replayed', number, 'sum')
end
return redis.call('pexpireat', ARGV[1] .. ':long1', ARGV[2])"""


def strings(age):
    yield "SET", f"{age}:lasting", "until 2100", "PXAT", YEAR_2100_MS
    yield "SET", f"{age}:expired", "gone", "PX", 1000
    yield "INCRBY", f"{age}:counter", 42
    yield "SET", f"{age}:{'0' * 1000}", "a long key"
    yield "SET", f"{age}:bytes", b"nul\0line\n\xff"
    yield "SET", HEAD_MARK + age.encode(), HEAD_MARK + b"marked"
    yield "APPEND", "", f"{age};"


def small_collections(age):
    yield "HSET", f"{age}:hash", "city", "Paris", "river", "Seine", "dropped", "soon"
    yield "HDEL", f"{age}:hash", "dropped"
    yield "HSET", f"{age}:lasting_hash", "until", 2100
    yield "PEXPIREAT", f"{age}:lasting_hash", YEAR_2100_MS
    yield "SADD", f"{age}:set", "red", "green", "dropped"
    yield "SREM", f"{age}:set", "dropped"
    yield "ZADD", f"{age}:sorted", "-inf", "lowest", -1.5, "low", 2, "high", 3, "dropped"
    yield "ZINCRBY", f"{age}:sorted", 0.25, "high"
    yield "ZREM", f"{age}:sorted", "dropped"


def paged_collections(age):
    """Each loses its first quarter again, which leaves free pages in the sorted set."""
    for first in range(0, LARGE, BATCH):
        numbers = range(first, first + BATCH)
        yield "HSET", f"{age}:large_hash", *(word for n in numbers for word in (f"member{n}", n))
        yield "SADD", f"{age}:large_set", *(f"member{n}" for n in numbers)
        yield "ZADD", f"{age}:large_sorted", *(word for n in numbers for word in (n, f"member{n}"))
    for command, name in ("HDEL", "large_hash"), ("SREM", "large_set"), ("ZREM", "large_sorted"):
        yield command, f"{age}:{name}", *(f"member{n}" for n in range(LARGE // 4))
    yield "PEXPIREAT", f"{age}:large_sorted", YEAR_2100_MS


def scripts(age):
    """The store keeps the text of a script, whether it was loaded or run."""
    yield "SCRIPT", "LOAD", f"return '{age}:loaded'"
    yield "EVAL", f"redis.call('set', KEYS[1], 'by a script') return '{age}:run'", 1, f"{age}:scripted"


def large_script(age):
    """It changes more than 4 MiB. So from feature level 3 on, Paxos and Raft replay its commands from the journal."""
    yield "EVAL", LARGE_SCRIPT, 0, age, YEAR_2100_MS


def edits_of_a_long_string(age):
    """From feature level 4 on, the script's commit holds its command, and a digest covers only the changed bytes."""
    yield "SET", f"{age}:edited", "." * 20_000
    yield "APPEND", f"{age}:edited", "end"
    yield "EVAL", "return redis.call('setrange', KEYS[1], 0, 'start')", 1, f"{age}:edited"
    yield "PEXPIREAT", f"{age}:edited", YEAR_2100_MS


def other_databases(age):
    yield "SELECT", 2
    yield "SADD", f"{age}:flushed", *range(BATCH)
    yield ("FLUSHDB",)
    yield "SELECT", 15
    yield "SADD", f"{age}:large_set", *range(BATCH)
    yield "SELECT", 1
    yield "SET", f"{age}:text", "in database 1"


def call(client, *request):
    """Repeats only a request that was certainly not done."""
    answer = eventually(lambda: client.call(*request), lambda seen: not str(seen).startswith("CLUSTERDOWN not done"))
    assert not isinstance(answer, Error), f"{request[:2]}: {answer}"
    return answer


def write_items(box, node, age):
    """The last write is {age}:last."""
    client = box.keep(node.resp())
    for kind in (strings, small_collections, paged_collections, scripts, large_script, edits_of_a_long_string,
                 other_databases):
        for request in kind(age):
            call(client, *request)
    together = [f"PUT {age}:together{number} 1" for number in range(20)]  # from feature level 2 on, they share entries
    assert set(node.tell(*together)) == {"OK"}
    assert node.memcache(f"set {age}:flags 77 0 4", "flag") == ["STORED"]
    for line in f"PUT {age}:text deep blue", f"PUT {age}:deleted soon", f"DELETE {age}:deleted", f"PUT {age}:last 1":
        assert node.ask(line) == "OK", line


def snapshot_has(cluster, node, text):
    """Of the node's newest snapshot."""
    snapshots = list(cluster.dir.glob(f"data/node{node}/snapshot-{'?' * 16}"))
    return bool(snapshots) and text.encode() in max(snapshots).read_bytes()


def force_snapshots(box, cluster):
    def all_have_one():
        call(client, "SET", "filler", "0" * 64000)
        call(client, "DEL", "filler")
        return all(snapshot_has(cluster, node, "early:last") for node in MEMBERS)

    client = box.keep(cluster[1].resp())
    eventually(all_have_one, despite=FileNotFoundError, what="a node has no snapshot of the early items")


def revisions(box, node):
    """Also of the deleted keys. Those that expire soon, and those that are not text, are left out."""
    client = box.keep(node.resp())
    found = {}
    for database in DATABASES:
        call(client, "SELECT", database)
        keys = [key for key in call(client, "KEYS", "*:*") if not key.endswith(":expired")]
        keys += ["early:deleted", "late:deleted"] if database == 0 else []
        found[database] = {key: call(client, "REVISION", key) for key in sorted(keys)}
    return found


def write_phase(box, phase, target):
    cluster = Cluster(box, phase, replicas=3, snapshot_every="64KiB")
    write_items(box, cluster[1], "early")
    cluster.ctl("add", 4)
    force_snapshots(box, cluster)
    cluster.stop()

    cluster = Cluster(box, phase, replicas=3)
    cluster.ctl("remove", 2)
    write_items(box, cluster[1], "late")
    target.mkdir()
    (target / "revisions.json").write_text(json.dumps(revisions(box, cluster[1]), indent=1))
    for node in MEMBERS:
        cluster[node].comes_to_answer("GET late:last", "VALUE 1$")
    for node in MEMBERS:
        cluster.ctl("kill", node)
        assert not snapshot_has(cluster, node, "late:"), f"node {node} has late items in a snapshot"
    box.run("rm", "-r", cluster.dir / "data/node2.left")
    box.run("cp", "-r", "--sparse=always", cluster.dir / "data", cluster.dir / "members", target)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", type=pathlib.Path, help="of the release, such as build/bin")
    parser.add_argument("archive", type=pathlib.Path, help="tests/data/VERSION.tar.xz")
    flags = parser.parse_args()
    with Sandbox(flags.programs) as packed:
        for phase in PHASES:
            with Sandbox(flags.programs) as box:
                write_phase(box, phase, packed / f"phase{phase}")
        packed.run("tar", "-c", "--sparse", "--xz", "--owner", 0, "--group", 0, "--numeric-owner",
                   "-f", flags.archive.absolute(), *(f"phase{phase}" for phase in PHASES), timeout_s=300)


if __name__ == "__main__":
    main()
