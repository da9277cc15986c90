"""The servers' port and the clients' scripts, as the course's assignments write them."""
import re

import pytest

from harness.server import start_server
from harness.terminal import PROTOCOLS, client_words


def test_phase_1_serves_tcp_and_udp_on_its_argument(box):
    port = box.free_port()
    server = start_server(box, 1, port, tcp=None, udp=None)
    assert server.ports == {"tcp": port, "udp": port}
    assert server.ask("PUT k v") == "OK"
    assert server.ask("GET k", "udp") == "VALUE v"


@pytest.mark.parametrize("flags", [{"udp": "off"}, {"udp": None, "password_file": "password"}])
def test_the_argument_does_not_open_udp_that_is_closed(box, flags):
    box.write("password", "a password that is long enough\n")
    port = box.free_port()
    assert start_server(box, 1, port, tcp=None, **flags).ports == {"tcp": port}


def test_servers_of_phase_2_serve_rpc_on_their_arguments_side_by_side(box):
    for tcp in None, None, box.free_port():
        port = box.free_port()
        server = start_server(box, 2, port, tcp=tcp, udp=None, rpc=None)
        assert server.ports["rpc"] == port
        assert tcp in (None, server.ports["tcp"])


@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_a_client_runs_a_script_that_windows_saved(box, protocol):
    script = "\ufeff# fill\r\nPUT,a,1, 2\r\nput(b, f(x))\r\nGET(a)\r\nget,b\r\nDELETE(a)\r\nGET,a"
    said = box.run(*client_words(box, protocol, start_server(box, 2).addresses[protocol]), input=script).out
    assert re.findall(r"-> (.*)  \(", said) == ["OK", "OK", "VALUE 1, 2", "VALUE f(x)", "OK", "NOT_FOUND"]
    assert "not sent" not in said
