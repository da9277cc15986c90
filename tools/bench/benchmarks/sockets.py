"""The groups `tcp` and `udp`: phase 1 beside Redis and memcached."""
import re
from pathlib import Path

from .bench import Bench
from .comparison import Case, Load, compare
from .report import at_least
from .rounds import quotient
from .servers import installed, log_of, start_memcached, start_phase_1, start_quiet, start_redis

CLIENTS = 50
DEPTH = 16


def tcp(bench: Bench) -> None:
    ours, quiet, redis = start_phase_1(bench), start_quiet(bench), start_redis(bench)
    cases = [Case(server) for server in installed(ours, quiet, redis, start_memcached(bench))]
    _compare(bench, "pipelined", f"{DEPTH} in flight", cases, Load(CLIENTS, DEPTH, bench.settings.headline_rounds()))
    _compare(bench, "single", "1 in flight", cases, Load(CLIENTS, depth=1))
    _compare(bench, "resp", f"{DEPTH} in flight in Redis's protocol",
             [Case(server, "resp") for server in installed(ours, quiet, redis)], Load(CLIENTS, DEPTH))
    bench.processes.stop(ours.process)  # completes the log
    written, dropped = _count_lines(log_of(bench, ours.name))
    bench.report.heading(f"Our log: lines written {written}, dropped {dropped}")
    bench.report.keep("dropped", ours.name, [quotient(dropped, written + dropped)])


def udp(bench: Bench) -> None:
    cases = [Case(start_phase_1(bench), "udp"), Case(start_quiet(bench), "udp")]
    cases += [Case(server, "memcache-udp") for server in installed(start_memcached(bench))]
    rounds = compare(bench, f"UDP, {CLIENTS} clients", "ops_per_s", cases, Load(CLIENTS, depth=1))
    bench.report.judge("ours / memcached", rounds.ratio("ours", "memcached", "ops_per_s"), at_least(1))
    bench.report.keep_all(rounds)


def _compare(bench: Bench, name: str, words: str, cases: list[Case], load: Load) -> None:
    rounds = compare(bench, f"TCP, {CLIENTS} connections, {words}", "ops_per_s", cases, load)
    bench.report.judge("ours / redis", rounds.ratio("ours", "redis", "ops_per_s"), at_least(1))
    bench.report.show("quiet / redis", rounds.ratio("quiet", "redis", "ops_per_s"))
    bench.report.show("ours / memcached", rounds.ratio("ours", "memcached", "ops_per_s"))
    bench.report.keep_all(rounds, f"{name}.")


def _count_lines(path: Path) -> tuple[int, int]:
    """The lines in a log, and those that it reports as dropped. It can have gigabytes."""
    written = dropped = 0
    with path.open("rb") as file:
        while chunk := file.read(1 << 20) + file.readline():
            written += chunk.count(b"\n")
            dropped += sum(map(int, re.findall(rb"event=dropped_lines count=(\d+)", chunk)))
    return written, dropped
