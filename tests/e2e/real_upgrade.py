"""The last release's programs are replaced one at a time under load, then back, then again, and the level is raised.

Only `make upgrade` runs it. QUINTET_OLD_BIN names the folder of the old servers.

A restart computes the state anew from the journal, which would hide that two programs execute an entry differently.
So the replicas are compared after each single replacement.
"""
import concurrent.futures
import contextlib
import os
import random
import threading

import pytest

from harness.disks import LARGE_VALUE, SmallDisk
from harness.load import Load
from harness.members import ADD, Ctl, change
from harness.memory import in_imitated_cgroup, memory_max_of
from harness.programs import BIN
from harness.resp import Error, plain
from harness.server import start_server
from harness.waiting import eventually

OLD_BIN = os.environ["QUINTET_OLD_BIN"]
OLD, NEW = 5, 5  # the highest feature levels of the last release and of this version
NODES = (1, 2, 3)
DATABASES = (0, 1, 2)
ROUNDS = 8  # of each client, between two steps of the upgrade
PAUSE_S = 0.01  # after a refusal

COUNT = "local n = (redis.call('get', KEYS[1]) or 0) + 1 redis.call('set', KEYS[1], n) return n"
SURVEY = """local keys, page = redis.call('keys', '*'), redis.call('scan', 0, 'count', 5)
local usual = redis.call('scan', 0)
redis.call('hset', KEYS[1], 'keys', #keys, 'page', #page[2], 'usual', #usual[2], 'size', redis.call('dbsize'))"""
MOVE = """for _, member in ipairs(redis.call('zrange', KEYS[1], 0, 2)) do
redis.call('zrem', KEYS[1], member) redis.call('sadd', KEYS[2], member) end"""
READS = {"string": ["GET"], "hash": ["HGETALL"], "set": ["SMEMBERS"], "zset": ["ZRANGE", 0, -1, "WITHSCORES"]}


class NotDone(Exception):
    """The replica has refused the request."""


class OutcomeUnknown(Exception):
    """The request may have taken effect."""


def writes(chance):
    """The requests of one round, in a database other than 0. A list is a MULTI."""
    def key(kind):
        return f"{kind}{chance.randrange(6)}"

    members = [f"member{chance.randrange(400)}" for _ in range(chance.choice([3, 150]))]
    yield "SELECT", chance.choice(DATABASES[1:])
    yield "MSET", key("text"), chance.random(), key("text"), chance.random()
    yield [("SET", key("brief"), "soon gone", "PX", chance.randint(1, 30)) for _ in range(3)]
    yield "SET", key("lasting"), "for an hour", "EX", 3600
    yield "SADD", key("set"), *members
    yield [("SADD", "brief_set", *members), ("PEXPIRE", "brief_set", chance.randint(1, 30))]
    yield "SPOP", key("set"), 2
    yield chance.choice(["SUNIONSTORE", "SINTERSTORE", "SDIFFSTORE"]), key("set"), key("set"), key("set")
    yield "ZADD", key("sorted"), *(word for member in members for word in (chance.randrange(50), member))
    yield "HINCRBY", key("hash"), chance.choice(members), 1
    yield "EVAL", MOVE, 2, key("sorted"), key("set")
    yield [chance.choice([("KEYS", "*"), ("SCAN", 0), ("DBSIZE",), ("RANDOMKEY",)]), ("APPEND", key("log"), ".")]
    yield "EVAL", SURVEY, 1, "survey"
    yield ("FLUSHDB",) if chance.random() < 0.05 else ("DEL", key(chance.choice(["text", "set", "sorted"])))


def execute(client, request):
    """Returns the answer. Any error but a refusal fails the test."""
    requests = [("MULTI",), *request, ("EXEC",)] if isinstance(request, list) else [request]
    try:
        answer = plain(client.pipeline(requests)[-1])
    except OSError as error:
        raise OutcomeUnknown from error
    for each in answer if isinstance(answer, list) else [answer]:
        if isinstance(each, Error):
            assert each.startswith(("CLUSTERDOWN", "TRYAGAIN", "UNKNOWN")), f"{request!s:.200}: {each}"
            raise NotDone(each) if "not done" in each else OutcomeUnknown(each)
    return answer


class RedisLoad:
    """One client for each replica. All increment the same counters, by a script and by a MULTI."""

    def __init__(self, replicas):
        self.replicas = dict(replicas)  # a node keeps its ports through all restarts
        self.counted = {"scripted": [], "left": []}  # the acknowledged values of each counter
        self.unknown = []  # a counter's name for each increment that may have happened
        self.rounds = dict.fromkeys(NODES, 0)
        self.chances = {node: random.Random(node) for node in NODES}
        self.stops = threading.Event()
        self.clients = []

    @contextlib.contextmanager
    def running(self):
        self.stops.clear()
        with concurrent.futures.ThreadPoolExecutor(len(NODES)) as threads:
            self.clients = [threads.submit(self.work, node) for node in NODES]
            try:
                yield
            finally:
                self.stops.set()
        for client in self.clients:
            client.result()

    def continues(self, nodes):
        wanted = {node: self.rounds[node] + ROUNDS for node in nodes}
        eventually(lambda: any(client.done() for client in self.clients) or
                   all(self.rounds[node] >= wanted[node] for node in nodes), what="Redis's clients make no progress")

    def work(self, node):
        while not self.stops.is_set():
            try:
                with contextlib.closing(self.replicas[node].resp()) as client:
                    while not self.stops.is_set():
                        self.play_round(client, node)
            except (ConnectionError, NotDone, OutcomeUnknown):  # a replica restarts
                self.stops.wait(PAUSE_S)

    def play_round(self, client, node):
        execute(client, ("SELECT", 0))
        self.counted["scripted"].append(self.increment(client, "scripted", ("EVAL", COUNT, 1, "scripted")))
        left, right = self.increment(client, "left", [("INCR", "left"), ("INCR", "right")])
        assert left == right, "a MULTI was torn"
        self.counted["left"].append(left)
        for request in writes(self.chances[node]):
            execute(client, request)
        self.rounds[node] += 1

    def increment(self, client, counter, request):
        try:
            return execute(client, request)
        except OutcomeUnknown:
            self.unknown.append(counter)
            raise

    def check_counters(self, items):
        for counter, values in self.counted.items():
            assert len(set(values)) == len(values), f"two increments of {counter} gave the same value"
            least = max(len(values), *values)
            assert least <= int(items[0, counter][0]) <= len(values) + self.unknown.count(counter), counter


def items_of(replica):
    """For each database and key: the value, the revision and the time of expiry."""
    items = {}
    with contextlib.closing(replica.resp()) as client:
        for database in DATABASES:
            execute(client, ("SELECT", database))
            for key in execute(client, ("KEYS", "*")):
                name, *words = READS.get(execute(client, ("TYPE", key)), ["GET"])
                reads = (name, key, *words), ("REVISION", key), ("PEXPIRETIME", key)
                items[database, key] = [execute(client, read) for read in reads]
    return items


class Upgrade:
    """Three replicas that begin with the old program, under the load of `quintet bench` and Redis's clients.

    Only their first processes have --feature-level-max. So the old program meets the new one with and without it.
    """

    def __init__(self, box, replicas, level):
        self.replicas = replicas
        self.level = level
        self.ports = {node: {"tcp": box.free_port(), "resp": box.free_port()} for node in NODES}
        for node in NODES:
            self.start(node, OLD_BIN, feature_level_max=level)
        replicas.works()
        self.ctl = Ctl(replicas.servers)
        self.redis = RedisLoad(replicas)
        self.bench = Load(box, ",".join(replicas[node].addresses["tcp"] for node in NODES), clients=4, ids=True,
                          seconds=3600, keys=20, deletes=10, swaps=10, attempt_timeout="500ms", timeout="60s")

    def start(self, node, programs, **how):
        return self.replicas.start(node, programs=programs, snapshot_every="1MiB", **self.ports[node], **how)

    @contextlib.contextmanager
    def under_load(self):
        with self.redis.running():
            yield
            self.redis.continues(NODES)
        self.bench.process.pause()
        self.compare_replicas()
        self.bench.process.resume()

    def compare_replicas(self):
        """The last writes may still be under way, and keys expire."""
        def look():
            first, *others = (items_of(self.replicas[node]) for node in NODES)
            return {key for other in others for key in first | other if first.get(key) != other.get(key)}, first

        _, items = eventually(look, lambda seen: not seen[0], despite=(NotDone, OutcomeUnknown),
                              what="the replicas differ in these keys")
        self.redis.check_counters(items)

    def install(self, programs, nodes):
        supported = OLD if programs == OLD_BIN else NEW
        for node in nodes:
            with self.under_load():
                assert self.replicas[node].stop() == 0
                if self.replicas.phase != 3:
                    self.redis.continues(set(NODES) - {node})
                self.start(node, programs)
                status = self.ctl.all_healthy(*NODES)
                assert status["members"][node]["feature_level_max"] == supported
                assert status["feature_level"] == self.level


def check_that_old_programs_are_refused(box, upgrade):
    replicas = upgrade.replicas
    assert replicas[3].stop() == 0
    old = upgrade.start(3, OLD_BIN, must_start=False)
    old.err.shows(f"data3 is too new: the cluster is at feature level {NEW}")
    assert old.wait() == 1
    upgrade.start(3, BIN)

    members, address = list(replicas.values()), box.free_address()
    joiner = replicas.start(4, programs=OLD_BIN, rpc=address, peers=replicas.peers({4: address}), join=True)
    change(members, ADD, 4, address, refusal=f"node 4 supports only feature level {OLD}")
    joiner.err.shows(f"the cluster is at feature level {NEW}, and this program supports only {OLD}")
    assert joiner.ask("GET from").startswith("UNAVAILABLE")


@pytest.mark.timeout(900)
@pytest.mark.parametrize("level", range(1, OLD + 1))
@pytest.mark.parametrize("phase", [3, 4, 5])
def test_the_release_is_upgraded_under_load(box, replicas, level):
    upgrade = Upgrade(box, replicas, level)
    upgrade.install(BIN, [1, 2])
    if level < NEW:
        upgrade.ctl.refuses(f"node 3 supports only feature level {level}", "upgrade")
    upgrade.install(BIN, [3])
    upgrade.install(OLD_BIN, [2, 3, 1])
    upgrade.install(BIN, [3, 1, 2])
    if level < NEW:
        with upgrade.under_load():
            upgrade.redis.continues(NODES)
            assert f"the feature level is {NEW}" in upgrade.ctl.does("upgrade")
    if OLD < NEW:
        with upgrade.under_load():
            check_that_old_programs_are_refused(box, upgrade)

    results = upgrade.bench.stop()
    print(f"{results['ops']} recorded operations, {sum(upgrade.redis.rounds.values())} rounds of Redis's commands")
    assert results["ops"] > 0
    upgrade.bench.check()
    for node in NODES:
        assert not replicas[node].log.events("divergence")


@pytest.mark.parametrize("old_founders", [[1], [3], NODES])
@pytest.mark.parametrize("phase", [3, 4, 5])
def test_a_cluster_with_an_old_founder_stays_at_the_old_level_and_can_go_back(replicas, old_founders):
    for node in NODES:
        replicas.start(node, programs=OLD_BIN if node in old_founders else None)
    ctl = Ctl(replicas.servers)
    ctl.comes_to_show(lambda status: status["cluster_id"])  # it is founded, and has no write
    for programs in None, OLD_BIN:
        replicas.start_all(programs=programs)
        replicas.works()
        assert ctl.all_healthy(*NODES)["feature_level"] == OLD


@pytest.mark.parametrize("phase", [3, 4, 5])
def test_on_a_small_volume_the_release_reads_the_new_files(box, phase):
    def overwrite(server, times):
        return all(server.ask(f"PUT large {LARGE_VALUE}") == "OK" for _ in range(times))

    def files(kind):
        return list(box.folder.glob(f"data/{kind}-*"))

    def journal_mib():
        return sum(file.stat().st_size for file in files("segment")) / 2**20

    def has_spare_copy_or_writes(server):
        """A full volume has cost that copy. If the journal is short, only writes make the next snapshot due."""
        if len(files("snapshot")) == 2:
            return True
        assert overwrite(server, 1)
        return False

    SmallDisk(box, "data", mib=200).skip_unless_mounted()
    old = start_server(box, phase, programs=OLD_BIN)
    old.comes_to_answer("PUT small 1", "OK$")
    assert overwrite(old, 200)
    old.kill()

    # First the journal has the record between two snapshots of an idle replica. Then it has reused segments.
    for writes in 0, 60:
        new = start_server(box, phase)
        eventually(lambda: journal_mib() < 32, despite=FileNotFoundError, what="the journal is not freed")
        new.comes_to_answer(f"PUT small {writes}", "OK$")
        assert overwrite(new, writes)
        if writes == 0:
            eventually(lambda: has_spare_copy_or_writes(new), what="the spare copy has not returned")
        assert new.stop() == 0
        max(files("snapshot")).unlink()
        old = start_server(box, phase, programs=OLD_BIN)
        old.comes_to_answer("GET small", f"VALUE {writes}$")
        assert old.ask("GET large") == f"VALUE {LARGE_VALUE}"
        old.kill()


@pytest.mark.parametrize("phase", [3, 4, 5])
def test_data_beyond_the_new_default_of_a_replica_stop_no_writes(box, replicas):
    limited = {"wrapper": in_imitated_cgroup(box, 256), "resp": 0}
    replicas.start_all(programs=OLD_BIN, **limited)
    replicas.works()
    for key in range(85):
        assert replicas[1].call("SET", key, "x" * 1_000_000) == "OK"
    replicas.works()
    old_default = memory_max_of(replicas[1])

    for node in NODES:
        refused = replicas.start(node, must_start=False, **limited)
        assert not refused.ready and "--memory-max" in refused.err.text
        if replicas.phase != 3:
            replicas[node % 3 + 1].comes_to_answer(f"PUT without{node} 1", "OK$")
        replicas.start(node, memory_max=old_default, **limited)
        replicas.works()
