"""Runs servers under callgrind, and reads what each of their functions has cost."""
import os
import re
import shutil
from collections import Counter, defaultdict
from collections.abc import Sequence

from .bench import Bench, Peer
from .processes import Command, Failure, Process

VALGRIND = Peer("valgrind", ("valgrind", "vgdb"))
COMMAND_TIMEOUT_S = 120
ALLOCATORS = {"malloc", "calloc", "realloc", "memalign", "aligned_alloc", "posix_memalign", "mallocx",
              "operator new(unsigned long)", "operator new[](unsigned long)"}  # those of jemalloc call no malloc
NAME = re.compile(r"\((\d+)\)(?: (.*))?")  # only a name's first use in a file has its text


class Profile:
    """The sum of several dumps. Functions go by their names."""

    def __init__(self) -> None:
        self.own: Counter[str] = Counter()  # instructions, without those of the functions that it calls
        self.callers: dict[str, Counter[str]] = defaultdict(Counter)  # a function's inclusive instructions, by caller
        self.system_calls = 0
        self.allocations = 0

    def instructions(self) -> int:
        return sum(self.own.values())

    def add(self, dump: str) -> None:
        names: dict[str, str] = {}
        function = callee = ""
        calls = None  # after a line `calls=`, whose next line has their inclusive cost
        for line in dump.splitlines():
            key, _, value = line.partition("=")
            if key in ("fn", "cfn") and (named := NAME.fullmatch(value)):
                name = names.setdefault(named[1], (named[2] or "").partition("@")[0])
                function, callee = (name, callee) if key == "fn" else (function, name)
            elif key == "calls":
                calls = int(value.split()[0])
            elif line[:1] and line[0] in "0123456789+-*":
                instructions, system_calls = [*line.split(), "0", "0"][1:3]  # after the position; zeros are left out
                if calls is None:
                    self._add_own(function, int(instructions), int(system_calls))
                else:
                    self._add_calls(function, callee, calls, int(instructions))
                calls = None

    def _add_own(self, function: str, instructions: int, system_calls: int) -> None:
        if "clock_gettime" not in function:  # it is slowed, and only under valgrind it is a system call
            self.own[function] += instructions
            self.system_calls += system_calls

    def _add_calls(self, caller: str, callee: str, calls: int, instructions: int) -> None:
        self.callers[callee][caller] += instructions
        if callee in ALLOCATORS and caller not in ALLOCATORS:
            self.allocations += calls


class Callgrind:
    """For one set of servers. Its files lie in the folder of the scope in which it was made."""

    def __init__(self, bench: Bench) -> None:
        self._bench = bench
        self._folder = bench.folder
        self._servers: Sequence[Process] = ()
        self._dumps = 0
        self._pipes = f"--vgdb-prefix={bench.folder / 'vgdb'}"
        valgrind = os.path.realpath(shutil.which("valgrind") or "valgrind")  # Debian's script can't start by a link
        self.launcher: Command = [valgrind, "--tool=callgrind", "--quiet", "--instr-atstart=no", "--separate-recs=1",
                                  "--collect-systime=yes", "--dump-line=no", self._pipes,
                                  f"--callgrind-out-file={bench.folder}/callgrind.%p"]

    def begin(self, servers: Sequence[Process]) -> None:
        """Until now the servers have run uncounted, and much faster."""
        self._servers = servers
        self._tell("instrumentation", "on")

    def reset(self) -> None:
        self._tell("zero")

    def profile(self) -> Profile:
        """Of all servers, since reset()."""
        self._tell("dump")
        self._dumps += 1
        profile = Profile()
        for server in self._servers:
            profile.add((self._folder / f"callgrind.{server.pid}.{self._dumps}").read_text(errors="replace"))
        if not profile.instructions():
            raise Failure("callgrind has counted nothing")
        return profile

    def _tell(self, *words: str) -> None:
        for server in self._servers:
            self._bench.processes.run(["vgdb", self._pipes, f"--pid={server.pid}",
                                       f"--cmd-time-out={COMMAND_TIMEOUT_S}", *words], quiet=True)
