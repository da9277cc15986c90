#!/usr/bin/env -S python3 -B
"""Measures our servers and others in one run, as ratios: `make bench`, see docs/BENCHMARKS.md.

The servers of a comparison take turns, so other work on the machine affects all of them. A ratio is the median of the
rounds' ratios. Everything that this program started is stopped at the end.

Exit status: 0 after a complete run, even if it missed goals; 1 if a measurement failed, a peer is not installed (the
rest is still measured), or --publish found the machine busy; 2 for a wrong flag; 128 + N after signal N.
"""
import argparse
import dataclasses
import math
import os
import sys
import time
from collections.abc import Callable
from pathlib import Path

from benchmarks import (backup, baseline, clusters, counts, durable, failover, gateway, lifetime, machine, memory,
                        overload, pages, pipelines, replicas, rpc, servers, sockets, timing, watch, writes)
from benchmarks.bench import PUBLISHED, QUICK, ROOT, Bench, Settings
from benchmarks.processes import Failure
from benchmarks.tables import PUBLISHED_GROUPS

# The groups that need most other programs come first, so that a broken one costs little time.
GROUPS: dict[str, Callable[[Bench], None]] = {
    "rpc": rpc.rpc,
    "gateway": gateway.gateway,
    "overload": overload.overload,
    "connections": memory.connections,
    "lifetime": lifetime.lifetime,
    "backup": backup.backup,
    "memory": memory.items,
    "tcp": sockets.tcp,
    "udp": sockets.udp,
    "pipelines": pipelines.pipelines,
    "durable": durable.durable,
    "watch": watch.watch,
    "failover": failover.failover,
    "replicas": replicas.replicas,
    "writes": writes.writes,
    "paced": writes.paced,
    "counts": counts.counts,
    "baseline": baseline.baseline,
}
PUBLISHED_PEERS = (servers.REDIS, servers.REDIS_TOOLS, servers.MEMCACHED, clusters.ETCD, timing.COMPILER, timing.STRACE,
                   overload.GRPC)
PUBLISHED_PROGRAMS = ("quintet", "bench_first_write", "bench_peer", "bench_watch",
                      *(f"phase{phase}_server" for phase in range(1, 6)))


def group_names(text: str) -> list[str]:
    names = text.split(",")
    for name in names:
        if name not in GROUPS:
            raise argparse.ArgumentTypeError(f"'{name}' is not a group: choose from {', '.join(GROUPS)}")
    return names


def count(text: str) -> int:
    if not text.isdecimal() or int(text) == 0:
        raise argparse.ArgumentTypeError(f"'{text}' is not an integer above 0")
    return int(text)


def count_list(text: str) -> tuple[int, ...]:
    return tuple(map(count, text.split(",")))


def seconds(text: str) -> float:
    if not 0 < float(text) < math.inf:
        raise argparse.ArgumentTypeError(f"'{text}' is not a number above 0")
    return float(text)


def parse_flags() -> argparse.Namespace:
    usual = Settings()
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter,
                                     allow_abbrev=False)
    flag = parser.add_argument
    flag("--groups", type=group_names, action="extend", metavar="NAME,...", help=f"of {', '.join(GROUPS)} (all)")
    flag("--seconds", type=seconds, help=f"of one turn ({usual.seconds})")
    flag("--rounds", type=count, help=f"turns of each server ({usual.rounds})")
    flag("--items", type=count_list, action="extend", metavar="N,...",
         help=f"store sizes for the group memory ({usual.items[0]})")
    flag("--keys", type=count_list, action="extend", dest="backup_keys", metavar="N,...",
         help=f"different keys of a load: the first N ({usual.keys}); store sizes for the group backup: all "
              f"({','.join(map(str, usual.backup_keys))})")
    flag("--programs", type=Path, default=ROOT / "build/bin", metavar="DIR",
         help="our programs (build/bin); the RPC peers are in DIR/../peers, and the data goes to DIR/../bench")
    flag("--baseline", type=Path, metavar="DIR",
         help="the programs of another version, whose servers take turns with ours in all groups but rpc, gateway, "
              "connections, backup, tcp, udp and watch")
    flag("--quick", action="store_true", help="tiny times and sizes: shows that all runs, but the figures mean nothing")
    flag("--publish", action="store_true",
         help="waits for a quiet machine, measures all that the docs and the README show, and writes it there; "
              f"its defaults are {PUBLISHED.rounds} rounds of {PUBLISHED.seconds} s, and "
              f"{PUBLISHED.headline_rounds_min} rounds for the README's rates; a group that fails is repeated once")
    flags = parser.parse_args()
    flags.groups = flags.groups or list(GROUPS)
    flags.items = flags.items and tuple(flags.items)
    flags.backup_keys = flags.backup_keys and tuple(flags.backup_keys)
    if flags.publish and (flags.quick or flags.baseline or set(flags.groups) != set(GROUPS)):
        parser.error("--publish takes one whole run of this version: leave out --quick, --groups and --baseline")
    return flags


def settings_of(flags: argparse.Namespace) -> Settings:
    names = {field.name for field in dataclasses.fields(Settings)}
    given = {name: value for name, value in vars(flags).items() if name in names and value is not None}
    if flags.backup_keys:
        given["keys"] = flags.backup_keys[0]
    return dataclasses.replace(QUICK if flags.quick else PUBLISHED if flags.publish else Settings(), **given)


def check_installed(bench: Bench) -> None:
    """A published run fails now, and not at its end."""
    for name in PUBLISHED_PROGRAMS:
        bench.program(name)
    if not all([*map(bench.has, PUBLISHED_PEERS), rpc.has_peers(bench), gateway.is_built(bench)]):
        raise Failure("--publish needs all peers")


def run_group(bench: Bench, group: str, may_repeat: bool) -> None:
    bench.report.group, began = group, time.monotonic()
    try:
        with bench.scope():
            GROUPS[group](bench)
    except Failure as failure:
        if not may_repeat:
            raise
        bench.report.line(f"bench: {failure}")
        bench.report.fact("Repeated after a failure", f"the group `{group}`")
        run_group(bench, group, may_repeat=False)
    else:
        bench.report.line(f"the group {group} took {time.monotonic() - began:.0f} s")


def run(bench: Bench, groups: list[str], may_repeat: bool) -> None:
    began = time.monotonic()
    with bench.scope():
        machine.describe(bench)
    for group in groups:
        run_group(bench, group, may_repeat)
    bench.report.duration_s = time.monotonic() - began
    bench.report.summarize()
    if not bench.report.is_complete():
        raise Failure("the run is not complete, because peers are missing")


def main() -> None:
    flags = parse_flags()
    os.environ["LC_ALL"] = "C"  # we parse what other programs print
    try:
        bench = Bench(flags.programs.absolute(), settings_of(flags), flags.baseline and flags.baseline.absolute())
        if flags.publish:
            check_installed(bench)
            machine.wait_until_quiet(bench.report)
        run(bench, [group for group in flags.groups if group in PUBLISHED_GROUPS or not flags.publish], flags.publish)
        if flags.publish:
            pages.publish(bench.report, ROOT)
    except (Failure, OSError) as failure:
        sys.exit(f"bench: {failure}")


if __name__ == "__main__":
    main()
