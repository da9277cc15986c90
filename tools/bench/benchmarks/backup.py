"""The group `backup`: backup, restore and a new member's catch-up, for each size of the store.

One replica without syncs is filled, and its backup is the store of all phases. Then each phase restores three founders,
starts them, takes a backup, and adds a fourth member. One client writes all the time.
"""
import contextlib
import re
import socket
import threading
import time
from collections.abc import Iterator
from pathlib import Path

from .bench import HOST, Bench
from .clusters import phase_name
from .processes import Command, Failure, Process
from .report import at_least, at_most
from .rounds import Rounds, quotient
from .servers import log_of

PHASES = (3, 4, 5)
FOUNDERS = (1, 2, 3)
NEWCOMER = 4
STEP_TIMEOUT_S = 900
POLL_S = 0.005
LINEAR_SLACK = 2  # the time for a key may grow by this factor, as the store outgrows the caches

TIMES = {"backup_s": "backup", "restore_s": "restore and start", "catch_up_s": "catch-up"}
ROWS = {"backup_s": "backup, s", "backup_mib": "  its peak memory, MiB", "backup_writes": "  writes meanwhile",
        "backup_pause_s": "  longest pause of writes, s", "restore_s": "restore of 3 and their start, s",
        "restore_mib": "  the tool's peak memory, MiB", "catch_up_s": "catch-up of a new member, s",
        "catch_up_writes": "  writes meanwhile", "catch_up_pause_s": "  longest pause of writes, s"}


class _Replicas:
    """The ports and flags of one cluster, in the current scope's folder."""

    def __init__(self, bench: Bench, phase: int, founders: tuple[int, ...]) -> None:
        self.bench = bench
        self.phase = phase
        self.founders = founders
        ports = bench.free_ports(2 * NEWCOMER)
        self.tcp = dict(enumerate(ports[:NEWCOMER], 1))
        self.rpc = {node: f"{HOST}:{port}" for node, port in enumerate(ports[NEWCOMER:], 1)}

    def servers(self) -> str:
        return ",".join(self.rpc[node] for node in self.founders)

    def identity(self, node: int) -> Command:
        peers = ",".join(f"{each}={self.rpc[each]}" for each in sorted({*self.founders, node}))
        return ["--node", node, "--peers", peers, "--data", self.bench.folder / f"data{node}"]

    def start(self, node: int, *flags: str) -> Process:
        return self.bench.start(f"member {node}", [
            self.bench.program(f"phase{self.phase}_server"), *self.identity(node), "--rpc", self.rpc[node],
            "--tcp", self.tcp[node], "--udp", "off", "--log", log_of(self.bench, str(node)), *flags])

    def wait_for(self, node: int, line: str, answer: str) -> None:
        deadline = time.monotonic() + STEP_TIMEOUT_S
        while not _ask(self.tcp[node], line).startswith(answer):
            self.bench.processes.check()
            if time.monotonic() > deadline:
                raise Failure(f"member {node} does not answer {line} with {answer}")
            time.sleep(POLL_S)


def backup(bench: Bench) -> None:
    sizes, rounds = sorted(set(bench.settings.backup_keys)), {}
    for keys in sizes:
        rounds[keys] = Rounds()
        with bench.scope():
            file = _filled_backup(bench, keys)
            for phase in PHASES:
                with bench.scope():
                    rounds[keys].add(phase_name(phase), _measure(_Replicas(bench, phase, FOUNDERS), file))
            title = f"{keys} keys, a file of {file.stat().st_size / 2**20:.0f} MiB"
        bench.report.keep_all(rounds[keys], f"{keys}.")
        bench.report.table(title, rounds[keys], list(map(phase_name, PHASES)), ROWS, digits=2)
    for name in map(phase_name, PHASES):
        bench.report.heading(f"{name}, {sizes[-1]} keys")
        small, large = rounds[sizes[0]], rounds[sizes[-1]]
        bench.report.judge("writes during the backup", large.median(name, "backup_writes"), at_least(1), digits=0)
        if len(sizes) == 1:
            continue
        for figure, words in TIMES.items():
            growth = quotient(large.median(name, figure) / sizes[-1], small.median(name, figure) / sizes[0])
            bench.report.judge(f"{words}, time a key / at {sizes[0]}", growth, at_most(LINEAR_SLACK))
        for figure, words in (("backup_mib", "backup"), ("restore_mib", "restore")):
            growth = quotient(large.median(name, figure), small.median(name, figure))
            bench.report.judge(f"{words}, memory / at {sizes[0]}", growth, at_most(1.2))


def _filled_backup(bench: Bench, keys: int) -> Path:
    file = bench.folder / "filled"
    with bench.scope():
        one = _Replicas(bench, 5, (1,))
        one.start(1, "--sync", "never", "--snapshot-every", "64GiB", "--log-level", "warn")
        one.wait_for(1, "PUT first v", "OK")
        bench.load(f"line://{HOST}:{one.tcp[1]}", "--keys", keys, "--fill-only", "--clients", 8, "--depth", 256)
        said = bench.processes.run([bench.program("quintet"), "backup", "--servers", one.servers(), file])
    if f" {keys + 1} keys" not in said:
        raise Failure(f"the store lacks some of {keys} keys: {said}")
    return file


def _measure(replicas: _Replicas, file: Path) -> dict[str, float]:
    bench, figures = replicas.bench, {}
    begun = time.monotonic()
    figures["restore_mib"] = max(_run_tool(bench, "restore", file, "--phase", replicas.phase, *replicas.identity(node))
                                 for node in FOUNDERS)
    for node in FOUNDERS:
        replicas.start(node, "--join")
    for node in FOUNDERS:
        replicas.wait_for(node, "PUT started v", "OK")
    figures["restore_s"] = time.monotonic() - begun

    with _timed_beside_writes(replicas.tcp[1], "backup", figures):
        figures["backup_mib"] = _run_tool(bench, "backup", "--servers", replicas.servers(), bench.folder / "taken")
    with _timed_beside_writes(replicas.tcp[1], "catch_up", figures):
        replicas.start(NEWCOMER, "--join")
        bench.processes.run([bench.program("quintet"), "ctl", "--servers", replicas.servers(), "add", NEWCOMER,
                             replicas.rpc[NEWCOMER]], quiet=True)
        replicas.wait_for(NEWCOMER, "GET first", "VALUE")
    return figures


def _run_tool(bench: Bench, *words: str | int | float | Path) -> float:
    """Runs `quintet`, and returns its peak memory in MiB. The figure of wait4() would include this program's."""
    tool, peak_kib = bench.start(str(words[0]), [bench.program("quintet"), *words]), 0
    while tool.is_running():
        if found := re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{tool.pid}/status").read_text()):
            peak_kib = int(found[1])
        time.sleep(POLL_S)
    bench.processes.stop(tool)
    if tool.child.returncode != 0:
        raise tool.failure("failed")
    return peak_kib / 1024


@contextlib.contextmanager
def _timed_beside_writes(port: int, name: str, figures: dict[str, float]) -> Iterator[None]:
    """Adds the time of the block, how many writes succeeded in it, and the longest time without one."""
    times, is_over = [time.monotonic()], threading.Event()

    def write() -> None:
        sequence = 0
        while not is_over.wait(POLL_S):
            sequence += 1
            if _ask(port, f"@{name}.{sequence} PUT probe{sequence % 1000} v") == f"@{name}.{sequence} OK":
                times.append(time.monotonic())

    writer = threading.Thread(target=write, daemon=True)
    writer.start()
    try:
        yield
    finally:
        moments = [*times, time.monotonic()]
        is_over.set()
    writer.join()
    figures[f"{name}_s"] = moments[-1] - moments[0]
    figures[f"{name}_writes"] = len(moments) - 2
    figures[f"{name}_pause_s"] = max(later - earlier for earlier, later in zip(moments, moments[1:]))


def _ask(port: int, line: str) -> str:
    """Empty if nobody answers."""
    with contextlib.suppress(OSError), socket.create_connection((HOST, port), STEP_TIMEOUT_S) as client:
        client.sendall(f"{line}\n".encode())
        return client.makefile().readline().strip()
    return ""
