"""TLS on every port, with the same certificates as RPC: redis-cli and openssl's client."""
import re
import shlex

import pytest

from harness.certificates import make_certificate
from harness.needs import needs
from harness.server import server_words, start_server

needs("openssl", "redis-cli", "script")


@pytest.fixture(scope="module")
def authority(module_box):
    return make_certificate(module_box, "ca", names=None)


@pytest.fixture(scope="module")
def tls_flags(module_box, authority):
    return make_certificate(module_box, "server", signed_by=authority, names=None).flags


@pytest.fixture(scope="module")
def client(module_box, authority):
    return make_certificate(module_box, "client", signed_by=authority, names=None)


@pytest.fixture
def redis_cli(box, client):
    return lambda server, *words: box.run("redis-cli", "--tls", "--cert", client.cert, "--key", client.key,
                                          "--cacert", client.ca, "-p", server.ports["resp"], *words).text


def only_redis(box, **flags):
    return server_words(box, 1, **{"tcp": "off", "udp": "off", "resp": 0, **flags})


@pytest.mark.parametrize("phase", [1, 5])
def test_every_port_speaks_tls(box, phase, tls_flags, client, redis_cli):
    server = start_server(box, phase, udp="off", http=0, resp=0, memcache=0, tls_ports="tcp,http,resp,memcache",
                          **tls_flags)

    def talk(port, request):
        return box.run("openssl", "s_client", "-quiet", "-verify_quiet", "-cert", client.cert, "-key", client.key,
                       "-CAfile", client.ca, "-connect", server.addresses[port], input=request, status=None).out

    assert redis_cli(server, "set", "city", "Paris") == "OK\n"
    assert redis_cli(server, "get", "city") == "Paris\n"
    assert talk("tcp", "GET city\nEXIT\n") == "VALUE Paris\n"
    assert "\nquintet_" in talk("http", "GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n")
    assert "VALUE city 0 5" in talk("memcache", "get city\r\nquit\r\n")
    in_plain = box.run("redis-cli", "-p", server.ports["resp"], "get", "city", status=None)
    assert "closed" in in_plain.text, "a client without TLS gets nothing"


def test_with_insecure_the_line_protocol_may_stay_plain_while_redis_needs_a_certificate(box, tls_flags, redis_cli):
    server = start_server(box, 1, resp=0, tls_ports="resp", insecure=True, **tls_flags)
    assert server.tell("PUT city Rome") == ["OK"]
    assert redis_cli(server, "get", "city") == "Rome\n"
    without = box.run("redis-cli", "--tls", "--cacert", tls_flags["tls_ca"], "-p", server.ports["resp"], "get", "city",
                      status=1)
    assert "Rome" not in without.text


@pytest.mark.parametrize("port", ["resp", "memcache"])
def test_a_port_for_other_machines_wants_a_password_or_tls_or_insecure(box, port):
    refused = box.run(*only_redis(box, **{"resp": None, port: "0.0.0.0:0"}), status=1)
    assert re.search("--tls-cert.*--insecure.*--password-file", refused.err)


def test_with_tls_other_machines_may_come(box, tls_flags, redis_cli):
    server = start_server(box, 1, tcp="off", udp="off", resp="0.0.0.0:0", **tls_flags)
    assert redis_cli(server, "ping") == "PONG\n"


def test_a_repeated_tls_ports_names_all_its_ports(box, tls_flags, redis_cli):
    server = start_server(box, 1, resp=0, tls_ports=["resp", "tcp"], **tls_flags)
    assert redis_cli(server, "ping") == "PONG\n"


def test_an_unknown_name_in_tls_ports_is_a_wrong_flag(box, tls_flags):
    assert "'smtp' is not tcp" in box.run(*only_redis(box, tls_ports="resp,smtp", **tls_flags), status=2).err


def test_tls_ports_without_a_certificate_is_a_wrong_flag(box):
    assert "--tls-ports: TLS needs" in box.run(*only_redis(box, tls_ports="tcp"), status=2).err


def test_an_encrypted_key_is_said_to_be_one_where_nobody_can_type_its_passphrase(box, tls_flags):
    box.run("openssl", "pkey", "-aes256", "-passout", "pass:secret", "-in", tls_flags["tls_key"], "-out", "locked.key")
    words = only_redis(box, log="-", **{**tls_flags, "tls_key": "locked.key"})
    assert re.search("locked.key: is encrypted.*openssl pkey", box.run(*words, status=1).text), "without a terminal"
    # In the background of a terminal, asking would stop the server. `timeout` puts it there, unless it is the
    # last command: then the shell becomes it, and it stays in the foreground.
    in_background = f"timeout 20 {shlex.join(map(str, words))}; true"
    assert "locked.key: is encrypted" in box.run("script", "-qec", in_background, "/dev/null").text
