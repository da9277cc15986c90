"""Our three clients as processes at a pipe, and any program at a terminal."""
import fcntl
import os
import struct
import subprocess
import termios
import threading
from concurrent.futures import ThreadPoolExecutor

from harness.logs import Log
from harness.outputs import chunks_of, output_of_kind
from harness.process import Process
from harness.programs import as_text, run
from harness.waiting import TIMEOUT_S, eventually

PROTOCOLS = ("tcp", "udp", "rpc")


def resize(terminal, rows, columns):
    fcntl.ioctl(terminal, termios.TIOCSWINSZ, struct.pack("HHHH", rows, columns, 0, 0))


def screen_of(*words, columns=80, **how):
    """As programs.run(), with both outputs at a terminal of that width. Returns all that the terminal gets."""
    __tracebackhide__ = True
    with output_of_kind("terminal") as (reading, writing), ThreadPoolExecutor() as reader:
        resize(writing, 24, columns)
        shown = reader.submit(lambda: b"".join(chunks_of(reading.fileno())))
        with writing:
            run(*words, stdout=writing, stderr=writing, **how)
        return as_text(shown.result()).replace("\r\n", "\n")


def client_words(box, protocol, *words, timeout=f"{TIMEOUT_S}s", log="/dev/null"):
    """The command of a client that skips its demo."""
    return [box.program(f"{protocol}_client"), *words, "--no-demo", "--log", log, "--timeout", timeout]


class Client(Process):
    """Reads from a pipe. `out` has both its outputs."""

    def __init__(self, words, outputs, **how):
        super().__init__(words, outputs, **{"stdin": subprocess.PIPE, "stderr": subprocess.STDOUT, **how})

    def result_of(self, line):
        """Types the line, and returns what the client prints behind the arrow."""
        self.type(line + "\n")
        return self.out.take(" -> .*\n").rsplit(" -> ", 1)[1]


def start_client(box, protocol, *words, wrapper=(), **flags):
    return box.start(*wrapper, *client_words(box, protocol, *words, **flags), kind=Client)


class TerminalClient(Process):
    """At a terminal of 24 rows and 80 columns. `screen` has all that the terminal gets."""

    def __init__(self, words, outputs, **how):
        self.keyboard, self.terminal = os.openpty()
        self.first_mode = self.mode
        self.resize(24, 80)
        super().__init__(words, outputs, **{"stdin": self.terminal, "stdout": self.terminal, **how})
        self.screen = Log(self.out.path)
        self.display = threading.Thread(target=self.copy_to_screen)
        self.display.start()

    def copy_to_screen(self):
        with open(self.screen.path, "ab", 0) as screen:
            screen.writelines(chunks_of(self.keyboard))

    @property
    def mode(self):
        return termios.tcgetattr(self.terminal)

    def resize(self, rows, columns):
        resize(self.keyboard, rows, columns)

    def type(self, keys):
        while keys:
            keys = keys[os.write(self.keyboard, keys):]

    def close(self):
        super().close()
        os.close(self.terminal)
        self.display.join()
        os.close(self.keyboard)


def start_at_terminal(box, server, env=None, **how):
    """A tcp_client. It has taken the terminal when this returns."""
    env = {"TERM": "xterm", "LANG": "C.UTF-8", "LC_ALL": None, "LC_CTYPE": None, **(env or {})}
    client = box.start(*client_words(box, "tcp", server.addresses["tcp"]), kind=TerminalClient, env=env, **how)
    eventually(lambda: client.mode != client.first_mode, what="the client does not take the terminal")
    return client
