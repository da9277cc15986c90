"""The group `sentinel`: how long the clients of each library can't write after one replica fails."""
import glob
import os
import re
import shutil
import signal
import threading
import time
import urllib.request
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from .bench import HOST, ROOT, Bench, Peer
from .clusters import REPLICAS, phase_name
from .processes import POLL_S, WAIT_TIMEOUT_S, Command, Failure
from .report import at_most
from .rounds import Rounds
from .servers import ready_line

PYTHON = "/usr/bin/python3"  # the one that sees Debian's packages
NODE_MODULES = ROOT / "build/npm/node_modules"
CLIENTS = ROOT / "tests/e2e/sentinel_clients"
PYTHON_REDIS = Peer("python3-redis", (PYTHON, "/usr/lib/python3/dist-packages/redis"))
RUBY_GEMS = "/usr/share/rubygems-integration/all/gems"
RUBY_GEM = next(glob.iglob(f"{RUBY_GEMS}/redis-[0-9]*"), f"{RUBY_GEMS}/redis")
NODE: Command = ["env", f"NODE_PATH={NODE_MODULES}", "node", f"{CLIENTS}.js"]
OTHER_LIBRARIES: dict[Peer, Command] = {
    Peer("ioredis", ("env", "node", str(NODE_MODULES / "ioredis"))): [*NODE, "ioredis"],
    Peer("node-redis", ("env", "node", str(NODE_MODULES / "redis"))): [*NODE, "node-redis"],
    Peer("ruby-redis", ("ruby", RUBY_GEM)): ["ruby", f"{CLIENTS}.rb"],
    Peer("Predis", ("php", "/usr/share/php/Predis")): ["php", f"{CLIENTS}.php"],
    Peer("Jedis's way", PYTHON_REDIS.needs): [PYTHON, "-B", f"{CLIENTS}.py", "jedis"],
}
ROLES = "leader", "follower"
CASES = {f"{failure} of {'the' if role == 'leader' else 'a'} {role}": (failure, role)
         for failure in ("kill -9", "cut-off", "freeze", "SIGTERM") for role in ROLES}
CASES["lost disk of a follower"] = "lost disk", "follower"
PAUSE_S = 0.01  # after each write
PAUSE_S_MAX = 0.1  # a quick run writes less
PYTHON_WAIT_MS_MAX = 2000
WAIT_MS_MAX = 3000


class Client:
    """A program of tests/e2e/sentinel_clients.*."""

    def __init__(self, bench: Bench, name: str, command: Command) -> None:
        self._process = bench.processes.start(name, command, bench.folder, talks=True)
        self._pause_s = min(PAUSE_S / bench.settings.scale, PAUSE_S_MAX)
        self._sentinels = ""
        self.is_new = False  # its next write makes a new client of the library
        self.port = 0  # of the last acknowledged write
        self.last_call = 0.0  # when that write began
        self._answers: list[float] = []  # when each write was acknowledged

    def begin(self, ports: list[int]) -> None:
        self._sentinels, self.is_new, self._answers = ",".join(map(str, dict.fromkeys(ports))), True, []

    def write_until(self, ends: threading.Event) -> None:
        while not ends.wait(self._pause_s):
            call = time.monotonic()
            line = ""
            if self.is_new:
                line, self.is_new = self._sentinels, False
            port = int(self._process.ask(line))
            self._answers.append(time.monotonic())
            self.port, self.last_call = port, call

    def longest_wait_ms(self, since: float) -> float:
        answers = self._answers
        return 1000 * max(later - earlier for earlier, later in zip(answers, answers[1:]) if later > since)


class FaultyCluster:
    """A `quintet cluster`, whose proxy can cut links, and its clients.

    Each replica has a client of python3-redis. The one that fails also has a client of each other library.
    """

    def __init__(self, bench: Bench, phase: int, libraries: list[Peer]) -> None:
        self._bench = bench
        self._folder = bench.folder / "cluster"
        self._process = bench.start("cluster", [bench.program("quintet"), "cluster", "--phase", phase, "--dir",
                                                self._folder, "--base-port", 0, "--log-level", "warn"])
        ready_line(self._process)
        self._resp, self._http = self._ports("resp"), self._ports("http")
        self._at_node = {node: Client(bench, f"client {node}", [PYTHON, "-B", f"{CLIENTS}.py", "python3-redis"])
                         for node in self._resp}
        self._of_library = {peer.name: Client(bench, peer.name, OTHER_LIBRARIES[peer]) for peer in libraries}
        self._clients = [*self._at_node.values(), *self._of_library.values()]

    def measure(self, failure: str, role: str) -> dict[str, float]:
        """Causes the failure under load, and repairs it. Returns the longest waits in ms."""
        self._process.wait_until(self._is_whole, "does not have five healthy replicas with one leader")
        node, pid = self._replicas(role)[0]
        ports = [self._resp[node], *self._resp.values()]
        for client in self._of_library.values():
            client.begin(ports)
        for home, client in self._at_node.items():
            client.begin([self._resp[home], *ports])  # the failing replica is next, so they may lose time there too
        ends = threading.Event()
        with ThreadPoolExecutor(len(self._clients)) as threads:
            writers = [threads.submit(client.write_until, ends) for client in self._clients]
            try:
                self._settle_at(node)
                began = time.monotonic()
                repair = self._cause(failure, node, pid)
                self._wait_for_writes(but_port=self._resp[node])
            finally:
                ends.set()
                for writer in writers:
                    writer.result()
        self._ctl(*repair)
        waits = {home: client.longest_wait_ms(began) for home, client in self._at_node.items()}
        return {"own": waits.pop(node), "others": max(waits.values()),
                **{name: client.longest_wait_ms(began) for name, client in self._of_library.items()}}

    def _settle_at(self, node: int) -> None:
        """A late switch from the last failure may have moved a client."""
        def are_there() -> bool:
            self._wait_for_writes()
            astray = [client for client in (self._at_node[node], *self._of_library.values())
                      if client.port != self._resp[node]]
            for client in astray:
                client.is_new = True
            return not astray
        _wait_until(are_there, "a client does not use the replica that is to fail")

    def _cause(self, failure: str, node: int, pid: int) -> Command:
        """Returns the words of `quintet ctl` that repair it."""
        if failure == "cut-off":
            self._ctl("partition", node, ",".join(str(other) for other in self._resp if other != node))
            return ["heal"]
        if failure == "freeze":
            self._ctl("pause", node)
            return ["resume", node]
        if failure == "SIGTERM":
            os.kill(pid, signal.SIGTERM)
            _wait_until(lambda: not os.path.exists(f"/proc/{pid}"), "the replica has not ended")
            return ["restart", node]
        self._ctl("kill", node)
        if failure == "kill -9":
            return ["restart", node]
        shutil.rmtree(self._folder / f"data/node{node}")
        self._ctl("restart", node)
        _wait_until(lambda: self._replicas("refused"), "the empty disk is not refused")
        for client in self._clients:  # a new client asks the waiting replica first
            client.is_new = True
        return ["replace", node]

    def _wait_for_writes(self, but_port: int = 0) -> None:
        since = time.monotonic()
        _wait_until(lambda: all(client.last_call > since and client.port != but_port for client in self._clients),
                    "a client still does not write")

    def _ctl(self, *words: object) -> str:
        return self._bench.processes.run([self._bench.program("quintet"), "ctl", "--dir", self._folder,
                                          *map(str, words)])

    def _ports(self, listener: str) -> dict[int, int]:
        found = re.findall(rf"^node (\d+) .*\b{listener}=\S+:(\d+)", self._process.output(), re.MULTILINE)
        return {int(node): int(port) for node, port in found}

    def _replicas(self, role: str) -> list[tuple[int, int]]:
        """The numbers and processes of those in this role."""
        status = self._ctl("status")
        found = re.findall(rf"^(\d+) +running +(\d+) .* {role}\b", status, re.MULTILINE)
        return [(int(node), int(pid)) for node, pid in found]

    def _is_whole(self) -> bool:
        return (all(map(_is_healthy, self._http.values()))
                and [len(self._replicas(role)) for role in ROLES] == [1, REPLICAS - 1])


def sentinel(bench: Bench) -> None:
    if not bench.has(PYTHON_REDIS):
        return
    libraries = [peer for peer in OTHER_LIBRARIES if bench.has(peer)]
    for phase in 4, 5:
        if bench.has(Peer(phase_name(phase), (str(bench.programs / f"phase{phase}_server"),)), remedy="make"):
            with bench.scope():
                _measure_phase(bench, phase, libraries)


def _measure_phase(bench: Bench, phase: int, libraries: list[Peer]) -> None:
    cluster, rounds = FaultyCluster(bench, phase, libraries), Rounds()
    bench.report.heading(f"{phase_name(phase)}: the longest wait for a write by Sentinel, with a timeout of 0.5 s "
                         f"(ms, {bench.settings.rounds} rounds: median, most)")
    for _ in range(bench.settings.rounds):
        for name, case in CASES.items():
            rounds.add(name, cluster.measure(*case))
    for name in CASES:
        own, others = (f"{rounds.median(name, figure):5.0f} {max(rounds.values(name, figure)):5.0f}"
                       for figure in ("own", "others"))
        bench.report.line(f"  {name:<24} its own client {own}    the other clients {others}")
        waits = zip(rounds.values(name, "own"), rounds.values(name, "others"))
        bench.report.keep(name, phase_name(phase), [max(pair) for pair in waits])
    longest = max(wait for name in CASES for figure in ("own", "others") for wait in rounds.values(name, figure))
    bench.report.judge(f"{phase_name(phase)}: the longest of all, ms", longest, at_most(PYTHON_WAIT_MS_MAX), digits=0)
    _report_libraries(bench, phase, [peer.name for peer in libraries], rounds)


def _report_libraries(bench: Bench, phase: int, libraries: list[str], rounds: Rounds) -> None:
    bench.report.heading(f"{phase_name(phase)}: the same for other libraries, with the manual's timeouts (ms, most)")
    bench.report.line(" " * 26 + "".join(f"{library:>13}" for library in libraries))
    for name in CASES:
        waits = "".join(f"{max(rounds.values(name, library)):13.0f}" for library in libraries)
        bench.report.line(f"  {name:<24}{waits}")
    for library in libraries:
        longest = [max(waits) for waits in zip(*(rounds.values(name, library) for name in CASES))]  # of each round
        bench.report.keep(library, phase_name(phase), longest)
        bench.report.judge(f"{phase_name(phase)}: {library}, ms", max(longest), at_most(WAIT_MS_MAX), digits=0)


def _wait_until(holds: Callable[[], object], otherwise: str) -> None:
    deadline = time.monotonic() + WAIT_TIMEOUT_S
    while not holds():
        if time.monotonic() > deadline:
            raise Failure(f"after {WAIT_TIMEOUT_S} s, {otherwise}")
        time.sleep(POLL_S)


def _is_healthy(port: int) -> bool:
    without_proxy = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        without_proxy.open(f"http://{HOST}:{port}/healthz", timeout=WAIT_TIMEOUT_S).close()
    except OSError:
        return False
    return True
