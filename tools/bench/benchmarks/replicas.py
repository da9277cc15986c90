"""The group `replicas`: five replicas of each phase beside etcd.

Every system shares the cores with the load. The load is the same for all: closed-loop clients, spread over all
replicas, with keys of 16 bytes and values of 64. A single client asks the leader, if there is one. In each round each
system is started, filled, measured and stopped, so that an idle one never disturbs another.
"""
from dataclasses import dataclass

from .bench import Bench
from .clusters import Cluster, etcd_cluster, our_clusters, phase_name, show_beside_baseline
from .report import at_least, at_most
from .rounds import Rounds

MEMORY_WRITES = 10_000


@dataclass(frozen=True)
class Workload:
    name: str  # its figures are named "w64.p50_us"
    words: str
    clients: int
    gets_percent: int = 0


WORKLOADS = [Workload("w1", "1 client writes", 1), Workload("w64", "64 clients write", 64),
             Workload("r64", "64 clients read", 64, gets_percent=100)]
# The title and the digits of each figure's table.
FIGURES = {"ops_per_s": ("Operations a second", 0), "p50_us": ("Median latency, us", 0),
           "p99_us": ("99th percentile, us", 0), "cpu_us": ("CPU of all replicas, us an operation", 1),
           "messages": ("Messages an operation", 2), "syncs": ("Syncs an operation", 3),
           "errors": ("Errors (median of rounds)", 0)}
GOALS_BESIDE_ETCD = {
    "w64.ops_per_s": ("writes/s, 64 clients", at_least(5)),
    "w64.p99_us": ("p99, 64 clients", at_most(0.2)),
    "w1.p50_us": ("p50 of one client", at_most(0.5)),
    "r64.ops_per_s": ("reads/s, 64 clients", at_least(8)),
    "w64.cpu_us": ("CPU a write, 64 clients", at_most(0.125)),
    "resident_mib": ("memory of all", at_most(0.2)),
}


def replicas(bench: Bench) -> None:
    clusters, rounds = our_clusters(bench, 4, 5, 3) + etcd_cluster(bench), Rounds()
    memory_writes = bench.settings.scaled_count(MEMORY_WRITES)
    for _ in range(bench.settings.rounds):
        for cluster in clusters:
            with cluster.running():
                cluster.fill(memory_writes)  # before the warm-up, whose long values stay in etcd's memory
                rounds.add(cluster.name, {"resident_mib": cluster.resident_mib()})
                cluster.warm_up()
                for workload in WORKLOADS:
                    rounds.add(cluster.name, _measure(bench, cluster, workload))
    report, names = bench.report, [cluster.name for cluster in clusters]
    report.keep_all(rounds)
    for figure, (title, digits) in FIGURES.items():
        report.table(title, rounds, names, {f"{each.name}.{figure}": each.words for each in WORKLOADS}, digits)
    report.table("Resident, MiB, all replicas", rounds, names, {"resident_mib": f"after {memory_writes} writes"}, 1)
    report.heading("Five replicas, as ratios")
    for name in map(phase_name, (4, 5)):
        for figure, (words, goal) in GOALS_BESIDE_ETCD.items():
            report.judge(f"{name} / etcd, {words}", rounds.ratio(name, "etcd", figure), goal)
    show_beside_baseline(bench, rounds, {figure: words for figure, (words, _) in GOALS_BESIDE_ETCD.items()})


def _measure(bench: Bench, cluster: Cluster, workload: Workload) -> dict[str, float]:
    """The load's figures, and the growth of each counter for one operation."""
    before = cluster.counters()
    figures = cluster.load(workload.clients, workload.gets_percent, bench.settings.seconds, "--no-fill")
    for counter, after in cluster.counters().items():
        figures[counter] = (after - before[counter]) / max(figures["ops"], 1)
    return {f"{workload.name}.{figure}": value for figure, value in figures.items()}
