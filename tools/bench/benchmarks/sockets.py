"""The groups `tcp` and `udp`: phase 1 beside Redis and memcached."""
import dataclasses

from .bench import MANY_KEYS, Bench
from .comparison import Case, Load, compare
from .report import at_least
from .rounds import quotient
from .servers import MANY_THREADS, installed, start_memcached, start_phase_1, start_redis

CLIENTS = 50
DEPTH = 16
# With IDs and pipelines: our requests divided by Redis's, for the same processor time.
PIPELINED_GOALS = {"ours": 2, "ours*8": 1.8}


def tcp(bench: Bench) -> None:
    ours, sharded = start_phase_1(bench), start_phase_1(bench, threads=MANY_THREADS)
    redis, memcached = start_redis(bench), start_memcached(bench)
    beside_redis, pipelined = installed(ours, sharded, redis), Load(CLIENTS, DEPTH, bench.settings.headline_rounds())
    _compare(bench, "pipelined", f"{DEPTH} in flight", [Case(each) for each in installed(*beside_redis, memcached)],
             pipelined, PIPELINED_GOALS)
    _compare(bench, "single", "1 in flight", [Case(each) for each in installed(ours, redis, memcached)],
             Load(CLIENTS, depth=1), goals={})
    _compare(bench, "resp", f"{DEPTH} in flight in Redis's protocol", [Case(each, "resp") for each in beside_redis],
             Load(CLIENTS, DEPTH), goals={})
    keys = bench.settings.scaled_count(MANY_KEYS)  # last, because these keys stay in the stores
    for server in beside_redis:
        bench.load(server.target(), *server.id_flags(), "--keys", keys, "--fill-only")
    _compare(bench, "many_keys", f"{DEPTH} in flight, {keys:,} keys",
             [Case(each, flags=("--no-fill",)) for each in beside_redis], dataclasses.replace(pipelined, keys=keys),
             PIPELINED_GOALS)


def udp(bench: Bench) -> None:
    cases = [Case(start_phase_1(bench), "udp")]
    cases += [Case(server, "memcache-udp") for server in installed(start_memcached(bench))]
    rounds = compare(bench, f"UDP, {CLIENTS} clients", "ops_per_s", cases, Load(CLIENTS, depth=1))
    bench.report.judge("ours / memcached", rounds.ratio("ours", "memcached", "ops_per_s"), at_least(1))
    bench.report.keep_all(rounds)


def _compare(bench: Bench, name: str, words: str, cases: list[Case], load: Load, goals: dict[str, float]) -> None:
    """`goals` are for the same processor time, because the client's core can limit a rate."""
    rounds = compare(bench, f"TCP, {CLIENTS} connections, {words}", "ops_per_s", cases, load)
    for case in cases:
        for server_us in rounds.values(case.name, "server_us_per_op"):
            rounds.add(case.name, {"ops_per_server_s": quotient(1e6, server_us)})
    bench.report.judge("ours / redis", rounds.ratio("ours", "redis", "ops_per_s"), at_least(1))
    for system, goal in goals.items():
        bench.report.judge(f"{system} / redis, for the same processor time",
                           rounds.ratio(system, "redis", "ops_per_server_s"), at_least(goal))
    bench.report.show("ours / memcached", rounds.ratio("ours", "memcached", "ops_per_s"))
    bench.report.keep_all(rounds, f"{name}.")
