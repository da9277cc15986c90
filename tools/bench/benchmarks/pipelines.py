"""The group `pipelines`: what a pipelined command costs phase 1, beside Redis and memcached.

It compares the servers' processor time, because the client's own core often limits the rate.
"""
import contextlib
import functools
import itertools
import math
import os
import random
import shlex
import socket
import time
from collections.abc import Callable
from dataclasses import dataclass

from .bench import HOST, MANY_KEYS, Bench
from .processes import WAIT_TIMEOUT_S, Failure
from .redis_load import DEPTH, KEYS, KEYS_A_COMMAND, send_lines
from .report import at_least
from .rounds import Rounds
from .servers import (MANY_THREADS, REDIS_TOOLS, Server, installed, phase_1_name, start_memcached, start_phase_1,
                      start_redis)

CONNECTIONS = 50  # as redis-benchmark has
WARM_UP_PIPELINES = 5000
TURN_SHARE = 0.3  # of --seconds: processor time varies less than a rate
SCRIPT = "return redis.call('get', KEYS[1])"


@dataclass(frozen=True)
class Case:
    words: str
    request: str  # __rand_int__ stands for a key's number
    fill: str = "set key:__rand_int__ xxx"  # runs once for each number, in an empty store
    goal: float | None = None  # the peer's time divided by ours
    keys: int = KEYS


REDIS_CASES = {
    "get": Case("GET", "get key:__rand_int__", goal=1),
    "get_expiring": Case("GET of a key with an expiry", "get key:__rand_int__", "set key:__rand_int__ xxx ex 3600",
                         1.4),
    "mget": Case("MGET of 10 keys", "mget" + " key:__rand_int__" * 10),
    "set": Case("SET", "set key:__rand_int__ xxx", goal=1),
    "set_expiring": Case("SET with EX", "set key:__rand_int__ xxx ex 3600", "set key:__rand_int__ xxx ex 3600", 1.2),
    "incr": Case("INCR", "incr key:__rand_int__", "set key:__rand_int__ 1", 1),
    "hset": Case("HSET", "hset hash field:__rand_int__ xxx", "hset hash field:__rand_int__ xxx", 0.8),
    "sadd": Case("SADD", "sadd set member:__rand_int__", "sadd set member:__rand_int__", 0.8),
    "zadd": Case("ZADD", "zadd sorted __rand_int__ member:__rand_int__", "zadd sorted __rand_int__ member:__rand_int__",
                 0.5),
    "randomkey": Case("RANDOMKEY", "randomkey", goal=0.5),
    "publish": Case("PUBLISH to nobody", "publish channel xxx", goal=0.6),
    "dbsize": Case("DBSIZE", "dbsize", goal=0.6),
    "script": Case("A script with one GET", f"eval {shlex.quote(SCRIPT)} 1 key:__rand_int__", goal=0.8),
    # The last case, so that no server frees these keys during another one.
    "get_many_keys": Case("GET, a million keys", "get key:__rand_int__", goal=1, keys=MANY_KEYS),
}
MEMCACHED_CASES = {
    "memcached_set": Case("memcached's set with a lifetime", "set key:__rand_int__ 0 3600 3\r\nxxx\r\n", goal=1.2),
}
CASES = REDIS_CASES | MEMCACHED_CASES

Send = Callable[[int], None]  # sends that many pipelines, and returns when all are answered
Prepare = Callable[[Bench, Server, Case], Send]  # fills the store


def pipelines(bench: Bench) -> None:
    if not bench.has(REDIS_TOOLS):
        return
    ours = [start_phase_1(bench, is_baseline, threads)
            for threads in (None, MANY_THREADS) for is_baseline in bench.versions()]
    redis, memcached, rounds = start_redis(bench), start_memcached(bench), Rounds()
    for name in MEMCACHED_CASES:
        _measure(bench, installed(*ours, memcached), name, _prepare_memcached, rounds)
    for name in REDIS_CASES:
        _measure(bench, installed(*ours, redis), name, _prepare_redis, rounds)
    bench.report.keep_all(rounds)
    bench.report.table("Processor time, us a command", rounds,
                       [server.name for server in installed(*ours, redis, memcached)],
                       {name: case.words for name, case in CASES.items()}, digits=2)
    _report_ratios(bench, rounds)


def _measure(bench: Bench, servers: list[Server], name: str, prepare: Prepare, rounds: Rounds) -> None:
    """The warm-up also shows how many pipelines fill a server's turn."""
    turns, warm_up = [], bench.settings.scaled_count(WARM_UP_PIPELINES)
    for server in servers:
        send = prepare(bench, server, CASES[name])
        began = time.monotonic()
        send(warm_up)
        rate = warm_up / (time.monotonic() - began)
        turns.append((server, send, math.ceil(rate * TURN_SHARE * bench.settings.seconds)))
    for _ in range(bench.settings.rounds):
        for server, send, count in turns:
            before = server.process.cpu_us()
            send(count)
            rounds.add(server.name, {name: (server.process.cpu_us() - before) / (count * DEPTH)})


def _report_ratios(bench: Bench, rounds: Rounds) -> None:
    report = bench.report
    peers = {name: "redis" if name in REDIS_CASES else "memcached" for name in CASES}
    report.heading("Commands for the same processor time, ours / peer")
    for name, case in CASES.items():
        if case.goal:
            report.judge(case.words, rounds.ratio(peers[name], "ours", name), at_least(case.goal))
    for threads in (None, MANY_THREADS):
        ours, baseline = (phase_1_name(is_baseline, threads) for is_baseline in (False, True))
        pairs = [(ours, ""), (baseline, ""), (ours, baseline)] if bench.baseline else [(ours, "")]
        for system, other in pairs:
            report.heading(f"The same, {system} / {other or 'peer'} (median, least ... most)")
            for name, case in CASES.items():
                report.show_pairs(case.words, rounds.ratios(other or peers[name], system, name))


def _for_each_key(bench: Bench, case: Case, request: str) -> list[str]:
    return [request.replace("__rand_int__", f"{key:012}") for key in range(bench.settings.scaled_count(case.keys))]


def _prepare_redis(bench: Bench, server: Server, case: Case) -> Send:
    def send(count: int) -> None:
        bench.processes.run(["redis-benchmark", "-h", HOST, "-p", port, "-q", "-n", count * DEPTH, "-P", DEPTH,
                             "-r", bench.settings.scaled_count(case.keys), *shlex.split(case.request)],
                            bench.load_cores, quiet=True)

    port, lines = server.port("resp"), ["flushall", *_for_each_key(bench, case, case.fill)]
    for first in range(0, len(lines), KEYS_A_COMMAND):
        send_lines(port, lines[first:first + KEYS_A_COMMAND])
    return send


def _prepare_memcached(bench: Bench, server: Server, case: Case) -> Send:
    """Neither redis-benchmark nor `quintet bench` can send a lifetime to memcached, so this process is the client."""
    requests = _for_each_key(bench, case, case.request)
    random.Random(1).shuffle(requests)
    batches = ["".join(requests[first:first + DEPTH]).encode() for first in range(0, len(requests) - DEPTH + 1, DEPTH)]
    send = functools.partial(_send_sets, bench, server, batches)
    send(len(batches))
    return send


def _send_sets(bench: Bench, server: Server, batches: list[bytes], count: int) -> None:
    expected, next_batches = b"STORED\r\n" * DEPTH, itertools.cycle(batches)
    with contextlib.ExitStack() as held:
        os.sched_setaffinity(0, bench.load_cores)
        held.callback(os.sched_setaffinity, 0, bench.cores)
        links = [held.enter_context(socket.create_connection((HOST, server.port("memcache")), WAIT_TIMEOUT_S))
                 for _ in range(CONNECTIONS)]
        readers = [held.enter_context(link.makefile("rb")) for link in links]
        for left in range(count, 0, -CONNECTIONS):
            for link in links[:left]:
                link.sendall(next(next_batches))
            if any(reader.read(len(expected)) != expected for reader in readers[:left]):
                raise Failure(f"{server.name} refused an item with a lifetime")
