"""tcp_client and udp_client with a student's server, which knows only `PUT key value` and `GET key`."""
import re
import socket
import socketserver
import threading

import pytest

from harness.logs import Log
from harness.server import start_server
from harness.terminal import client_words, start_client
from harness.waiting import TIMEOUT_S

both_protocols = pytest.mark.parametrize("protocol", ["tcp", "udp"])
SHORT = "300ms"  # a timeout that the test waits for


class Store:
    """Answers as "Test your own server" of docs/COURSE.md demands."""

    def __init__(self):
        self.values, self.heard = {}, []

    def __call__(self, line):
        self.heard.append(line)
        verb, key, value = (line.split(b" ", 2) + [b"", b""])[:3]
        if verb == b"PUT":
            self.values[key] = value
            return b"OK\n"
        if verb == b"GET":
            return b"VALUE " + self.values[key] + b"\n" if key in self.values else b"NOT_FOUND\n"
        return b"ERROR unknown command\n"


@pytest.fixture
def serve():
    """Starts a server that sends answer_to(line) for each line, and returns its address."""
    servers = []

    def start(protocol, answer_to, closes=False):
        class Handler(socketserver.StreamRequestHandler):
            def handle(self):
                for line in self.rfile:
                    self.wfile.write(answer_to(line.rstrip(b"\n")))
                    if closes:
                        return

        class DatagramHandler(socketserver.BaseRequestHandler):
            def handle(self):
                datagram, port = self.request
                port.sendto(answer_to(datagram.rstrip(b"\n")), self.client_address)

        server = (socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler) if protocol == "tcp"
                  else socketserver.UDPServer(("127.0.0.1", 0), DatagramHandler))
        server.daemon_threads = True
        servers.append(server)
        threading.Thread(target=server.serve_forever, args=[0.01]).start()
        return "{}:{}".format(*server.server_address)

    yield start
    for server in servers:
        server.shutdown()
        server.server_close()


def typed(box, lines, protocol, *words, status=1, **flags):
    __tracebackhide__ = True
    return box.run(*client_words(box, protocol, *words, **flags), input=lines, status=status).text


def bound_socket(box, kind):
    server = box.keep(socket.socket(type=kind))
    server.bind(("127.0.0.1", 0))
    server.settimeout(TIMEOUT_S)
    return server


@both_protocols
def test_a_client_shows_an_answer_without_an_id_and_names_the_flag(box, serve, protocol):
    client = start_client(box, protocol, serve(protocol, Store()), timeout="1500ms")
    result = client.result_of("PUT a 1")
    assert re.match('no matching answer in time.*; the server sent "ERROR unknown command": unknown.*--no-ids', result)
    assert client.out.count('still waiting.* "ERROR unknown command".*--no-ids')
    assert not client.out.count("silent")


@both_protocols
def test_the_text_of_a_server_is_escaped_and_cut(box, serve, protocol):
    said = typed(box, "GET a\n", protocol, serve(protocol, lambda _: b"\x1b[2J\xff" + b"x" * 900 + b"\n"), timeout="1s")
    assert f'the server sent "\\x1b[2J\\xff{"x" * 195}..."' in said


@pytest.mark.parametrize("answer, shown", [(b"ERROR \x1b[2J\n", r"its last message: \x1b[2J"),
                                           (b"What?\n", 'the server sent "What?"'),
                                           (b"ERROR\r\n", 'the server sent "ERROR"')])
def test_a_server_that_answers_and_closes_is_quoted_too(box, serve, answer, shown):
    said = typed(box, "GET a\n", "tcp", serve("tcp", lambda _: answer, closes=True))
    assert shown in said and "--no-ids" in said


def test_an_answer_without_a_line_end_is_shown(box, serve):
    said = typed(box, "PUT a 1\n", "tcp", serve("tcp", lambda _: b"OK"), "--no-ids", timeout="1s")
    assert 'the server sent "OK" without a line end' in said and "silent" not in said


@both_protocols
@pytest.mark.parametrize("flags", [[], ["--no-ids"]])
def test_the_flag_is_not_advised_where_it_cannot_help(box, serve, protocol, flags):
    def wrong_word(line):
        return (b"" if flags else line.split()[0] + b" ") + b"STORED\n"

    said = typed(box, "PUT a 1\n", protocol, serve(protocol, wrong_word), *flags, timeout="1s")
    assert 'STORED"' in said and "PROTOCOL.md" in said and "--no-ids" not in said


@both_protocols
def test_without_ids_a_client_works_with_such_a_server_and_its_log_can_be_checked(box, serve, protocol):
    store = Store()
    said = typed(box, "PUT a 1 2\nGET a\nGET b\n", protocol, serve(protocol, store), "--no-ids", log="ann.log",
                 status=0)
    assert re.findall("-> (.*)  ", said) == ["OK", "VALUE 1 2", "NOT_FOUND"]
    assert store.heard[0] == b"PUT a 1 2"
    assert "linearizable" in box.run(box.program("quintet"), "check", "ann.log").out


@both_protocols
def test_without_ids_a_client_moves_on_from_a_closed_port_and_writes_once(box, serve, protocol):
    store = Store()
    typed(box, "PUT a 1\n", protocol, f"{box.free_address()},{serve(protocol, store)}", "--no-ids", status=0)
    assert [line for line in store.heard if line != b"PING"] == [b"PUT a 1"]


@both_protocols
def test_without_ids_an_unanswered_write_goes_to_no_second_server(box, serve, protocol):
    second = Store()
    first = serve(protocol, lambda line: b"OK\n" if line == b"PING" else b"")
    both = f"{first},{serve(protocol, second)}"
    assert "unknown" in typed(box, "PUT a 1\n", protocol, both, "--no-ids", timeout="2s")
    assert b"PUT a 1" not in second.heard


def test_without_ids_the_udp_client_repeats_reads_but_no_write(box):
    server = bound_socket(box, socket.SOCK_DGRAM)
    said = typed(box, "PUT a 1\nGET a\n", "udp", *server.getsockname(), "--no-ids", timeout="1s")
    assert "PUT a 1 -> no answer in time to 1 datagram: unknown" in said
    assert [server.recv(99) for _ in range(3)] == [b"PUT a 1\n", b"GET a\n", b"GET a\n"]


def test_without_ids_a_late_datagram_does_not_pass_for_the_next_answer(box):
    server = bound_socket(box, socket.SOCK_DGRAM)
    client = start_client(box, "udp", *server.getsockname(), "--no-ids")
    client.type("PUT a 1\nPUT b 2\n")
    _, first = server.recvfrom(99)
    server.sendto(b"OK\n", first)
    _, second = server.recvfrom(99)
    server.sendto(b"OK\n", first)  # the network has duplicated it
    server.sendto(b"ERROR it is full\n", second)
    client.out.shows("PUT b 2 -> ERROR it is full")


def test_without_ids_a_timeout_ends_the_connection_that_may_bring_a_late_answer(box):
    server = bound_socket(box, socket.SOCK_STREAM)
    server.listen()
    typed(box, "GET a\nGET b\n", "tcp", *server.getsockname(), "--no-ids", timeout=SHORT)
    assert [box.keep(server.accept()[0]).recv(99) for _ in range(2)] == [b"GET a\n", b"GET b\n"]


def test_without_ids_a_full_server_has_certainly_not_executed_the_write(box):
    server = start_server(box, 1, connections_max=1)
    assert box.keep(server.talk()).ask("PING") == "OK"
    said = typed(box, "PUT a 1\n", "tcp", server.addresses["tcp"], "--no-ids", log="ann.log")
    assert "not done" in said and "too many connections" in said
    assert Log(box / "ann.log").events("not_sent")
