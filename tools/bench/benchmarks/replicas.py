"""The group `replicas`: five replicas of each phase beside the bare program, etcd, ZooKeeper, and phase 2 alone.

Every system shares the cores with the load. The load is the same for all: closed-loop clients, spread over all
replicas, with keys of 16 bytes and values of 64. A single client asks the leader, if there is one. In each round each
system is started, filled, measured and stopped, so that an idle one never disturbs another.
"""
import os
from dataclasses import dataclass

from .bench import Bench
from .clusters import (REPLICAS, ROLE_THREADS, Bare, Cluster, Quintet, etcd_cluster, our_clusters, phase_name,
                       zookeeper_cluster)
from .report import Report, at_least, at_most
from .rounds import Rounds, median, quotient

FILL_S = 1
MEMORY_WRITES = 50_000
MEMORY_WRITES_TIMEOUT_S = 3600
FLOOR_TIMES = 1000


@dataclass(frozen=True)
class Workload:
    name: str  # its figures are named "w64.p50_us"
    words: str
    clients: int
    gets_percent: int = 0


WORKLOADS = [*(Workload(f"w{clients}", f"{clients} clients", clients) for clients in (1, 16, 64, 256)),
             Workload("r64", "64 clients, linearizable reads", 64, gets_percent=100)]
WORKLOADS_WITHOUT_SYNC = [workload for workload in WORKLOADS if workload.name in ("w1", "w64", "w256")]

GOALS_BESIDE_ETCD = [
    ("writes/s, 64 clients", "w64.ops_per_s", at_least(5)),
    ("writes/s, 256 clients", "w256.ops_per_s", at_least(6)),
    ("p50, 64 clients", "w64.p50_us", at_most(0.2)),
    ("p99, 64 clients", "w64.p99_us", at_most(0.2)),
    ("p50, 256 clients", "w256.p50_us", at_most(0.2)),
    ("p99, 256 clients", "w256.p99_us", at_most(0.2)),
    ("p50 of one client", "w1.p50_us", at_most(0.5)),
    ("linearizable reads/s, 64", "r64.ops_per_s", at_least(8)),
    ("CPU a write, 64 clients", "w64.cpu_us", at_most(0.125)),
    ("memory of all", "resident_mib", at_most(0.2)),
]
ROWS_BESIDE_BARE = {"w64.ops_per_s": "writes/s, 64 clients", "w256.ops_per_s": "writes/s, 256 clients",
                    "w1.p50_us": "p50 of one client"}


def replicas(bench: Bench) -> None:
    durable = our_clusters(bench, 2, 3, 4, 5)
    if any(cluster.name == phase_name(4) for cluster in durable):
        durable.append(Quintet(bench, 4, role_threads=True))
    durable += [Bare(bench), *etcd_cluster(bench), *zookeeper_cluster(bench)]
    unsynced = [*our_clusters(bench, 3, 4, 5, syncs=False), Bare(bench, syncs=False)]
    rounds = _measure_rounds(bench, durable, unsynced)
    _print_tables(bench, rounds, [cluster.name for cluster in durable], [cluster.name for cluster in unsynced])
    bench.report.keep_all(rounds)
    _print_commands(bench)
    _judge_beside_etcd(bench.report, rounds)
    _show_beside_bare(bench.report, rounds)
    _judge_paxos_and_raft(bench.report, rounds)


# --- measuring -------------------------------------------------------------------------------------------------------

def _measure_rounds(bench: Bench, durable: list[Cluster], unsynced: list[Cluster]) -> Rounds:
    settings, rounds = bench.settings, Rounds()
    bench.report.heading(f"Five replicas; {settings.rounds} rounds of {settings.seconds:g} s a case; medians")
    for number in range(1, settings.rounds + 1):
        rounds.add("floor", bench.measure([bench.program("bench_floor"), "--dir", bench.folder,
                                           "--times", settings.scaled_count(FLOOR_TIMES)]))
        for cluster in durable:
            _durable_turn(bench, cluster, rounds)
        for cluster in unsynced:
            _unsynced_turn(bench, cluster, rounds)
        bench.report.line(f"  round {number} of {settings.rounds}, load average {os.getloadavg()[0]:.2f}")
    return rounds


def _durable_turn(bench: Bench, cluster: Cluster, rounds: Rounds) -> None:
    with cluster.running():
        cluster.load(64, 0, MEMORY_WRITES_TIMEOUT_S, "--ops", bench.settings.scaled_count(MEMORY_WRITES))
        rounds.add(cluster.name, {"resident_mib": cluster.resident_mib()})
        _fill(bench, cluster)
        for workload in WORKLOADS:
            if cluster.has_reads or not workload.gets_percent:
                rounds.add(cluster.name, _measure(bench, cluster, workload))


def _unsynced_turn(bench: Bench, cluster: Cluster, rounds: Rounds) -> None:
    with cluster.running():
        _fill(bench, cluster)
        for workload in WORKLOADS_WITHOUT_SYNC:
            rounds.add(cluster.name, _measure(bench, cluster, workload))


def _fill(bench: Bench, cluster: Cluster) -> None:
    cluster.grow_segments()
    cluster.load(64, 0, bench.settings.scaled_seconds(FILL_S))
    cluster.put_leader_first()


def _measure(bench: Bench, cluster: Cluster, workload: Workload) -> dict[str, float]:
    """The load's figures, and the growth of each counter for one operation."""
    before = cluster.counters()
    figures = cluster.load(workload.clients, workload.gets_percent, bench.settings.seconds, "--no-fill")
    for counter, after in cluster.counters().items():
        figures[counter] = (after - before[counter]) / max(figures["ops"], 1)
    return {f"{workload.name}.{figure}": value for figure, value in figures.items()}


# --- tables ----------------------------------------------------------------------------------------------------------

def _rows(figure: str, workloads: list[Workload] = WORKLOADS) -> dict[str, str]:
    return {f"{workload.name}.{figure}": workload.words for workload in workloads}


def _print_tables(bench: Bench, rounds: Rounds, durable: list[str], unsynced: list[str]) -> None:
    table = bench.report.table
    replicated = [name for name in map(phase_name, (3, 4, 5)) if name in rounds]
    memory_row = {"resident_mib": f"after {bench.settings.scaled_count(MEMORY_WRITES)} writes"}
    floor_rows = {"round_trip_us": "round trip between cores", "same_core_round_trip_us": "on one core",
                  "sync_us": "append and sync", "sync_at_once_us": "five at once"}
    bench.report.heading("phase 2: one server, no replica, nothing on disk;  +: a thread a role;  *: --sync never")
    table("Operations a second", rounds, durable, _rows("ops_per_s"), digits=0)
    table("Median latency, us", rounds, durable, _rows("p50_us"), digits=0)
    table("99th percentile, us", rounds, durable, _rows("p99_us"), digits=0)
    table("CPU of all replicas, us an operation", rounds, durable, _rows("cpu_us"), digits=1)
    table("Resident, MiB, all replicas", rounds, durable, memory_row, digits=1)
    table("Messages an operation", rounds, replicated, _rows("messages"), digits=2)
    table("Syncs an operation", rounds, replicated, _rows("syncs"), digits=3)
    table("Errors (median of rounds)", rounds, durable, _rows("errors"), digits=0)
    table("Load's own share of a core", rounds, durable, _rows("generator_busy"), digits=2)
    table("Operations a second, --sync never", rounds, unsynced, _rows("ops_per_s", WORKLOADS_WITHOUT_SYNC), digits=0)
    table("Median latency, us, --sync never", rounds, unsynced, _rows("p50_us", WORKLOADS_WITHOUT_SYNC), digits=0)
    table("CPU, us an operation, --sync never", rounds, unsynced, _rows("cpu_us", WORKLOADS_WITHOUT_SYNC), digits=1)
    table("Floor, us", rounds, ["floor"], floor_rows, digits=1)


def _print_commands(bench: Bench) -> None:
    for client in ("quintet bench --target line://A,B,C,D,E --clients N",
                   f"bench_peer A,B,C,D,E --clients N --connections {REPLICAS}",
                   "bench_peer A,B,C,D,E --dialect zookeeper --clients N"):
        bench.report.command(f"{client} --gets 0 --keys {bench.settings.keys} --no-fill")


# --- goals -----------------------------------------------------------------------------------------------------------

def _judge_beside_etcd(report: Report, rounds: Rounds) -> None:
    if "etcd" not in rounds:
        return
    for phase in (4, 5):
        report.heading(f"Phase {phase} beside etcd, in this run")
        for words, figure, goal in GOALS_BESIDE_ETCD:
            report.judge(f"phase {phase} / etcd, {words}", rounds.ratio(phase_name(phase), "etcd", figure), goal)


def _show_beside_bare(report: Report, rounds: Rounds) -> None:
    """There is no goal: with all replicas on the same cores, the changes that raise these ratios hurt latency."""
    report.heading("Beside the bare program, in this run")
    for phase in (3, 4, 5):
        for figure, words in ROWS_BESIDE_BARE.items():
            for name, bare in ((phase_name(phase), "bare"), (phase_name(phase, syncs=False), "bare*")):
                report.show(f"{name} / {bare}, {words}", rounds.ratio(name, bare, figure))


def _judge_paxos_and_raft(report: Report, rounds: Rounds) -> None:
    report.heading("Our phases, in this run")
    report.judge(f"{ROLE_THREADS} / phase 4, writes/s, 64 clients",
                 rounds.ratio(ROLE_THREADS, phase_name(4), "w64.ops_per_s"), at_least(0.95))
    paxos, raft = phase_name(4), phase_name(5)
    if paxos in rounds and raft in rounds:
        pairs = zip(rounds.values(paxos, "w64.ops_per_s"), rounds.values(raft, "w64.ops_per_s"))
        report.judge("the slower of phases 4 and 5 / the faster",
                     median([quotient(min(pair), max(pair)) for pair in pairs]), at_least(0.8))
