"""The group `counts`: instructions, allocations and system calls an operation, by callgrind.

Callgrind makes a server about 50 times slower. So its clocks are slowed too, and its syncs are long. Otherwise timers
would ring, and batches would shrink.
"""
# The counts are sums over all replicas, and instructions count only in user mode. Only the steady state counts, after a
# warm-up; it includes the opening of the load's connections. Readings of the clock are left out. System calls depend
# most on the size of batches, and so vary most between runs. The servers log no requests, Paxos has
# all its roles on one thread, and the clients send no request IDs.
import contextlib
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass

from .bench import HOST, Bench
from .callgrind import VALGRIND, Callgrind
from .clusters import REPLICAS, Quintet, QuintetByResp, phase_name
from .processes import Command, Process
from .redis_load import DEPTH, TESTS, fill, pipelined
from .report import at_most
from .rounds import Rounds
from .servers import REDIS_TOOLS, start_quiet
from .stages import OTHER, STAGES, by_stage
from .timing import COMPILER, Timing

SLOWER = 50
SYNC_US = 25_000
LOAD_TIMEOUT_S = 600
WARM_UP_SHARE = 0.25  # of the operations that are counted


@dataclass(frozen=True)
class Case:
    name: str
    operations: int
    instructions_max: int | None = None
    clients: int = 64
    gets_percent: int = 0
    redis_test: str = ""  # if redis-benchmark makes the load


@dataclass(frozen=True)
class System:
    """Its cases run one after another on the same servers."""
    title: str
    phase: int
    cases: Sequence[Case]


Load = Callable[[Case, int], int]  # gets how many operations to make, and returns how many it made

WRITE = Case("write", 4000, 15_000)
READ = Case("read", 8000, 7000, gets_percent=100)
SYSTEMS = [
    System("five replicas", 5, [WRITE, READ, Case("one client", 50, 140_000, clients=1)]),
    System("five replicas", 4, [WRITE, READ]),
    System("five replicas", 3, [Case("write", 2000, 60_000)]),
    System("three replicas, pipelined", 5, [Case("SET", 8000, redis_test="set")]),
    System("pipelined", 1, [Case(test.upper(), 2400 if test == "zadd" else 8000, redis_test=test) for test in TESTS]),
]


def counts(bench: Bench) -> None:
    if not all([bench.has(VALGRIND), bench.has(COMPILER), bench.has(REDIS_TOOLS)]):
        return
    goals = []
    for system in SYSTEMS:
        if system.phase not in bench.settings.counted_phases:
            continue
        for is_baseline in bench.versions():
            with bench.scope():
                figures = _count(bench, system, is_baseline)
            _print_tables(bench, system, figures, is_baseline)
            goals += [(f"phase {system.phase}, {case.name}", figures.median(case.name, "instructions"),
                       at_most(case.instructions_max)) for case in system.cases
                      if case.instructions_max and not is_baseline]
    bench.report.heading("Instructions of five replicas")
    for words, instructions, goal in goals:
        bench.report.judge(words, instructions, goal, digits=0)


def _count(bench: Bench, system: System, is_baseline: bool) -> Rounds:
    timing, callgrind, figures = Timing(bench, SYNC_US), Callgrind(bench), Rounds()
    start = _phase_1 if system.phase == 1 else _by_resp if system.cases[0].redis_test else _by_lines
    with start(bench, system, [*timing.launcher, *callgrind.launcher], is_baseline) as (servers, load):
        timing.slow_clocks(SLOWER)
        callgrind.begin(servers)
        for case in system.cases:
            wanted = bench.settings.scaled_count(case.operations)
            load(case, round(WARM_UP_SHARE * wanted) + 1)  # valgrind translates code when it first runs
            callgrind.reset()
            operations = load(case, wanted)
            profile = callgrind.profile()
            totals: dict[str, float] = {"instructions": profile.instructions(), "allocations": profile.allocations,
                                        "system calls": profile.system_calls, **by_stage(profile)}
            figures.add(case.name, {name: total / operations for name, total in totals.items()})
    return figures


def _print_tables(bench: Bench, system: System, figures: Rounds, is_baseline: bool) -> None:
    title = f"{phase_name(system.phase, is_baseline=is_baseline)}, {system.title}"
    cases = [case.name for case in system.cases]
    stages = {stage: f"- {stage}" for stage in (*STAGES, OTHER)}
    bench.report.table(title, figures, cases, {"instructions": "instructions", **stages}, digits=0)
    bench.report.table(title, figures, cases, {name: name for name in ("allocations", "system calls")}, digits=1)


# --- servers and their load ------------------------------------------------------------------------------------------

@contextlib.contextmanager
def _by_lines(bench: Bench, system: System, launcher: Command,
              is_baseline: bool) -> Iterator[tuple[list[Process], Load]]:
    def load(case: Case, operations: int) -> int:
        figures = cluster.load(case.clients, case.gets_percent, LOAD_TIMEOUT_S, "--no-fill", "--ops", operations,
                               "--timeout", f"{LOAD_TIMEOUT_S}s")
        if figures["errors"]:
            bench.report.row(cluster.name, f"errors in the case '{case.name}': {figures['errors']:.0f}")
        return max(int(figures["ops"]), 1)

    cluster = _tuned(Quintet(bench, system.phase, bench.settings.scaled_count(REPLICAS), is_baseline, launcher))
    with cluster.running():
        cluster.load(WRITE.clients, 0, LOAD_TIMEOUT_S, "--fill-only", "--timeout", f"{LOAD_TIMEOUT_S}s")
        cluster.put_leader_first()
        yield [member.process for member in cluster.members], load


@contextlib.contextmanager
def _by_resp(bench: Bench, system: System, launcher: Command,
             is_baseline: bool) -> Iterator[tuple[list[Process], Load]]:
    cluster = _tuned(QuintetByResp(bench, system.phase, bench.settings.scaled_count(3), is_baseline, launcher))
    with cluster.running():
        cluster.put_leader_first()
        yield [member.process for member in cluster.members], _filled(bench, system, cluster.members[0].ports.client)


@contextlib.contextmanager
def _phase_1(bench: Bench, system: System, launcher: Command,
             is_baseline: bool) -> Iterator[tuple[list[Process], Load]]:
    server = start_quiet(bench, is_baseline, launcher)
    yield [server.process], _filled(bench, system, server.port("resp"))


def _tuned(cluster: Quintet) -> Quintet:
    cluster.tuning = ["--log-level", "warn", *(["--colocate"] if cluster.phase == 4 else [])]
    cluster.id_flags = ()
    return cluster


def _filled(bench: Bench, system: System, port: int) -> Load:
    """Writes the keys of all cases, and returns the load by redis-benchmark."""
    def load(case: Case, operations: int) -> int:
        operations += -operations % DEPTH  # it sends only whole pipelines
        bench.processes.run(["redis-benchmark", "-h", HOST, "-p", port, "-q", "-n", operations,
                             *pipelined(bench, case.redis_test)], quiet=True)
        return operations

    for case in system.cases:
        fill(bench, port, case.redis_test)
    return load
