"""What every group gets: the settings, our programs, the cores, a scratch folder and the report."""
import contextlib
import json
import os
import shutil
import socket
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from .processes import Command, Cores, Failure, Process, Supervisor, text_of
from .report import Report

ROOT = Path(__file__).resolve().parents[3]
HOST = "127.0.0.1"
MANY_KEYS = 1_000_000  # a store that is larger than the processor's caches


@dataclass(frozen=True)
class Settings:
    seconds: float = 3
    rounds: int = 5
    headline_rounds_min: int = 1
    items: tuple[int, ...] = (1_000_000,)
    keys: int = 1000
    scale: float = 1  # of the times and counts that have no flag
    backup_keys: tuple[int, ...] = (1_000_000, 10_000_000)
    counted_phases: tuple[int, ...] = (5, 4, 3, 1)  # a server takes seconds to start under callgrind

    def headline_rounds(self) -> int:
        """For the rates that the README shows."""
        return max(self.rounds, self.headline_rounds_min)

    def scaled_seconds(self, seconds: float) -> float:
        return seconds * self.scale

    def scaled_count(self, count: int) -> int:
        return max(1, round(count * self.scale))


QUICK = Settings(seconds=0.05, rounds=1, items=(2000,), keys=100, scale=0.02, backup_keys=(1000,),
                 counted_phases=(5, 1))
# A published run must fit into 20 minutes on two cores. With 7 rounds, the quartiles leave out the best and the worst.
PUBLISHED = Settings(seconds=1, rounds=3, headline_rounds_min=7, backup_keys=(1_000_000,))


@dataclass(frozen=True)
class Peer:
    """Another system, and the programs or files that it needs."""
    name: str
    needs: tuple[str, ...]

    def missing(self) -> list[str]:
        return [need for need in self.needs if not (os.path.exists(need) if "/" in need else shutil.which(need))]


class Bench:
    def __init__(self, programs: Path, settings: Settings, baseline: Path | None = None) -> None:
        self.cores = sorted(os.sched_getaffinity(0))
        if len(self.cores) < 2:
            raise Failure("two cores are needed, one for the server and one for the load")
        if not shutil.which("taskset"):
            raise Failure("taskset is missing: install util-linux")
        self.server_cores: Cores = self.cores[:1]
        self.load_cores: Cores = self.cores[1:2]
        self.programs = programs
        self.baseline = baseline  # the programs of another version
        self.settings = settings
        self.report = Report()
        self.processes = Supervisor()
        self.folder = programs.parent / "bench"  # not in /tmp, which may be in memory: we measure syncs
        self._held = contextlib.ExitStack()  # until the end of the scope

    def versions(self) -> list[bool]:
        """The values of `is_baseline` that this run measures."""
        return [False, True] if self.baseline else [False]

    def program(self, name: str, is_baseline: bool = False) -> Path:
        path = (self.baseline if is_baseline and self.baseline else self.programs) / name
        if not os.access(path, os.X_OK):
            raise Failure(f"{path} is missing: run make")
        return path

    def has(self, peer: Peer, remedy: str = "tools/setup.sh bench") -> bool:
        """Whether the peer is installed. If not, the report says that it is skipped."""
        missing = peer.missing()
        if missing:
            self.report.skip(peer.name, f"{missing[0]} is missing; run {remedy}")
        return not missing

    @contextlib.contextmanager
    def scope(self) -> Iterator[None]:
        """Inside, `folder` is new and empty. At the end, what was started inside is stopped and the folder removed."""
        outer = self.folder, self._held
        self.folder.mkdir(exist_ok=True)
        with (tempfile.TemporaryDirectory(prefix="", dir=self.folder) as folder, contextlib.ExitStack() as held,
              self.processes.scope()):
            self.folder, self._held = Path(folder), held
            try:
                yield
            finally:
                self.folder, self._held = outer

    def free_ports(self, count: int) -> list[int]:
        """For servers that can't take port 0. In this scope, the kernel gives these ports to nobody else."""
        holders = [self._held.enter_context(socket.socket()) for _ in range(count)]
        for holder in holders:
            holder.bind((HOST, 0))
            holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)  # so that a server can listen there
        return [holder.getsockname()[1] for holder in holders]

    def start(self, name: str, command: Command, cores: Cores = ()) -> Process:
        return self.processes.start(name, command, self.folder, cores)

    def measure(self, command: Command, cores: Cores = ()) -> dict[str, float]:
        """Runs a program that prints one JSON object, and returns the numbers in it."""
        output = self.processes.run(command, cores)
        try:
            printed = json.loads(output)
        except json.JSONDecodeError:
            raise Failure(f"`{text_of(command)}` printed no JSON: {output}") from None
        return {name: value for name, value in printed.items() if isinstance(value, int | float)}

    def load(self, target: str, *flags: str | float) -> dict[str, float]:
        """Runs `quintet bench` on the load's core."""
        return self.measure([self.program("quintet"), "bench", "--target", target, *flags], self.load_cores)
