"""The groups `writes` and `paced`: durable writes at full speed and at fixed rates."""
import itertools
import sys

from .bench import Bench
from .clusters import Cluster, etcd_cluster, our_clusters, phase_name, show_beside_baseline
from .report import at_least
from .rounds import Rounds

SIZE = 3
CLIENTS = 64
LARGE_BYTES = 100 * 1024
LARGE_CLIENTS = 16
LARGE_KEYS = 100
LARGE_WARM_UP_WRITES = 1000
LARGE_WRITES_MAX = 10_000  # etcd keeps all old values, and refuses writes at 2 GiB
WARM_UP_TIMEOUT_S = 60
RATES = (1000, 6000)
BUSY_PROCESSES = (0, 2)


def writes(bench: Bench) -> None:
    clusters = our_clusters(bench, 4, 5, 3, size=SIZE) + etcd_cluster(bench, SIZE)
    rounds, rows = Rounds(), {"small": "64 bytes", "large": "100 KiB"}
    for _ in range(bench.settings.headline_rounds()):
        for cluster in clusters:
            with cluster.running():
                rounds.add(cluster.name, {"small": _small_writes(cluster), "large": _large_writes(bench, cluster)})
    report = bench.report
    report.keep_all(rounds)
    report.table("Writes a second, three replicas", rounds, [cluster.name for cluster in clusters], rows, digits=0)
    report.heading("Three replicas, as ratios")
    for name in map(phase_name, (4, 5)):
        for figure, words in rows.items():
            report.judge(f"{name} / etcd, {words}", rounds.ratio(name, "etcd", figure), at_least(3))
    show_beside_baseline(bench, rounds, rows)


def _small_writes(cluster: Cluster) -> float:
    cluster.warm_up()
    return cluster.write(CLIENTS)["ops_per_s"]


def _large_writes(bench: Bench, cluster: Cluster) -> float:
    keys = bench.settings.scaled_count(LARGE_KEYS)
    cluster.load(LARGE_CLIENTS, 0, WARM_UP_TIMEOUT_S, "--value", LARGE_BYTES, "--no-fill",
                 "--ops", bench.settings.scaled_count(LARGE_WARM_UP_WRITES), keys=keys)
    return cluster.write(LARGE_CLIENTS, "--value", LARGE_BYTES, "--ops", LARGE_WRITES_MAX, keys=keys)["ops_per_s"]


def paced(bench: Bench) -> None:
    """A change that raises the top rate can make a lightly loaded cluster slower. This group shows that."""
    clusters, rounds = our_clusters(bench, 4, 5, 3), Rounds()
    cases = {f"{rate} a second, {busy} busy": (busy, rate) for busy, rate in itertools.product(BUSY_PROCESSES, RATES)}
    for _ in range(bench.settings.rounds):
        for cluster in clusters:
            with cluster.running():
                cluster.warm_up()
                rounds.add(cluster.name, {words: _median_us(bench, cluster, *case) for words, case in cases.items()})
    rows = {words: words for words in cases}
    bench.report.table("Median latency, us, five replicas", rounds, [each.name for each in clusters], rows, digits=0)
    show_beside_baseline(bench, rounds, rows)


def _median_us(bench: Bench, cluster: Cluster, busy_processes: int, rate: int) -> float:
    with bench.scope():
        for number in range(busy_processes):
            bench.start(f"busy {number}", [sys.executable, "-c", "while True: pass"])
        return cluster.write(CLIENTS, "--rate", rate)["p50_us"]
