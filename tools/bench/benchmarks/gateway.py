"""The group `gateway`: PUTs through `quintet gateway`, beside etcd's own clients on the same members."""
from .bench import HOST, Bench, Peer
from .clusters import Cluster, etcd_cluster
from .report import at_least
from .rounds import Rounds
from .servers import log_of, ready_line

CLIENTS = 64
ROWS = {"ops_per_s": f"writes a second, {CLIENTS} clients", "p50_us": "median of one client, us"}


def gateway(bench: Bench) -> None:
    clusters = etcd_cluster(bench)
    if not clusters or not is_built(bench):
        return
    rounds = Rounds()
    for number in range(bench.settings.rounds):
        with clusters[0].running():
            for name, figures in _take_turns(bench, clusters[0], gateway_first=number % 2 == 1).items():
                rounds.add(name, figures)
    bench.report.keep_all(rounds)
    bench.report.table("Five members of etcd, medians", rounds, ["etcd", "gateway"], ROWS, digits=0)
    bench.report.heading("Beside etcd, in this run")
    bench.report.judge("gateway / etcd, writes/s", rounds.ratio("gateway", "etcd", "ops_per_s"), at_least(0.8))


def is_built(bench: Bench) -> bool:
    return bench.has(Peer("the gateway", (str(bench.programs / "etcd_gateway"),)), "make gateway")


def _take_turns(bench: Bench, etcd: Cluster, gateway_first: bool) -> dict[str, dict[str, float]]:
    [port] = bench.free_ports(1)
    ready_line(bench.start("the gateway", [
        bench.program("quintet"), "gateway", "--etcd", etcd.addresses(), "--tcp", port, "--udp", "off", "--rpc", "off",
        "--log", log_of(bench, "gateway")]))
    seconds = bench.settings.seconds

    def load(name: str, clients: int) -> dict[str, float]:
        if name == "etcd":
            return etcd.load(clients, 0, seconds)
        return bench.measure([bench.program("quintet"), "bench", "--target", f"line://{HOST}:{port}", "--ids",
                              "--seconds", seconds, "--clients", clients, "--gets", 0, "--keys", bench.settings.keys])

    etcd.put_leader_first()
    return {name: {"ops_per_s": load(name, CLIENTS)["ops_per_s"], "p50_us": load(name, 1)["p50_us"]}
            for name in sorted(["etcd", "gateway"], reverse=gateway_first)}
