"""Clients take every printed address, follow a name, and never talk to themselves.

It runs in a network and a mount namespace of its own, with its own hosts file and name service.
"""
import contextlib
import os
import pathlib
import re
import subprocess
import sys
import tempfile

import replicas_by_hand
from replicas_by_hand import BIN, TIMEOUT_S, run_tests, test
from running_clients import PROTOCOLS, Client, eventually, start_server

replicas_by_hand.TESTS_AT_ONCE = 1  # they share the files below
HOSTS = pathlib.Path("/etc/hosts")
PORT_RANGE = pathlib.Path("/proc/sys/net/ipv4/ip_local_port_range")
PORTS = {"tcp": 1111, "udp": 5555, "rpc": 7111}


def serve_at(cluster, host):
    return start_server(cluster, insecure=True, **{protocol: f"{host}:{port}" for protocol, port in PORTS.items()})


def comes_to_work(client):
    eventually(lambda: client.result_of("PUT k v").startswith("OK"))


def take_every_form_of(cluster, host):
    server = serve_at(cluster, host)
    printed = dict(re.findall(r"(\w+)=(\S+:\d+)", server.ready))
    for protocol in PROTOCOLS:
        name, port = printed[protocol].rsplit(":", 1)
        more = ["--insecure"] if protocol == "rpc" and "fe80" in host else []
        for words in ([printed[protocol]], [name, port], [name.strip("[]"), port]):
            assert Client(cluster, protocol, *words, *more).result_of("PING").startswith("OK"), words
    subprocess.run([f"{BIN}/quintet", "bench", "--target", f"line://{printed['tcp']}", "--ops", "1", "--keys", "1",
                    "--clients", "1"], check=True, capture_output=True, timeout=TIMEOUT_S)
    server.kill()


@test(2, size=0)
def clients_take_the_addresses_of_a_ready_line(cluster):
    take_every_form_of(cluster, "0.0.0.0")
    if subprocess.run("ip address add fe80::1/64 dev lo nodad".split(), capture_output=True).returncode != 0:
        print("skipped clients take IPv6 addresses: this machine has no IPv6")
        return
    for host in ("[::1]", "[::]", "[::ffff:127.0.0.1]", "[fe80::1%lo]"):
        take_every_form_of(cluster, host)


@test(2, size=0)
def clients_follow_a_name_that_vanishes_and_returns_at_another_address(cluster):
    HOSTS.write_text("127.0.0.2 server\n")
    server = serve_at(cluster, "127.0.0.2")
    clients = [Client(cluster, protocol, "server", str(port), timeout="200ms") for protocol, port in PORTS.items()]
    for client in clients:
        comes_to_work(client)
    server.kill()
    HOSTS.write_text("")
    for client in clients:
        assert client.result_of("PUT k v").startswith("not done")
    HOSTS.write_text("127.0.0.9 server\n127.0.0.3 server\n")
    serve_at(cluster, "127.0.0.3")
    for client in clients:
        comes_to_work(client)


@test(2, size=0)
def a_server_of_a_list_is_used_when_its_name_appears(cluster):
    HOSTS.write_text("127.0.0.2 early\n")
    early = serve_at(cluster, "127.0.0.2")
    clients = [Client(cluster, protocol, "late,early", str(port)) for protocol, port in PORTS.items()]
    for client in clients:
        comes_to_work(client)
    early.kill()
    HOSTS.write_text("127.0.0.3 late\n")
    serve_at(cluster, "127.0.0.3")
    for client in clients:
        comes_to_work(client)


@contextlib.contextmanager
def only_local_port(port):
    before = PORT_RANGE.read_text()
    PORT_RANGE.write_text(f"{port} {port}")
    try:
        yield
    finally:
        PORT_RANGE.write_text(before)


@test(2, size=0)
def a_client_that_gets_the_port_of_its_absent_server_leaves_it_free(cluster):
    for protocol, host, port in (("tcp", "127.0.0.1", 2001), ("udp", "127.0.0.1", 2002), ("tcp", "0.0.0.0", 2003)):
        with only_local_port(port):
            client = Client(cluster, protocol, f"{host}:{port}", timeout="200ms")
            assert client.result_of("PUT k v").startswith("not done")
        start_server(cluster, **{protocol: port})
        comes_to_work(client)


if os.environ.get("QUINTET_OWN_NAMESPACES") != str(os.getpid()):
    os.environ["QUINTET_OWN_NAMESPACES"] = str(os.getpid())
    os.execvp("unshare", ["unshare", "-rnm", sys.executable, "-B", *sys.argv])
with tempfile.TemporaryDirectory() as own:
    subprocess.run("ip link set lo up".split(), check=True)
    for name, text in (("hosts", ""), ("nsswitch.conf", "hosts: files\n"), ("host.conf", "multi on\n")):
        pathlib.Path(own, name).write_text(text)
        if pathlib.Path("/etc", name).exists():
            subprocess.run(["mount", "--bind", f"{own}/{name}", f"/etc/{name}"], check=True)
    run_tests()
