"""A name with several addresses: the server listens at all of them, or does not start."""
import pytest

from harness.clients import connect
from harness.needs import needs
from harness.server import server_words, start_server

# One address comes twice, and two are not of this machine. The server only tries to listen at them.
HOSTS = {"many": ["192.0.2.1", "127.0.0.2", "127.0.0.3", "127.0.0.2", "2001:db8::1"],
         "part": ["127.0.0.4", "127.0.0.3"]}


@pytest.fixture(scope="module")
def with_hosts(module_box):
    """Words before a command, which then sees HOSTS."""
    needs("unshare")
    hosts = module_box.write("hosts", "".join(f"{at} {name}\n" for name in HOSTS for at in HOSTS[name]))
    settings = module_box.write("host.conf", "multi on\n")
    words = ["env", f"RESOLV_HOST_CONF={settings}", "unshare", "-rm",
             "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', hosts]
    if module_box.run(*words, "true", status=None).status != 0:
        pytest.skip("this machine allows no namespace with its own hosts file")
    return words


@pytest.fixture(scope="module")
def server(module_box, with_hosts):
    ports = dict.fromkeys(["tcp", "udp", "http", "resp", "memcache"], "many:0")
    server = start_server(module_box, 1, wrapper=with_hosts, threads=2, insecure=True, **ports)
    yield server
    assert server.stop() == 0


@pytest.mark.parametrize("host", ["127.0.0.2", "127.0.0.3"])
@pytest.mark.parametrize("port, udp, question, answer", [
    pytest.param("tcp", False, b"PING\n", b"OK", id="tcp"),
    pytest.param("udp", True, b"PING\n", b"OK", id="udp"),
    pytest.param("http", False, b"GET /healthz HTTP/1.0\n\n", b"200", id="http"),
    pytest.param("resp", False, b"PING\r\n", b"PONG", id="resp"),
    pytest.param("memcache", False, b"get a\r\n", b"END", id="memcache"),
])
def test_each_port_is_served_at_each_address(server, host, port, udp, question, answer):
    with connect(server.ports[port], host, udp=udp) as client:
        client.send(question)
        assert answer in client.recv(4096)


@pytest.mark.parametrize("flag", ["tcp", "udp", "resp"])
def test_a_second_server_does_not_start_on_the_free_part_of_a_port(box, server, with_hosts, flag):
    port = server.ports[flag]
    second = box.run(*with_hosts, *server_words(box, 1, **{"udp": "off", flag: f"part:{port}"}), status=1)
    assert f"{flag} part:{port} at 127.0.0.3:{port}: Address already in use" in second.complaint()
