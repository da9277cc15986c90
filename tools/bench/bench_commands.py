#!/usr/bin/env python3
"""The group `commands` of `make bench`: Redis's commands beside Redis, and beside a plain SET.

redis-benchmark makes the load, and each server's INFO counts it. Prints a line for each bar: words, value, least value.
"""
import argparse
import contextlib
import os
import pathlib
import re
import socket
import statistics
import subprocess
import tempfile
import time
from collections.abc import Iterator

HOST = "127.0.0.1"
WARM_UP_S = 0.3
EXPIRY_LOAD_S = 10  # five lives of a key
FIELDS = 10_000
SCRIPT = "return #ARGV"  # it calls no command, because Redis would count that too

Load = list[str]  # the arguments of redis-benchmark


@contextlib.contextmanager
def running(command: list[str], core: int | None = None, prints: bool = False) -> Iterator["subprocess.Popen[str]"]:
    pinned = ["taskset", "-c", str(core)] if core is not None else []
    with subprocess.Popen(pinned + command, stdout=subprocess.PIPE if prints else subprocess.DEVNULL,
                          stderr=None if prints else subprocess.DEVNULL, text=True) as process:
        try:
            yield process
        finally:
            process.terminate()


def resp_ports(process: "subprocess.Popen[str]") -> list[int]:
    """Reads what a server or `quintet cluster` prints until it is ready."""
    ports: list[int] = []
    for line in process.stdout or ():
        ports += map(int, re.findall(r"resp=\S+:(\d+)", line))
        if line.startswith("ready"):
            return ports
    raise SystemExit(f"bench: {process.args!r} did not start")


def ask(port: int, *words: str) -> str:
    return subprocess.run(["redis-cli", "-h", HOST, "-p", str(port), *words], capture_output=True, text=True).stdout


def info(port: int, before: str) -> int:
    """The number that follows these characters."""
    found = re.search(before + r"(\d+)", ask(port, "info"))
    if not found:
        raise SystemExit(f"bench: the server at port {port} does not say {before}")
    return int(found[1])


def commands_done(port: int) -> int:
    return info(port, "total_commands_processed:")


class Bench:
    def __init__(self, programs: pathlib.Path, folder: str, seconds: float, rounds: int) -> None:
        self.programs, self.folder, self.seconds, self.rounds = programs, folder, seconds, rounds
        self.server_core, self.load_core = sorted(os.sched_getaffinity(0))[:2]

    def rates(self, ports: list[int], load: Load, core: int | None = None) -> list[float]:
        """Commands a second at each port, all under load at once."""
        with contextlib.ExitStack() as stack:
            loads = [stack.enter_context(running(["redis-benchmark", "-h", HOST, "-p", str(port), "-l", *load], core))
                     for port in ports]
            time.sleep(WARM_UP_S)
            before = [(commands_done(port), time.monotonic()) for port in ports]
            time.sleep(self.seconds)
            after = [(commands_done(port), time.monotonic()) for port in ports]
            if any(each.poll() is not None for each in loads):
                raise SystemExit(f"bench: a server answered {' '.join(load)} with an error")
        return [(end[0] - begin[0]) / (end[1] - begin[1]) for begin, end in zip(before, after)]

    def expiry(self, phase: int, port: int) -> None:
        """Writes new keys as fast as it can. If expiry fell behind, the living ones would be a shrinking share."""
        load = ["--dbnum", "1", "-P", "100", "-r", str(10**9), "set", "__rand_int__", "v", "px", "2000"]
        with running(["redis-benchmark", "-h", HOST, "-p", str(port), "-l", *load]):
            time.sleep(EXPIRY_LOAD_S)
            held = info(port, "db1:keys=")  # first, because DBSIZE erases the expired ones
            share = int(ask(port, "-n", "1", "dbsize")) / held
        report(f"phase {phase}: living keys, to all that it holds under load", [share], 0.5)

    @contextlib.contextmanager
    def redis(self) -> Iterator[int]:
        with socket.create_server((HOST, 0)) as probe:
            port = probe.getsockname()[1]
        flags = ["--bind", HOST, "--port", str(port), "--save", "", "--dir", self.folder]
        with running(["redis-server", *flags], self.server_core, prints=True) as process:
            if not any("Ready to accept" in line for line in process.stdout or ()):
                raise SystemExit("bench: redis-server did not start")
            yield port

    def beside_redis(self) -> None:
        flags = ["--tcp", "off", "--udp", "off", "--resp", "0", "--threads", "1", "--log", f"{self.folder}/server.log",
                 "--log-level", "warn"]
        with (running([str(self.programs / "phase1_server"), *flags], self.server_core, prints=True) as server,
              self.redis() as redis):
            [ours] = resp_ports(server)
            for port in (ours, redis):
                ask(port, "hset", "h", *(word for i in range(FIELDS) for word in (f"{i:012}", "v" * 20)))
            for words, load, least in (
                    ("HSET among 10,000 fields, to Redis", ["-r", str(FIELDS), "hset", "h", "__rand_int__", "v"], 0.9),
                    ("a one-line script, to Redis", ["eval", SCRIPT, "0"], 0.8)):
                ratios = [self.rates([ours], load, self.load_core)[0] / self.rates([redis], load, self.load_core)[0]
                          for _ in range(self.rounds)]
                report(words, ratios, least)
            self.expiry(1, ours)

    def beside_set(self, phase: int) -> None:
        flags = ["--phase", str(phase), "--dir", f"{self.folder}/{phase}", "--base-port", "0", "--links", "direct",
                 "--log-level", "warn"]
        with running([str(self.programs / "quintet"), "cluster", *flags], prints=True) as cluster:
            ports = resp_ports(cluster)
            hot = [(self.rates(ports, ["-c", "4", "incr", "n"]), self.rates(ports, ["-c", "4", "set", "k", "v"]))
                   for _ in range(self.rounds)]
            report(f"phase {phase}: INCR of one key, to SET", [sum(incr) / sum(set_) for incr, set_ in hot], 0.8)
            report(f"phase {phase}: its least share, to the mean",
                   [min(incr) / statistics.mean(incr) for incr, _ in hot], 0.8)
            pipeline = ["-c", "1", "-P", "100", "-r", "100000"]
            for words, command in (("INCR", ["incr", "n:__rand_int__"]),
                                   ("SET EX", ["set", "k:__rand_int__", "v", "ex", "100"])):
                ratios = [self.rates(ports[:1], pipeline + command)[0]
                          / self.rates(ports[:1], [*pipeline, "set", "k:__rand_int__", "v"])[0]
                          for _ in range(self.rounds)]
                report(f"phase {phase}: pipelined {words}, to SET", ratios, 0.7)
            self.expiry(phase, ports[0])


def report(words: str, ratios: list[float], least: float) -> None:
    print(words, f"{statistics.median(ratios):.3f}", least, sep="\t", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", type=pathlib.Path, help="their folder: build/bin")
    parser.add_argument("--seconds", type=float, default=3)
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(dir=options.programs.parent) as folder:
        bench = Bench(options.programs, folder, options.seconds, options.rounds)
        bench.beside_redis()
        for phase in (3, 4, 5):
            bench.beside_set(phase)


if __name__ == "__main__":
    main()
