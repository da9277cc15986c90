"""The group `commands`: Redis's commands beside Redis, and beside a plain SET.

redis-benchmark makes the load, and each server's INFO counts it.
"""
import itertools
import re
import statistics
import time

from .bench import Bench
from .processes import Command, Cores
from .redis_load import WARM_UP_S, ask, info, seconds_of, seconds_of_pipeline, start_load
from .report import at_least, at_most
from .rounds import median, paired_ratio, quotient
from .servers import REDIS_TOOLS, ready_line, start_ours_by_resp, start_redis

EXPIRY_LOAD_S = 10  # five lives of a key
EXPIRY_CLIENTS = 50
FIELDS = 10_000
SCRIPT = "return #ARGV"  # it calls no command, because Redis would count that too
JOBS = 50_000
JOBS_MOVED = 1000
MOVE_SCRIPT = ("local due = redis.call('zrangebyscore', 'later', '-inf', '+inf', 'limit', 0, ARGV[1]) "
               "for _, job in ipairs(due) do redis.call('zrem', 'later', job) redis.call('zadd', 'ready', 0, job) end "
               "return #due")
GETS_SCRIPT = "for i = 1, 500 do redis.call('get', 'k' .. i) end return 1"
PIPELINED = 40
PIPELINES = {"scripts": "EVAL \"return redis.call('incr', KEYS[1])\" 1 n{}\n", "PUBLISH": "PUBLISH room {}\n",
             "MULTIs": "MULTI\nINCR n{}\nINCR all\nEXEC\n"}


def commands(bench: Bench) -> None:
    if not bench.has(REDIS_TOOLS):
        return
    settings = bench.settings
    bench.report.heading(f"Redis's commands (ratios, {settings.rounds} rounds of {settings.seconds:g} s: median)")
    with bench.scope():
        _one_server(bench)
    for phase in (3, 4, 5):
        with bench.scope():
            ports = _start_cluster(bench, phase, "--links", "direct")
            _scripts(bench, phase, ports[0])
            _hot_key(bench, phase, ports)
            _pipelines(bench, phase, ports[0])
            _expiry(bench, phase, ports[0])
        with bench.scope():
            _round_trips(bench, phase)


# --- what is measured ------------------------------------------------------------------------------------------------

def _one_server(bench: Bench) -> None:
    ours = start_ours_by_resp(bench).port("resp")
    if redis := start_redis(bench):
        _beside_redis(bench, ours, redis.port("resp"))
    _expiry(bench, 1, ours)


def _beside_redis(bench: Bench, ours: int, redis: int) -> None:
    for port in (ours, redis):
        ask(bench, port, "hset", "h", *(word for field in range(FIELDS) for word in (f"{field:012}", "v" * 20)))
    hset = ["-r", str(FIELDS), "hset", "h", "__rand_int__", "v"]
    for figure, words, load, goal in (("hset", f"HSET among {FIELDS:,} fields, to Redis", hset, 0.9),
                                      ("script", "a one-line script, to Redis", ["eval", SCRIPT, "0"], 0.8)):
        rates = _rates_in_turns(bench, (ours, load), (redis, load), cores=bench.load_cores)
        bench.report.judge(words, paired_ratio(*rates), at_least(goal))
        for system, values in zip(("ours", "redis"), rates):
            bench.report.keep(figure, system, values)


def _scripts(bench: Bench, phase: int, port: int) -> None:
    """A script that declares no key may take twice phase 1's time, and two round trips."""
    jobs, moved = bench.settings.scaled_count(JOBS), bench.settings.scaled_count(JOBS_MOVED)
    with bench.scope():
        alone = start_ours_by_resp(bench).port("resp")
        for each in (alone, port):
            for first in range(0, jobs, moved):
                seconds_of(each, "zadd", "later", *(f"{i:07}" for i in range(first, first + moved) for _ in range(2)))
        for words, script in ((f"moves {JOBS_MOVED:,} of {JOBS:,} members", MOVE_SCRIPT),
                              ("has 500 GETs", GETS_SCRIPT)):
            ratios = []
            for _ in range(bench.settings.rounds):
                own, phase_1 = (seconds_of(each, "eval", script, "0", str(moved)) for each in (port, alone))
                ratios.append(quotient(own, 2 * phase_1 + 2 * seconds_of(port, "set", "k", "v")))
            bench.report.judge(f"phase {phase}: a script that {words}, to its time limit", median(ratios), at_most(1))
    ask(bench, port, "flushall")


def _hot_key(bench: Bench, phase: int, ports: list[int]) -> None:
    """All replicas change the same key."""
    increments, sets = [], []
    for _ in range(bench.settings.rounds):
        increments.append(_rates(bench, ports, ["-c", 4, "incr", "n"]))
        sets.append(_rates(bench, ports, ["-c", 4, "set", "k", "v"]))
    ratio = paired_ratio([sum(rates) for rates in increments], [sum(rates) for rates in sets])
    least_share = median([quotient(min(rates), statistics.mean(rates)) for rates in increments])
    bench.report.judge(f"phase {phase}: INCR of one key, to SET", ratio, at_least(0.8))
    bench.report.judge(f"phase {phase}: its least share, to the mean", least_share, at_least(0.8))


def _pipelines(bench: Bench, phase: int, port: int) -> None:
    pipeline = ["-c", "1", "-P", "100", "-r", "100000"]
    plain_set = ["set", "k:__rand_int__", "v"]
    for words, command in (("INCR", ["incr", "n:__rand_int__"]), ("SET EX", [*plain_set, "ex", "100"])):
        ratio = paired_ratio(*_rates_in_turns(bench, (port, pipeline + command), (port, pipeline + plain_set)))
        bench.report.judge(f"phase {phase}: pipelined {words}, to SET", ratio, at_least(0.7))


def _round_trips(bench: Bench, phase: int) -> None:
    """Over slow links, a single SET takes one round trip and little else."""
    ports = _start_cluster(bench, phase, "--replicas", "3")
    for link in itertools.combinations(range(1, len(ports) + 1), 2):
        bench.processes.run([bench.program("quintet"), "ctl", "--dir", bench.folder / "cluster", "slow", *link,
                             "delay=10ms"])
    for name, request in PIPELINES.items():
        lines = "".join(map(request.format, range(PIPELINED)))
        trips = [quotient(seconds_of_pipeline(ports[0], lines), seconds_of(ports[0], "set", "k", "v"))
                 for _ in range(bench.settings.rounds)]
        bench.report.judge(f"phase {phase}: round trips of {PIPELINED} pipelined {name}", median(trips), at_most(6))


def _expiry(bench: Bench, phase: int, port: int) -> None:
    """Writes new keys as fast as it can. If expiry fell behind, the living ones would be a shrinking share."""
    with bench.scope():
        load = start_load(bench, port, ["--dbnum", 1, "-c", bench.settings.scaled_count(EXPIRY_CLIENTS), "-P", 100,
                                        "-r", 10**9, "set", "__rand_int__", "v", "px", 2000])
        load.wait_until(lambda: "db1:keys=" in ask(bench, port, "info"), "wrote no key")
        time.sleep(bench.settings.scaled_seconds(EXPIRY_LOAD_S))
        held = info(bench, port, "db1:keys=")
        living = int(ask(bench, port, "-n", "1", "dbsize"))
    bench.report.judge(f"phase {phase}: living keys, to all that it holds under load", quotient(living, held),
                       at_least(0.5))


# --- servers and load ------------------------------------------------------------------------------------------------

def _start_cluster(bench: Bench, phase: int, *flags: str) -> list[int]:
    """Returns each replica's port for Redis's protocol."""
    command: Command = [bench.program("quintet"), "cluster", "--phase", phase, "--dir", bench.folder / "cluster",
                        "--base-port", 0, *flags, "--log-level", "warn",
                        "--drain-timeout", "100ms"]  # at the end, nobody waits for the last answers
    cluster = bench.start(f"phase {phase}", command)
    ready_line(cluster)
    return [int(port) for port in re.findall(r"resp=\S+:(\d+)", cluster.output())]


def _rates_in_turns(bench: Bench, *loads: tuple[int, Command], cores: Cores = ()) -> list[tuple[float, ...]]:
    """For each port and its load, the rate in each round."""
    rounds = [[_rates(bench, [port], load, cores)[0] for port, load in loads] for _ in range(bench.settings.rounds)]
    return list(zip(*rounds))


def _rates(bench: Bench, ports: list[int], load: Command, cores: Cores = ()) -> list[float]:
    """Commands a second at each port, all under load at once."""
    def counts() -> list[tuple[int, float]]:
        return [(info(bench, port, "total_commands_processed:"), time.monotonic()) for port in ports]

    with bench.scope():
        for port in ports:
            start_load(bench, port, load, cores)
        time.sleep(bench.settings.scaled_seconds(WARM_UP_S))
        before = counts()
        time.sleep(bench.settings.seconds)
        after = counts()
    return [(done - done_before) / (now - began) for (done_before, began), (done, now) in zip(before, after)]
