"""Fifty clients take and release one lock through python3-redis while leaders are killed."""
import concurrent.futures
import json
import random
import threading
import time

import pytest

from harness.cluster import Cluster
from harness.load import check
from harness.stores import code_of, redis, redis_at
from harness.waiting import eventually

pytestmark = pytest.mark.ci

CLIENTS = 50
RETRY_PAUSE_S = 0.05
NOT_DONE = ("CLUSTERDOWN", "TRYAGAIN")


class Contest:
    """The holder of the lock reads a number and writes it back, larger by one.

    These two steps are one only while nobody else holds the lock. `history` has each pair as one compare-and-set.
    """

    def __init__(self, ports):
        self.ports = ports
        self.is_over = threading.Event()
        self.holders = []
        self.holders_at_each_take = []
        self.history = []

    def run(self, seconds):
        with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
            clients = [pool.submit(self.compete, me) for me in range(1, CLIENTS + 1)]
            try:
                concurrent.futures.wait(clients, seconds, concurrent.futures.FIRST_EXCEPTION)
            finally:
                self.is_over.set()
        for client in clients:
            client.result()

    def compete(self, me):
        chance = random.Random(me)
        while not self.is_over.is_set():
            try:
                with redis_at(chance.choice(self.ports), socket_timeout=5) as client:
                    while not self.is_over.is_set():
                        self.take_a_turn(client, me)
            except (redis.ConnectionError, redis.TimeoutError, redis.ResponseError, redis.exceptions.LockError):
                self.is_over.wait(RETRY_PAUSE_S)  # its replica is down or has no leader, so it tries another

    def take_a_turn(self, client, me):
        lock = client.lock("lock", timeout=6, sleep=0.02, blocking_timeout=1)
        if not lock.acquire():
            return
        self.holders.append(me)
        self.holders_at_each_take.append(tuple(self.holders))
        try:
            line = add_one(client, me)
        finally:
            self.holders.remove(me)
        self.history.append(line)
        if line["result"] != "unknown":  # such a write may still arrive, so the lock is left to expire
            lock.release()


def add_one(client, me):
    """Returns the line for the history."""
    line = {"client": me, "key": "number", "call": time.monotonic_ns()}
    old = client.get("number")
    if old is None:
        line |= {"op": "put", "value": "1"}
    else:
        line |= {"op": "cas", "old": old.decode(), "value": str(int(old) + 1)}
    try:
        client.set("number", line["value"])
        result = "ok"
    except redis.ResponseError as error:
        result = "unavailable" if f"{code_of(error)}{error}".startswith(NOT_DONE) else "unknown"
    except (redis.ConnectionError, redis.TimeoutError):
        result = "unknown"
    return line | {"result": result, "return": None if result == "unknown" else time.monotonic_ns()}


def crash_in_turn(cluster, seconds):
    """Every five seconds the leader dies for a second. In phase 3 the replicas take turns.

    This command waits for the end of an election, where a scenario would skip the crash.
    """
    began = time.monotonic()
    for at in range(2, seconds - 1, 5):
        eventually(lambda: time.monotonic() > began + at)
        cluster.ctl("for", "1s", "kill", at // 5 % 5 + 1 if cluster.phase == 3 else "leader")


@pytest.mark.parametrize("phase, seconds",
                         [(5, 5), *(pytest.param(phase, 60, marks=pytest.mark.deep) for phase in (3, 4, 5))])
def test_a_lock_has_one_holder_while_leaders_die(box, phase, seconds):
    cluster = Cluster(box, phase, replicas=5, answer_timeout="1s")
    contest = Contest([node.ports["resp"] for node in cluster.values()])
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        crashes = pool.submit(crash_in_turn, cluster, seconds)
        contest.run(seconds)
    history = box.write("history.jsonl", "".join(json.dumps(line) + "\n" for line in contest.history))

    assert [holders for holders in contest.holders_at_each_take if len(holders) > 1] == []
    assert len(set(contest.holders_at_each_take)) >= 2, "the lock went from one client to another"
    crashes.result()
    check(box, history)
