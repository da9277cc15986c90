"""The group `wait`: three of our replicas beside three Redis servers that sync every write.

Both get SETs in Redis's protocol from the same client. At Redis each is followed by `WAIT 1`, so two of three servers
have it, as with us. Redis's clients are all at its primary; ours are spread, and a single one asks the leader.
"""
from pathlib import Path

from .bench import HOST, Bench
from .clusters import Cluster, Member, Ports, QuintetByResp, phase_name, resp_client
from .processes import Command
from .report import at_least
from .rounds import Rounds
from .servers import REDIS, REDIS_SERVER

SIZE = 3
CLIENTS = (1, 64, 256)


class _Redis(Cluster):
    """The first member is the primary."""
    dialect = "resp"

    def addresses(self) -> str:
        return f"{HOST}:{self.members[0].ports.client}"

    def _prepare(self, node: int, ports: dict[int, Ports], data: Path) -> Command:
        data.mkdir()
        follows: Command = ["--replicaof", HOST, ports[1].client] if node > 1 else []
        return [REDIS_SERVER, "--port", ports[node].client, "--bind", HOST, "--dir", data, "--loglevel", "warning",
                "--save", "", "--appendonly", "yes", "--appendfsync", "always", "--repl-diskless-sync-delay", 0,
                *follows]

    def _wait_for_write(self) -> None:
        self._repeat_one_write(resp_client(self, 1, "--wait", SIZE - 1))

    def _client(self, clients: int, seconds: float) -> Command:
        return resp_client(self, seconds, "--wait", SIZE // 2)

    def _leads(self, member: Member) -> bool:
        return member == self.members[0]


def wait(bench: Bench) -> None:
    clusters: list[Cluster] = [QuintetByResp(bench, phase, size=SIZE) for phase in (4, 5)]
    clusters += [_Redis(bench, "redis", SIZE)] if bench.has(REDIS) else []
    rounds = Rounds()
    limit: list[str | int] = ["--ops", 100] if bench.settings.seconds < 1 else []  # bench_peer counts whole seconds
    for _ in range(bench.settings.rounds):
        for cluster in clusters:
            with cluster.running():
                cluster.put_leader_first()
                for clients in CLIENTS:
                    figures = cluster.load(clients, 0, bench.settings.seconds, *limit)
                    rounds.add(cluster.name, {f"{clients}.{name}": value for name, value in figures.items()})
    bench.report.heading("Three replicas over RESP, every write synced; redis: with WAIT 1")
    for title, figure in (("Writes a second", "ops_per_s"), ("Median latency, us", "p50_us"),
                          ("99th percentile, us", "p99_us"), ("Errors (median of rounds)", "errors")):
        bench.report.table(title, rounds, [cluster.name for cluster in clusters],
                           {f"{clients}.{figure}": f"{clients} clients" for clients in CLIENTS}, digits=0,
                           for_pages=figure != "errors")
    bench.report.heading("Beside Redis, in this run")
    for name in map(phase_name, (4, 5)):
        for clients in CLIENTS:
            bench.report.judge(f"{name} / redis, writes/s, {clients} clients",
                               rounds.ratio(name, "redis", f"{clients}.ops_per_s"), at_least(1))
