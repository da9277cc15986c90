"""The three clients and their servers: the forms of the arguments, lists, a paused server, and a wrong port."""
import re

import pytest

from harness.server import start_server
from harness.terminal import PROTOCOLS, client_words, start_client

each_client = pytest.mark.parametrize("protocol", PROTOCOLS)


@pytest.fixture(scope="module")
def server(module_box):
    """It stays empty."""
    return start_server(module_box, 2, http=0, resp=0, memcache=0)


def typed(box, line, protocol, *words, status, **flags):
    """Both outputs of a client that gets this line."""
    return box.run(*client_words(box, protocol, *words, **flags), input=line + "\n", status=status).text


@each_client
@pytest.mark.parametrize("form", ["127.0.0.1 {}", "127.0.0.1:{}", "localhost:{}", "localhost,127.0.0.1 {}"])
def test_a_client_takes_the_form(box, server, protocol, form):
    assert "GET a -> NOT_FOUND" in typed(box, "GET a", protocol, *form.format(server.ports[protocol]).split(), status=0)


@each_client
@pytest.mark.parametrize("form", ["[::ffff:127.0.0.1]:{}", "[::ffff:127.0.0.1] {}", "::ffff:127.0.0.1 {}"])
def test_a_client_reads_the_form_for_ipv6(box, server, protocol, form):
    """A machine may have no IPv6. So a wrong flag ends the client after it has read the address."""
    words = form.format(server.ports[protocol]).split()
    assert "timeout: must be above 0" in typed(box, "", protocol, *words, timeout="0s", status=2)


@each_client
@pytest.mark.parametrize("form", ["localhost", "[::1]", "{host}:{port} {host}:{port}", "{host} {port} {port}",
                                  "{host} 0", "{host} {too_high}", "{host}:{port},", ",{host} {port}"])
def test_a_client_refuses_the_form_in_one_line(box, server, protocol, form):
    port = server.ports[protocol]
    words = form.format(host="localhost", port=port, too_high=port + 65536).split()
    assert typed(box, "", protocol, *words, status=2).count("\n") == 1


@pytest.mark.parametrize("port, name", [("rpc", "RPC"), ("http", "HTTP"), ("resp", "Redis"), ("memcache", "memcached")])
def test_tcp_client_recognizes_the_port_of_another_protocol(box, server, port, name):
    assert re.search(f"not done: .* speaks {name}", typed(box, "PUT a 1", "tcp", server.addresses[port], status=1))


def test_rpc_client_sends_no_write_to_the_tcp_port(box, server):
    said = typed(box, "PUT a 1", "rpc", server.addresses["tcp"], timeout="100ms", status=1)
    assert re.search(r"not done: .*\(rpc= in the server", said)


def test_clients_write_at_the_second_server_while_the_first_is_paused(box):
    first, second = start_server(box, 2), start_server(box, 2, log="second.log")
    first.pause()
    clients = {each: start_client(box, each, f"{first.addresses[each]},{second.addresses[each]}") for each in PROTOCOLS}
    for protocol, client in clients.items():
        client.type(f"PUT {protocol} 1\nEXIT\n")
    for protocol, client in clients.items():
        said = client.finish().out
        assert f"PUT {protocol} 1 -> OK" in said
        assert re.search("moved from .* perhaps paused", said)
    first.resume()
    assert first.tell("GET tcp", "GET udp", "GET rpc") == ["NOT_FOUND"] * 3, "the paused server got none of the writes"


@each_client
def test_a_client_says_what_to_do_about_its_only_server_that_is_paused(box, protocol):
    paused = start_server(box, 2)
    paused.pause()
    said = typed(box, "GET a", protocol, paused.addresses[protocol], timeout="100ms", status=1)
    assert re.search(" -> .*silent, perhaps paused.*fg", said)
