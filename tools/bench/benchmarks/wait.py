"""The group `wait`: three of our replicas beside three Redis servers that sync every write.

Both get SETs in Redis's protocol from the same client. At Redis each is followed by `WAIT 1`, so two of three servers
have it, as with us. Redis's clients are all at its primary; ours are spread, and a single one asks the leader.
"""
from .bench import Bench
from .clusters import Cluster, DurableRedis, QuintetByResp, phase_name
from .report import at_least
from .rounds import Rounds
from .servers import REDIS

SIZE = 3
CLIENTS = (1, 64, 256)


def wait(bench: Bench) -> None:
    clusters: list[Cluster] = [QuintetByResp(bench, phase, size=SIZE) for phase in (4, 5)]
    clusters += [DurableRedis(bench, "redis", SIZE)] if bench.has(REDIS) else []
    rounds = Rounds()
    limit: list[str | int] = ["--ops", 100] if bench.settings.seconds < 1 else []  # bench_peer counts whole seconds
    for _ in range(bench.settings.rounds):
        for cluster in clusters:
            with cluster.running():
                cluster.grow_segments()
                cluster.put_leader_first()
                for clients in CLIENTS:
                    figures = cluster.load(clients, 0, bench.settings.seconds, *limit)
                    rounds.add(cluster.name, {f"{clients}.{name}": value for name, value in figures.items()})
    bench.report.keep_all(rounds)
    bench.report.heading("Three replicas over RESP, every write synced; redis: with WAIT 1")
    for title, figure in (("Writes a second", "ops_per_s"), ("Median latency, us", "p50_us"),
                          ("99th percentile, us", "p99_us"), ("Errors (median of rounds)", "errors")):
        bench.report.table(title, rounds, [cluster.name for cluster in clusters],
                           {f"{clients}.{figure}": f"{clients} clients" for clients in CLIENTS}, digits=0)
    bench.report.heading("Beside Redis, in this run")
    for name in map(phase_name, (4, 5)):
        for clients in CLIENTS:
            bench.report.judge(f"{name} / redis, writes/s, {clients} clients",
                               rounds.ratio(name, "redis", f"{clients}.ops_per_s"), at_least(1))
