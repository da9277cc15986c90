"""The load of the group `overload`: writes of 1 MB to distinct keys, spread over the replicas. Prints one JSON object.

Unlike `quintet bench --rate`, it has no limit on the writes under way, and a write never waits behind another on its
connection. Each write has a thread. Nobody retries. Rates count from the middle of the load, when queues have filled.
"""
import argparse
import collections
import itertools
import json
import math
import os
import socket
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Literal, NamedTuple

VALUE = b"v" * 1_000_000
TIMEOUT_S = 10  # longer than the servers' own timeouts
RECOVERY_TIMEOUT_S = 60
RETRY_S = 0.1

Outcome = Literal["ok", "refused", "unknown"]  # a refused write was certainly not executed
Put = Callable[[bytes], tuple[Outcome, str]]  # takes a key, and also returns the words of an error
LINE_OUTCOMES: dict[str, Outcome] = {"OK": "ok", "ABORTED": "refused", "UNAVAILABLE": "refused", "UNKNOWN": "unknown"}


class Answer(NamedTuple):
    at_s: float  # since the load began
    outcome: Outcome
    words: str


def line_put(address: str) -> Put:
    host, port = address.split(":")

    def put(key: bytes) -> tuple[Outcome, str]:
        request_id = f"@{os.getpid()}-{key.decode()}.1 "  # each write is a client of its own
        try:
            with socket.create_connection((host, int(port)), TIMEOUT_S) as link, link.makefile() as answers:
                link.sendall(b"%sPUT %s %s\n" % (request_id.encode(), key, VALUE))
                line = answers.readline().removeprefix(request_id)
                answer = line.strip() or "UNKNOWN the server closed the connection"
        except (TimeoutError, ConnectionResetError, BrokenPipeError) as error:
            return "unknown", str(error)
        if not (outcome := LINE_OUTCOMES.get(answer.split()[0])):
            sys.exit(f"{address} answers a write with '{answer}'")
        return outcome, answer
    return put


def etcd_put(address: str) -> Put:
    import grpc  # type: ignore[import]  # only etcd needs this package
    call = grpc.insecure_channel(address, [("grpc.enable_http_proxy", 0)]).unary_unary("/etcdserverpb.KV/Put")

    def put(key: bytes) -> tuple[Outcome, str]:
        try:
            call(protobuf_field(1, key) + protobuf_field(2, VALUE), timeout=TIMEOUT_S)
        except grpc.RpcError as error:
            return "refused" if error.code() == grpc.StatusCode.RESOURCE_EXHAUSTED else "unknown", error.details()
        return "ok", ""
    return put


def protobuf_field(number: int, content: bytes) -> bytes:
    head, length = [number << 3 | 2], len(content)
    while length >= 0x80:
        head.append(length & 0x7f | 0x80)
        length >>= 7
    return bytes([*head, length]) + content


class Load:
    def __init__(self, replicas: list[Put], seconds: float) -> None:
        self._replicas = replicas
        self._seconds = seconds
        self._numbers = itertools.count()
        self._began = time.monotonic()

    def closed_loop(self, clients: int) -> dict[str, float]:
        """Each client waits for its answer, and then writes again."""
        def client(_: int) -> list[Answer]:
            answers = []
            while self._now_s() < self._seconds:
                answers.append(self._write())
            return answers

        with ThreadPoolExecutor(clients) as pool:
            answers = list(itertools.chain(*pool.map(client, range(clients))))
        return self._figures(answers, end_s=self._now_s())

    def open_loop(self, rate: float) -> dict[str, float]:
        """Offers `rate` writes a second, whatever the answers are."""
        count, writes = math.ceil(rate * self._seconds), []
        with ThreadPoolExecutor(count) as pool:
            for number in range(1, count + 1):
                writes.append(pool.submit(self._write))
                time.sleep(max(0, min(number / rate, self._seconds) - self._now_s()))
            recovery_s = self._await_success()
        return self._figures([write.result() for write in writes], end_s=self._seconds) | {"recovery_s": recovery_s}

    def _await_success(self) -> float:
        """The time from the end of the load until a new write has succeeded."""
        while (answer := self._write()).outcome != "ok":
            if answer.at_s > self._seconds + RECOVERY_TIMEOUT_S:
                sys.exit(f"no write succeeds {RECOVERY_TIMEOUT_S} s after the load: {answer.words}")
            time.sleep(RETRY_S)
        return answer.at_s - self._seconds

    def _figures(self, answers: list[Answer], end_s: float) -> dict[str, float]:
        errors = collections.Counter(answer.words for answer in answers if answer.outcome != "ok")
        for words, count in errors.most_common(1):
            print(f"  the most common error, {count} times: {words}", file=sys.stderr)
        begin_s, outcomes = self._seconds / 2, [answer.outcome for answer in answers]
        successes = sum(answer.outcome == "ok" and begin_s <= answer.at_s <= end_s for answer in answers)
        return {"ok_per_s": successes / (end_s - begin_s),
                "unknown_percent": 100 * outcomes.count("unknown") / len(outcomes),
                "refused_percent": 100 * outcomes.count("refused") / len(outcomes)}

    def _write(self) -> Answer:
        number = next(self._numbers)
        outcome, words = self._replicas[number % len(self._replicas)](b"key%d" % number)
        return Answer(self._now_s(), outcome, words)

    def _now_s(self) -> float:
        return time.monotonic() - self._began


def main() -> None:
    dialects = {"line": line_put, "etcd": etcd_put}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("addresses", metavar="HOST:PORT,...")
    parser.add_argument("--dialect", choices=dialects, required=True)
    parser.add_argument("--seconds", type=float, required=True)
    pace = parser.add_mutually_exclusive_group(required=True)
    pace.add_argument("--clients", type=int, help="of a closed loop")
    pace.add_argument("--rate", type=float, help="writes a second, in an open loop")
    flags = parser.parse_args()
    load = Load([dialects[flags.dialect](address) for address in flags.addresses.split(",")], flags.seconds)
    print(json.dumps(load.open_loop(flags.rate) if flags.rate else load.closed_loop(flags.clients)))


if __name__ == "__main__":
    main()
