"""One server as a process."""
import re

from harness.clients import Endpoints
from harness.logs import Log
from harness.process import Process
from harness.programs import flag_words, program
from harness.waiting import TIMEOUT_S, eventually


class Server(Process, Endpoints):
    """Any program that prints a `ready` line. `ready` and `ports` stay empty if it ends instead."""

    def __init__(self, words, outputs, **how):
        Process.__init__(self, words, outputs, **how)
        Endpoints.__init__(self)
        self.ready = ""
        self.log = None

    def wait_until_ready(self, must_start=True, timeout_s=TIMEOUT_S):
        __tracebackhide__ = True
        eventually(lambda: not self.is_running or "\n" in self.out.text, what=f"{self.command} is silent",
                   timeout_s=timeout_s)
        if found := re.match(r"ready\b.*", self.out.text):
            self.ready = found[0]
            self.read_addresses(self.ready)
        assert self.ready or not must_start, f"no ready line from {self.command}\n{self.out.text}{self.err.text}"
        return self


def start_listening(box, *words, must_start=True, **how):
    """Starts a command, and waits for its `ready` line."""
    __tracebackhide__ = True
    return box.start(*words, kind=Server, **how).wait_until_ready(must_start)


def usual_flags(phase):
    """For a server without peers, on free ports."""
    flags = {"tcp": 0, "udp": 0, "log": "server.log"}
    if phase >= 2:
        flags.update(rpc=0)
    if phase >= 3:
        flags.update(data="data", sync="never")
    return flags


def server_words(box, phase, *words, programs=None, **flags):
    """A server's command. `flags` change the usual ones, and None leaves one out."""
    server = program(f"phase{phase}_server", programs or box.programs)
    given = [*flag_words(**flags), *words]
    closes_udp = {"udp": None} if "--password-file" in given or "--tls-cert" in given else {}
    return [server, *flag_words(**{**usual_flags(phase), **closes_udp, **flags}), *words]


def start_server(box, phase, *words, wrapper=(), env=None, must_start=True, **flags):
    """Starts server_words() behind the words of `wrapper`. A second server in one sandbox needs its own `data`."""
    __tracebackhide__ = True
    command = server_words(box, phase, *words, **flags)
    server = start_listening(box, *wrapper, *command, env=env, must_start=must_start)
    log = {**usual_flags(phase), **flags}["log"]
    server.log = None if log in (None, "-") else Log(box / log)
    return server
