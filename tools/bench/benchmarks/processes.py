"""Starts programs, and ends each by its process ID: after a measurement, after a failure, and after a signal."""
import contextlib
import shlex
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from types import FrameType
from typing import IO

WAIT_TIMEOUT_S = 30
STOP_TIMEOUT_S = 30  # from SIGTERM to SIGKILL
POLL_S = 0.02
LAST_LINES = 5  # of a program's output, in a failure's message

Command = Sequence[str | int | float | Path]
Cores = Sequence[int]  # empty: any core


class Failure(Exception):
    """A measurement can't be made. The run ends with this message and exit status 1."""


def words_of(command: Command) -> list[str]:
    return [f"{word:g}" if isinstance(word, float) else str(word) for word in command]


def text_of(command: Command) -> str:
    return shlex.join(words_of(command))


class Process:
    """A program in the background. Its output goes to two files in `folder`."""

    def __init__(self, name: str, child: subprocess.Popen[bytes], folder: Path) -> None:
        self.name = name
        self.pid = child.pid
        self.child = child
        self._folder = folder

    def is_running(self) -> bool:
        return self.child.poll() is None

    def output(self) -> str:
        return (self._folder / f"{self.name}.out").read_text(errors="replace")

    def failure(self, what: str) -> Failure:
        """A failure that shows the exit status, and the last lines that the program printed."""
        errors = (self._folder / f"{self.name}.err").read_text(errors="replace")
        status = "" if self.is_running() else f" (exit status {self.child.returncode})"
        lines = self.output().splitlines()[-LAST_LINES:] + errors.splitlines()[-LAST_LINES:]
        return Failure("\n  ".join([f"{self.name} {what}{status}", *lines]))

    def wait_until(self, holds: Callable[[], object], otherwise: str) -> None:
        """Fails with the words `otherwise` if the program ends first, or after WAIT_TIMEOUT_S."""
        deadline = time.monotonic() + WAIT_TIMEOUT_S
        while not holds():
            if not self.is_running() or time.monotonic() > deadline:
                raise self.failure(otherwise)
            time.sleep(POLL_S)

    def cpu_us(self) -> float:
        """Processor time so far, in user mode and in the kernel."""
        return time.clock_gettime_ns(~self.pid << 3 | 2) / 1000  # the clock that clock_getcpuclockid() names

    def resident_bytes(self) -> int:
        """Resident memory, without the program's code."""
        lines = Path(f"/proc/{self.pid}/status").read_text().splitlines()
        return 1024 * sum(int(line.split()[1]) for line in lines if line.startswith(("RssAnon", "RssShmem")))


class Supervisor:
    """Owns every child process. It turns SIGINT, SIGTERM and SIGHUP into SystemExit, so that each scope cleans up."""

    def __init__(self) -> None:
        self._running: list[Process] = []
        self._signal: int | None = None  # the first one that arrived
        self._defers_signals = False
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            if signal.getsignal(number) != signal.SIG_IGN:  # as under nohup
                signal.signal(number, self._on_signal)

    def start(self, name: str, command: Command, folder: Path, cores: Cores = ()) -> Process:
        """Starts a program that runs until stop(), or until the end of the scope."""
        with (open(folder / f"{name}.out", "wb") as output, open(folder / f"{name}.err", "wb") as errors,
              self._signals_deferred()):
            child = _spawn(command, cores, output, errors)
            self._running.append(Process(name, child, folder))
        return self._running[-1]

    def run(self, command: Command, cores: Cores = (), quiet: bool = False) -> str:
        """Runs a program to its end, and returns its output. If `quiet`, only a failure shows its standard error."""
        with contextlib.ExitStack() as cleanup:
            with self._signals_deferred():
                child = _spawn(command, cores, subprocess.PIPE, subprocess.PIPE if quiet else None)
                cleanup.enter_context(child)
                cleanup.callback(child.kill)  # does nothing to a child that has ended
            output, errors = (text.decode(errors="replace") if text else "" for text in child.communicate())
        if child.returncode != 0:
            raise Failure(f"`{text_of(command)}` failed (exit status {child.returncode})\n{output}{errors}".rstrip())
        return output

    def stop(self, *processes: Process) -> None:
        """Returns when they have ended."""
        with self._signals_deferred():
            for process in processes:
                process.child.terminate()
            for process in processes:
                _wait_or_kill(process)
                self._running.remove(process)

    def kill(self, *processes: Process) -> None:
        """As stop(), by SIGKILL."""
        for process in processes:
            process.child.kill()
        self.stop(*processes)

    @contextlib.contextmanager
    def scope(self) -> Iterator[None]:
        """Stops all that was started inside. A program that ended by itself is a failure."""
        older = set(self._running)
        try:
            yield
            self.check()
        except (Failure, OSError) as failure:
            raise self._with_cause(failure, older) from None
        finally:
            self.stop(*(process for process in self._running if process not in older))

    def check(self) -> None:
        """Fails if a program has ended that should still run."""
        for process in self._running:
            if not process.is_running():
                raise process.failure("has ended")

    def _with_cause(self, failure: Exception, older: set[Process]) -> Failure:
        """A load often fails because its server has crashed. Then the message has the server's last lines too."""
        causes = [str(process.failure("has ended")) for process in self._running
                  if process not in older and not process.is_running()
                  and not str(failure).startswith(f"{process.name} ")]
        return Failure("\n".join([str(failure), *causes]))

    def _on_signal(self, number: int, _frame: FrameType | None) -> None:
        if self._signal is None:  # a second Ctrl-C must not interrupt the cleanup
            self._signal = number
            if not self._defers_signals:
                sys.exit(128 + number)

    @contextlib.contextmanager
    def _signals_deferred(self) -> Iterator[None]:
        """An exit in the middle of a start or a stop would leave a child behind."""
        earlier = self._signal
        self._defers_signals = True
        try:
            yield
        finally:
            self._defers_signals = False
            if earlier is None and self._signal is not None:
                sys.exit(128 + self._signal)


def _spawn(command: Command, cores: Cores, output: IO[bytes] | int,
           errors: IO[bytes] | int | None) -> subprocess.Popen[bytes]:
    pinned = ["taskset", "-c", ",".join(map(str, cores))] if cores else []
    return subprocess.Popen(pinned + words_of(command), stdin=subprocess.DEVNULL, stdout=output, stderr=errors)


def _wait_or_kill(process: Process) -> None:
    try:
        process.child.wait(STOP_TIMEOUT_S)
    except subprocess.TimeoutExpired:
        process.child.kill()
        process.child.wait()
        print(f"bench: {process.name} was killed, because it ignored SIGTERM for {STOP_TIMEOUT_S} s", file=sys.stderr)
