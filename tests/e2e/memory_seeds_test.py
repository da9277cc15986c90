"""A seed draws a phase, a limit of memory and a mix of loads. No server may die, hang or pass its limit.

QUINTET_MEMORY_SEEDS=100 runs the seeds 1 to 100. The timing of the processes is not seeded.
"""
import contextlib
import os
import random
import select

import pytest

from harness import resp, rpc
from harness.memory import MIB, in_imitated_cgroup, memory_max_of, peak_mib, under_address_limit
from harness.replicas import Replicas
from harness.server import start_server
from harness.waiting import eventually

pytestmark = [pytest.mark.ci, pytest.mark.busy]

# 43 needs Paxos to drop the log for a peer. 47 and 84 have a crowd of readers, in a cgroup and in an address space.
SEEDS = sorted({*range(1, int(os.environ.get("QUINTET_MEMORY_SEEDS", "5")) + 1), 43, 47, 84})
SIZES = [60, 400, 520, 900, 1100, 2100, 5000, 14_400, 16_400, 70_000, 300_000, 524_288, 1_000_000]
KEYS_MAX = 150_000  # of one fill, which Python would otherwise take long for
RPC_PUT = 17


class Run:
    def __init__(self, box, seed):
        self.chance = chance = random.Random(seed)
        self.phase = seed % 5 + 1
        self.is_cgroup = chance.random() < 0.5
        least_mib = (96 if self.is_cgroup else 192) if self.phase <= 2 else (128 if self.is_cgroup else 256)
        self.limit_mib = least_mib + chance.choice([0, 32, 64, 128])
        wrapper = in_imitated_cgroup(box, self.limit_mib) if self.is_cgroup else under_address_limit(self.limit_mib)
        flags = {"wrapper": wrapper, "resp": 0, "memcache": 0}
        if self.phase <= 2:
            flags.update(threads=chance.choice([1, 2, 4] if self.is_cgroup else [1, 2]))
            flags.update(when_full="evict" if self.phase == 1 and chance.random() < 0.4 else None)
            self.servers = {1: start_server(box, self.phase, **flags)}
        else:
            self.servers = Replicas(box, self.phase, **flags)
            self.servers.start_all()
            self.servers.works()
        print(f"phase {self.phase} in {self.limit_mib} MiB of {'pages' if self.is_cgroup else 'addresses'}",
              flags.get("threads"), flags.get("when_full"))
        self.memory_max = min(map(memory_max_of, self.servers.values()))
        self.fills = []  # (prefix, keys, size)
        self.peak_mib = 0

    def any_server(self):
        return self.chance.choice([server for server in self.servers.values() if server.is_running])

    def send(self, requests, size=100, until_refused=False):
        """Returns how many requests were answered. The server may close a client for its memory."""
        requests, done = iter(requests), 0
        with contextlib.suppress(ConnectionError), contextlib.closing(self.any_server().resp()) as client:
            while batch := [request for _, request in zip(range(max(1, min(500, 200_000 // size))), requests)]:
                client.link.sendall(b"".join(resp.encode(*request) for request in batch))
                answers = [client.read() for _ in batch]
                done += len(batch)
                if until_refused and answers[-1].kind == "-":
                    break
        return done

    def any_fill(self):
        if not self.fills:
            self.fill()
        return self.chance.choice(self.fills)

    def fill(self):
        size, prefix = self.chance.choice(SIZES), f"{len(self.fills)}:"
        lifetime = self.chance.choice([None, None, 300, 2000])
        value, count = b"x" * size, min(KEYS_MAX, self.memory_max * 5 // 4 // size)
        expiry = ("PX", lifetime) if lifetime else ()
        requests = (("SET", f"{prefix}{n}", value, *(expiry if n % 8 else ())) for n in range(count))
        self.fills.append((prefix, max(1, self.send(requests, size, until_refused=True)), size))

    def delete_most(self):
        prefix, count, _ = self.any_fill()
        keys = [f"{prefix}{n}" for n in range(count) if n % 8]
        self.send((("DEL", *keys[at:at + 500]) for at in range(0, len(keys), 500)), 10_000)

    def shorten(self):
        prefix, count, size = self.any_fill()
        value = b"y" * int(size * self.chance.choice([0.5, 0.8, 0.99]))
        numbers = self.chance.sample(range(count), count * 7 // 8)
        self.send((("SET", f"{prefix}{n}", value, "XX") for n in numbers), size)

    def ask_for_much(self):
        prefix, count, size = self.any_fill()
        total = self.chance.choice([2, 4, 8, 15, 30]) * MIB
        keys = [f"{prefix}{n % count}" for n in range(min(total // size + 1, 100_000))]
        for request in self.chance.sample([
                ("MGET", *keys),
                ("MSET", *(word for key in keys[:total // size + 1] for word in (key, b"z" * size))),
                ("MSET", *(word for n in range(min(total // 30, 300_000)) for word in (n, 1))),
                ("SADD", "set", *range(min(total // 20, 300_000))),
                ("KEYS", "*"),
                ("EVAL", f"return #string.rep('x', {total})", 0)], 3):
            print(request[0], f"of {len(request)} words for {total // MIB} MiB,", end=" ")
            self.send([request])

    def crowd(self):
        """Many clients begin long requests, or don't read their long answers."""
        value, server = b"c" * 1_000_000, self.any_server()
        self.send([("SET", "page", value)])
        call = rpc.frame(rpc.HELLO, bytes(5)) + rpc.frame(rpc.REQUEST, value * 2, RPC_PUT, 1)
        port, data = self.chance.choice([
            ("resp", resp.encode("SET", "page", value)),
            ("resp", resp.encode("GET", "page") * 20),
            ("resp", resp.encode("MULTI") + resp.encode("SET", "page", value) * 2),
            ("tcp", b"PUT page %b\n" % value * 2),
            ("tcp", b"GET page\n" * 20),
            ("memcache", b"set page 0 0 1000000\r\n%b\r\n" % value),
            *[("rpc", call)] * (self.phase > 1)])
        print(port, data[:20], end=" ")
        with contextlib.ExitStack() as links:
            crowd = [links.enter_context(server.connect(port)) for _ in range(self.limit_mib)]
            for part in data[:-100], data[-100:]:
                for link in crowd:
                    with contextlib.suppress(ConnectionError):
                        link.sendall(part)
            assert select.select(crowd[-1:], [], [], 30)[0], "the last client gets neither an answer nor an end"

    def catch_up(self):
        """A replica misses more than its peers' logs keep. In phase 3 it only restarts, since writes need all."""
        if self.phase <= 2:
            return self.fill()
        node = self.chance.choice(list(self.servers))
        self.check()
        self.servers[node].kill()
        if self.phase != 3:
            value = b"m" * 200_000
            eventually(lambda: self.any_server().call("DEL", "first") in (0, 1), what="the others take no write")
            for prefix, _, size in self.fills:
                self.send([("DEL", *(f"{prefix}{n}" for n in range(400_000 // size + 1)))])
            self.send([("SET", "missed", value)] * 400, len(value))
        self.servers.start(node)
        self.servers[node].comes_to_answer("GET absent", "NOT_FOUND$")

    def check(self):
        for server in self.servers.values():
            assert server.is_running, server.err.text
            assert server.ask("PING") == "OK"
            self.peak_mib = max(self.peak_mib, peak_mib(server))
        assert not self.is_cgroup or self.peak_mib < self.limit_mib

    def takes_writes_again(self):
        value = b"x" * 100_000
        server = self.any_server()
        eventually(lambda: server.call("FLUSHALL") == "OK")
        for key in range(self.memory_max // 3 // len(value)):  # the last crowd may still hold its memory
            eventually(lambda: server.call("SET", key, value), "OK".__eq__, despite=ConnectionError,
                       what=f"write {key} is refused")


@pytest.mark.parametrize("seed", SEEDS)
def test_no_mix_of_loads_ends_a_server_under_a_limit(box, seed):
    run = Run(box, seed)
    loads = [run.fill, run.fill, run.delete_most, run.shorten, run.ask_for_much, run.crowd, run.catch_up]
    for load in [run.fill, *run.chance.choices(loads, k=6)]:
        print(load.__name__, end=": ")
        load()
        run.check()
        print(f"the peak is {run.peak_mib:.0f} MiB")
    run.takes_writes_again()
    run.check()
