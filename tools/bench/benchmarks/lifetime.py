"""The group `lifetime`: what a replica costs with 100 MB and with 1 GB. docs/BENCHMARKS.md has the method.

It sees snapshots by their files, so it needs no request log, and does not know the rule that makes them due.
"""
import abc
import contextlib
import itertools
import math
import os
import re
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from .bench import Bench
from .clusters import Cluster, Etcd, Member, Ports, QuintetByResp, etcd_cluster, http_get, phase_name
from .pages import markdown
from .processes import Command, Failure
from .report import at_most
from .rounds import quotient
from .tables import NAMES

SIZE = 3
KEYS = (100_000, 1_000_000)
VALUE_BYTES = 984  # 1,000 with the key
CLIENTS = 512
WRITES_A_SECOND = 3000
WINDOW_WRITES = 4 * WRITES_A_SECOND
USUAL_ATTEMPTS = 5
ETCD_SNAPSHOT_WRITES = 100_000  # the default of etcd 3.4
STEP_TIMEOUT_S = 600
POLL_S = 0.005
SAMPLE_S = 0.25

COSTS = {"memory_mb": "Peak memory, MB", "disk_mb": "Peak disk space, MB", "written_mb": "Written for the fill, MB",
         "restart_ms": "Restart, ms"}
ROWS = {"usual_ms": "p99.9 between snapshots, ms", "snapshot_ms": "p99.9 across a snapshot, ms", **COSTS}


class _Store(Cluster):
    """A cluster that is filled, and then overwritten. Each cost is that of its most expensive member."""
    keys = 0
    _seeds = itertools.count(1)  # each load draws other keys

    def measure(self, keys: int) -> dict[str, float]:
        self.keys = keys
        with self.running(), self._peaks() as peaks:
            self.bench.measure(self._writer("--ops", 1))
            self._await_snapshots()
            figures = {"written_mb": max(map(_written_bytes, self.members)) / 1e6, **self._run_cycles()}
        return figures | peaks

    @abc.abstractmethod
    def _run_cycles(self) -> dict[str, float]:
        """Measures the latencies and the restart."""

    def _await_snapshots(self) -> None:
        """Returns when no member writes a snapshot."""

    def _writer(self, *flags: str | int) -> Command:
        return [self.bench.program("bench_peer"), self.addresses(), "--dialect", self.dialect, "--clients", CLIENTS,
                "--gets", 0, "--keys", self.keys, "--value", VALUE_BYTES, "--seconds", STEP_TIMEOUT_S,
                "--seed", next(self._seeds), "--connections", 4 * SIZE, *flags]

    def _window_p999_ms(self) -> float:
        writes = self.bench.settings.scaled_count(WINDOW_WRITES)
        figures = self.bench.measure(self._writer("--no-fill", "--rate", WRITES_A_SECOND, "--ops", writes))
        if figures["errors"]:
            self.bench.report.row(self.name, f"p99.9 leaves out {figures['errors']:.0f} writes that failed")
        return figures["p999_us"] / 1000

    def _restart_ms(self, place: int, port: int, health_page: str) -> float:
        def is_healthy() -> bool:
            with contextlib.suppress(ConnectionError, TimeoutError):
                return http_get(port, health_page).startswith("HTTP/1.0 200")
            return False

        old = self.members[place]
        old.process.child.kill()
        self.bench.processes.stop(old.process)
        assert isinstance(command := old.process.child.args, list)
        began = time.monotonic()
        self.members[place] = Member(self.bench.start(old.process.name, command), old.ports)
        self._wait(is_healthy, "does not restart")
        return 1000 * (time.monotonic() - began)

    def _wait(self, holds: Callable[[], bool], otherwise: str) -> None:
        deadline = time.monotonic() + STEP_TIMEOUT_S
        while not holds():
            self.bench.processes.check()
            if time.monotonic() > deadline:
                raise Failure(f"{self.name} {otherwise}")
            time.sleep(POLL_S)

    def _leader_place(self) -> int:
        return self.members.index(self.leader() or self.members[0])

    def _data(self, place: int) -> Path:
        return self.bench.folder / str(place + 1)

    @contextlib.contextmanager
    def _peaks(self) -> Iterator[dict[str, float]]:
        peaks, has_ended = {"memory_mb": 0.0, "disk_mb": 0.0}, threading.Event()

        def sample() -> None:
            while not has_ended.wait(SAMPLE_S):
                for place, member in enumerate(self.members):
                    with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # it has just gone
                        peaks["memory_mb"] = max(peaks["memory_mb"], member.process.resident_bytes() / 1e6)
                        blocks = sum(file.stat().st_blocks for file in self._data(place).rglob("*"))
                        peaks["disk_mb"] = max(peaks["disk_mb"], 512 * blocks / 1e6)

        with ThreadPoolExecutor(1) as pool:
            sampling = pool.submit(sample)
            try:
                yield peaks
            finally:
                has_ended.set()
            sampling.result()


class _QuintetStore(_Store, QuintetByResp):
    def _run_cycles(self) -> dict[str, float]:
        """The disk keeps two snapshots, so the third after the fill has the peak of an old store."""
        leader = self._leader_place()
        self._write_until_snapshot(leader, self._newest(leader))
        usual_ms = self._usual_ms()

        leader = self._leader_place()
        older = self._newest(leader)
        self._write_until_snapshot(leader, older)
        windows = [self._window_p999_ms()]
        while self._is_writing(leader) and self._newest(leader) == older:
            windows.append(self._window_p999_ms())
        self._await_snapshots()

        older = self._newest(leader)
        self._write_until_snapshot(leader, older)
        restart_ms = self._restart_ms(leader, self.members[leader].ports.extra, "/healthz")
        self._write_until_snapshot(leader, older)
        self._await_snapshots()
        return {"usual_ms": usual_ms, "snapshot_ms": max(windows), "restart_ms": restart_ms}

    def _usual_ms(self) -> float:
        """NaN if some member takes a snapshot in every attempt."""
        for _ in range(USUAL_ATTEMPTS):
            self._await_snapshots()
            before = list(map(self._newest, range(SIZE)))
            p999_ms = self._window_p999_ms()
            self._await_snapshots()
            if before == list(map(self._newest, range(SIZE))):
                return p999_ms
        return math.nan

    def _write_until_snapshot(self, place: int, older: str) -> None:
        """Writes at full speed, until that member begins the snapshot that follows `older`."""
        load = self.bench.start("load", self._writer("--no-fill"))
        self._wait(lambda: self._is_writing(place) or self._newest(place) != older, "begins no snapshot")
        self.bench.processes.stop(load)

    def _await_snapshots(self) -> None:
        self._wait(lambda: not any(map(self._is_writing, range(SIZE))), "does not finish a snapshot")

    def _is_writing(self, place: int) -> bool:
        return (self._data(place) / "unfinished-snapshot").exists()

    def _newest(self, place: int) -> str:
        return max(filter(re.compile("snapshot-[0-9a-f]{16}").fullmatch, os.listdir(self._data(place))), default="")


class _EtcdStore(_Store, Etcd):
    def _prepare(self, node: int, ports: dict[int, Ports], data: Path) -> Command:
        return [*super()._prepare(node, ports, data), "--quota-backend-bytes", 8 * 2**30,
                "--snapshot-count", self.bench.settings.scaled_count(ETCD_SNAPSHOT_WRITES)]

    def _run_cycles(self) -> dict[str, float]:
        """The fill ends with a cycle. The next snapshot falls into the middle of the second window."""
        writes = self.bench.settings.scaled_count(ETCD_SNAPSHOT_WRITES - WINDOW_WRITES * 3 // 2)
        self.bench.measure(self._writer("--no-fill", "--ops", writes))
        usual_ms = self._window_p999_ms()
        leader = self._leader_place()
        restart_ms = self._restart_ms(leader, self.members[leader].ports.client, "/health")
        return {"usual_ms": usual_ms, "snapshot_ms": self._window_p999_ms(), "restart_ms": restart_ms}


def _written_bytes(member: Member) -> int:
    return int(re.findall(r"^write_bytes: (\d+)", Path(f"/proc/{member.process.pid}/io").read_text(), re.MULTILINE)[0])


def lifetime(bench: Bench) -> None:
    report, sizes = bench.report, list(map(bench.settings.scaled_count, KEYS))
    stores: list[_Store] = [_QuintetStore(bench, 5, size=SIZE, is_baseline=each) for each in bench.versions()]
    stores += [_EtcdStore(bench, etcd.name, SIZE) for etcd in etcd_cluster(bench)]
    grid = [["One of three replicas", *ROWS.values()]]
    for store in stores:
        name, measured = NAMES.get(store.name, "Raft of the baseline"), []
        for keys in sizes:
            title = f"{name}, {keys / 1000:,g} MB"
            report.heading(title)
            measured.append(figures := store.measure(keys))
            grid.append([title, *(f"{figures[figure]:,.0f}" for figure in ROWS)])
            for figure, words in ROWS.items():
                report.show(words, figures[figure], digits=1)
        small, large = measured
        growth = {figure: quotient(large[figure], small[figure]) for figure in ROWS}
        grid.append([f"{name}, ratio of the two", *(f"{ratio:.1f}" for ratio in growth.values())])
        if store.name == phase_name(5):
            report.judge("p99.9, across / between", quotient(large["snapshot_ms"], large["usual_ms"]), at_most(5))
            for figure, words in COSTS.items():
                report.judge(f"{words.partition(',')[0]}, large / small", growth[figure], at_most(12))
    report.heading(markdown(grid))
