"""Clients get signals while they wait, and lose their sessions."""
import os
import signal
import socket
import subprocess
import termios

from replicas_by_hand import TIMEOUT_S, run_tests, test
from running_clients import PROTOCOLS, Client, Program, TerminalClient, start_server

SESSIONS_MAX = 16384


def pause(process):
    process.send_signal(signal.SIGSTOP)
    os.waitpid(process.pid, os.WUNTRACED)


@test(2, size=0)
def a_signal_ends_a_client_that_waits_for_a_paused_server(cluster):
    server = start_server(cluster)
    places = {protocol: f"127.0.0.1:{server.ports[protocol]}" for protocol in PROTOCOLS}
    clients = [Client(cluster, protocol, ",".join([at] * times), timeout="1h")
               for protocol, at in places.items() for times in (1, 2)]
    assert all(client.result_of("PING").startswith("OK") for client in clients)
    pause(server.process)
    for client in clients:
        client.type(b"PUT k v\n")
    clients[0].shows(b"still waiting")
    for client, each in zip(clients, [signal.SIGTERM, signal.SIGINT] * 3):
        client.process.send_signal(each)
    for client in clients:
        client.process.wait(TIMEOUT_S)
    clients[0].shows(b"PUT k v -> a signal ended the client: unknown")


@test(2, size=0)
def a_signal_ends_a_client_whose_output_is_not_read(cluster):
    server = start_server(cluster)
    assert server.ask("PUT k " + "v" * 500_000) == "OK"
    client = Client(cluster, "tcp", f"127.0.0.1:{server.ports['tcp']}")
    client.type(b"GET k\n")
    client.shows(b"VALUE v")
    client.process.terminate()
    client.process.wait(TIMEOUT_S)


@test(2, size=0)
def a_signal_ends_a_client_at_a_stopped_terminal_and_restores_its_mode(cluster):
    server = start_server(cluster)
    client = TerminalClient(cluster, server.ports["tcp"])
    client.type(b"PUT k half")
    client.shows(b"half")
    termios.tcflow(client.terminal, termios.TCOOFF)
    client.process.terminate()
    client.process.wait(TIMEOUT_S)
    assert termios.tcgetattr(client.terminal) == client.mode_before
    assert server.ask("GET k") == "NOT_FOUND"


def expire_all_sessions(server):
    with socket.create_connection(("127.0.0.1", server.ports["tcp"]), TIMEOUT_S) as others:
        answers = others.makefile("rb")
        for first in range(0, SESSIONS_MAX + 1, 512):
            others.sendall(b"".join(b"@other%d.1 PUT o v\n" % (first + each) for each in range(512)))
            assert all(answers.readline().endswith(b" OK\n") for _ in range(512))


@test(5, size=0)
def clients_and_the_load_generator_write_on_after_their_sessions_expired(cluster):
    server = start_server(cluster)
    server.comes_to_answer("PUT k v", "OK")
    at = {protocol: f"127.0.0.1:{server.ports[protocol]}" for protocol in PROTOCOLS}

    def load_writes():
        server.ask("DELETE key:000000000000")
        server.comes_to_answer("GET key:000000000000", "VALUE")

    loads = []
    for target in (f"line://{at['tcp']}", f"udp://{at['udp']}", f"rpc://{at['rpc']}"):
        flags = "--ids --clients 1 --gets 0 --keys 1 --no-fill --rate 100 --seconds 600".split()
        loads.append(Program(cluster, ["quintet", "bench", "--target", target, *flags], stdout=subprocess.DEVNULL))
        load_writes()
        pause(loads[-1].process)
    clients = [Client(cluster, protocol, at[protocol]) for protocol in PROTOCOLS]
    assert all(client.result_of("PUT k old").startswith("OK") for client in clients)
    expire_all_sessions(server)
    for protocol, client in zip(PROTOCOLS, clients):
        if protocol == "udp":  # on a slow machine it sends this write twice
            client.result_of("PUT k new")
        assert client.result_of("PUT k new").startswith("OK")
    for load in loads:
        load.process.send_signal(signal.SIGCONT)
        load_writes()
        load.kill()


@test(2, size=0)
def a_datagram_that_was_sent_twice_stays_unknown_when_its_session_has_expired(cluster):
    with socket.socket(type=socket.SOCK_DGRAM) as server:
        server.bind(("127.0.0.1", 0))
        server.settimeout(TIMEOUT_S)
        client = Client(cluster, "udp", "127.0.0.1:%d" % server.getsockname()[1])
        client.type(b"PUT k one\nPUT k two\n")
        server.recv(200)
        first, sender = server.recvfrom(200)
        server.sendto(first.split()[0] + b" UNKNOWN session expired\n", sender)
        client.shows(b"PUT k one -> UNKNOWN session expired")
        while (second := server.recv(200)) == first:
            pass
        assert second == first.replace(b".1 PUT k one", b"-2.2 PUT k two"), second


run_tests()
