"""Replicas that are started one by one, as in docs/operations/cluster.md, and a runner for tests."""
import concurrent.futures
import os
import re
import select
import socket
import subprocess
import sys
import tempfile
import time
import traceback

BIN = os.path.abspath("build/bin")
TIMEOUT_S = 30  # for whatever should come at once; only a failure waits as long
POLL_S = 0.05
TESTS_AT_ONCE = 3


class Replica:
    """One process. `ports` has those of its ready line, and is empty if it did not start."""

    def __init__(self, phase, flags, folder, environment=None):
        words = [f"{BIN}/phase{phase}_server"]
        for name, value in flags.items():
            flag = "--" + name.replace("_", "-")
            words += [] if value is None else [flag] if value is True else [flag, str(value)]
        self.process = subprocess.Popen(words, cwd=folder, stdin=subprocess.DEVNULL, bufsize=0,
                                        stdout=subprocess.PIPE, stderr=subprocess.PIPE, env=environment)
        self.terminal = ""
        self.ready = self.process.stdout.readline().decode()
        self.ports = {name: int(port) for name, port in re.findall(r"(\w+)=\S+:(\d+)", self.ready)}

    def says(self, pattern):
        """Waits until standard error has the pattern, and returns the match."""
        deadline = time.monotonic() + TIMEOUT_S
        while not (found := re.search(pattern, self.terminal)):
            left = max(0, deadline - time.monotonic())
            readable = select.select([self.process.stderr], [], [], left)[0]
            more = self.process.stderr.read(65536) if readable else b""
            assert more, f"its terminal lacks {pattern!r}:\n{self.terminal}"
            self.terminal += more.decode()
        return found

    def ask(self, line, port="tcp"):
        kind = socket.SOCK_DGRAM if port == "udp" else socket.SOCK_STREAM
        with socket.socket(type=kind) as client:
            client.settimeout(TIMEOUT_S)
            client.connect(("127.0.0.1", self.ports[port]))
            client.sendall(line.encode() + b"\r\n")
            return client.makefile().readline().strip()

    def comes_to_answer(self, line, pattern):
        deadline = time.monotonic() + TIMEOUT_S
        while not re.match(pattern, answer := self.ask(line)):
            assert time.monotonic() < deadline, f"{line} -> {answer}, not {pattern!r}"
            time.sleep(POLL_S)

    def kill(self):
        self.process.kill()
        self.process.wait()


class Cluster:
    """Has the right flags for each node. start() takes the ones that differ; None leaves one out."""

    def __init__(self, folder, phase, size):
        self.folder = folder
        self.phase = phase
        self.environment = None  # of the replicas that start from now on; None: the test's own
        self.held = []
        self.started = []
        self.replicas = {}
        self.rpc = {node: self.address() for node in range(1, size + 1)}

    def address(self):
        """A port that no other program gets, and on which a server can still listen."""
        holder = socket.socket()
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        holder.bind(("127.0.0.1", 0))
        self.held.append(holder)
        return f"127.0.0.1:{holder.getsockname()[1]}"

    def peers(self, changed=None):
        entries = {**self.rpc, **(changed or {})}
        return ",".join(f"{node}={at}" for node, at in entries.items() if at)

    def start(self, number, phase=None, **changed):
        if number in self.replicas:
            self.replicas[number].kill()
        flags = {"node": number, "peers": self.peers(), "rpc": self.rpc.get(number), "tcp": 0,
                 "udp": 0, "data": f"data{number}", "log": f"{number}.log", "sync": "never"}
        replica = Replica(phase or self.phase, {**flags, **changed}, self.folder, self.environment)
        self.started.append(replica)
        self.replicas[number] = replica
        return replica

    def start_all(self, but=None, **changed):
        return [self.start(node, **changed) for node in self.rpc if node != but]

    def works(self):
        for node in self.rpc:
            self.replicas[node].comes_to_answer(f"PUT from {node}", "OK$")

    def close(self):
        for replica in self.started:
            replica.kill()
        for holder in self.held:
            holder.close()


TESTS = []


def test(*phases, size=3):
    """Registers a function of a Cluster. Its name is a sentence that is true when it passes."""
    return lambda function: TESTS.extend((function, phase, size) for phase in phases)


def outcome_of(function, phase, size):
    name = f"phase {phase}: {function.__name__.replace('_', ' ')}"
    with tempfile.TemporaryDirectory() as folder:
        cluster = Cluster(folder, phase, size)
        try:
            function(cluster)
            return f"ok {name}"
        except Exception:
            return f"not ok {name}\n" + re.sub("(?m)^", "# ", traceback.format_exc().strip())
        finally:
            cluster.close()


def run_tests():
    """Runs those whose name has the first argument, or all."""
    chosen = [each for each in TESTS if "".join(sys.argv[1:2]) in each[0].__name__]
    failed = False
    with concurrent.futures.ThreadPoolExecutor(TESTS_AT_ONCE) as pool:
        for outcome in pool.map(lambda each: outcome_of(*each), chosen):
            print(outcome, flush=True)
            failed = failed or outcome.startswith("not ok")
    sys.exit(1 if failed else 0)
