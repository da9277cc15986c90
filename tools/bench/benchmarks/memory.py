"""The groups `memory` and `connections`: the bytes for an item and for an idle connection."""
import functools
import json
import socket
import time
from collections.abc import Callable

from .bench import HOST, Bench
from .processes import WAIT_TIMEOUT_S, Failure
from .report import at_most
from .rounds import Rounds
from .servers import MANY_THREADS, Server, installed, start_memcached, start_phase_1, start_redis

SETTLE_S = 2  # after the fill, a server may still move and free memory
READ_BACK_S = 1
WRITES_AT_ONCE = 1000
VALUE = "v" * 64
# For each listener: a write of an item that expires, and its answer. Redis keeps more memory for an inline command.
EXPIRING_WRITES = {
    "resp": (f"*5\r\n$3\r\nSET\r\n$16\r\nkey:{{:012}}\r\n$64\r\n{VALUE}\r\n$2\r\nEX\r\n$4\r\n3600\r\n", b"+OK\r\n"),
    "memcache": (f"set key:{{:012}} 0 3600 64\r\n{VALUE}\r\n", b"STORED\r\n")}
IDLE_CONNECTIONS = 5000
IDLE_S = 2


def items(bench: Bench) -> None:
    starts: list[Callable[[Bench], Server | None]] = [
        *(functools.partial(start_phase_1, is_baseline=each, threads=threads)
          for threads in (None, MANY_THREADS) for each in bench.versions()),
        start_redis, start_memcached]
    for count in bench.settings.items:
        for figure, words, fill, goal in (("bytes", "items", _fill, 0.999),
                                          ("expiring", "items that expire", _fill_expiring, 0.85)):
            bench.report.heading(f"Memory, {count} {words}: 16-byte keys, 64-byte values (growth of resident memory)")
            rounds = Rounds()
            for start in starts:
                with bench.scope():
                    if server := start(bench):
                        rounds.add(server.name, {figure: _bytes_per_item(bench, server, count, fill)})
            bench.report.keep_all(rounds, f"{count}.")
            bench.report.judge("ours / redis", rounds.ratio("ours", "redis", figure), at_most(goal))
            bench.report.judge("ours / memcached", rounds.ratio("ours", "memcached", figure), at_most(0.999))


def _bytes_per_item(bench: Bench, server: Server, count: int, fill: Callable[[Bench, Server, int], None]) -> float:
    before = server.process.resident_bytes()
    fill(bench, server, count)
    time.sleep(bench.settings.scaled_seconds(SETTLE_S))
    after = server.process.resident_bytes()
    each = (after - before) / count
    bench.report.row(server.name, f"{each:12.1f} bytes an item  ({after / 2**20:.1f} MiB resident)")
    return each


def _fill(bench: Bench, server: Server, count: int) -> None:
    """It also checks that the server has kept the items."""
    bench.load(server.target(), *server.id_flags(), "--keys", count, "--fill-only")
    reads = bench.load(server.target(), *server.id_flags(), "--keys", count, "--no-fill", "--gets", 100,
                       "--depth", 16, "--seconds", bench.settings.scaled_seconds(READ_BACK_S))
    if reads["errors"]:
        raise Failure(f"{server.name} lost items: {json.dumps(reads)}")


def _fill_expiring(_: Bench, server: Server, count: int) -> None:
    listener = "resp" if "resp" in server.addresses else "memcache"
    write, answer = EXPIRING_WRITES[listener]
    with socket.create_connection((HOST, server.port(listener)), WAIT_TIMEOUT_S) as link, link.makefile("rb") as lines:
        for first in range(0, count, WRITES_AT_ONCE):
            keys = range(first, min(count, first + WRITES_AT_ONCE))
            link.sendall("".join(map(write.format, keys)).encode())
            if lines.read(len(answer) * len(keys)) != answer * len(keys):
                raise Failure(f"{server.name} refused an item that expires")


def connections(bench: Bench) -> None:
    count = bench.settings.scaled_count(IDLE_CONNECTIONS)
    bench.report.heading(f"{count:,} connections, each served once and then held")
    servers = installed(start_phase_1(bench), start_redis(bench), start_memcached(bench))
    each = {server.name: _bytes_per_connection(bench, server, count) for server in servers}
    bench.report.judge("ours, bytes a connection beyond the kernel's", each["ours"], at_most(1023), digits=0)


def _bytes_per_connection(bench: Bench, server: Server, count: int) -> float:
    held = bench.load(server.target(), "--idle", count, "--seconds", bench.settings.scaled_seconds(IDLE_S),
                      "--watch", server.process.pid)
    if held["served"] < count:
        raise Failure(f"{server.name} served only {held['served']} of {count} connections: is `ulimit -Hn` higher?")
    each = (held["resident_after_bytes"] - held["resident_before_bytes"]) / count
    bench.report.row(server.name, f"{each:12.0f} bytes a connection")
    bench.report.keep("bytes", server.name, [each])
    return each
