"""The client programs against a real server: arguments, exit status, prompt, logs."""
import os
import re
import shlex
import socket
import subprocess

import pytest

from harness.logs import Log
from harness.needs import needs
from harness.server import start_server
from harness.terminal import Client, start_client

PROMPT = "Enter command (PUT key value / GET key / DELETE key / EXIT): "


@pytest.fixture
def phase():
    return 1


@pytest.fixture(params=["tcp", "udp"])
def protocol(request):
    return request.param


def command(box, protocol, port):
    return [box.program(f"{protocol}_client"), "127.0.0.1", port]


@pytest.fixture
def client(box, protocol, server):
    """The words of a client of `server`."""
    return [*command(box, protocol, server.ports[protocol]), "--log", "client.log"]


@pytest.fixture
def lonely_client(box, protocol):
    """The words of a client whose port refuses it. No other program can take that port."""
    if protocol == "tcp":
        return command(box, protocol, box.free_port())
    holder = box.keep(socket.socket(type=socket.SOCK_DGRAM))
    holder.bind(("127.0.0.1", 0))
    holder.connect(holder.getsockname())  # so it takes no datagram of others
    return command(box, protocol, holder.getsockname()[1])


def at_terminal(words, before="", after=""):
    """A command that runs the words in a shell, with a controlling terminal."""
    needs("script")
    return ["script", "-qec", f"{before} {shlex.join(map(str, words))} {after}", "/dev/null"]


def test_the_demo_is_answered_and_logged(box, client, server):
    box.run(*client)
    log = Log(box / "client.log")
    assert [log.count(f"event=request .* verb={verb}") for verb in ("put", "get", "delete")] == [10, 5, 5]
    assert all(re.match(r"[0-9-]{10}T[0-9:]{8}\.[0-9]{6}Z ", line) for line in log.lines), "times in microseconds"
    server.log.shows(f"event=request op={re.escape(log.events('request')[0]['op'])} ")


def test_piped_commands_are_done_and_wrong_ones_explained(box, client):
    lines = "PUT a one two\nPUTT a\nCAS k\nGET a\nPING\nCAS a one two\nEXIT\nGET never\n"
    out = box.run(*client, "--no-demo", input=lines, status=1).out
    assert "Enter command" not in out, "a pipe sees no prompt"
    assert "GET a -> VALUE one two  (" in out
    assert out.count("not sent: ") == 3
    assert "never" not in out, "nothing is done after EXIT"


def test_a_wrong_line_of_a_windows_file_is_named_by_its_number_and_counted(box, client):
    lines = b"\xef\xbb\xbfPUT a 1\r\n\r\nPUTT a\r\nDel a\r\nQuit\r\nGET never\r\n"
    printed = box.run(*client, "--no-demo", input=lines, status=1).lines
    assert any(line.startswith("  line 3 not sent: ") for line in printed)
    assert printed[-1] == "2 operations, 2 answered; lines refused: 2"


def test_an_output_that_takes_nothing_is_exit_1_and_one_line(box, client, protocol):
    with open("/dev/full", "wb") as full:
        said = box.run(*client, "--no-demo", input="PUT full disk\n", stdout=full, status=1).err
    assert said == f"{protocol}_client: cannot write to standard output: No space left on device\n"


def test_without_any_standard_descriptor_it_works_and_its_log_has_only_log_lines(box, client):
    box.run(*client, preexec_fn=lambda: os.closerange(0, 3))
    lines = Log(box / "client.log").lines
    assert lines and all(line.startswith("20") for line in lines)


def test_a_terminal_sees_the_prompt_and_what_is_typed_there_is_done(box, client):
    out = box.run(*at_terminal([*client, "--no-demo"]), input="GET nothing\nEXIT\n").out
    assert PROMPT in out
    assert "GET nothing -> NOT_FOUND" in out


def test_what_is_pasted_into_a_terminal_arrives_whole(box, client):
    terminal = box.start(*at_terminal([*client, "--no-demo"], after="| tee teed"), stdin=subprocess.PIPE)
    terminal.out.shows(re.escape(PROMPT))
    terminal.type(f"PUT tab\ta\tb\nPUT long {7:05000}\nEXIT\n")
    terminal.finish()
    teed = (box / "teed").read_text()
    assert re.search(r"PUT long 0000.* \(5000 bytes\) -> OK", teed)
    assert r"PUT tab a\x09b -> OK" in teed, "tabs arrive too"


def test_a_ping_under_timeout_at_a_terminal_is_answered(box, client):
    assert "status 0" in box.run(*at_terminal([*client, "--ping"], "timeout 20", "; echo status $?")).out


def test_two_runs_under_one_name_are_answered_and_have_no_id_in_common(box, client):
    for _ in range(2):
        box.run(*client, "--name", "same")
    ids = [request["op"] for request in Log(box / "client.log").events("request") if request["client"] == "same"]
    assert ids and len(set(ids)) == len(ids)


def test_a_ping_is_exit_0_with_a_server_and_1_without(box, client, lonely_client):
    box.run(*client, "--ping")
    box.run(*lonely_client, "--ping", "--timeout", "50ms", status=1)


def test_without_a_server_the_demo_stops_at_its_first_write(box, lonely_client):
    [result] = [line for line in box.run(*lonely_client, "--timeout", "20ms", status=1).lines if " -> " in line]
    assert re.search("-> not done: .*Nothing listens there.*start a server", result)
    assert "PHASE=" not in result, "a client can't know which phase runs"


def test_a_wrong_flag_or_a_missing_argument_is_exit_2(box, lonely_client):
    box.run(*lonely_client, "--name", "no name", status=2).complaint()
    box.run(*lonely_client[:-1], status=2)


def test_a_log_that_cannot_be_opened_is_exit_1_only_if_it_was_asked_for(box, lonely_client):
    box.run(*lonely_client, "--log", box.write("file", "") / "x", status=1)
    box.run(*lonely_client, "--no-demo", cwd="/proc")


def test_a_client_outlives_its_server_and_finds_the_next_one(box):
    address = box.free_address()
    server = start_server(box, 1, tcp=address)
    client = start_client(box, "tcp", address, timeout="2s")
    assert client.result_of("PUT a 1").startswith("OK")
    server.kill()
    assert client.result_of("PUT b 2").startswith("not done: no connection")
    start_server(box, 1, tcp=address)
    assert client.result_of("PUT c 3").startswith("OK")
    client.popen.stdin.close()
    assert client.wait() == 1, "one operation was not answered"


def test_sigterm_ends_a_client_that_waits_for_a_pipe_with_1_and_its_log_says_so(box, server):
    client = box.start(*command(box, "tcp", server.ports["tcp"]), "--log", "client.log", kind=Client)
    client.out.shows("still a little green")
    client.out.shows("DELETE .*no-such-fruit -> NOT_FOUND")
    assert client.stop() == 1
    assert "event=stop reason=signal" in (box / "client.log").read_text()


def test_two_clients_at_once_both_get_all_their_answers(box, server):
    words = command(box, "tcp", server.ports["tcp"])
    clients = [box.start(*words, "--name", name, "--log", f"{name}.log") for name in ("one", "two")]
    assert [client.wait() for client in clients] == [0, 0]
