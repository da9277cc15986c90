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

from benchmarks import (backup, baseline, clients, commands, counts, defaults, durable, failover, gateway, lifetime,
                        machine, memory, overload, pages, pipelines, replicas, rpc, sentinel, sockets, syncs, wait,
                        watch)
from benchmarks.bench import QUICK, ROOT, Bench, Settings
from benchmarks.processes import Failure
from benchmarks.tables import PUBLISHED_GROUPS

GROUPS: dict[str, Callable[[Bench], None]] = {
    "tcp": sockets.tcp,
    "udp": sockets.udp,
    "clients": clients.clients,
    "latency": sockets.latency,
    "log": sockets.log,
    "memory": memory.items,
    "connections": memory.connections,
    "rpc": rpc.rpc,
    "writes": defaults.writes,
    "paced": defaults.paced,
    "replicas": replicas.replicas,
    "wait": wait.wait,
    "failover": failover.failover,
    "watch": watch.watch,
    "gateway": gateway.gateway,
    "sentinel": sentinel.sentinel,
    "commands": commands.commands,
    "backup": backup.backup,
    "lifetime": lifetime.lifetime,
    "counts": counts.counts,
    "syncs": syncs.syncs,
    "durable": durable.durable,
    "overload": overload.overload,
    "pipelines": pipelines.pipelines,
    "baseline": baseline.baseline,
}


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
    flag("--accept-seconds", type=seconds, metavar="SECONDS",
         help=f"over which the group connections opens its 100,000 ({usual.accept_seconds})")
    flag("--programs", type=Path, default=ROOT / "build/bin", metavar="DIR",
         help="our programs (build/bin); the RPC peers are in DIR/../peers, and the data goes to DIR/../bench")
    flag("--baseline", type=Path, metavar="DIR",
         help="the programs of another version, whose servers take turns with ours in the groups counts, syncs, "
              "durable, writes, paced, failover, log, memory, lifetime, overload, pipelines and baseline")
    flag("--quick", action="store_true", help="tiny times and sizes: shows that all runs, but the figures mean nothing")
    flag("--publish", action="store_true",
         help="waits for a quiet machine, measures all that the docs and the README show, and writes it there; "
              f"the README's rates get at least {pages.HEADLINE_ROUNDS_MIN} rounds")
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
    if flags.publish:
        given["headline_rounds_min"] = pages.HEADLINE_ROUNDS_MIN
    return dataclasses.replace(QUICK if flags.quick else Settings(), **given)


def run(bench: Bench, groups: list[str]) -> None:
    began = time.monotonic()
    for name in ("quintet", "bench_echo", "bench_asio_echo", "phase1_server", "phase2_server"):
        bench.program(name)  # fails now, and not minutes into the run
    with bench.scope():
        machine.describe(bench)
    for group in groups:
        bench.report.group = group
        with bench.scope():
            GROUPS[group](bench)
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
            machine.wait_until_quiet(bench.report)
        run(bench, [group for group in flags.groups if group in PUBLISHED_GROUPS or not flags.publish])
        if flags.publish:
            pages.publish(bench.report, ROOT)
    except (Failure, OSError) as failure:
        sys.exit(f"bench: {failure}")


if __name__ == "__main__":
    main()
