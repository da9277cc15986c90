"""The group `failover`: the time from the leader's crash or silence to the next write, beside etcd."""
import time

from .bench import Bench
from .clusters import Cluster, Etcd, Member, etcd_cluster, our_clusters, phase_name, show_beside_baseline
from .processes import Command, Failure
from .report import at_most
from .rounds import Rounds, spread

FAILOVERS = 5
LEADER_ATTEMPTS = 50
LEADER_RETRY_S = 0.1
# A dead process's port refuses connections. A frozen process is as silent as a machine without power.
FAULTS = {"kill": "kill -9", "freeze": "SIGSTOP"}
RAFTS_TIMEOUTS: Command = ["--election-timeout", 400, "--heartbeat-interval", 50]


def failover(bench: Bench) -> None:
    clusters = our_clusters(bench, 4, 5)
    if etcd := etcd_cluster(bench):
        clusters += [*etcd, Etcd(bench, "etcd_quick", tuning=RAFTS_TIMEOUTS)]
    count, rounds = bench.settings.scaled_count(FAILOVERS), Rounds()
    for _ in range(count):
        for cluster in clusters:
            rounds.add(cluster.name, {fault: _fail_leader(bench, cluster, fault) for fault in FAULTS})
    for fault, words in FAULTS.items():
        bench.report.heading(f"From {words} of the leader to the first write, {count} times (no other load)")
        for cluster in clusters:
            median, least, most = spread(rounds.values(cluster.name, fault))
            bench.report.row(cluster.name, f"{median:7.0f} ms  ({least:.0f} ... {most:.0f})")
    bench.report.keep_all(rounds)
    bench.report.heading("Failover, as ratios")
    for name in map(phase_name, (4, 5)):
        bench.report.judge(f"{name} / etcd, kill -9", rounds.ratio(name, "etcd", "kill"), at_most(0.05))
        bench.report.show(f"{name} / etcd, SIGSTOP", rounds.ratio(name, "etcd", "freeze"))
    show_beside_baseline(bench, rounds, FAULTS)


def _fail_leader(bench: Bench, cluster: Cluster, fault: str) -> float:
    """bench_first_write sends the signal itself, so that its clock starts at the fault."""
    with cluster.running():
        leader = _wait_for_leader(cluster)
        cluster.members.remove(leader)
        figures = cluster.first_write("--kill", leader.process.pid, *(["--freeze"] if fault == "freeze" else []))
        bench.processes.kill(leader.process)  # a frozen process does not act on SIGTERM
        return figures["first_write_ms"]


def _wait_for_leader(cluster: Cluster) -> Member:
    for _ in range(LEADER_ATTEMPTS):
        if leader := cluster.leader():
            return leader
        time.sleep(LEADER_RETRY_S)
    raise Failure(f"{cluster.name} has no leader")
