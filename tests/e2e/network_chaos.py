"""Chaos without our proxy. Only `make chaos` runs it, and it needs root and Linux.

Each replica has its own user, in a private network. Packet filters cut single directions of links and lose packets,
processes are killed and stopped, and the power fails. Packets are not delayed: that would need netem, or a program
behind NFQUEUE.

A replica's data is on its own file system in an image file. For a power failure, this file is copied while the file
system is mounted: data that was never synced is not in the copy. Then the copy is mounted instead.
"""
import contextlib
import os
import random
import re
import shutil
import signal
import subprocess
import time

import pytest

from harness.chaos import NODES, SEED, chaos_seconds, judge, start_load
from harness.needs import needs
from harness.programs import flag_words, run
from harness.sandbox import Sandbox
from harness.server import Server

SECONDS = chaos_seconds(10)
ALL = range(1, NODES + 1)
TCP_PORT, RPC_PORT = 1111, 7111  # always free in the private network
UNSHARE = ["unshare", "--net", "--mount", "sh", "-c"]
TRY_FILTERS = """ip link set lo up &&
    iptables -A OUTPUT -m owner --uid-owner 1 -d 127.0.0.2 -j DROP &&
    iptables -A OUTPUT -m statistic --mode random --probability 0.1 -j DROP"""
# What a replica rightly prints when its peers go and come back.
NEWS_OF_PEERS = re.compile(
    r"phase\d_server: (replica \d at \S+ does not answer( \(|, although its port is open)|replica \d answers now$"
    r"|no majority:|too few replicas:|two-phase commit needs all|enough replicas answer now:)")

pytestmark = pytest.mark.timeout(2 * SECONDS + 300)


class PrivateSandbox(Sandbox):
    """All its programs share a network and mounts that the machine does not see. They start in /."""

    def __init__(self):
        super().__init__()
        owner = super().start(*UNSHARE, "ip link set lo up && echo ready && exec cat", stdin=subprocess.PIPE)
        owner.out.shows("^ready$")
        self.enter = ["nsenter", "--net", "--mount", "--target", owner.pid]
        for folder in self.root, self.folder:
            folder.chmod(0o711)

    def run(self, *words, **how):
        return super().run(*self.enter, *words, **how)

    def start(self, *words, **how):
        return super().start(*self.enter, *words, **how)


def host_of(node):
    return f"127.0.0.{node}"


def user_of(node):
    return 20000 + node


def link(source, target):
    """The packets from source to target, on the connection that source opened."""
    return ["-m", "owner", "--uid-owner", user_of(source), "-d", host_of(target)]


class Machines:
    """Five replicas, each with a user, an address and a disk. A fault lasts as long as its `with`."""

    def __init__(self, box, phase):
        self.box = box
        self.program = shutil.copy(box.program(f"phase{phase}_server"), box / "server")  # every user may run it there
        self.servers = {}
        self.started = []
        (box / "logs").mkdir()
        (box / "logs").chmod(0o777)
        for node in ALL:
            self.disk(node).mkdir()
            box.run("truncate", "-s", "256M", self.image(node))
            box.run("mkfs.ext4", "-q", "-F", self.image(node))
            self.mount(node)
            box.run("chown", user_of(node), self.disk(node))
            box.run(*self.command(node), "--found")
            self.start(node)
        for server in self.servers.values():
            server.wait_until_ready()

    def disk(self, node):
        return self.box / f"disk{node}"

    def image(self, node):
        return self.box / f"image{node}"

    def mount(self, node):
        self.box.run("mount", "-o", "loop", self.image(node), self.disk(node))

    def command(self, node):
        user = flag_words(reuid=user_of(node), regid=user_of(node), clear_groups=True)
        flags = flag_words(node=node, peers=",".join(f"{each}={host_of(each)}:{RPC_PORT}" for each in ALL),
                           rpc=f"{host_of(node)}:{RPC_PORT}", tcp=f"{host_of(node)}:{TCP_PORT}", udp="off",
                           data=self.disk(node) / "data", log=self.box / f"logs/server-{node}.log")
        return ["setpriv", *user, self.program, *flags]

    def start(self, node):
        """Does not wait, so the next fault may strike a replica that still recovers."""
        self.servers[node] = self.box.start(*self.command(node), kind=Server)
        self.started.append(self.servers[node])

    @contextlib.contextmanager
    def killed(self, node):
        self.servers[node].kill()
        yield
        self.start(node)

    @contextlib.contextmanager
    def stopped(self, node):
        self.servers[node].pause()
        yield
        self.servers[node].resume()

    @contextlib.contextmanager
    def without_power(self, *nodes):
        """The disks keep their current state. All that was only in the machines' memory is lost."""
        for node in nodes:
            self.servers[node].pause()
        for node in nodes:
            self.box.run("cp", "--sparse=always", self.image(node), self.box / f"copy{node}")
        for node in nodes:
            self.servers[node].kill()
            self.box.run("umount", self.disk(node))
            (self.box / f"copy{node}").replace(self.image(node))
            self.mount(node)
        yield
        for node in nodes:
            self.start(node)

    @contextlib.contextmanager
    def dropping(self, *matches):
        rules = [["OUTPUT", "-p", "tcp", "--dport", RPC_PORT, *match, "-j", "DROP"] for match in matches]
        for rule in rules:
            self.box.run("iptables", "-A", *rule)
        yield
        for rule in rules:
            self.box.run("iptables", "-D", *rule)


def draw_fault(machines, chance):
    """Returns its description, the fault, and for how many seconds it lasts."""
    node = chance.choice(ALL)
    other = node % NODES + 1
    lasts_s = chance.uniform(0.2, 0.9)
    pair = {node, other}
    across = [link(source, target) for source in ALL for target in ALL if (source in pair) != (target in pair)]
    a_fifth = ["-m", "statistic", "--mode", "random", "--probability", 0.2]
    return chance.choice(2 * [(f"kill -9 of node {node}", machines.killed(node), lasts_s)] + [
        (f"node {node} stopped", machines.stopped(node), lasts_s),
        (f"node {node} is not heard by {other}", machines.dropping(link(node, other)), lasts_s),
        (f"nodes {node}, {other} apart from the others", machines.dropping(*across), lasts_s),
        ("a fifth of all packets lost", machines.dropping(a_fifth), lasts_s),
        (f"power cut of node {node}", machines.without_power(node), lasts_s),
        ("power cut of all", machines.without_power(*ALL), 0)])


def strike(machines):
    """One fault after the other, until a second before the load ends. Returns their number."""
    chance = random.Random(SEED)
    end = time.monotonic() + SECONDS - 1
    struck = 0
    time.sleep(0.3)
    while time.monotonic() < end:
        description, fault, lasts_s = draw_fault(machines, chance)
        print(description)
        with fault:
            time.sleep(lasts_s)
        struck += 1
        time.sleep(chance.uniform(0.1, 0.6))
    return struck


@pytest.fixture
def box():
    if os.geteuid() != 0:
        pytest.skip("real cuts and power cuts need root")
    needs("unshare", "nsenter", "setpriv", "ip", "iptables", "mkfs.ext4", "mount")
    if (tried := run(*UNSHARE, TRY_FILTERS, status=None)).status != 0:
        pytest.skip(f"this machine allows no private network with packet filters: {tried.err.strip()}")
    with PrivateSandbox() as sandbox:
        yield sandbox


@pytest.mark.parametrize("phase", [3, 4, 5], ids=lambda phase: f"phase{phase}-seed{SEED}")
def test_the_history_is_linearizable_under_packet_filters_and_power_cuts(box, phase):
    machines = Machines(box, phase)
    load = start_load(box, ",".join(f"{host_of(node)}:{TCP_PORT}" for node in ALL), SECONDS)
    assert strike(machines) >= 1
    assert judge(load, SECONDS)["ops"] > 20
    for server in machines.servers.values():
        server.signal(signal.SIGTERM)
    assert [server.wait() for server in machines.servers.values()] == NODES * [0], "every replica ends in order"
    said = [line for server in machines.started for line in server.err.lines]
    assert [line for line in said if not NEWS_OF_PEERS.match(line)] == [], "none said that anything else was wrong"
