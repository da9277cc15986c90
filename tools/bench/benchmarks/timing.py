"""Gives a server's syncs a fixed length, and slows its clocks, by the preloaded library timing.c."""
import os
import struct
import time
from pathlib import Path

from .bench import Bench, Peer
from .processes import Command

COMPILER = Peer("the C compiler", ("cc",))
STRACE = Peer("strace", ("strace",))
SLOWDOWN = struct.Struct("qq")  # as in timing.c
NEVER_NS = 2**63 - 1


class Timing:
    """Its files lie in the folder of the scope in which it was made."""

    def __init__(self, bench: Bench, sync_us: int) -> None:
        library = bench.folder / "timing.so"
        bench.processes.run(["cc", "-O1", "-shared", "-fPIC", "-o", library, Path(__file__).with_suffix(".c"), "-ldl"])
        self._slow_file = bench.folder / "slowdown"
        self._slow_file.write_bytes(SLOWDOWN.pack(NEVER_NS, 1))
        self.launcher: Command = ["env", f"LD_PRELOAD={library}", f"BENCH_SYNC_US={sync_us}",
                                  f"BENCH_SLOW_FILE={self._slow_file}"]

    def slow_clocks(self, factor: int) -> None:
        """From now on, in all servers that the launcher has started. Call it only once."""
        with open(self._slow_file, "r+b", buffering=0) as file:
            for since_ns in (NEVER_NS, time.monotonic_ns()):  # a server must see the factor first
                file.seek(0)
                file.write(SLOWDOWN.pack(since_ns, factor))


def strace_launcher(sync_us: int) -> Command:
    """Gives syncs a fixed length in a Go program such as etcd, whose system calls no preloaded library sees.

    strace stops a new thread at every system call, until the thread makes a traced one. So it also traces
    sigaltstack(), with which each of Go's threads begins. With --daemonize, the server keeps the started process's ID.
    """
    return ["strace", "--daemonize", "--follow-forks", "--seccomp-bpf", "--output", os.devnull,
            "--trace=fdatasync,sigaltstack", f"--inject=fdatasync:retval=0:delay_exit={sync_us}"]
