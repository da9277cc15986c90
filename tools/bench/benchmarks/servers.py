"""Starts one server on the server's core and on free ports. Each function returns when the server listens."""
import os
import re
import socket
import sys
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from .bench import HOST, Bench, Peer
from .processes import Command, Failure, Process

START_ATTEMPTS = 3  # for example, the UDP port of a free TCP port may be in use
CONNECTIONS_MAX = 10_000  # our default
MANY_THREADS = 8  # a laptop's default

REDIS_SERVER = os.environ.get("REDIS_SERVER") or "redis-server"
REDIS = Peer("Redis", (REDIS_SERVER,))
REDIS_TOOLS = Peer("redis-benchmark", ("redis-benchmark", "redis-cli"))
MEMCACHED = Peer("memcached", ("memcached",))

# The scheme of a target of `quintet bench`, and the listener that it connects to.
LISTENERS = {"line": "tcp", "udp": "udp", "rpc": "rpc", "resp": "resp", "memcache": "memcache",
             "memcache-udp": "memcache-udp"}
SCHEMES_WITH_IDS = ("line", "udp", "rpc")


@dataclass(frozen=True)
class Server:
    process: Process
    addresses: dict[str, str]  # HOST:PORT of each listener
    scheme: str  # its own protocol

    @property
    def name(self) -> str:
        return self.process.name

    def target(self, scheme: str | None = None) -> str:
        scheme = scheme or self.scheme
        return f"{scheme}://{self.addresses[LISTENERS[scheme]]}"

    def id_flags(self, scheme: str | None = None) -> list[str]:
        """With these, `quintet bench` gives its requests IDs where our clients do."""
        return ["--ids"] if (scheme or self.scheme) in SCHEMES_WITH_IDS else []

    def port(self, listener: str) -> int:
        return int(self.addresses[listener].rpartition(":")[2])


def ready_line(process: Process) -> str:
    """Waits for the line `ready tcp=HOST:PORT udp=HOST:PORT …`."""
    pattern = re.compile(r"^ready.*\n", re.MULTILINE)
    process.wait_until(lambda: pattern.search(process.output()), "did not start")
    return str(pattern.findall(process.output())[0])


def start_server(bench: Bench, name: str, command: Command, scheme: str) -> Server:
    """For a server that prints a ready line."""
    process = bench.start(name, command, bench.server_cores)
    return Server(process, dict(re.findall(r"(\w+)=(\S+)", ready_line(process))), scheme)


def log_of(bench: Bench, name: str) -> Path:
    return bench.folder / f"{name}.log"


def phase_1_name(is_baseline: bool = False, threads: int | None = None) -> str:
    return ("baseline" if is_baseline else "ours") + (f"*{threads}" if threads else "")


def start_phase_1(bench: Bench, is_baseline: bool = False, threads: int | None = None) -> Server:
    """It has default flags. On its one core, the default is one thread."""
    return _start_phase_1(bench, phase_1_name(is_baseline, threads), is_baseline,
                          ["--threads", threads] if threads else [])


def start_quiet(bench: Bench, is_baseline: bool = False, launcher: Command = ()) -> Server:
    """Phase 1 that logs no request, however few come. `launcher` stands before the server's command."""
    return _start_phase_1(bench, "quiet", is_baseline, ["--log-level", "warn"], launcher)


def start_redis(bench: Bench) -> Server | None:
    """None if it is not installed."""
    if not bench.has(REDIS):
        return None
    process, address = _start_on_free_port(bench, "redis", lambda port: [
        REDIS_SERVER, "--port", port, "--bind", HOST, "--save", "", "--appendonly", "no", "--io-threads", 1,
        "--maxclients", CONNECTIONS_MAX, "--dir", bench.folder, "--loglevel", "warning"])
    return Server(process, {"resp": address}, "resp")


def start_memcached(bench: Bench) -> Server | None:
    """None if it is not installed."""
    if not bench.has(MEMCACHED):
        return None
    process, address = _start_on_free_port(bench, "memcached", lambda port: [
        "memcached", "-u", "nobody", "-t", 1, "-l", HOST, "-p", port, "-U", port, "-m", 16384, "-c", CONNECTIONS_MAX])
    return Server(process, {"memcache": address, "memcache-udp": address}, "memcache")


def installed(*servers: Server | None) -> list[Server]:
    return [server for server in servers if server]


def say_retry(failure: Failure) -> None:
    print(f"bench: {failure}\nbench: trying other ports", file=sys.stderr)


def _start_phase_1(bench: Bench, name: str, is_baseline: bool, flags: Command, launcher: Command = ()) -> Server:
    command: Command = [*launcher, bench.program("phase1_server", is_baseline), "--tcp", 0, "--udp", 0, "--resp", 0,
                        "--memcache", 0, "--log", log_of(bench, name), *flags]
    return start_server(bench, name, command, "line")


def _start_on_free_port(bench: Bench, name: str, command_for: Callable[[int], Command]) -> tuple[Process, str]:
    for attempt in range(1, START_ATTEMPTS + 1):
        [port] = bench.free_ports(1)
        process = bench.start(name, command_for(port), bench.server_cores)
        try:
            process.wait_until(lambda: _accepts(port) and process.is_running(), "did not start")
            break
        except Failure as failure:
            if attempt == START_ATTEMPTS:
                raise
            say_retry(failure)
            bench.processes.stop(process)
    return process, f"{HOST}:{port}"


def _accepts(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex((HOST, port)) == 0
