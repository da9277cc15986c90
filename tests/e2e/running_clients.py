"""Our clients as processes, at a pipe or a terminal, for tests that use replicas_by_hand's runner."""
import fcntl
import os
import pty
import re
import select
import struct
import subprocess
import termios
import time

from replicas_by_hand import BIN, POLL_S, TIMEOUT_S, Replica

PROTOCOLS = ("tcp", "udp", "rpc")


def start_server(cluster, **flags):
    """One server without peers, by default on free ports. It ends with the cluster."""
    usual = {"tcp": 0, "udp": 0, "rpc": 0, "log": "/dev/null"}
    stored = {"data": "data", "sync": "never"} if cluster.phase > 2 else {}
    cluster.started.append(Replica(cluster.phase, {**usual, **stored, **flags}, cluster.folder))
    assert cluster.started[-1].ports, cluster.started[-1].says(".+")
    return cluster.started[-1]


def eventually(condition):
    deadline = time.monotonic() + TIMEOUT_S
    while not condition():
        assert time.monotonic() < deadline, "it did not happen"
        time.sleep(POLL_S)


class Program:
    """A process that ends with the cluster."""

    def __init__(self, cluster, words, **how):
        self.process = subprocess.Popen([f"{BIN}/{words[0]}", *words[1:]], cwd=cluster.folder, **how)
        cluster.started.append(self)

    def kill(self):
        self.process.kill()
        self.process.wait()


class Client(Program):
    """Reads from a pipe. Both its outputs go to another one."""

    def __init__(self, cluster, protocol, *arguments, timeout=f"{TIMEOUT_S}s", **how):
        words = [f"{protocol}_client", *arguments, "--no-demo", "--log", "/dev/null", "--timeout", timeout]
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
        super().__init__(cluster, words, **{**pipes, **how})
        if not how:
            self.input, self.output = self.process.stdin.fileno(), self.process.stdout.fileno()
        self.unread = b""

    def type(self, keys):
        while keys:
            keys = keys[os.write(self.input, keys):]

    def shows(self, pattern):
        """Waits for the pattern, and returns the output up to its end."""
        while not (found := re.search(pattern, self.unread)):
            more = os.read(self.output, 65536) if select.select([self.output], [], [], TIMEOUT_S)[0] else b""
            assert more, f"{pattern} is not in {self.unread[-500:]}"
            self.unread += more
        shown, self.unread = self.unread[:found.end()], self.unread[found.end():]
        return shown

    def result_of(self, line):
        self.type(line.encode() + b"\n")
        return self.shows(b" -> .*\n").decode().rsplit(" -> ", 1)[1]


class TerminalClient(Client):
    """At a terminal of its own, where it has shown its first prompt."""

    def __init__(self, cluster, port, environment=(), **how):
        self.input, self.terminal = pty.openpty()
        self.output = self.input
        self.mode_before = termios.tcgetattr(self.terminal)
        self.resize(24, 80)
        super().__init__(cluster, "tcp", f"127.0.0.1:{port}", start_new_session=True,
                         env={"TERM": "xterm", "LANG": "C.UTF-8", **dict(environment)},
                         **{"stdin": self.terminal, "stdout": self.terminal, **how})
        eventually(lambda: termios.tcgetattr(self.terminal) != self.mode_before)

    def resize(self, rows, columns):
        fcntl.ioctl(self.input, termios.TIOCSWINSZ, struct.pack("HHHH", rows, columns, 0, 0))

    def type(self, keys):
        """Reads the echo meanwhile, as a terminal does."""
        os.set_blocking(self.input, False)
        while keys:
            readable, writable, _ = select.select([self.output], [self.input], [], TIMEOUT_S)
            assert readable or writable, "it takes no keys"
            self.unread += os.read(self.output, 65536) if readable else b""
            keys = keys[os.write(self.input, keys[:4096]):] if writable else keys

    def kill(self):
        super().kill()
        os.close(self.input)
        os.close(self.terminal)
