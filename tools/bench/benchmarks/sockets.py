"""The groups `tcp`, `udp`, `latency` and `log`: phase 1 beside an echo, Redis and memcached."""
import re
from pathlib import Path

from .bench import Bench
from .comparison import Case, Load, compare
from .report import at_least, at_most
from .rounds import quotient
from .servers import installed, log_of, start_default, start_echo, start_memcached, start_ours, start_redis

CLIENTS = 50
LATENCY_TURN_S = 1


def tcp(bench: Bench) -> None:
    servers = installed(start_default(bench), start_ours(bench, name="quiet"), start_echo(bench), start_redis(bench),
                        start_memcached(bench))
    cases = [Case(server) for server in servers]
    for depth, words, echo_goal, redis_goal, logging_goal in ((1, "one request each in flight", 0.97, 1.12, 1),
                                                              (16, "16 deep", 0.85, 1.6, 1.5)):
        load = Load(CLIENTS, depth, rounds=bench.settings.headline_rounds() if depth > 1 else bench.settings.rounds)
        rounds = compare(bench, f"TCP, {CLIENTS} connections, {words}", "ops_per_s", cases, load)
        bench.report.judge("quiet / echo", rounds.ratio("quiet", "echo", "ops_per_s"), at_least(echo_goal))
        bench.report.judge("quiet / redis", rounds.ratio("quiet", "redis", "ops_per_s"), at_least(redis_goal))
        bench.report.judge("ours / redis", rounds.ratio("ours", "redis", "ops_per_s"), at_least(logging_goal))
        bench.report.show("ours / memcached", rounds.ratio("ours", "memcached", "ops_per_s"))
        bench.report.keep_all(rounds, f"{depth}.")


def udp(bench: Bench) -> None:
    ours = start_ours(bench)
    cases = [Case(ours, "udp"), Case(ours, "udp", ("--ids",), suffix="+ids"), Case(start_echo(bench), "echo-udp")]
    if memcached := start_memcached(bench):
        cases.append(Case(memcached, "memcache-udp"))
    rounds = compare(bench, f"UDP, {CLIENTS} clients", "ops_per_s", cases, Load(CLIENTS, depth=1))
    bench.report.judge("ours / memcached", rounds.ratio("ours", "memcached", "ops_per_s"), at_least(1.4))
    bench.report.show("ours with IDs / memcached", rounds.ratio("ours+ids", "memcached", "ops_per_s"))
    bench.report.show("ours / echo", rounds.ratio("ours", "echo", "ops_per_s"))
    bench.report.keep_all(rounds)


def latency(bench: Bench) -> None:
    cases = [Case(start_ours(bench)), Case(start_echo(bench))]
    # Many short turns, so that a slow second of the machine affects both.
    load = Load(clients=1, depth=1, seconds=bench.settings.scaled_seconds(LATENCY_TURN_S),
                rounds=3 * bench.settings.rounds)
    rounds = compare(bench, "TCP, one connection, one request in flight", "p50_us", cases, load)
    bench.report.judge("ours / echo, median latency", rounds.ratio("ours", "echo", "p50_us"), at_most(1.03))
    bench.report.judge("ours / echo, mean latency", rounds.ratio("ours", "echo", "mean_us"), at_most(1.03))
    bench.report.keep_all(rounds)


def log(bench: Bench) -> None:
    for depth in (1, 16):
        with bench.scope():
            _cost_of_logging(bench, depth)


def _cost_of_logging(bench: Bench, depth: int) -> None:
    logging = [start_default(bench, is_baseline) for is_baseline in bench.versions()]
    cases = [Case(server) for server in (*logging, start_ours(bench, name="quiet"))]
    title = f"TCP, {CLIENTS} connections, {depth} deep, each request and answer logged to a file"
    rounds = compare(bench, title, "ops_per_s", cases, Load(CLIENTS, depth))
    ratio = rounds.ratio("ours", "quiet", "ops_per_s")
    if depth == 1:
        bench.report.judge("logging / not logging", ratio, at_least(0.6))
    else:
        bench.report.show("logging / not logging", ratio)
    bench.report.show_pairs("ours / baseline", rounds.ratios("ours", "baseline", "ops_per_s"))
    for server in logging:
        bench.processes.stop(server.process)  # completes the log
        written, dropped = _count_lines(log_of(bench, server.name))
        bench.report.row(server.name, f"lines written {written}, dropped {dropped}")
        bench.report.keep(f"{depth}.dropped", server.name, [quotient(dropped, written + dropped)])


def _count_lines(path: Path) -> tuple[int, int]:
    """The lines in a log, and those that it reports as dropped. It can have gigabytes."""
    written = dropped = 0
    with path.open("rb") as file:
        while chunk := file.read(1 << 20) + file.readline():
            written += chunk.count(b"\n")
            dropped += sum(map(int, re.findall(rb"event=dropped_lines count=(\d+)", chunk)))
    return written, dropped
