"""Starts the replicas of one system, puts load on them, and reads their counters. They may use every core."""
import abc
import contextlib
import math
import re
import socket
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from .bench import HOST, Bench, Peer
from .machine import package_version
from .processes import WAIT_TIMEOUT_S, Command, Failure, Process
from .rounds import Rounds
from .servers import REDIS_SERVER, START_ATTEMPTS, log_of, ready_line, say_retry

REPLICAS = 5
ROLE_THREADS = "phase 4+"  # the name of Paxos with a thread for each role
ZOOKEEPER_JAR = "/usr/share/java/zookeeper.jar"
WRITE_ATTEMPTS = 100
WRITE_RETRY_S = 0.2
GROWTH_WRITES = 3072  # 48 MiB, after which a small store's journal reuses segments of their full length
GROWTH_VALUE_BYTES = 16 * 1024
GROWTH_KEYS = 64

ETCD = Peer("etcd", ("etcd",))
ZOOKEEPER = Peer("ZooKeeper", (ZOOKEEPER_JAR, "java"))


@dataclass(frozen=True)
class Ports:
    """Of one member."""
    client: int
    peer: int
    extra: int  # ours: HTTP; ZooKeeper: elections


@dataclass(frozen=True)
class Member:
    process: Process
    ports: Ports


class Cluster(abc.ABC):
    """One system. It has members only inside running()."""
    dialect: str  # as bench_peer and bench_first_write name it
    has_reads = True
    first_write_timeout = "1s"  # of each attempt, while the members start

    def __init__(self, bench: Bench, name: str, size: int = REPLICAS) -> None:
        self.bench = bench
        self.name = name
        self.size = size
        self.members: list[Member] = []  # a single client asks the first

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        """Starts new members on empty disks, and waits until they can write."""
        with contextlib.ExitStack() as stack:
            for attempt in range(1, START_ATTEMPTS + 1):
                try:
                    stack.enter_context(self._started())
                    break
                except Failure as failure:
                    if attempt == START_ATTEMPTS:
                        raise Failure(f"{self.name} did not start: {failure}") from None
                    say_retry(failure)
            yield

    def addresses(self) -> str:
        return ",".join(f"{HOST}:{member.ports.client}" for member in self.members)

    def leader(self) -> Member | None:
        for member in self.members:
            with contextlib.suppress(ConnectionError):  # a member that is still starting does not lead
                if self._leads(member):
                    return member
        return None

    def put_leader_first(self) -> None:
        place = self.members.index(self.leader() or self.members[0])
        self.members = self.members[place:] + self.members[:place]

    def load(self, clients: int, gets_percent: int, seconds: float, *flags: str | int,
             keys: int = 0) -> dict[str, float]:
        """Closed-loop clients, spread over all members."""
        return self.bench.measure([*self._client(clients, seconds), "--clients", clients, "--gets", gets_percent,
                                   "--keys", keys or self.bench.settings.keys, *flags])

    def write(self, clients: int, seconds: float, *flags: str | int, keys: int = 0) -> dict[str, float]:
        """A load without reads. If any write fails, the report says so."""
        figures = self.load(clients, 0, seconds, *flags, keys=keys)
        if figures["errors"]:
            self.bench.report.row(self.name, f"errors with {clients} clients: {figures['errors']:.0f}")
        return figures

    def grow_segments(self) -> None:
        """Only Quintet's journal begins with small segments. Fill the keys after this."""

    def counters(self) -> dict[str, float]:
        """What all members have used so far."""
        return {"cpu_us": sum(member.process.cpu_us() for member in self.members)}

    def resident_mib(self) -> float:
        return sum(member.process.resident_bytes() for member in self.members) / 2**20

    def first_write(self, *flags: str | int) -> dict[str, float]:
        return self.bench.measure([self.bench.program("bench_first_write"), self.addresses(),
                                   "--dialect", self.dialect, *flags])

    @contextlib.contextmanager
    def _started(self) -> Iterator[None]:
        with self.bench.scope():
            free = self.bench.free_ports(3 * self.size)
            ports = {node: Ports(*free[3 * node - 3:3 * node]) for node in range(1, self.size + 1)}
            self.members = [Member(self._start_member(node, ports), ports[node]) for node in ports]
            self._wait_for_write()
            self.bench.processes.check()
            yield

    def _start_member(self, node: int, ports: dict[int, Ports]) -> Process:
        return self.bench.start(f"member {node}", self._prepare(node, ports, self.bench.folder / str(node)))

    def _wait_for_write(self) -> None:
        self.first_write("--patience", self.first_write_timeout)

    def _repeat_one_write(self, client: Command = ()) -> None:
        """For protocols that bench_first_write does not speak. bench_peer fails if its fill does."""
        command: Command = [*(client or self._client(1, 1)), "--clients", self.size, "--gets", 0, "--keys", self.size,
                            "--ops", 1]
        for attempt in range(1, WRITE_ATTEMPTS + 1):
            try:
                self.bench.processes.run(command, quiet=True)
                return
            except Failure:
                if attempt == WRITE_ATTEMPTS:
                    raise
            self.bench.processes.check()
            time.sleep(WRITE_RETRY_S)

    @abc.abstractmethod
    def _prepare(self, node: int, ports: dict[int, Ports], data: Path) -> Command:
        """Prepares a member's files, and returns the command that starts it."""

    @abc.abstractmethod
    def _client(self, clients: int, seconds: float) -> Command:
        """The load program, with the flags that differ between systems."""

    @abc.abstractmethod
    def _leads(self, member: Member) -> bool:
        """Asks the member whether it is the leader."""


class Quintet(Cluster):
    """Phase 2 is one server without a disk. Like the other systems it logs no requests, and Paxos has one thread."""
    dialect = "line"

    def __init__(self, bench: Bench, phase: int, syncs: bool = True, size: int = REPLICAS,
                 role_threads: bool = False, launcher: Command = (), is_baseline: bool = False) -> None:
        """`launcher` stands before each server's command."""
        name = ROLE_THREADS if role_threads else phase_name(phase, syncs, is_baseline)
        super().__init__(bench, name, size if phase > 2 else 1)
        self.phase = phase
        self.syncs = syncs
        self.tuning: Command = ["--log-level", "warn", *(["--colocate"] if phase == 4 and not role_threads else [])]
        self.launcher = launcher
        self.is_baseline = is_baseline

    def counters(self) -> dict[str, float]:
        metrics = "".join(http_get(member.ports.extra, "/metrics") for member in self.members)
        return {**super().counters(), "messages": _sum_of(metrics, "quintet_messages_sent_total"),
                "syncs": _sum_of(metrics, "quintet_syncs_total")}

    def grow_segments(self) -> None:
        self.load(8, 0, WAIT_TIMEOUT_S, "--no-fill", "--value", GROWTH_VALUE_BYTES,
                  "--ops", self.bench.settings.scaled_count(GROWTH_WRITES), keys=GROWTH_KEYS)

    def feature_level(self) -> float:
        return _sum_of(http_get(self.members[0].ports.extra, "/metrics"), r"quintet_feature_level\b")

    def _prepare(self, node: int, ports: dict[int, Ports], data: Path) -> Command:
        own = ports[node]
        command: Command = [self.bench.program(f"phase{self.phase}_server", self.is_baseline), "--rpc", own.peer]
        if self.phase > 2:
            peers = ",".join(f"{other}={HOST}:{each.peer}" for other, each in ports.items())
            command = [*command, "--node", node, "--data", data, "--peers", peers]
            self.bench.processes.run([*command, "--found"])
            command = [*command, "--join", *([] if self.syncs else ["--sync", "never"])]
        return [*self.launcher, *command, *self._client_flags(own.client), "--udp", "off", "--http", own.extra,
                "--log", log_of(self.bench, str(node)), *self.tuning]

    def _client_flags(self, port: int) -> Command:
        return ["--tcp", port]

    def _wait_for_write(self) -> None:
        for member in self.members:
            ready_line(member.process)
        super()._wait_for_write()

    def _client(self, clients: int, seconds: float) -> Command:
        return _line_client(self, seconds)

    def _leads(self, member: Member) -> bool:
        return '"plays_leader": 1' in http_get(member.ports.extra, "/status")


class DefaultQuintet(Quintet):
    """Its flags only name ports and files."""

    def __init__(self, bench: Bench, phase: int, size: int = REPLICAS, is_baseline: bool = False) -> None:
        super().__init__(bench, phase, size=size, is_baseline=is_baseline)
        self.tuning = []


class QuintetByResp(Quintet):
    dialect = "resp"

    def _client_flags(self, port: int) -> Command:
        return ["--tcp", 0, "--resp", port]

    def _wait_for_write(self) -> None:
        self._repeat_one_write()

    def _client(self, clients: int, seconds: float) -> Command:
        return resp_client(self, seconds)


class Bare(Cluster):
    """bench_bare. Its clients are all at the first member, which leads."""
    dialect = "line"
    has_reads = False

    def __init__(self, bench: Bench, syncs: bool = True) -> None:
        super().__init__(bench, "bare" if syncs else "bare*")
        self.syncs = syncs

    def addresses(self) -> str:
        return f"{HOST}:{self.members[0].ports.client}"

    def _prepare(self, node: int, ports: dict[int, Ports], data: Path) -> Command:
        followers = ",".join(f"{HOST}:{each.client}" for other, each in ports.items() if other != node)
        return [self.bench.program("bench_bare"), "--tcp", ports[node].client, "--file", data,
                "--sync", "always" if self.syncs else "never", *(["--followers", followers] if node == 1 else [])]

    def _client(self, clients: int, seconds: float) -> Command:
        return _line_client(self, seconds)

    def _leads(self, member: Member) -> bool:
        return member == self.members[0]


class Etcd(Cluster):
    dialect = "etcd"

    def __init__(self, bench: Bench, name: str, size: int = REPLICAS, tuning: Command = (),
                 launcher: Command = ()) -> None:
        super().__init__(bench, name, size)
        self.tuning = tuning
        self.launcher = launcher

    def _prepare(self, node: int, ports: dict[int, Ports], data: Path) -> Command:
        client_url, peer_url = f"http://{HOST}:{ports[node].client}", f"http://{HOST}:{ports[node].peer}"
        members = ",".join(f"n{other}=http://{HOST}:{each.peer}" for other, each in ports.items())
        return [*self.launcher, "etcd", "--name", f"n{node}", "--data-dir", data, "--log-level", "error",
                "--listen-client-urls", client_url, "--advertise-client-urls", client_url,
                "--listen-peer-urls", peer_url, "--initial-advertise-peer-urls", peer_url,
                "--initial-cluster", members, "--initial-cluster-state", "new", *self.tuning]

    def _client(self, clients: int, seconds: float) -> Command:
        """The clients share one connection to each member, which is fastest for etcd."""
        return [self.bench.program("bench_peer"), self.addresses(), "--connections", min(clients, self.size),
                "--seconds", math.ceil(seconds)]

    def _leads(self, member: Member) -> bool:
        return _sum_of(http_get(member.ports.client, "/metrics"), "etcd_server_is_leader") == 1


class ZooKeeper(Cluster):
    dialect = "zookeeper"

    def _prepare(self, node: int, ports: dict[int, Ports], data: Path) -> Command:
        """A durable member, with the smallest heap that is enough for the work."""
        data.mkdir()
        (data / "myid").write_text(f"{node}\n")
        lines = ["tickTime=500", "initLimit=20", "syncLimit=10", "admin.enableServer=false", "maxClientCnxns=0",
                 "4lw.commands.whitelist=srvr", f"clientPortAddress={HOST}", f"dataDir={data}",
                 f"clientPort={ports[node].client}",
                 *(f"server.{other}={HOST}:{each.peer}:{each.extra}" for other, each in ports.items())]
        config = data.with_suffix(".cfg")
        config.write_text("\n".join(lines) + "\n")
        return ["java", "-Xmx512m", "-cp", ZOOKEEPER_JAR, "org.apache.zookeeper.server.quorum.QuorumPeerMain", config]

    def _wait_for_write(self) -> None:
        self._repeat_one_write()

    def _client(self, clients: int, seconds: float) -> Command:
        """Each client has its own session. ZooKeeper answers a session in order, so sharing one delays reads."""
        return [self.bench.program("bench_peer"), self.addresses(), "--dialect", self.dialect,
                "--seconds", math.ceil(seconds)]

    def _leads(self, member: Member) -> bool:
        return "Mode: leader" in _ask(member.ports.client, "srvr")


class DurableRedis(Cluster):
    """Redis with `appendfsync always`. The first member is the primary."""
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
        self._repeat_one_write(resp_client(self, 1, "--wait", self.size - 1))

    def _client(self, clients: int, seconds: float) -> Command:
        return resp_client(self, seconds, "--wait", self.size // 2)

    def _leads(self, member: Member) -> bool:
        return member == self.members[0]


def phase_name(phase: int, syncs: bool = True, is_baseline: bool = False) -> str:
    return f"{'baseline' if is_baseline else 'phase'} {phase}{'' if syncs else '*'}"


def is_built(bench: Bench, phase: int) -> bool:
    """If not, the report says that the phase is skipped."""
    return bench.has(Peer(phase_name(phase), (str(bench.programs / f"phase{phase}_server"),)), remedy="make")


def our_clusters(bench: Bench, *phases: int, syncs: bool = True) -> list[Cluster]:
    """Those whose server is built."""
    return [Quintet(bench, phase, syncs) for phase in phases if is_built(bench, phase)]


def default_clusters(bench: Bench, *phases: int, size: int = REPLICAS) -> list[Cluster]:
    """Each is followed by the baseline's, if the run has one."""
    return [DefaultQuintet(bench, phase, size, is_baseline) for phase in phases for is_baseline in bench.versions()]


def show_beside_baseline(bench: Bench, rounds: Rounds, rows: dict[str, str]) -> None:
    """`rows` has the words for each figure."""
    for phase in (3, 4, 5):
        for figure, words in rows.items():
            bench.report.show_pairs(f"phase {phase} / baseline, {words}",
                                    rounds.ratios(phase_name(phase), phase_name(phase, is_baseline=True), figure))


def etcd_cluster(bench: Bench, size: int = REPLICAS) -> list[Cluster]:
    """Prints its version. Empty if it is not installed."""
    if not bench.has(ETCD):
        return []
    bench.report.fact("Versions", f"etcd {bench.processes.run(['etcd', '--version']).split()[2]}")
    return [Etcd(bench, "etcd", size)]


def zookeeper_cluster(bench: Bench) -> list[Cluster]:
    """Prints its version. Empty if it is not installed."""
    if not bench.has(ZOOKEEPER):
        return []
    bench.report.fact("Versions", f"ZooKeeper {package_version(bench, 'zookeeper')}")
    return [ZooKeeper(bench, "zookeeper")]


def resp_client(cluster: Cluster, seconds: float, *flags: str | int) -> Command:
    return [cluster.bench.program("bench_peer"), cluster.addresses(), "--dialect", cluster.dialect,
            "--seconds", math.ceil(seconds), *flags]


def _line_client(cluster: Cluster, seconds: float) -> Command:
    return [cluster.bench.program("quintet"), "bench", "--target", f"line://{cluster.addresses()}",
            "--seconds", seconds]


def _ask(port: int, request: str) -> str:
    """All that the server sends before it closes the connection."""
    with socket.create_connection((HOST, port), WAIT_TIMEOUT_S) as connection, connection.makefile() as answer:
        connection.sendall(request.encode())
        return answer.read()


def http_get(port: int, path: str) -> str:
    return _ask(port, f"GET {path} HTTP/1.0\r\nHost: {HOST}\r\n\r\n")


def _sum_of(metrics: str, name: str) -> float:
    """Adds up a Prometheus metric over all its labels."""
    return sum(map(float, re.findall(rf"^{name}\S* (\S+)", metrics, re.MULTILINE)))
