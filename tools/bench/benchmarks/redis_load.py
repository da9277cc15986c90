"""Puts load on a server by redis-benchmark, and asks the server in Redis's protocol."""
import random
import re
import socket
import time

from .bench import HOST, Bench
from .processes import Command, Failure

WARM_UP_S = 0.3
ANSWER_TIMEOUT_S = 30
KEYS = 100_000
KEYS_A_COMMAND = 500
DEPTH = 16
# For each test of redis-benchmark: a command that writes many of its keys, and the words for one key.
TESTS = {"get": ("mset", "key:{key} xxx"), "set": ("mset", "key:{key} xxx"), "incr": ("mset", "counter:{key} 1"),
         "hset": ("hset myhash", "element:{key} xxx"), "sadd": ("sadd myset", "element:{key}"),
         "zadd": ("zadd myzset", "{score} element:{key}")}


def pipelined(bench: Bench, test: str) -> Command:
    """The flags for one of TESTS."""
    return ["-t", test, "-P", DEPTH, "-r", bench.settings.scaled_count(KEYS)]


def fill(bench: Bench, port: int, test: str) -> None:
    """Writes nine of ten keys of pipelined(). That is the average of a run of a million requests."""
    command, words = TESTS[test]
    scores = random.Random(1)
    keys = [key for key in range(bench.settings.scaled_count(KEYS)) if key % 10]
    for first in range(0, len(keys), KEYS_A_COMMAND):
        text = " ".join(words.format(key=f"{key:012}", score=scores.randrange(KEYS))
                        for key in keys[first:first + KEYS_A_COMMAND])
        send_lines(port, [f"{command} {text}"])


def commands_per_s(bench: Bench, port: int, load: Command) -> float:
    """The server's INFO counts them, because redis-benchmark can't run for a given time."""
    def counts() -> tuple[float, float]:
        info = bench.processes.run(["redis-cli", "-e", "-h", HOST, "-p", port, "info"])
        if not (found := re.search(r"total_commands_processed:(\d+)", info)):
            raise Failure(f"the server at port {port} has no total_commands_processed in its INFO")
        return int(found[1]), time.monotonic()

    with bench.scope():  # it fails if redis-benchmark ends, as it does after an error from the server
        bench.start("redis-benchmark", ["redis-benchmark", "-h", HOST, "-p", port, "-l", *load])
        time.sleep(bench.settings.scaled_seconds(WARM_UP_S))
        before = counts()
        time.sleep(bench.settings.seconds)
        done, seconds = (now - then for now, then in zip(counts(), before))
    return done / seconds


def send_lines(port: int, lines: list[str]) -> None:
    """Sends a pipeline of commands whose answers have one line each."""
    with socket.create_connection((HOST, port), ANSWER_TIMEOUT_S) as link, link.makefile("rb") as answers:
        link.sendall("".join(f"{line}\r\n" for line in lines).encode())
        for line in lines:
            if not (answer := answers.readline()).startswith((b":", b"+")):
                raise Failure(f"the server at port {port} answers '{line[:40]}' with {answer!r}")
