"""A `quintet cluster`, and `quintet ctl` for it."""
import collections
import re

from harness.clients import Endpoints
from harness.logs import Log
from harness.process import wait_until_stopped
from harness.programs import flag_words, program
from harness.waiting import TIMEOUT_S

STATUS_PORTS = ("tcp", "udp", "rpc", "http")
Row = collections.namedtuple("Row", "state pid role")


class Node(Endpoints):
    def __init__(self, log):
        super().__init__()
        self.log = log


class Cluster(dict):
    """The Node of each number. It is ready when the constructor returns. `words` and `flags` go to the command."""

    def __init__(self, box, phase, *words, dir="cluster", subcommand="cluster", wrapper=(), env=None, programs=None,
                 timeout_s=TIMEOUT_S, **flags):
        super().__init__()
        self.box = box
        self.phase = phase
        self.dir = box / dir
        self.log = Log(self.dir / "logs/cluster.log")
        flags = flag_words(**{"phase": phase, "dir": self.dir, "base_port": 0, **flags})
        self.quintet = program("quintet", programs or box.programs)
        self.process = box.start(*wrapper, self.quintet, subcommand, *flags, *words, env=env)
        box.at_end.callback(self.close)
        self.process.out.shows("^ready$", timeout_s=timeout_s)
        for node, addresses in re.findall(r"^node (\d+) (.*) pid=\d+$", self.process.out.text, re.MULTILINE):
            self.note_addresses(int(node), addresses)

    def note_addresses(self, number, line):
        self.setdefault(number, Node(Log(self.dir / f"logs/server-{number}.log"))).read_addresses(line)

    def addresses(self, port="tcp"):
        """Of all nodes, with commas."""
        return ",".join(node.addresses[port] for node in self.values())

    def ctl(self, *words, **how):
        """As programs.run()."""
        __tracebackhide__ = True
        return self.box.run(self.quintet, "ctl", "--dir", self.dir, *words, **how)

    def status(self):
        """The Row of each member in `ctl status`. It also notes the addresses of the nodes that `ctl add` has made."""
        rows = {}
        for line in self.ctl("status").lines:
            if re.match(r"\d+ ", line):
                node, state, pid, *addresses, role = line.split(maxsplit=7)
                rows[int(node)] = Row(state, None if pid == "-" else int(pid), role)
                self.note_addresses(int(node), " ".join(map("=".join, zip(STATUS_PORTS, addresses))))
        return rows

    def pause(self, node):
        """`ctl pause`. Returns when every thread of the replica has stopped."""
        pid = self.status()[node].pid
        self.ctl("pause", node)
        wait_until_stopped(pid)

    def stop(self):
        """`ctl stop`. The cluster must exit with 0. Returns what it printed."""
        self.ctl("stop")
        return self.process.finish()

    def close(self):
        """Ends the replicas before their folder is removed."""
        self.process.resume()
        self.process.stop()
