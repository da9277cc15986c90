"""The group `durable`: SETs in Redis's protocol, at three of our replicas and at Redis with `appendfsync always`.

Single SETs go to the primary of three Redis servers. Each is followed by `WAIT 1`, so two of three servers have it, as
with us. Pipelines go to our leader, and to one Redis without replicas.
"""
from .bench import Bench
from .clusters import Cluster, DurableRedis, QuintetByResp, phase_name, show_beside_baseline
from .redis_load import DEPTH, commands_per_s
from .report import at_least
from .rounds import Rounds
from .servers import REDIS, REDIS_TOOLS

SIZE = 3
CLIENTS = {"one": 1, "many": 64}
ROWS = {"one": "1 client", "many": "64 clients", "pipelined": f"pipelines of {DEPTH}"}


def durable(bench: Bench) -> None:
    if not all([bench.has(REDIS_TOOLS), bench.has(REDIS)]):
        return
    ours: list[Cluster] = [QuintetByResp(bench, phase, SIZE, is_baseline)
                           for phase in (4, 5) for is_baseline in bench.versions()]
    replicated, alone, rounds = DurableRedis(bench, "redis", SIZE), DurableRedis(bench, "redis", size=1), Rounds()
    for _ in range(bench.settings.rounds):
        for cluster in (*ours, replicated, alone):
            with cluster.running():
                cluster.warm_up()
                if cluster is not alone:
                    rounds.add(cluster.name, {figure: cluster.write(clients)["ops_per_s"]
                                              for figure, clients in CLIENTS.items()})
                if cluster is not replicated:
                    rate = commands_per_s(bench, cluster.members[0].ports.client, ["-t", "set", "-P", DEPTH])
                    rounds.add(cluster.name, {"pipelined": rate})
    report = bench.report
    report.keep_all(rounds)
    report.table("Durable SETs a second", rounds, [cluster.name for cluster in (*ours, alone)], ROWS, digits=0)
    report.heading("Beside Redis, in this run")
    for name in map(phase_name, (4, 5)):
        for figure, words in ROWS.items():
            report.judge(f"{name} / redis, {words}", rounds.ratio(name, "redis", figure), at_least(1))
    show_beside_baseline(bench, rounds, ROWS)
