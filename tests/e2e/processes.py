"""Programs with unusual outputs, signals and limits, for the tests of replicas_by_hand.py."""
import contextlib
import os
import re
import socket
import subprocess
import threading
import time

from replicas_by_hand import BIN, POLL_S, TIMEOUT_S


def eventually(holds):
    deadline = time.monotonic() + TIMEOUT_S
    while not holds():
        assert time.monotonic() < deadline, "it did not happen"
        time.sleep(POLL_S)


def start(cluster, words, lives_s=2 * TIMEOUT_S, **how):
    """It is killed at the end of the test, or after `lives_s`. So no test waits for it for ever."""
    how = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE, **how}
    process = subprocess.Popen(words, cwd=cluster.folder, start_new_session=True, **how)
    cluster.started.append(process)
    last_resort = threading.Timer(lives_s, process.kill)
    last_resort.daemon = True
    last_resort.start()
    return process


def server(cluster, *flags, log="-"):
    """The command of the test's phase, alone and on free ports."""
    words = [f"{BIN}/phase{cluster.phase}_server", "--tcp", "0", "--udp", "off", "--log", log]
    words += ["--rpc", "0"] if cluster.phase >= 2 else []
    words += ["--threads", "2"] if cluster.phase <= 2 else ["--data", "data", "--sync", "never"]
    return words + list(flags)


def port_of(process):
    """From its ready line. None if it ends instead."""
    found = re.search(r"tcp=\S+:(\d+)", process.stdout.readline().decode())
    return found and int(found[1])


def ask(port, lines):
    """Sends all lines at once, and returns the first line of each answer."""
    with socket.create_connection(("127.0.0.1", port), TIMEOUT_S) as client:
        client.sendall("".join(line + "\r\n" for line in lines).encode())
        with client.makefile() as answers:
            return [answers.readline().strip() for _ in lines]


def fill(descriptor):
    """Writes empty lines until it takes no more."""
    was_blocking = os.get_blocking(descriptor)
    os.set_blocking(descriptor, False)
    with contextlib.suppress(BlockingIOError):
        while True:
            os.write(descriptor, b"\n" * 512)
    os.set_blocking(descriptor, was_blocking)


@contextlib.contextmanager
def output_of_kind(kind):
    """The reading and the writing end of a pipe, a socket or a terminal, as files."""
    if kind == "socket":
        ends = [end.detach() for end in socket.socketpair()]
    else:
        ends = os.openpty() if kind == "terminal" else os.pipe()
    with open(ends[0], "rb", 0) as reading, open(ends[1], "wb", 0) as writing:
        yield reading, writing
