"""The group `lifetime`: what a replica costs with 200 MB of data. docs/BENCHMARKS.md has the method.

It sees snapshots by their files, so it needs no request log, and does not know the rule that makes them due.
"""
import abc
import contextlib
import itertools
import os
import re
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from .bench import Bench
from .clusters import Cluster, Etcd, Member, Ports, QuintetByResp, etcd_cluster, http_get, phase_name
from .processes import Command, Failure
from .report import at_most
from .rounds import Rounds

SIZE = 3
KEYS = 200_000  # a multiple of ETCD_SNAPSHOT_WRITES
VALUE_BYTES = 984  # 1,000 with the key
CLIENTS = 512
ETCD_SNAPSHOT_WRITES = 100_000  # the default of etcd 3.4
STEP_TIMEOUT_S = 600
POLL_S = 0.005
SAMPLE_S = 0.25
ROWS = {"memory_mb": "peak memory, MB", "disk_mb": "peak disk space, MB", "restart_s": "restart, s"}


class _Store(Cluster):
    """A cluster that is filled, and then overwritten. Each cost is that of its most expensive member."""
    keys = 0
    _seeds = itertools.count(1)  # each load draws other keys

    def measure(self, keys: int) -> dict[str, float]:
        self.keys = keys
        with self.running(), self._peaks() as peaks:
            self.bench.measure(self._writer("--ops", 1))
            self._await_snapshots()
            restart_s = self._overwrite_and_restart()
        return {**peaks, "restart_s": restart_s}

    @abc.abstractmethod
    def _overwrite_and_restart(self) -> float:
        """Kills the leader when it has most to replay. Returns the seconds of its restart."""

    def _await_snapshots(self) -> None:
        """Returns when no member writes a snapshot."""

    def _writer(self, *flags: str | int) -> Command:
        return [self.bench.program("bench_peer"), self.addresses(), "--dialect", self.dialect, "--clients", CLIENTS,
                "--gets", 0, "--keys", self.keys, "--value", VALUE_BYTES, "--seconds", STEP_TIMEOUT_S,
                "--seed", next(self._seeds), "--connections", 4 * SIZE, *flags]

    def _restart_s(self, place: int, port: int, health_page: str) -> float:
        def is_healthy() -> bool:
            with contextlib.suppress(ConnectionError, TimeoutError):
                return http_get(port, health_page).startswith("HTTP/1.0 200")
            return False

        old = self.members[place]
        self.bench.processes.kill(old.process)
        assert isinstance(command := old.process.child.args, list)
        began = time.monotonic()
        self.members[place] = Member(self.bench.start(old.process.name, command), old.ports)
        self._wait(is_healthy, "does not restart")
        return time.monotonic() - began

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
    def _overwrite_and_restart(self) -> float:
        """The disk keeps two snapshots, so the third after the fill has the peak of an old store."""
        leader = self._leader_place()
        for _ in range(2):
            self._write_until_snapshot(leader, self._newest(leader))
            self._await_snapshots()
        older = self._newest(leader)
        self._write_until_snapshot(leader, older)
        restart_s = self._restart_s(leader, self.members[leader].ports.extra, "/healthz")
        self._write_until_snapshot(leader, older)
        self._await_snapshots()
        return restart_s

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

    def _overwrite_and_restart(self) -> float:
        """The fill ends with a snapshot, and these writes end shortly before the next one."""
        writes = self.bench.settings.scaled_count(ETCD_SNAPSHOT_WRITES * 9 // 10)
        self.bench.measure(self._writer("--no-fill", "--ops", writes))
        leader = self._leader_place()
        return self._restart_s(leader, self.members[leader].ports.client, "/health")


def lifetime(bench: Bench) -> None:
    report, keys, rounds = bench.report, bench.settings.scaled_count(KEYS), Rounds()
    stores: list[_Store] = [_QuintetStore(bench, 5, SIZE, is_baseline) for is_baseline in bench.versions()]
    stores += [_EtcdStore(bench, etcd.name, SIZE) for etcd in etcd_cluster(bench)]
    for store in stores:
        rounds.add(store.name, store.measure(keys))
    data_mb = keys / 1000
    report.keep_all(rounds)
    report.table(f"One of three replicas, {data_mb:g} MB", rounds, [store.name for store in stores], ROWS, digits=1)
    report.heading("Beside the bounds of docs/operations/capacity.md")
    for figure, bound_mb in (("memory_mb", 1.3 * data_mb + 201), ("disk_mb", 8 * data_mb + 105)):
        report.judge(ROWS[figure], rounds.median(phase_name(5), figure), at_most(bound_mb), digits=0)
