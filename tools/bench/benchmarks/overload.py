"""The group `overload`: what happens to writes beyond the capacity, beside etcd. docs/BENCHMARKS.md has the method."""
from .bench import ROOT, Bench, Peer
from .clusters import Cluster, Etcd, Quintet, etcd_cluster, phase_name
from .processes import Command, Failure
from .report import at_least, at_most
from .rounds import Rounds
from .timing import COMPILER, STRACE, Timing, strace_launcher

SIZE = 3
SYNC_US = 200_000
CAPACITY_CLIENTS = 4
CAPACITY_S = 10
LOAD_S = 14
LOAD_FACTOR = 5  # of the capacity
# For each phase: the share of its capacity that it keeps, its percent of UNKNOWN, and its seconds until a new write.
GOALS = {4: (0.8, 1, 8), 5: (0.8, 1, 8), 3: (0.6, 2, 10)}
ROWS = {"capacity": "capacity, writes a second", "ok_per_s": f"successful at {LOAD_FACTOR} times that",
        "refused_percent": "refused, %", "unknown_percent": "unknown, %", "recovery_s": "until a new write, s"}
PYTHON = "/usr/bin/python3"  # the one that sees Debian's packages
GRPC = Peer("python3-grpcio", (PYTHON, "/usr/lib/python3/dist-packages/grpc"))


def overload(bench: Bench) -> None:
    if not bench.has(COMPILER):
        return
    launcher, rounds = Timing(bench, SYNC_US).launcher, Rounds()
    clusters: list[Cluster] = [Quintet(bench, phase, SIZE, is_baseline, launcher)
                               for phase in GOALS for is_baseline in bench.versions()]
    if etcd_cluster(bench) and bench.has(STRACE) and bench.has(GRPC):
        quota: Command = ["--quota-backend-bytes", 8 * 2**30]  # etcd keeps all old values
        clusters.append(Etcd(bench, "etcd", SIZE, tuning=quota, launcher=strace_launcher(SYNC_US)))
    for cluster in clusters:
        rounds.add(cluster.name, _measure(bench, cluster))
    report = bench.report
    report.keep_all(rounds)
    report.table(f"Values of 1 MB, syncs of {SYNC_US // 1000} ms", rounds, [each.name for each in clusters], ROWS, 1)
    report.heading("Under overload")
    for phase, (kept_min, unknown_percent_max, recovery_s_max) in GOALS.items():
        name = phase_name(phase)
        figures = {figure: rounds.median(name, figure) for figure in ROWS}
        report.judge(f"{name}, successful / capacity", figures["ok_per_s"] / figures["capacity"], at_least(kept_min), 2)
        report.judge(f"{name}, UNKNOWN, %", figures["unknown_percent"], at_most(unknown_percent_max), digits=1)
        report.judge(f"{name}, until a new write, s", figures["recovery_s"], at_most(recovery_s_max), digits=1)


def _measure(bench: Bench, cluster: Cluster) -> dict[str, float]:
    def load(seconds: float, *pace: str | float) -> dict[str, float]:
        return bench.measure([PYTHON, "-B", ROOT / "tools/bench/overload_client.py", cluster.addresses(),
                              "--dialect", cluster.dialect, "--seconds", bench.settings.scaled_seconds(seconds), *pace])

    cluster.first_write_timeout = "5s"  # in 2PC, earlier retries would keep each other from the key's lock
    with cluster.running():
        capacity = load(CAPACITY_S, "--clients", CAPACITY_CLIENTS)["ok_per_s"]
        if not capacity:
            raise Failure(f"{cluster.name} completes no write for {CAPACITY_CLIENTS} clients")
        return {"capacity": capacity, **load(LOAD_S, "--rate", LOAD_FACTOR * capacity)}
