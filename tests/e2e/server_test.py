"""A server from start to end: ready line, answers, signals, exit codes."""
import json
import os
import re
import shlex
import signal
import socket
import subprocess

import pytest

from harness.logs import Log
from harness.needs import needs
from harness.outputs import output_of_kind
from harness.programs import with_ulimit
from harness.server import server_words, start_server
from harness.waiting import eventually

TIME = r"^[0-9T:.-]{26}Z"


def complaint_of(box, status=1, **flags):
    return box.run(*server_words(box, 1, **{"udp": "off", "log": "other.log", **flags}), status=status).complaint()


def test_a_server_answers_logs_and_drains_at_sigterm(box):
    server = start_server(box, 1, threads=1)
    assert server.ports["tcp"] > 0 and server.ports["udp"] > 0, "port 0 takes free ports and names them"
    assert server.tell("PUT k a value", "GET k", "DELETE k", "GET k", "DELETE k") == [
        "OK", "VALUE a value", "OK", "NOT_FOUND", "NOT_FOUND"]
    malformed, next_one = server.tell("BOGUS", "PING")
    assert malformed.startswith("ERROR") and next_one == "OK"
    assert server.stop() == 0
    assert server.log.count(TIME + " (info|warn) .*event=") >= 7, "the log holds every request"
    assert [line for line in server.log.lines if not re.match(TIME + " (debug|info|warn|error) ", line)] == []


def test_sigint_drains_and_exits_0(box):
    server = start_server(box, 1, udp="off", threads=2)
    assert server.tell("PING") == ["OK"]
    assert server.stop(signal.SIGINT) == 0


def test_a_server_listens_on_ipv6(box):
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        pytest.skip("this machine has no address ::1")
    server = start_server(box, 1, tcp="[::1]:0", udp="off", threads=2)
    assert server.host() == "::1" and server.tell("PING") == ["OK"]
    assert server.stop(signal.SIGINT) == 0


def test_without_a_terminal_sighup_makes_a_server_open_a_new_log(box):
    server = start_server(box, 1, udp="off")
    server.log.path.rename(box / "server.log.1")
    server.signal(signal.SIGHUP)
    eventually(server.log.path.exists)
    assert server.tell("PUT after 1") == ["OK"]
    assert server.stop() == 0
    assert "key=after" in server.log.text


@pytest.fixture
def at_a_terminal():
    """Words before a command. The first terminal that the leader of a session opens becomes its own."""
    with output_of_kind("terminal") as (_, terminal):
        yield ["sh", "-c", 'exec "$@" 3<>"$0"', os.ttyname(terminal.fileno())]


def test_at_a_terminal_sighup_ends_a_server(box, at_a_terminal):
    assert start_server(box, 1, udp="off", wrapper=at_a_terminal).stop(signal.SIGHUP) == 0


def test_under_nohup_a_server_continues_after_sighup(box, at_a_terminal):
    server = start_server(box, 1, udp="off", wrapper=[*at_a_terminal, "nohup"])
    server.log.path.rename(box / "server.log.1")
    server.signal(signal.SIGHUP)
    eventually(server.log.path.exists, what="the signal does not arrive")
    assert server.tell("PING") == ["OK"]
    assert server.stop() == 0


def test_a_server_ends_in_order_when_its_terminal_closes(box):
    needs("script")
    command = shlex.join(map(str, server_words(box, 1, udp="off")))
    terminal = box.start("script", "-qec", f"exec {command}", "/dev/null", stdin=subprocess.PIPE)
    log = Log(box / "server.log")
    log.shows("event=listening")
    terminal.kill()
    log.shows("event=stopped")


def test_a_taken_port_is_one_line_and_exit_1(box):
    complaint_of(box, tcp=start_server(box, 1).ports["tcp"])


def test_a_ready_line_that_nobody_can_read_is_one_line_and_exit_1(box):
    with open("/dev/full", "wb") as full:
        box.run(*server_words(box, 1, udp="off"), stdout=full, status=1).complaint()


def test_a_server_that_could_serve_nobody_says_so_and_exits_2(box):
    complaint_of(box, status=2, tcp="off", log=None)


def test_too_few_descriptors_at_the_start_are_one_line_and_exit_1(box):
    box.run(*with_ulimit("-n 12"), *server_words(box, 1, udp="off"), status=1).complaint()


def test_a_host_that_does_not_exist_is_told_with_its_flag(box):
    # The C library refuses a name with an empty label, and asks no name server.
    assert "--tcp: cannot resolve" in complaint_of(box, tcp="no..such.invalid:0")


def test_a_log_that_cannot_be_opened_is_one_line_and_exit_1(box):
    complaint_of(box, log=box.folder)


def test_a_server_opens_its_pages_with_http(box):
    server = start_server(box, 1, udp="off", http=0, threads=1)
    with server.talk("http") as web:
        assert web.ask("GET /healthz HTTP/1.1", "Host: x", "").startswith("HTTP/1.1 200")
        assert web.read_all(), "the server closes after the page"
    assert re.search("(?m)^# TYPE ", server.page("/metrics").body), "/metrics is Prometheus text"
    assert re.search("(?m)^{.*}$", status := server.page("/status").body) and json.loads(status), "/status is JSON"
