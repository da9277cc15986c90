"""The group `pipelines`: what a pipelined command of Redis costs phase 1, beside Redis.

It compares the servers' processor time, because redis-benchmark's own core often limits the rate.
"""
from .bench import Bench
from .redis_load import DEPTH, KEYS, TESTS, fill, one_turn, pipelined
from .report import at_least
from .rounds import Rounds
from .servers import MANY_THREADS, REDIS_TOOLS, installed, phase_1_name, start_ours_by_resp, start_redis

GOALS = {"set": 1, "incr": 1, "hset": 0.8, "sadd": 0.8, "zadd": 0.5}


def pipelines(bench: Bench) -> None:
    if not bench.has(REDIS_TOOLS):
        return
    ours = [start_ours_by_resp(bench, is_baseline, threads)
            for threads in (1, MANY_THREADS) for is_baseline in bench.versions()]
    servers, rounds = installed(*ours, start_redis(bench)), Rounds()
    for test in TESTS:
        for server in servers:
            fill(bench, server.port("resp"), test)
        for _ in range(bench.settings.rounds):
            for server in servers:
                figures = one_turn(bench, server.process, server.port("resp"), pipelined(bench, test), bench.load_cores)
                rounds.add(server.name, {test: figures["cpu_us"]})
    report = bench.report
    report.keep_all(rounds)
    report.table("Processor time, us a command", rounds, [server.name for server in servers],
                 {test: test.upper() for test in TESTS}, digits=2)
    report.heading(f"redis-benchmark -P {DEPTH} -r {KEYS}, commands for the same processor time")
    ratios = {test: rounds.ratio("redis", "ours", test) for test in TESTS}
    for test, ratio in ratios.items():
        report.judge(f"ours / redis, {test.upper()}", ratio, at_least(GOALS[test]))
    threaded, threaded_baseline = (phase_1_name(is_baseline, MANY_THREADS) for is_baseline in (False, True))
    for system, other in (threaded, "ours"), ("ours", "baseline"), (threaded, threaded_baseline):
        for test in TESTS:
            report.show_pairs(f"{system} / {other}, {test.upper()}", rounds.ratios(other, system, test))
    if "redis" in rounds:
        report.words("Redis is faster at", ", ".join(test.upper() for test, ratio in ratios.items()
                                                     if ratio is not None and ratio < 1) or "none")
