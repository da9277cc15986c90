"""The group `overload`: successful writes against the offered load, beside etcd. docs/BENCHMARKS.md has the method."""
import os
from dataclasses import dataclass

from .bench import ROOT, Bench, Peer
from .charts import curves
from .clusters import Cluster, Etcd, Quintet, etcd_cluster, is_built, phase_name
from .pages import markdown
from .processes import Command, Failure
from .report import at_least, at_most
from .sentinel import PYTHON
from .tables import NAMES
from .timing import COMPILER, STRACE, Timing, strace_launcher

SIZE = 3
SYNC_US = 200_000
CAPACITY_CLIENTS = 4
LOAD_S = 14
LOADS = (0.5, 1, 2, 5, 10)  # in multiples of the capacity
JUDGED_LOADS = (2, 10)
# For each phase: the share of its capacity that it keeps, its percent of UNKNOWN, and its seconds until a new write.
GOALS = {4: (0.8, 1, 8), 5: (0.8, 1, 8), 3: (0.6, 2, 10)}
CELL = "{unknown_percent:.1f} / {refused_percent:.1f} / {recovery_s:.1f}"
GRPC = Peer("python3-grpcio", (PYTHON, "/usr/lib/python3/dist-packages/grpc"))


@dataclass(frozen=True)
class Curve:
    capacity: float  # writes a second
    points: dict[float, dict[str, float]]  # the client's figures at each of LOADS


def overload(bench: Bench) -> None:
    measured = {NAMES.get(cluster.name, cluster.name): _measure(bench, cluster) for cluster in _clusters(bench)}
    if not measured:
        return
    grid = [["Unknown, % / refused, % / recovery, s", "Capacity, writes a second", *(f"{load:g}×" for load in LOADS)]]
    grid += [[name, f"{curve.capacity:.1f}", *map(CELL.format_map, curve.points.values())]
             for name, curve in measured.items()]
    bench.report.heading(markdown(grid))
    chart = bench.programs.parent / "overload.svg"
    rates = {name: {load: each["ok_per_s"] for load, each in curve.points.items()}
             for name, curve in measured.items()}
    capacities = {name: curve.capacity for name, curve in measured.items()}
    chart.write_text(curves("Successful writes a second under overload", rates, capacities), encoding="utf-8")
    bench.report.heading(f"wrote {os.path.relpath(chart)}")


def _clusters(bench: Bench) -> list[Cluster]:
    clusters: list[Cluster] = []
    if bench.has(COMPILER):
        launcher = Timing(bench, SYNC_US).launcher
        clusters += [Quintet(bench, phase, size=SIZE, launcher=launcher, is_baseline=is_baseline)
                     for phase in GOALS if is_built(bench, phase) for is_baseline in bench.versions()]
    if etcd_cluster(bench) and bench.has(STRACE) and bench.has(GRPC):
        quota: Command = ["--quota-backend-bytes", 8 * 2**30]  # etcd keeps all old values
        clusters.append(Etcd(bench, "etcd", SIZE, tuning=quota, launcher=strace_launcher(SYNC_US)))
    return clusters


def _measure(bench: Bench, cluster: Cluster) -> Curve:
    bench.report.heading(f"Overload of {cluster.name}: three replicas, values of 1 MB, syncs of {SYNC_US // 1000} ms")
    client: Command = [PYTHON, "-B", ROOT / "tools/bench/overload_client.py", "--dialect", cluster.dialect,
                       "--seconds", bench.settings.scaled_seconds(LOAD_S)]
    points = {}
    cluster.first_write_timeout = "5s"  # in 2PC, earlier retries would keep each other from the key's lock
    with cluster.running():
        capacity = bench.measure([*client, cluster.addresses(), "--clients", CAPACITY_CLIENTS])["ok_per_s"]
        if not capacity:
            raise Failure(f"{cluster.name} completes no write for {CAPACITY_CLIENTS} clients")
        bench.report.show("capacity, writes a second", capacity, digits=1)
        for load in LOADS:
            points[load] = bench.measure([*client, cluster.addresses(), "--rate", load * capacity])
            bench.report.show(f"successful a second, at {load:g} times that", points[load]["ok_per_s"], digits=1)
    curve = Curve(capacity, points)
    if isinstance(cluster, Quintet) and not cluster.is_baseline:
        _judge(bench, cluster.phase, curve)
    return curve


def _judge(bench: Bench, phase: int, curve: Curve) -> None:
    kept_min, unknown_percent_max, recovery_s_max = GOALS[phase]
    for load in JUDGED_LOADS:
        judge, words, figures = bench.report.judge, f"{phase_name(phase)}, {load} times:", curve.points[load]
        judge(f"{words} successful / capacity", figures["ok_per_s"] / curve.capacity, at_least(kept_min), digits=2)
        judge(f"{words} UNKNOWN, %", figures["unknown_percent"], at_most(unknown_percent_max), digits=1)
        judge(f"{words} until a new write, s", figures["recovery_s"], at_most(recovery_s_max), digits=1)
