"""`phase1_server PORT` and `phase2_server PORT` name their log at a terminal, and show each request."""
import os
import re
import termios

import pytest

from harness.clients import Endpoints
from harness.logs import Log
from harness.outputs import output_of_kind
from harness.server import start_listening
from harness.terminal import TerminalClient, client_words
from harness.waiting import becomes

LOGS = {1: "logs/phase1_sockets/server-1.log", 2: "logs/phase2_rpc/server-1.log"}
both_phases = pytest.mark.parametrize("phase", LOGS)


def start(box, phase, *words):
    """Returns the process at its terminal, and its ports."""
    server = box.start(box.program(f"phase{phase}_server"), *words, kind=TerminalClient)
    return server, Endpoints(server.screen.shows(r"^ready .*\n")[0])


def all_shown_by(server):
    assert server.stop() == 0
    os.write(server.terminal, b"the end\n")
    return server.screen.shows(r"(?s)(.*)the end")[1].replace("\r\n", "\n")


@pytest.mark.parametrize("phase, protocol", [(1, "tcp"), (1, "udp"), (2, "rpc"), (2, "tcp")])
def test_the_server_names_its_log_and_shows_each_request_with_its_answer(box, phase, protocol):
    server, ports = start(box, phase, 0)
    server.screen.shows(f"^The log is {LOGS[phase]}. ")
    box.run(*client_words(box, protocol, ports.addresses[protocol]), input="PUT colour blue\nGET size\n")
    server.screen.shows("NOT_FOUND")
    client = rf"127\.0\.0\.1:\d+ over {protocol.upper()}"
    assert re.findall(rf"^\d\d:\d\d:\d\d\.\d\d\d (\w+) +\w+ {client}: (.*)", all_shown_by(server), re.M) == [
        ("request", "PUT colour"), ("answer", "OK"), ("request", "GET size"), ("answer", "NOT_FOUND")]
    assert Log(box / LOGS[phase]).count("event=request") == 2


def test_a_malformed_request_is_shown_and_no_key_controls_the_terminal(box):
    server, ports = start(box, 1, 0)
    with ports.connect() as link:
        keys = "a\x9b2J\u202eb".encode(), b"c\x9b\xff", b"\x1b[2J\a", b"k" * 250
        link.sendall(b"NONSENSE\n" + b"".join(b"GET " + key + b"\n" for key in keys))
        server.screen.shows("kkk")
    shown = all_shown_by(server)
    assert "malformed, 8 bytes" in shown and shown.count("request from") == 5
    assert re.fullmatch(r"([ -~]{1,80}\n)+", shown), shown


@both_phases
def test_a_pipe_and_the_form_with_flags_get_only_the_ready_line(box, phase):
    piped = start_listening(box, box.program(f"phase{phase}_server"), 0)
    with_flags, ports = start(box, phase, "--tcp", 0, "--udp", 0, *["--rpc", 0] * (phase - 1))
    assert piped.ask("PUT a 1") == ports.ask("PUT a 1") == "OK"
    assert piped.stop() == 0 and piped.out.lines == [piped.ready] and piped.err.text == ""
    assert len(all_shown_by(with_flags).splitlines()) == 1


def test_a_terminal_that_gets_the_log_itself_gets_no_request_twice(box):
    server, ports = start(box, 1, 0, "--log", "/dev/stdout")
    ports.ask("PUT a 1")
    shown = all_shown_by(server)
    assert "event=request" in shown and "request from" not in shown


@both_phases
@pytest.mark.parametrize("is_stopped", [True, False], ids=["after Ctrl-S", "unread"])
def test_a_terminal_that_takes_nothing_holds_up_neither_requests_nor_the_log_nor_the_end(box, phase, is_stopped):
    requests = [f"PUT {'k' * 250} {number}" for number in range(3000)]  # more than a terminal can hold
    with output_of_kind("terminal") as (reading, writing):
        server = box.start(box.program(f"phase{phase}_server"), 0, stdout=writing, stderr=writing)
        ports = Endpoints(reading.readline().decode())
        if is_stopped:
            termios.tcflow(writing, termios.TCOOFF)
        assert ports.tell(*requests).count("OK") >= len(requests)
        becomes(lambda: Log(box / LOGS[phase]).count("event=answer"), len(requests))
        assert server.stop() == 0
        assert os.get_blocking(writing.fileno()), "the shell shares this descriptor"
