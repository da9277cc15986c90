"""Puts load on a server by redis-benchmark, and asks the server in Redis's protocol."""
import random
import re
import socket
import time

from .bench import HOST, Bench
from .processes import Command, Cores, Failure, Process
from .rounds import quotient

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
        seconds_of(port, *command.split(), *text.split())


def one_turn(bench: Bench, server: Process, port: int, load: Command, cores: Cores = ()) -> dict[str, float]:
    """The commands a second, and the server's processor time for each."""
    def counts() -> tuple[float, ...]:
        return info(bench, port, "total_commands_processed:"), time.monotonic(), server.cpu_us()

    with bench.scope():
        start_load(bench, port, load, cores)
        time.sleep(bench.settings.scaled_seconds(WARM_UP_S))
        before = counts()
        time.sleep(bench.settings.seconds)
        done, seconds, cpu_us = (now - then for now, then in zip(counts(), before))
    return {"ops_per_s": done / seconds, "cpu_us": quotient(cpu_us, done)}


def start_load(bench: Bench, port: int, load: Command, cores: Cores = ()) -> Process:
    """It ends by itself only if the server answers with an error. Then its scope fails."""
    return bench.start(f"redis-benchmark at port {port}", ["redis-benchmark", "-h", HOST, "-p", port, "-l", *load],
                       cores)


def ask(bench: Bench, port: int, *words: str) -> str:
    return bench.processes.run(["redis-cli", "-e", "-h", HOST, "-p", port, *words])


def seconds_of(port: int, *words: str) -> float:
    """How long one command takes. Its answer must be one line."""
    request = f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words)
    with socket.create_connection((HOST, port), ANSWER_TIMEOUT_S) as link, link.makefile("rb") as answers:
        link.sendall(b"PING\r\n")
        answers.readline()
        began = time.monotonic()
        link.sendall(request.encode())
        answer = answers.readline()
        took = time.monotonic() - began
    if not answer.startswith((b":", b"+")):
        raise Failure(f"the server at port {port} answers {words[0]} with {answer!r}")
    return took


def seconds_of_pipeline(port: int, lines: str) -> float:
    """How long the requests in these lines take together. Their answers must hold no bulk string."""
    with socket.create_connection((HOST, port), ANSWER_TIMEOUT_S) as link, link.makefile("rb") as answers:
        began = time.monotonic()
        link.sendall(f"{lines}PING\n".encode())
        while (answer := answers.readline()) != b"+PONG\r\n":
            if not answer.startswith((b":", b"+", b"*")):
                raise Failure(f"the server at port {port} answers a pipeline with {answer!r}")
        return time.monotonic() - began


def send_lines(port: int, lines: list[str]) -> None:
    """Sends a pipeline of commands whose answers have one line each."""
    with socket.create_connection((HOST, port), ANSWER_TIMEOUT_S) as link, link.makefile("rb") as answers:
        link.sendall("".join(f"{line}\r\n" for line in lines).encode())
        for line in lines:
            if not (answer := answers.readline()).startswith((b":", b"+")):
                raise Failure(f"the server at port {port} answers '{line[:40]}' with {answer!r}")


def info(bench: Bench, port: int, before: str) -> int:
    """The number that follows these characters in INFO."""
    found = re.search(before + r"(\d+)", ask(bench, port, "info"))
    if not found:
        raise Failure(f"the server at port {port} has no number after '{before}' in its INFO")
    return int(found[1])
