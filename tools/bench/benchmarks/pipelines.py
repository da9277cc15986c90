"""The group `pipelines`: what a pipelined command of Redis costs phase 1, beside Redis.

It compares the servers' processor time, because redis-benchmark's own core often limits the rate.
"""
from .bench import Bench
from .redis_load import DEPTH, KEYS, TESTS, fill, one_turn, pipelined
from .report import at_least
from .rounds import Rounds
from .servers import MANY_THREADS, REDIS_TOOLS, installed, phase_1_name, start_ours_by_resp, start_redis

GOALS = {"set": 1, "incr": 1, "hset": 0.8, "sadd": 0.8, "zadd": 0.5}
# Commands that are no test of redis-benchmark: the test whose keys each one uses, and its words.
OTHER_COMMANDS = {"zincrby": ("zadd", "zincrby myzset 1 element:__rand_int__"),
                  "mget": ("set", "mget" + " key:__rand_int__" * 10)}
COMMANDS = (*TESTS, *OTHER_COMMANDS)


def pipelines(bench: Bench) -> None:
    if not bench.has(REDIS_TOOLS):
        return
    ours = [start_ours_by_resp(bench, is_baseline, threads)
            for threads in (1, MANY_THREADS) for is_baseline in bench.versions()]
    servers, rounds = installed(*ours, start_redis(bench)), Rounds()
    for test in COMMANDS:
        like, words = OTHER_COMMANDS.get(test, (test, ""))
        load = [*pipelined(bench, like), *words.split()]  # a command at the end replaces the test
        for server in servers:
            fill(bench, server.port("resp"), like)
        for _ in range(bench.settings.rounds):
            for server in servers:
                figures = one_turn(bench, server.process, server.port("resp"), load, bench.load_cores)
                rounds.add(server.name, {test: figures["cpu_us"]})
    report = bench.report
    report.keep_all(rounds)
    report.table("Processor time, us a command", rounds, [server.name for server in servers],
                 {test: test.upper() for test in COMMANDS}, digits=2)
    report.heading(f"redis-benchmark -P {DEPTH} -r {KEYS}, commands for the same processor time")
    ratios = {test: rounds.ratio("redis", "ours", test) for test in COMMANDS}
    for test, goal in GOALS.items():
        report.judge(f"ours / redis, {test.upper()}", ratios[test], at_least(goal))
    threaded, threaded_baseline = (phase_1_name(is_baseline, MANY_THREADS) for is_baseline in (False, True))
    for system, other in (threaded, "ours"), ("ours", "baseline"), (threaded, threaded_baseline):
        for test in COMMANDS:
            report.show_pairs(f"{system} / {other}, {test.upper()}", rounds.ratios(other, system, test))
    if "redis" in rounds:
        report.words("Redis is faster at", ", ".join(test.upper() for test, ratio in ratios.items()
                                                     if ratio is not None and ratio < 1) or "none")
