"""The group `watch`: waiting for changes beside etcd, and what watchers cost the writers."""
import contextlib
import itertools
import re
import resource
import socket
from collections.abc import Iterator

from .bench import HOST, Bench
from .clusters import REPLICAS, Cluster, Member, QuintetByResp, etcd_cluster, phase_name
from .processes import WAIT_TIMEOUT_S, Failure
from .report import at_least, at_most
from .rounds import Rounds
from .servers import ready_line

IDLE_WATCHERS = 10_000
WRITERS = 64
LINK_DELAY = "5ms"
ROWS = {"leader_us": "write to event at the leader, us", "follower_us": "the same at a follower, us",
        "hand_overs": "hand-overs of a lock a second"}


def watch(bench: Bench) -> None:
    ours = [QuintetByResp(bench, phase) for phase in (4, 5)]
    clusters = [*ours, *etcd_cluster(bench)]
    idle, rounds = bench.settings.scaled_count(IDLE_WATCHERS), Rounds()
    for _ in range(bench.settings.rounds):
        for cluster in clusters:
            with cluster.running():
                cluster.put_leader_first()
                rounds.add(cluster.name, _waits(cluster) | (_costs(cluster, idle) if cluster in ours else {}))
    report = bench.report
    report.keep_all(rounds)
    report.table("Five replicas, medians", rounds, [cluster.name for cluster in clusters], ROWS, digits=0)
    report.heading("Beside etcd, in this run")
    for name in map(phase_name, (4, 5)):
        report.judge(f"{name} / etcd, event at the leader", rounds.ratio(name, "etcd", "leader_us"), at_most(0.5))
        report.judge(f"{name} / etcd, event at a follower", rounds.ratio(name, "etcd", "follower_us"), at_most(0.5))
        report.judge(f"{name} / etcd, hand-overs", rounds.ratio(name, "etcd", "hand_overs"), at_least(3))
    report.heading("A lock's client at each replica, links of 5 ms")
    for phase in 4, 5:
        report.judge(f"{phase_name(phase)}, least turns to an equal share", _least_share(bench, phase), at_least(0.8))
    report.heading(f"{idle:,} idle watchers, or one subscriber that never reads")
    for name in map(phase_name, (4, 5)):
        report.judge(f"{name}, bytes an idle watcher", rounds.median(name, "idle_bytes"), at_most(2048), digits=0)
        report.show(f"{name}, the same with its connection", rounds.median(name, "all_bytes"), digits=0)
        report.judge(f"{name}, writes/s with them, to without", rounds.median(name, "idle_rate"), at_least(0.95))
        report.judge(f"{name}, the same with that subscriber", rounds.median(name, "deaf_rate"), at_least(0.95))


def _waits(cluster: Cluster) -> dict[str, float]:
    is_etcd = cluster.dialect == "etcd"

    def measure(ports: list[int], *flags: str) -> dict[str, float]:
        return cluster.bench.measure([
            cluster.bench.program("bench_watch"), ",".join(f"{HOST}:{port}" for port in ports), "--dialect",
            "etcd" if is_etcd else "quintet", "--time", f"{cluster.bench.settings.seconds * 1000:.0f}ms", *flags])

    clients = [member.ports.client for member in cluster.members]
    lockers = clients if is_etcd else [member.ports.peer for member in cluster.members]
    return {"leader_us": measure(clients[:1])["p50_us"], "follower_us": measure(clients[:2])["p50_us"],
            "hand_overs": measure(lockers, "--lock")["ops_per_s"]}


def _least_share(bench: Bench, phase: int) -> float:
    """The leader's client is nearest to the lock. It is one long run, so that a single turn weighs little."""
    with bench.scope():
        quintet, folder = bench.program("quintet"), bench.folder / "cluster"
        cluster = bench.start(phase_name(phase), [quintet, "cluster", "--phase", phase, "--replicas", REPLICAS,
                                                  "--dir", folder, "--base-port", 0, "--log-level", "warn",
                                                  "--drain-timeout", "100ms"])
        ready_line(cluster)
        for one, other in itertools.combinations(range(1, REPLICAS + 1), 2):
            bench.processes.run([quintet, "ctl", "--dir", folder, "slow", one, other, f"delay={LINK_DELAY}"])
        servers = ",".join(re.findall(r"\brpc=(\S+)", cluster.output()))
        time_ms = 2000 * bench.settings.seconds * bench.settings.rounds
        figures = bench.measure([bench.program("bench_watch"), servers, "--lock", "--time", f"{time_ms:.0f}ms"])
        return figures["least_share"]


def _costs(cluster: Cluster, idle: int) -> dict[str, float]:
    """The rate without watchers is measured before and after, so that a drift of the machine cancels out."""
    seconds = cluster.bench.settings.seconds
    limit: list[str | int] = ["--ops", 100] if seconds < 1 else []  # bench_peer counts whole seconds

    def rate() -> float:
        return cluster.load(WRITERS, 0, seconds, *limit)["ops_per_s"]

    before_mib = cluster.resident_mib()
    with _clients(cluster, idle) as clients:
        connected_mib = cluster.resident_mib()
        _watch_idly(clients)
        watching_mib = cluster.resident_mib()
    first = rate()
    with _clients(cluster, idle) as clients:
        _watch_idly(clients)
        with_idle = rate()
    second = rate()
    with _client(cluster.members[0], b"CONFIG SET notify-keyspace-events KEA\r\nPSUBSCRIBE *\r\n"):
        with_deaf = rate()
    return {"idle_bytes": (watching_mib - connected_mib) * 2**20 / idle,
            "all_bytes": (watching_mib - before_mib) * 2**20 / idle, "idle_rate": 2 * with_idle / (first + second),
            "deaf_rate": 2 * with_deaf / (second + rate())}


@contextlib.contextmanager
def _clients(cluster: Cluster, count: int) -> Iterator[list[socket.socket]]:
    _, limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
    with contextlib.ExitStack() as stack:
        yield [stack.enter_context(_client(cluster.members[number % len(cluster.members)], b"PING\r\n"))
               for number in range(count)]


def _watch_idly(clients: list[socket.socket]) -> None:
    """Each waits for a key or a prefix of its own. The first answer shows that the server has read both requests."""
    for number, client in enumerate(clients):
        request = b"CHANGES idle:%d%s" % (number, b" PREFIX" * (number % 2))
        client.sendall(request + b"\r\n" + request + b" BLOCK 0\r\n")
        _expect_answer(client)


def _client(member: Member, request: bytes) -> socket.socket:
    client = socket.create_connection((HOST, member.ports.client), WAIT_TIMEOUT_S)
    client.sendall(request)
    _expect_answer(client)
    return client


def _expect_answer(client: socket.socket) -> None:
    if not (answer := client.recv(4096)).startswith((b"*", b"+")):
        raise Failure(f"a watcher got the unexpected answer {answer!r}")
