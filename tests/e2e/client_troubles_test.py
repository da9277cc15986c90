"""Clients end on a signal in every state, and outlive their sessions."""
import signal
import socket
import subprocess
import termios

import pytest

from harness.load import Load
from harness.server import start_server
from harness.terminal import PROTOCOLS, Client, client_words, start_at_terminal, start_client
from harness.waiting import TIMEOUT_S

SESSIONS_MAX = 16384


@pytest.fixture
def phase():
    return 2


def test_a_signal_ends_a_client_that_waits_for_a_paused_server(box, server):
    clients = [start_client(box, protocol, ",".join([server.addresses[protocol]] * times), timeout="1h")
               for protocol in PROTOCOLS for times in (1, 2)]
    assert all(client.result_of("PING").startswith("OK") for client in clients)
    server.pause()
    for client in clients:
        client.type("PUT k v\n")
    clients[0].out.take("still waiting")
    for client, number in zip(clients, [signal.SIGTERM, signal.SIGINT] * 3):
        client.signal(number)
    for client in clients:
        client.wait()
    clients[0].out.take("PUT k v -> a signal ended the client: unknown")


def test_a_signal_ends_a_client_whose_output_is_not_read(box, server):
    assert server.ask("PUT k " + "v" * 500_000) == "OK"
    client = box.start(*client_words(box, "tcp", server.addresses["tcp"]), kind=Client, stdout=subprocess.PIPE)
    client.type("GET k\n")
    printed = b""
    while b"VALUE v" not in printed:
        assert (more := client.popen.stdout.read(100)), printed
        printed += more
    client.stop()


def test_a_signal_ends_a_client_at_a_stopped_terminal_and_restores_its_mode(box, server):
    client = start_at_terminal(box, server)
    client.type(b"PUT k half")
    client.screen.shows("half")
    termios.tcflow(client.terminal, termios.TCOOFF)
    client.stop()
    assert client.mode == client.first_mode
    assert server.ask("GET k") == "NOT_FOUND"


def expire_all_sessions(server):
    with server.talk() as others:
        for first in range(0, SESSIONS_MAX + 1, 512):
            others.send(*(f"@other{first + each}.1 PUT o v" for each in range(512)))
            assert all(others.read().endswith(" OK") for _ in range(512))


def test_clients_and_the_load_generator_write_on_after_their_sessions_expired(box):
    def load_writes():
        server.comes_to_answer("DELETE key:000000000000", "OK$|NOT_FOUND$")
        server.comes_to_answer("GET key:000000000000", "VALUE", meanwhile="NOT_FOUND$")

    server = start_server(box, 5, log="/dev/null")
    server.comes_to_answer("PUT k v", "OK")
    loads = []
    for scheme, port in ("line", "tcp"), ("udp", "udp"), ("rpc", "rpc"):
        loads.append(Load(box, server.addresses[port], scheme=scheme, history=None, ids=True, clients=1, gets=0, keys=1,
                          no_fill=True, rate=100, seconds=600).process)
        load_writes()
        loads[-1].pause()
    clients = {protocol: start_client(box, protocol, server.addresses[protocol]) for protocol in PROTOCOLS}
    assert all(client.result_of("PUT k old").startswith("OK") for client in clients.values())
    expire_all_sessions(server)
    clients["udp"].result_of("PUT k new")  # on a slow machine it sends this write twice
    for client in clients.values():
        assert client.result_of("PUT k new").startswith("OK")
    for load in loads:
        load.resume()
        load_writes()
        load.kill()


def test_a_datagram_that_was_sent_twice_stays_unknown_when_its_session_has_expired(box):
    server = box.keep(socket.socket(type=socket.SOCK_DGRAM))
    server.bind(("127.0.0.1", 0))
    server.settimeout(TIMEOUT_S)
    client = start_client(box, "udp", *server.getsockname())
    client.type("PUT k one\nPUT k two\n")
    server.recv(200)
    first, sender = server.recvfrom(200)
    server.sendto(first.split()[0] + b" UNKNOWN session expired\n", sender)
    client.out.shows("PUT k one -> UNKNOWN session expired")
    second = first
    while second == first:
        second = server.recv(200)
    assert second == first.replace(b".1 PUT k one", b"-2.2 PUT k two")
