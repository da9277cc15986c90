"""Puts the same load on several running servers. They take turns in each round."""
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from .bench import Bench
from .processes import Command, text_of
from .rounds import Rounds, spread
from .servers import Server

LOAD_BUSY_MAX = 0.95  # above this share of its core, the load limits the rate


@dataclass(frozen=True)
class Load:
    """Closed-loop clients."""
    clients: int
    depth: int
    rounds: int = 0  # if not the run's
    keys: int = 0  # if not the run's


@dataclass(frozen=True)
class Case:
    """A server, and how the load reaches it."""
    server: Server
    scheme: str | None = None  # if not the server's own
    flags: tuple[str, ...] = ()  # for `quintet bench`
    own_client: Callable[[Server, Load, float], Command] | None = None  # replaces `quintet bench`; gets the seconds

    @property
    def name(self) -> str:
        return self.server.name


def compare(bench: Bench, title: str, figure: str, cases: Sequence[Case], load: Load) -> Rounds:
    """Prints a row with `figure` for each case, and returns all figures. One case must be named "ours"."""
    count, seconds = load.rounds or bench.settings.rounds, bench.settings.seconds
    bench.report.heading(f"{title} ({figure}, {count} rounds of {seconds:g} s: median, least ... most)")
    rounds = Rounds()
    for _ in range(count):
        for case in cases:
            rounds.add(case.name, bench.measure(_client(bench, case, load, seconds), bench.load_cores))
    for case in cases:
        bench.report.row(case.name, _summary(rounds, case.name, figure))
    [ours] = [case for case in cases if case.name == "ours"]
    bench.report.command(f"quintet bench {text_of(_flags(bench, ours, load, seconds))}")
    return rounds


def _client(bench: Bench, case: Case, load: Load, seconds: float) -> Command:
    if case.own_client:
        return case.own_client(case.server, load, seconds)
    return [bench.program("quintet"), "bench", *_flags(bench, case, load, seconds), "--watch", case.server.process.pid]


def _flags(bench: Bench, case: Case, load: Load, seconds: float) -> Command:
    return ["--target", case.server.target(case.scheme), *case.server.id_flags(case.scheme), *case.flags,
            "--keys", load.keys or bench.settings.keys, "--clients", load.clients, "--depth", load.depth,
            "--seconds", seconds]


def _summary(rounds: Rounds, name: str, figure: str) -> str:
    median, least, most = spread(rounds.values(name, figure))
    busy = rounds.median(name, "generator_busy")
    errors = sum(rounds.values(name, "errors") + rounds.values(name, "retransmissions"))
    return (f"{median:12.1f}  ({least:.1f} ... {most:.1f})"
            f"  server {rounds.median(name, 'server_us_per_op'):.3f} us/op, load busy {busy:.2f}"
            + (" (the limit)" if busy > LOAD_BUSY_MAX else "")
            + (f"  errors and retransmissions: {errors:.0f}" if errors else ""))
