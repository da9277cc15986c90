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
from .processes import WAIT_TIMEOUT_S, Command, Failure, Process
from .rounds import Rounds
from .servers import REDIS_SERVER, START_ATTEMPTS, log_of, ready_line, say_retry

REPLICAS = 5
WRITE_ATTEMPTS = 100
WRITE_RETRY_S = 0.2
GROWTH_WRITES = 3072  # 48 MiB, after which a small store's journal reuses segments of their full length
GROWTH_VALUE_BYTES = 16 * 1024
GROWTH_KEYS = 64
GROWTH_CLIENTS = 8
FILL_CLIENTS = 64
WARM_UP_WRITES = 2000

ETCD = Peer("etcd", ("etcd",))


@dataclass(frozen=True)
class Ports:
    """Of one member."""
    client: int
    peer: int
    extra: int  # ours: HTTP


@dataclass(frozen=True)
class Member:
    process: Process
    ports: Ports


class Cluster(abc.ABC):
    """One system. It has members only inside running()."""
    dialect: str  # as bench_peer and bench_first_write name it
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

    def write(self, clients: int, *flags: str | int, keys: int = 0) -> dict[str, float]:
        """One turn without reads. If any write fails, the report says so."""
        figures = self.load(clients, 0, self.bench.settings.seconds, "--no-fill", *flags, keys=keys)
        if figures["errors"]:
            self.bench.report.row(self.name, f"errors with {clients} clients: {figures['errors']:.0f}")
        return figures

    def fill(self, more_writes: int) -> None:
        """Writes every key once, and then random keys."""
        self.load(FILL_CLIENTS, 0, WAIT_TIMEOUT_S, "--ops", more_writes)

    def warm_up(self) -> None:
        """Every system gets the same writes. Afterwards all keys have values, and the leader is the first member."""
        scaled = self.bench.settings.scaled_count
        self.load(GROWTH_CLIENTS, 0, WAIT_TIMEOUT_S, "--no-fill", "--value", GROWTH_VALUE_BYTES,
                  "--ops", scaled(GROWTH_WRITES), keys=GROWTH_KEYS)
        self.fill(scaled(WARM_UP_WRITES))
        self.put_leader_first()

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
    """Its flags only name ports and files, and its requests have IDs. Only the group `counts` changes that."""
    dialect = "line"
    tuning: Command = ()
    id_flags: Command = ("--ids",)

    def __init__(self, bench: Bench, phase: int, size: int = REPLICAS, is_baseline: bool = False,
                 launcher: Command = ()) -> None:
        """`launcher` stands before each server's command."""
        super().__init__(bench, phase_name(phase, is_baseline), size)
        self.phase = phase
        self.is_baseline = is_baseline
        self.launcher = launcher

    def counters(self) -> dict[str, float]:
        metrics = "".join(http_get(member.ports.extra, "/metrics") for member in self.members)
        return {**super().counters(), "messages": _sum_of(metrics, "quintet_messages_sent_total"),
                "syncs": _sum_of(metrics, "quintet_syncs_total")}

    def _prepare(self, node: int, ports: dict[int, Ports], data: Path) -> Command:
        own, peers = ports[node], ",".join(f"{other}={HOST}:{each.peer}" for other, each in ports.items())
        command: Command = [self.bench.program(f"phase{self.phase}_server", self.is_baseline), "--rpc", own.peer,
                            "--node", node, "--data", data, "--peers", peers]
        self.bench.processes.run([*command, "--found"])
        return [*self.launcher, *command, "--join", *self._client_flags(own.client), "--udp", "off",
                "--http", own.extra, "--log", log_of(self.bench, str(node)), *self.tuning]

    def _client_flags(self, port: int) -> Command:
        return ["--tcp", port]

    def _wait_for_write(self) -> None:
        for member in self.members:
            ready_line(member.process)
        super()._wait_for_write()

    def _client(self, clients: int, seconds: float) -> Command:
        return [self.bench.program("quintet"), "bench", "--target", f"line://{self.addresses()}", *self.id_flags,
                "--seconds", seconds]

    def _leads(self, member: Member) -> bool:
        return '"plays_leader": 1' in http_get(member.ports.extra, "/status")


class QuintetByResp(Quintet):
    dialect = "resp"

    def _client_flags(self, port: int) -> Command:
        return ["--tcp", 0, "--resp", port]

    def _wait_for_write(self) -> None:
        self._repeat_one_write()

    def _client(self, clients: int, seconds: float) -> Command:
        return resp_client(self, seconds)


class Etcd(Cluster):
    dialect = "etcd"

    def __init__(self, bench: Bench, name: str, size: int = REPLICAS, tuning: Command = (),
                 launcher: Command = ()) -> None:
        super().__init__(bench, name, size)
        self.tuning = tuning
        self.launcher = launcher

    @contextlib.contextmanager
    def _started(self) -> Iterator[None]:
        """After SIGTERM, a leader would spend seconds looking for a successor."""
        with super()._started():
            yield
            self.bench.processes.check()
            self.bench.processes.kill(*(member.process for member in self.members))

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


def phase_name(phase: int, is_baseline: bool = False) -> str:
    return f"{'baseline' if is_baseline else 'phase'} {phase}"


def our_clusters(bench: Bench, *phases: int, size: int = REPLICAS) -> list[Cluster]:
    """Each is followed by the baseline's, if the run has one."""
    return [Quintet(bench, phase, size, is_baseline) for phase in phases for is_baseline in bench.versions()]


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


def resp_client(cluster: Cluster, seconds: float, *flags: str | int) -> Command:
    return [cluster.bench.program("bench_peer"), cluster.addresses(), "--dialect", cluster.dialect,
            "--seconds", math.ceil(seconds), *flags]


def http_get(port: int, path: str) -> str:
    with socket.create_connection((HOST, port), WAIT_TIMEOUT_S) as connection, connection.makefile() as answer:
        connection.sendall(f"GET {path} HTTP/1.0\r\nHost: {HOST}\r\n\r\n".encode())
        return answer.read()


def _sum_of(metrics: str, name: str) -> float:
    """Adds up a Prometheus metric over all its labels."""
    return sum(map(float, re.findall(rf"^{name}\S* (\S+)", metrics, re.MULTILINE)))
