"""The group `sentinel`: how long clients of python3-redis can't write after one replica fails."""
import re
import urllib.request

from .bench import HOST, ROOT, Bench, Peer
from .clusters import REPLICAS, phase_name
from .processes import WAIT_TIMEOUT_S, Command
from .report import at_most
from .rounds import Rounds
from .servers import ready_line

PYTHON = "/usr/bin/python3"  # the one that sees Debian's packages
CLIENT = Peer("python3-redis", (PYTHON, "/usr/lib/python3/dist-packages/redis"))
FAILURES = "kill -9", "cut-off", "freeze", "SIGTERM"
ROLES = "leader", "follower"
WAIT_MS_MAX = 2000


class FaultyCluster:
    """A `quintet cluster`, whose proxy can cut links."""

    def __init__(self, bench: Bench, phase: int) -> None:
        self._bench = bench
        self._ctl: Command = [bench.program("quintet"), "ctl", "--dir", bench.folder / "cluster"]
        self._process = bench.start("cluster", [bench.program("quintet"), "cluster", "--phase", phase, "--dir",
                                                bench.folder / "cluster", "--base-port", 0, "--log-level", "warn"])
        ready_line(self._process)
        self._resp, self._http = self._ports("resp"), self._ports("http")

    def measure(self, failure: str, role: str) -> dict[str, float]:
        """Causes the failure under load, and repairs it."""
        self._process.wait_until(self._is_whole, "has no five healthy replicas with one leader")
        node, pid = self._replicas(role)[0]
        others = ",".join(str(other) for other in self._resp if other != node)
        ways: dict[str, tuple[Command, Command]] = {
            "kill -9": (["--run", *self._ctl, "kill", node], ["restart", node]),
            "cut-off": (["--run", *self._ctl, "partition", node, others], ["heal"]),
            "freeze": (["--run", *self._ctl, "pause", node], ["resume", node]),
            "SIGTERM": (["--terminate", pid], ["restart", node]),
        }
        cause, repair = ways[failure]
        figures = self._bench.measure([PYTHON, "-B", ROOT / "tools/bench/sentinel_clients.py",
                                       "--ports", *self._resp.values(), "--failing", self._resp[node], *cause])
        self._bench.processes.run([*self._ctl, *repair])
        return figures

    def _ports(self, listener: str) -> dict[int, int]:
        found = re.findall(rf"^node (\d+) .*\b{listener}=\S+:(\d+)", self._process.output(), re.MULTILINE)
        return {int(node): int(port) for node, port in found}

    def _replicas(self, role: str) -> list[tuple[int, int]]:
        """The numbers and processes of those in this role."""
        status = self._bench.processes.run([*self._ctl, "status"])
        found = re.findall(rf"^(\d+) +running +(\d+) .* {role}\b", status, re.MULTILINE)
        return [(int(node), int(pid)) for node, pid in found]

    def _is_whole(self) -> bool:
        return (all(map(_is_healthy, self._http.values()))
                and [len(self._replicas(role)) for role in ROLES] == [1, REPLICAS - 1])


def sentinel(bench: Bench) -> None:
    if not bench.has(CLIENT):
        return
    for phase in 4, 5:
        if bench.has(Peer(phase_name(phase), (str(bench.programs / f"phase{phase}_server"),)), remedy="make"):
            with bench.scope():
                _measure_phase(bench, phase)


def _measure_phase(bench: Bench, phase: int) -> None:
    cluster, rounds = FaultyCluster(bench, phase), Rounds()
    cases = {f"{failure} of {'the' if role == 'leader' else 'a'} {role}": (failure, role)
             for failure in FAILURES for role in ROLES}
    bench.report.heading(f"{phase_name(phase)}: the longest wait for a write by Sentinel, with a timeout of 0.5 s "
                         f"(ms, {bench.settings.rounds} rounds: median, most)")
    for _ in range(bench.settings.rounds):
        for name, case in cases.items():
            rounds.add(name, cluster.measure(*case))
    for name in cases:
        own, others = (f"{rounds.median(name, figure):5.0f} {max(rounds.values(name, figure)):5.0f}"
                       for figure in ("own_ms", "others_ms"))
        bench.report.line(f"  {name:<24} its own client {own}    the other clients {others}")
        waits = rounds.values(name, "own_ms") + rounds.values(name, "others_ms")
        bench.report.keep(f"{name}, ms", f"{max(waits):,.0f}")
    longest = max(wait for name in cases for figure in ("own_ms", "others_ms") for wait in rounds.values(name, figure))
    bench.report.judge(f"{phase_name(phase)}: the longest of all, ms", longest, at_most(WAIT_MS_MAX), digits=0)


def _is_healthy(port: int) -> bool:
    without_proxy = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        without_proxy.open(f"http://{HOST}:{port}/healthz", timeout=WAIT_TIMEOUT_S).close()
    except OSError:
        return False
    return True
