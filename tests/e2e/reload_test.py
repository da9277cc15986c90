"""`--reload PID` reloads our server, and ends no process (docs/operations/security.md)."""
import os
import signal
import sys

import pytest

from harness.outputs import output_of_kind
from harness.server import server_words, start_server

# Listens at `names`, which are filled in with its own process ID or with its argument.
LISTENS = """
import os, signal, socket, sys
pid = sys.argv[1] if sys.argv[1:] else os.getpid()
listeners = [socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) for _ in names]
for listener, name in zip(listeners, names):
    listener.bind("\\0" + name.format(pid=pid, space=os.stat("/proc/self/ns/pid").st_ino))
    listener.listen(1000)
"""
NAME = "quintet-reload-{space}-{pid}"
WAITS = "print('ready', flush=True); signal.pause()"


def start_listener(box, names, then, *words):
    process = box.start(sys.executable, "-c", f"names = {names}{LISTENS}{then}", *words)
    process.out.shows("ready")
    return process


def reload(box, pid, *flags, phase=1, status=0):
    return box.run(box.program(f"phase{phase}_server"), "--reload", pid, *flags, status=status)


def got_no_hangup(process):
    """A SIGHUP that was sent would be pending, or would have ended the process before this SIGTERM."""
    with open(f"/proc/{process.pid}/status") as status:
        pending = next(int(line.split()[1], 16) for line in status if line.startswith("ShdPnd:"))
    return pending == 0 and process.stop() == -signal.SIGTERM


@pytest.fixture
def terminal():
    """Its far end, and the words that start a command at it."""
    with output_of_kind("terminal") as (window, device):
        yield window, ["sh", "-c", 'exec "$@" 3<>"$0"', os.ttyname(device.fileno())]


@pytest.mark.parametrize("phase", [1, 2, 5])
def test_a_server_at_a_terminal_reloads_and_still_ends_with_its_terminal(box, phase, terminal):
    window, wrapper = terminal
    server = start_server(box, phase, udp=None, password_file=box.write("password", "old"), wrapper=wrapper)
    box.write("password", "new")
    reload(box, server.pid, phase=phase)
    assert server.ask("AUTH new") == "OK"
    box.write("password", "")
    assert "is empty" in reload(box, server.pid, phase=phase, status=1).err
    assert server.ask("AUTH new") == "OK"
    window.close()
    assert server.wait() == 0


def test_a_server_that_has_just_been_started_reloads(box):
    words = server_words(box, 1, udp=None, password_file=box.write("password", "old"))
    server = box.start("sh", "-c", 'sleep 0.2; exec "$@"', "sh", *words)
    reload(box, server.pid)
    assert server.is_running and server.stop() == 0


def test_another_program_gets_no_signal_even_if_a_third_one_has_the_name_of_its_socket(box):
    other = start_listener(box, [], WAITS)
    start_listener(box, [NAME], WAITS, other.pid)
    assert "got no signal" in reload(box, other.pid, status=1).err
    assert got_no_hangup(other)


def test_a_pid_without_a_process_is_an_error(box):
    assert "no signal reaches" in reload(box, 2 ** 31 - 1, status=1).err  # above every process ID
    reload(box, 0, status=2)


@pytest.mark.parametrize("phase", [1, 5])
def test_a_reload_fails_if_the_log_cannot_be_reopened_and_still_takes_the_new_password(box, phase):
    server = start_server(box, phase, udp=None, password_file=box.write("password", "old"))
    (box / "server.log").rename(box / "server.log.1")
    (box / "server.log").mkdir()
    box.write("password", "new")
    said = reload(box, server.pid, phase=phase, status=1).err
    assert "server.log: Is a directory" in said and "nothing was reloaded" not in said
    assert server.ask("AUTH new") == "OK"
    (box / "server.log").rmdir()
    reload(box, server.pid, phase=phase)
    assert (box / "server.log").is_file()


@pytest.mark.parametrize("phase, flags, named", [
    (1, ["--password-file", "new"], "--password-file"), (1, ["--tls-cert=new.pem"], "--tls-cert"),
    (1, ["32000"], "PORT"), (2, ["--log-steps"], "--log-steps"), (5, ["--found"], "--found"),
    (5, ["--peers", "2=a:1"], "--peers"), (5, ["--reload", 2 ** 31 - 2], "twice")])
def test_a_reload_refuses_what_it_would_ignore(box, phase, flags, named):
    said = reload(box, 2 ** 31 - 1, *flags, phase=phase, status=2).complaint()
    assert "--reload: " in said and named in said
