"""The group `watch`: waiting for a change and for a lock, beside etcd."""
from .bench import HOST, Bench
from .clusters import Cluster, QuintetByResp, etcd_cluster, phase_name
from .report import at_least, at_most
from .rounds import Rounds

ROWS = {"event_us": "write to event at a follower, us", "hand_overs": "hand-overs of a lock a second"}


def watch(bench: Bench) -> None:
    clusters, rounds = [*(QuintetByResp(bench, phase) for phase in (4, 5)), *etcd_cluster(bench)], Rounds()
    for _ in range(bench.settings.rounds):
        for cluster in clusters:
            with cluster.running():
                cluster.put_leader_first()
                rounds.add(cluster.name, _waits(cluster))
    report = bench.report
    report.keep_all(rounds)
    report.table("Five replicas, medians", rounds, [cluster.name for cluster in clusters], ROWS, digits=0)
    report.heading("Beside etcd, in this run")
    for name in map(phase_name, (4, 5)):
        report.judge(f"{name} / etcd, event", rounds.ratio(name, "etcd", "event_us"), at_most(0.5))
        report.judge(f"{name} / etcd, hand-overs", rounds.ratio(name, "etcd", "hand_overs"), at_least(3))


def _waits(cluster: Cluster) -> dict[str, float]:
    is_etcd = cluster.dialect == "etcd"

    def measure(ports: list[int], *flags: str) -> dict[str, float]:
        return cluster.bench.measure([
            cluster.bench.program("bench_watch"), ",".join(f"{HOST}:{port}" for port in ports), "--dialect",
            "etcd" if is_etcd else "quintet", "--time", f"{cluster.bench.settings.seconds * 1000:.0f}ms", *flags])

    clients = [member.ports.client for member in cluster.members]
    lockers = clients if is_etcd else [member.ports.peer for member in cluster.members]
    return {"event_us": measure(clients[:2])["p50_us"], "hand_overs": measure(lockers, "--lock")["ops_per_s"]}
