"""Clients of python3-redis that write by Sentinel while a replica fails: the load of the group `sentinel`.

Each replica has one client, which asks it first. This program causes the failure itself, so that no time is lost. It
prints one JSON object: the longest time between two acknowledged writes, for that replica's client and for the others.
"""
import argparse
import json
import os
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable

import redis  # type: ignore[import]

HOST = "127.0.0.1"
CLIENT_TIMEOUT_S = 0.5
PAUSE_S = 0.01  # after each attempt
WAIT_TIMEOUT_S = 30


class Client:
    def __init__(self, ports: list[int]) -> None:
        self.home = ports[0]
        self.port = 0  # of the last acknowledged write
        self.last_call = 0.0  # when that write began
        self.answers: list[float] = []  # when each write was acknowledged
        sentinel = redis.Sentinel([(HOST, port) for port in ports], socket_timeout=CLIENT_TIMEOUT_S)
        self._store = sentinel.master_for("quintet")
        threading.Thread(target=self._work, daemon=True).start()

    def longest_wait_ms(self, since: float) -> float:
        answers = list(self.answers)
        return 1000 * max(later - earlier for earlier, later in zip(answers, answers[1:]) if later > since)

    def _work(self) -> None:
        while True:
            call = time.monotonic()
            try:
                self._store.set(f"key:{self.home}", call)
                self.answers.append(time.monotonic())
                self.port, self.last_call = self._store.connection_pool.master_address[1], call
            except redis.RedisError:
                pass  # it shows as a longer wait
            time.sleep(PAUSE_S)


def wait_until(holds: Callable[[], bool], otherwise: str) -> None:
    deadline = time.monotonic() + WAIT_TIMEOUT_S
    while not holds():
        if time.monotonic() > deadline:
            sys.exit(f"after {WAIT_TIMEOUT_S} s, {otherwise}")
        time.sleep(PAUSE_S)


def wait_for_writes(clients: list[Client], but_port: int = 0) -> None:
    since = time.monotonic()
    wait_until(lambda: all(client.last_call > since and client.port != but_port for client in clients),
               "a client still does not write")


def terminate(pid: int) -> None:
    os.kill(pid, signal.SIGTERM)
    wait_until(lambda: not os.path.exists(f"/proc/{pid}"), "the replica has not ended")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--ports", type=int, nargs="+", required=True, help="the replicas' Redis ports")
    parser.add_argument("--failing", type=int, required=True, help="the port of the replica that fails")
    failure = parser.add_mutually_exclusive_group(required=True)
    failure.add_argument("--terminate", type=int, metavar="PID", help="the failure is a SIGTERM to this process")
    failure.add_argument("--run", nargs=argparse.REMAINDER, help="the failure is this command")
    flags = parser.parse_args()

    # The failing replica is second in the other clients' lists, so that they may lose time there too.
    clients = [Client(list(dict.fromkeys([port, flags.failing, *flags.ports]))) for port in flags.ports]
    wait_for_writes(clients)
    own = [client for client in clients if client.port == flags.failing]
    if not own:
        sys.exit("no client uses the replica that is to fail")
    began = time.monotonic()
    if flags.terminate:
        terminate(flags.terminate)
    else:
        subprocess.run(flags.run, stdout=subprocess.DEVNULL, check=True)
    wait_for_writes(clients, flags.failing)
    waits = {client: client.longest_wait_ms(began) for client in clients}
    print(json.dumps({"own_ms": max(waits.pop(client) for client in own), "others_ms": max(waits.values())}))


if __name__ == "__main__":
    main()
