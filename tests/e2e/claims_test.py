"""The steps of phases 1 and 2 against what the test has really done. tests/claims/ has phases 3 to 5.

A seed draws a few plays: operations, lost replies, timeouts and garbage. QUINTET_CLAIMS_SEEDS=100 plays more seeds.
"""
import os
import random
import re
import socket
import subprocess

import pytest

from harness.by_hand import Run
from harness.stalls import undisturbed
from harness.waiting import TIMEOUT_S

pytestmark = pytest.mark.ci

SEEDS = range(1, int(os.environ.get("QUINTET_CLAIMS_SEEDS", "2")) + 1)
VALUES = ["blue", "deep  red", '{"age":31,"city":"Rome"}', "é\\n"]


def rows_in(block):
    """Each as its name, and what follows it."""
    return re.findall(r"^  (?:client|server)(?: → (?:client|server))? +(\w+) *(.*)", block, re.M)


class Play:
    """Each method does one thing, and compares the terminal with that."""

    def __init__(self, box, phase, seed):
        self.box, self.run, self.chance, self.store = box, Run(box, phase), random.Random(seed), {}
        self.server = self.run.nodes[1]
        self.transports = ["tcp", "udp"] if phase == 1 else ["rpc", "tcp"]

    def draw_write(self):
        return self.chance.choice("ab"), self.chance.choice(VALUES) + str(self.chance.randrange(1000))

    def client(self, transport, *flags, address=None, **how):
        return self.box.start(self.box.program(f"{transport}_client"), address or self.server.addresses[transport],
                              "--no-demo", *flags, stdin=subprocess.PIPE, **how)

    def write(self, key=None):
        drawn_key, value = self.draw_write()
        key, transport = key or drawn_key, self.chance.choice(self.transports)
        rows = dict(rows_in(self.run.type(1, f"PUT {key} {value}", transport)))
        self.store[key] = value
        assert "store" in rows and "OK" in rows and "repetition" not in rows
        assert ("stub returns it" in rows["OK"]) == (transport == "rpc")

    def read(self, key=None):
        key = key or self.chance.choice("ab")
        rows = dict(rows_in(self.run.type(1, f"GET {key}", self.chance.choice(self.transports))))
        assert "read" in rows and "store" not in rows
        assert rows["VALUE"].startswith(self.store[key]) if key in self.store else "NOT_FOUND" in rows

    def lose_a_reply(self):
        """The relay has the server's port, so the narrator knows that its client belongs to this run."""
        (key, value), has_rival = self.draw_write(), self.chance.random() < 0.7
        with socket.socket(type=socket.SOCK_DGRAM) as relay, self.server.connect("udp") as server:
            relay.settimeout(TIMEOUT_S)
            relay.bind(("127.0.0.2", self.server.ports["udp"]))
            client = self.client("udp", "--timeout", f"{TIMEOUT_S}s", address=f"127.0.0.2:{self.server.ports['udp']}")
            client.type(f"PUT {key} {value}\n")
            request, sender = relay.recvfrom(65536)
            server.send(request)
            server.recv(65536)
            self.store[key] = value
            if has_rival:
                assert self.server.ask(f"PUT {key} rival") == "OK"
                self.store[key] = "rival"
            server.send(request)
            relay.sendto(server.recv(65536), sender)
        self.run.terminal.take(f"^(?=PUT {key} {re.escape(value)})")
        told = self.run.terminal.take(r"repetition.*\n  server → client .*\n")
        own = "".join(block for block in told.split("\n\n") if block.startswith(f"PUT {key} {value}"))
        assert [name for name, _ in rows_in(own) if name in ("store", "repetition")] == ["store", "repetition"], told
        has_one_scene = own.count(f"PUT {key} ") == 1  # or else the rival's scene stands between the two
        assert ("meanwhile" in own) == (has_rival and has_one_scene), told
        self.read(key)

    def time_out(self):
        (key, value), transport = self.draw_write(), self.transports[0]
        client = self.client(transport, "--timeout", "300ms")
        client.type("GET c\n")
        answer = client.out.take(" -> .*\n")
        undisturbed("timeout" not in answer, f"a read took 300 ms: {answer}")
        self.run.block("GET c")
        self.run.pause(1)
        client.type(f"PUT {key} {value}\n")
        self.run.terminal.take(r"^  client +(timeout|lost) ")
        self.run.ctl("resume", 1)
        rows = dict(rows_in(self.run.block(f"PUT {key} {re.escape(value)}")))
        self.store[key] = value
        assert "store" in rows and "has stopped waiting" in rows["OK"]

    def send_garbage(self):
        garbage = b"\x01" * self.chance.randint(2, 40)
        with self.server.connect("tcp") as link:
            link.sendall(garbage + b"\n")
            link.recv(1000)
        told = self.run.terminal.take(r"malformed packet of \d+ bytes")
        assert int(told.split()[-2]) in (len(garbage), len(garbage) + 1)  # with its line end


@pytest.mark.real_time
@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("phase", [1, 2])
def test_each_step_is_what_has_happened(box, phase, seed):
    play = Play(box, phase, seed)
    plays = [play.write, play.write, play.read, play.time_out, play.send_garbage]
    plays += [play.lose_a_reply] if "udp" in play.server.ports else []
    play.chance.shuffle(plays)
    for each in plays:
        each()
