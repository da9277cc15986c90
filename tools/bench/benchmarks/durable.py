"""The group `durable`: how near durable writes come to the bare program and to one Redis, and their memory.

Every system shares the cores with the load. In each round each system is started, measured and stopped.
"""
import threading
from concurrent.futures import ThreadPoolExecutor

from .bench import Bench
from .clusters import (Bare, Cluster, DurableRedis, Quintet, QuintetByResp, etcd_cluster, phase_name,
                       show_beside_baseline)
from .redis_load import one_turn
from .report import at_least, at_most
from .rounds import Rounds
from .servers import REDIS, REDIS_TOOLS

CLIENTS = (64, 256)
DEPTHS = (16, 64)
FILL_S = 0.5
MEMORY_LOAD_S = 6
MEMORY_INTERVAL_S = 0.1


def durable(bench: Bench) -> None:
    _beside_bare(bench)
    if bench.has(REDIS_TOOLS) and bench.has(REDIS):
        _beside_redis(bench)
    _memory(bench)


def _beside_bare(bench: Bench) -> None:
    clusters: list[Cluster] = [Quintet(bench, phase, is_baseline=is_baseline)
                               for phase in (3, 4, 5) for is_baseline in bench.versions()]
    clusters.append(Bare(bench))
    rounds, rows = Rounds(), {str(clients): f"{clients} clients" for clients in CLIENTS}
    for _ in range(bench.settings.rounds):
        for cluster in clusters:
            with cluster.running():
                cluster.grow_segments()
                cluster.write(CLIENTS[0], bench.settings.scaled_seconds(FILL_S))
                for clients in CLIENTS:
                    figures = cluster.write(clients, bench.settings.seconds, "--no-fill")
                    rounds.add(cluster.name, {str(clients): figures["ops_per_s"]})
                if isinstance(cluster, Quintet):
                    rounds.add(cluster.name, {"level": cluster.feature_level()})
    report = bench.report
    report.table("Writes a second, five replicas", rounds, [cluster.name for cluster in clusters],
                 {**rows, "level": "at feature level"}, digits=0)
    report.heading("Writes a second, as ratios")
    for figure, words in rows.items():
        for name in map(phase_name, (4, 5)):
            report.show(f"{name} / bare, {words}", rounds.ratio(name, "bare", figure))
        report.judge(f"phase 3 / phase 5, {words}", rounds.ratio(phase_name(3), phase_name(5), figure), at_least(0.5))
    show_beside_baseline(bench, rounds, rows)


def _beside_redis(bench: Bench) -> None:
    clusters: list[Cluster] = [QuintetByResp(bench, phase, size=3, is_baseline=is_baseline)
                               for phase in (4, 5) for is_baseline in bench.versions()]
    clusters.append(DurableRedis(bench, "redis", size=1))
    rounds, rows = Rounds(), {str(depth): f"-P {depth}" for depth in DEPTHS}
    for _ in range(bench.settings.rounds):
        for cluster in clusters:
            with cluster.running():
                cluster.grow_segments()
                leader = cluster.leader() or cluster.members[0]
                for depth in DEPTHS:
                    figures = one_turn(bench, leader.process, leader.ports.client, ["-t", "set", "-P", depth])
                    rounds.add(cluster.name, {str(depth): figures["ops_per_s"]})
    report = bench.report
    report.keep_all(rounds, "pipelined.")
    report.table("redis-benchmark -t set, a second", rounds, [cluster.name for cluster in clusters], rows, digits=0)
    report.heading("Three replicas beside one Redis with appendfsync always")
    for figure, words in rows.items():
        for name in map(phase_name, (4, 5)):
            report.judge(f"{name} / redis, {words}", rounds.ratio(name, "redis", figure), at_least(1.1))
    show_beside_baseline(bench, rounds, rows)


def _memory(bench: Bench) -> None:
    """One round is enough: other work on the machine hardly changes memory."""
    clusters: list[Cluster] = [Quintet(bench, phase, is_baseline=is_baseline)
                               for phase in (4, 5) for is_baseline in bench.versions()]
    clusters += etcd_cluster(bench)
    rounds = Rounds()
    for cluster in clusters:
        with cluster.running():
            rounds.add(cluster.name, {"mib": _most_resident_mib(cluster, bench.settings.scaled_seconds(MEMORY_LOAD_S))})
    bench.report.table("Resident, MiB, five replicas", rounds, [cluster.name for cluster in clusters],
                       {"mib": f"the most while {CLIENTS[-1]} clients write"}, digits=1)
    bench.report.heading("Memory under load")
    for name in map(phase_name, (4, 5)):
        bench.report.judge(f"{name} / etcd", rounds.ratio(name, "etcd", "mib"), at_most(0.2))


def _most_resident_mib(cluster: Cluster, seconds: float) -> float:
    samples, has_ended = [cluster.resident_mib()], threading.Event()

    def sample() -> None:
        while not has_ended.wait(MEMORY_INTERVAL_S):
            samples.append(cluster.resident_mib())

    with ThreadPoolExecutor(1) as pool:
        sampling = pool.submit(sample)
        try:
            cluster.write(CLIENTS[-1], seconds)
        finally:
            has_ended.set()
        sampling.result()
    return max(samples)
