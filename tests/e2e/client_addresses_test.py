"""Clients take every printed address, follow a name, and never talk to themselves.

Each test has a network and a hosts file of its own. So it can use fixed ports and addresses.
"""
import pytest

from harness.needs import needs
from harness.server import start_listening, start_server
from harness.terminal import PROTOCOLS, start_client
from harness.waiting import eventually

pytestmark = pytest.mark.ci

PORTS = {"tcp": 1111, "udp": 5555, "rpc": 7111}
PORT_RANGE = "/proc/sys/net/ipv4/ip_local_port_range"
NAME_SERVICE = {"hosts": "", "nsswitch.conf": "hosts: files\n", "host.conf": "multi on\n"}
SET_UP = """ip link set lo up
for name; do [ ! -e "/etc/$name" ] || mount --bind "$name" "/etc/$name"; done
echo ready
exec sleep infinity"""


class Machine:
    """Runs programs in a network and a mount namespace."""

    def __init__(self, box):
        self.box = box
        for name, text in NAME_SERVICE.items():
            box.write(name, text)
        holder = start_listening(box, "unshare", "-rnm", "sh", "-ec", SET_UP, "sh", *NAME_SERVICE)
        self.enter = ["nsenter", "--target", holder.pid, "--user", "--net", "--mount", "--wd", "--preserve-credentials"]

    def run(self, *words, **how):
        return self.box.run(*self.enter, *words, **how)

    def set_hosts(self, text):
        self.box.write("hosts", text)

    def serve(self, **flags):
        return start_server(self.box, 2, wrapper=self.enter, **flags)

    def serve_at(self, host):
        return self.serve(insecure=True, **{protocol: f"{host}:{port}" for protocol, port in PORTS.items()})

    def client(self, protocol, *words, **flags):
        return start_client(self.box, protocol, *words, wrapper=self.enter, **flags)


@pytest.fixture
def machine(box):
    needs("ip", "unshare", "nsenter")
    if box.run("unshare", "-rnm", "mount", "--bind", "/dev/null", "/etc/hosts", status=None).status != 0:
        pytest.skip("this machine allows no namespaces")
    return Machine(box)


def come_to_work(*clients):
    for client in clients:
        eventually(lambda: client.result_of("PUT k v"), lambda result: result.startswith("OK"))


@pytest.mark.parametrize("host", ["0.0.0.0", "[::1]", "[::]", "[::ffff:127.0.0.1]", "[fe80::1%lo]"])
def test_clients_take_the_addresses_of_a_ready_line(box, machine, host):
    if ":" in host and machine.run(*"ip address add fe80::1/64 dev lo nodad".split(), status=None).status != 0:
        pytest.skip("this machine has no IPv6")
    printed = machine.serve_at(host).addresses
    for protocol in PROTOCOLS:
        name, port = printed[protocol].rsplit(":", 1)
        more = ["--insecure"] if protocol == "rpc" and "fe80" in host else []
        for words in [printed[protocol]], [name, port], [name.strip("[]"), port]:
            assert machine.client(protocol, *words, *more).result_of("PING").startswith("OK"), words
    machine.run(box.program("quintet"), "bench", "--target", f"line://{printed['tcp']}", "--ops", 1, "--keys", 1,
                "--clients", 1)


def test_clients_follow_a_name_that_vanishes_and_returns_at_another_address(machine):
    machine.set_hosts("127.0.0.2 server\n")
    server = machine.serve_at("127.0.0.2")
    clients = [machine.client(protocol, "server", port, timeout="200ms") for protocol, port in PORTS.items()]
    come_to_work(*clients)
    server.kill()
    machine.set_hosts("")
    for client in clients:
        assert client.result_of("PUT k v").startswith("not done")
    machine.set_hosts("127.0.0.9 server\n127.0.0.3 server\n")
    machine.serve_at("127.0.0.3")
    come_to_work(*clients)


def test_a_server_of_a_list_is_used_when_its_name_appears(machine):
    machine.set_hosts("127.0.0.2 early\n")
    early = machine.serve_at("127.0.0.2")
    clients = [machine.client(protocol, "late,early", port) for protocol, port in PORTS.items()]
    come_to_work(*clients)
    early.kill()
    machine.set_hosts("127.0.0.3 late\n")
    machine.serve_at("127.0.0.3")
    come_to_work(*clients)


@pytest.mark.parametrize("protocol, host", [("tcp", "127.0.0.1"), ("udp", "127.0.0.1"), ("tcp", "0.0.0.0")])
def test_a_client_that_gets_the_port_of_its_absent_server_leaves_it_free(machine, protocol, host):
    port = PORTS[protocol]
    usual_range = machine.run("cat", PORT_RANGE).out
    machine.run("tee", PORT_RANGE, input=f"{port} {port}")
    client = machine.client(protocol, f"{host}:{port}", timeout="200ms")
    assert client.result_of("PUT k v").startswith("not done")
    machine.run("tee", PORT_RANGE, input=usual_range)
    machine.serve(**{protocol: port})
    come_to_work(client)
