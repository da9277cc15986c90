"""A `quintet run` on free ports, with the person who types and reads its terminal."""
import re
import subprocess

from harness.clients import Endpoints
from harness.logs import Log
from harness.process import wait_until_stopped
from harness.waiting import eventually

FOLDERS = {1: "phase1_sockets", 2: "phase2_rpc", 3: "phase3_2pc", 4: "phase4_paxos", 5: "phase5_raft"}
NO_FAILURES = ("--fail", "none")


class Run:
    def __init__(self, box, phase, *flags):
        self.box, self.phase, self.folder = box, phase, box / "logs" / FOLDERS[phase]
        flags = (*NO_FAILURES, *flags) if phase == 4 else flags
        self.process = box.start(box.program("quintet"), "run", "--phase", phase, "--base-port", 0, *flags,
                                 stderr=subprocess.STDOUT)
        box.at_end.callback(self.process.stop)
        self.terminal = self.process.out
        self.terminal.take("^Ctrl-C stops it.*\n")
        self.nodes = {int(node): Endpoints(line)
                      for node, line in re.findall(r"^node (\d) (.*) pid=", self.terminal.text, re.M)}
        self.steps = Log(self.folder / "steps.txt")

    def lead(self):
        """The leader, or the coordinator of the key `colour`."""
        if self.phase <= 3:
            return 1 if self.phase <= 2 else 4

        def shown_and_real():
            """At the start, two proposers may win within milliseconds. The terminal names the second one later."""
            shown = [int(node) for node in re.findall(r"node (\d) is the leader", self.terminal.text)]
            return shown[-1:], [node for node, replica in self.nodes.items() if replica.metrics()["plays_leader"]]

        [leader], _ = eventually(shown_and_real, lambda both: both[0] == both[1] != [],
                                 what="the terminal does not name the only leader")
        return leader

    def other(self, number=0):
        return sorted(self.nodes.keys() - {self.lead()})[number]

    def type(self, node, line, transport="tcp"):
        """Returns the block that the terminal shows for it."""
        self.box.run(self.box.program(f"{transport}_client"), self.nodes[node].addresses[transport], "--no-demo",
                     input=line + "\n", status=None)
        return self.block(re.escape(line))

    def block(self, title):
        self.terminal.take(f"^(?={title})")
        if self.phase > 3 and title.startswith("GET"):  # it has a cost only if the logs prove its confirmation
            return self.terminal.take("→ client .*\n(  .*\n)*")
        return self.terminal.take("^  cost: .*\n" if self.phase > 2 else "^  server → client .*\n")

    def ctl(self, *words):
        self.box.quintet("ctl", "--dir", self.folder, *words)

    def pause(self, node):
        """Returns when every thread of the server has stopped."""
        self.ctl("pause", node)
        wait_until_stopped(int(re.search(rf"^node {node} .* pid=(\d+)", self.terminal.text, re.M)[1]))

    def server_lines(self):
        return [line for path in sorted(self.folder.glob("logs/server-*.log")) for line in Log(path).lines]
