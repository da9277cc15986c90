"""A program that calls a closed local port may be given this very port, and TCP then connects it to itself.

In a private network with few ports that happens at once. The fixed ports here exist only in that network.
"""
import pytest

from harness.logs import Log
from harness.needs import needs
from harness.replicas import found
from harness.server import start_server


def private_network(box, first_port):
    """Words before a command, which then runs in a network that has two ports for its calls."""
    needs("unshare", "nsenter", "ip")
    few_ports = f"echo {first_port} {first_port + 1} >/proc/sys/net/ipv4/ip_local_port_range"
    unshare = ["unshare", "--map-root-user", "--net", "sh", "-c"]
    if box.run(*unshare, few_ports, status=None).status != 0:
        pytest.skip("this machine allows no private network")
    holder = box.start(*unshare, f"{few_ports} && ip link set lo up && echo ready && exec tail -f /dev/null")
    holder.out.shows("ready")
    return ["nsenter", "--target", holder.pid, "--user", "--net", "--preserve-credentials"]


def test_a_client_that_reaches_itself_says_that_it_was_refused_and_leaves_the_port_free(box):
    inside = private_network(box, 50000)
    client = box.run(*inside, box.program("rpc_client"), "127.0.0.1:50000", "--no-demo", "--timeout", "200ms",
                     "--log", "client.log", input="PUT a 1\n", status=None)
    assert "not done" in client.text
    assert "Connection refused" in Log(box / "client.log").text
    assert start_server(box, 2, wrapper=inside, tcp="off", udp="off", rpc=50000).ports["rpc"] == 50000


def test_a_replica_that_reaches_itself_says_that_its_peer_has_refused_it(box):
    peers = "1=127.0.0.1:50020,2=127.0.0.1:50010"
    found(box, 5, 1, peers, "data")
    replica = start_server(box, 5, wrapper=private_network(box, 50010), tcp="off", udp="off", rpc=50020, peers=peers)
    first_failure = replica.log.shows("event=peer_unreachable.*\n")[0]
    assert first_failure == 'event=peer_unreachable peer=2 at=127.0.0.1:50010 why="Connection refused"\n'
