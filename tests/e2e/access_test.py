"""Who may use a server's ports (docs/operations/security.md): the password, TLS, reloads, and certificates.sh."""
import contextlib
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import ssl
import struct
import time

import pytest

from harness import rpc
from harness.clients import is_refusal
from harness.cluster import Cluster
from harness.credentials import SCRIPT, certificates, client_context, reloads
from harness.logs import Log
from harness.needs import needs
from harness.server import server_words, start_listening, start_server
from harness.terminal import client_words
from harness.waiting import becomes, eventually

pytestmark = pytest.mark.ci

PASSWORD = "open sesame"
NEEDED = "ERROR a password is needed: AUTH password"
HEALTH, METHODS, PEER_HELLO, MEMBERS_CHANGE, MEMBERS_LIST, GET, PUT = 1, 2, 8, 10, 11, 16, 17
TRUST = ["--tls-ca", "tls/ca.pem"]
DAY_S = 24 * 3600


def phases(*quick, deep=()):
    return pytest.mark.parametrize("phase", [*quick, *(pytest.param(each, marks=pytest.mark.deep) for each in deep)])


@pytest.fixture(scope="module")
def issued(module_box):
    """The script takes half a second. So it runs once for each of two authorities, and the tests take copies."""
    certificates(module_box, folder="theirs")
    return certificates(module_box)


@pytest.fixture
def certified(box, module_box, issued):
    """A server's words for the certificates in tls/. Those of another authority are in theirs/."""
    shutil.copytree(module_box.folder, box.folder, dirs_exist_ok=True)
    return issued


@pytest.fixture
def password_and_tls(box, certified):
    """A server's words. Its clients need the password, and no certificate."""
    return [*guarded(box), *certified, "--tls-client-certs", "optional"]


def guarded(box, password=PASSWORD, name="password"):
    return ["--password-file", box.write(name, password + "\n")]


def start(box, phase, *words, **flags):
    """A server with all ports but UDP."""
    usual = {"udp": "off", "resp": 0, "memcache": 0, "http": 0, "threads": 2 if phase <= 2 else None}
    return start_server(box, phase, *words, **{**usual, **flags})


def refusal(box, phase, *words, **flags):
    ended = box.run(*server_words(box, phase, *words, **{"udp": "off", **flags}), status=None)
    assert ended.status != 0 and ended.text.count("\n") == 1, ended
    return ended.text


def answers(server, port, *lines, **how):
    """Sends the lines at once, and reads a line for each."""
    with server.talk(port, **how) as talk:
        talk.send(*lines)
        return [talk.read() for _ in lines]


def exchange(server, port, request):
    """Sends the bytes, and returns all that comes back until the server closes."""
    with server.connect(port) as link, contextlib.suppress(ConnectionError):
        link.sendall(request)
        link.shutdown(socket.SHUT_WR)
        return link.makefile("rb").read()
    return b""


def legacy_frames(*texts):
    return b"".join(struct.pack(">H", len(text)) + text.encode() for text in texts)


def comes_to_serve(server, password=PASSWORD, **how):
    assert eventually(lambda: answers(server, "tcp", f"AUTH {password}", "PUT first 1", **how),
                      lambda seen: not any(map(is_refusal, seen))) == ["OK", "OK"]


def warns(server, pattern):
    server.log.shows(pattern)
    server.err.shows(pattern)


def certificate_end(server):
    return server.metrics()["certificate_end_seconds"]


def run_client(box, server, protocol, *words, typed="PUT k v\nGET k\n", status=0, **flags):
    words = client_words(box, protocol, server.addresses[protocol], *words, log="client.log", **flags)
    return box.run(*words, input=typed, status=status).text


def trust_also(box, folder):
    box.write("tls/ca.pem", (box / "tls/ca.pem").read_text() + (box / folder / "ca.pem").read_text())


# --- the password ---

@phases(1, 2, 3, 4, 5)
def test_no_port_executes_anything_before_the_password(box, phase):
    server = start(box, phase, *guarded(box), record="recorded" if phase > 2 else None)
    comes_to_serve(server)
    assert answers(server, "tcp", "PUT k 1", "@a.1 MULTI", f"AUTH {PASSWORD}", "GET k") == [
        NEEDED, f"@a.1 {NEEDED}", "OK", "NOT_FOUND"]
    assert exchange(server, "tcp", f"AUTH no\nAUTH {PASSWORD}\nPUT k 1\n".encode()) == b"ERROR the password is wrong\n"
    assert exchange(server, "tcp", legacy_frames("PUT k 1", f"AUTH {PASSWORD}", "GET k")) == legacy_frames(
        "Not done: a password is needed: AUTH password", "Done", "Key not found")
    assert answers(server, "resp", "SET k 1", f'AUTH "{PASSWORD}"', "GET k") == [
        "-NOAUTH Authentication required.", "+OK", "$-1"]
    request = f"add k 0 0 1\r\n1\r\nset k 0 0 13\r\na {PASSWORD}\r\nget k\r\n"
    assert exchange(server, "memcache", request.encode()) == b"CLIENT_ERROR unauthenticated\r\nSTORED\r\nEND\r\n"
    if phase > 1:
        for method in METHODS, GET, PUT:
            assert rpc.call(server, method, b"\1k\1v").code == rpc.UNAUTHENTICATED
        assert rpc.call(server, PUT, b"\1k\1v", password="no") == (rpc.UNAUTHENTICATED, b"the password is wrong")
        assert rpc.call(server, HEALTH).code == rpc.OK
        assert rpc.call(server, GET, b"\1k", password=PASSWORD).body[0] == 1, "the key is not found"
    assert certificate_end(server) == 0
    assert server.stop() == 0
    assert server.err.text == ""
    recorded = list(box.folder.glob("recorded/*"))
    assert recorded or phase <= 2
    for path in server.log.path, *recorded:
        assert b"sesame" not in path.read_bytes(), path


@pytest.mark.parametrize("guard, udp", [
    *((guard, udp) for guard in ("password", "tls") for udp in (None, "auto")), (None, "off")])
def test_udp_stays_closed(box, certified, guard, udp):
    words = {"tls": [*certified, "--tls-ports", "tcp", "--insecure"], "password": guarded(box), None: []}[guard]
    server = start_server(box, 1, *words, udp=udp, memcache=0)
    assert "udp=off" in server.ready
    own = {os.readlink(descriptor) for descriptor in pathlib.Path(f"/proc/{server.pid}/fd").iterdir()}
    with open("/proc/net/udp") as table:
        assert not own & {f"socket:[{line.split()[9]}]" for line in table}


def test_a_long_request_without_the_password_is_refused(box):
    server = start(box, 2, *guarded(box))
    for port, begin in ("tcp", b"PUT k "), ("resp", b"*1\r\n$999999\r\n"), ("memcache", b"set k 0 0 999999\r\n"):
        with server.connect(port) as link:
            link.sendall(begin + b"x" * 100_000)
            assert link.makefile("rb").read().count(b"\n") == 1, "one line, and then it closes"
    assert rpc.call(server, PUT, b"x" * 1_000_000).code == rpc.UNAUTHENTICATED


@pytest.mark.parametrize("port", ["tcp", "resp", "memcache"])
def test_a_client_without_the_password_gets_little_memory_for_unread_answers(box, port):
    def bytes_held():
        return server.metrics()["answer_bytes_held"]

    def flood():
        with contextlib.suppress(TimeoutError):
            link.send(b"x\n" * 100_000)
        return bytes_held()

    server = start(box, 2, *guarded(box))
    with server.connect(port) as link:
        link.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 4096)
        link.settimeout(0.1)
        eventually(flood, what="no answer is held back")
        assert bytes_held() < 40_000
    becomes(bytes_held, 0)


def test_members_need_the_secret_where_there_is_one(box):
    server = start(box, 5, *guarded(box), cluster_secret=box.write("secret", "two\nlines"))
    comes_to_serve(server)
    for method in MEMBERS_CHANGE, MEMBERS_LIST:
        assert rpc.call(server, method, password=PASSWORD) == (
            rpc.UNAUTHENTICATED, b"this method needs the cluster's secret")
    assert rpc.call(server, MEMBERS_LIST, secret="two\nlines").code == rpc.OK
    assert rpc.call(server, GET, b"\1k", secret="two\nlines").code == rpc.OK


@phases(3, 5)
@pytest.mark.parametrize("size", [2])
def test_without_a_secret_peers_and_operators_need_the_password(box, replicas):
    replicas.flags.update(udp="off", password_file=box.write("password", PASSWORD))
    one = replicas.start(1)
    for method in PEER_HELLO, MEMBERS_CHANGE, MEMBERS_LIST:
        assert rpc.call(one, method).code == rpc.UNAUTHENTICATED
    stranger = replicas.start(2, password_file=box.write("other", "guess"))
    stranger.log.shows("peer_unreachable")
    one.log.shows("does not know")
    assert "peer_connected" not in one.log.text + stranger.log.text
    assert stranger.stop() == 0
    replicas.start(2)
    comes_to_serve(one)
    assert rpc.call(one, MEMBERS_LIST, password=PASSWORD).code == rpc.OK


def test_flags_that_cannot_protect_are_refused(box, replicas, certified):
    password, tls, optional = guarded(box), certified, ["--tls-client-certs", "optional"]
    for words, reason in [
            ([*password, "--udp", 0], "a datagram can't give the password"),
            ([*tls, "--udp", 0], "a datagram can't use the TLS"),
            ([*tls, "--udp", 0, "--insecure"], "a datagram can't use the TLS"),
            (["--requirepass-file", "password"], "--password-file, which guards every port. Beyond loopback it needs"),
            ([*password, "--cluster-secret", "password"], "a secret of its own"),
            ([*password, "--resp", "0.0.0.0:0"], "would cross the network in plain"),
            ([*password, *tls, "--tls-ports", "http"], "--tls-ports leaves out tcp"),
            ([*tls, "--tls-ports", "tcp", "--memcache", 0], "--tls-ports leaves out memcache"),
            ([*tls, "--tls-ports", "none", "--resp", 0], "--tls-ports leaves out tcp and resp"),
            ([*password, "--rpc", "0.0.0.0:0"], "--insecure"),
            ([*password, *optional], "TLS needs all of"),
            ([*tls, *optional], "give --password-file too"),
            ([*password, *tls, *optional, "--rpc", replicas.rpc[1], "--peers", replicas.peers()], "--cluster-secret"),
            (TRUST, "TLS needs all of"),
            (guarded(box, "", "empty"), "is empty"),
            (guarded(box, "a\nb", "lines"), "one line"),
            (guarded(box, "a\n--- or ---", "half"), "one after it")]:
        assert reason in refusal(box, 5, *words)


@phases(5, deep=[3, 4])
def test_a_restart_without_the_peers_in_its_flags_still_needs_the_secret(box, phase, replicas, password_and_tls):
    replicas.start_all()
    replicas.works()
    replicas[1].kill()
    for flags, needed in [(["--peers", f"2={replicas.rpc[2]}"], "--cluster-secret"),
                          (["--join"], "--cluster-secret"),
                          ([], "with --join")]:
        assert needed in refusal(box, phase, *password_and_tls, *flags, node=1, rpc=replicas.rpc[1], data="data1")


def test_an_http_request_executes_nothing(box):
    server = start(box, 2)
    body = "PUT k 1\r\nSET k 1\r\nset k 0 0 1\r\n1\r\n"
    for port in "tcp", "resp", "memcache", "rpc":
        for first in "GET /x", "PUT /x", "POST /", "DELETE /x", "SET /x", "get /x", "OPTIONS *", "PUT http://a/x":
            exchange(server, port, f"{first} HTTP/1.1\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
    assert server.call("DBSIZE") == 0
    assert exchange(server, "tcp", b"PUT /x HTTP/1.0\n") == b"ERROR this is no HTTP port\n"


# --- TLS ---

@phases(2, deep=[5])
def test_our_clients_need_only_the_authority_and_the_password(box, phase, password_and_tls):
    server = start(box, phase, *password_and_tls)
    comes_to_serve(server, tls=client_context(box))
    for protocol in "tcp", "rpc":
        typed = f"PUT large {'x' * 300_000}\nGET large\n"
        assert "x" * 1000 in run_client(box, server, protocol, *TRUST, *guarded(box), typed=typed)
        for words, reason in ([], "--password-file"), (guarded(box, "no", "wrong"), "is wrong"):
            said = run_client(box, server, protocol, *TRUST, *words, status=1)
            assert reason in said and "unknown" not in said
    assert "sesame" not in (box / "client.log").read_text()
    stranger = client_context(box, own="theirs/client")
    with contextlib.suppress(ssl.SSLError, ConnectionError):  # the refusal may come as an alert or a reset
        assert server.ask("PING", tls=stranger) == ""
    comes_to_serve(server, tls=client_context(box))


@pytest.mark.parametrize("own", [[], ["--tls-cert", "tls/client.pem", "--tls-key", "tls/client.key"]])
def test_a_client_checks_the_name_of_the_server(box, password_and_tls, own):
    certificates(box, hosts="elsewhere")
    server = start(box, 2, *password_and_tls)
    words = [*TRUST, *guarded(box), *own]
    for protocol in "tcp", "rpc":
        run_client(box, server, protocol, *words, timeout="1s", typed="PING\n", status=1)
        run_client(box, server, protocol, *words, "--tls-name", "elsewhere")
    assert "IP address mismatch" in (box / "client.log").read_text()
    certificates(box, hosts="localhost")
    assert reloads(server)
    run_client(box, server, "tcp", *words)


def test_tcp_client_shows_its_certificate(box, certified):
    server = start(box, 2, *certified)
    run_client(box, server, "tcp", *TRUST, "--tls-cert", "tls/client.pem", "--tls-key", "tls/client.key")
    said = run_client(box, server, "tcp", *TRUST, status=1)
    assert "certificate required" in said and "unknown" not in said
    assert "needs the TLS flags" in run_client(box, server, "tcp", status=1)


def test_bench_speaks_tls_and_gives_the_password(box, password_and_tls):
    server = start(box, 2, *password_and_tls)
    for scheme, port, *more in [("line", "tcp"), ("line", "tcp", "--history", "history"), ("rpc", "rpc"),
                                ("resp", "resp", "--depth", 8, "--value", 100000), ("memcache", "memcache")]:
        results = json.loads(box.quintet(
            "bench", "--target", f"{scheme}://{server.addresses[port]}", "--clients", 2, "--keys", 8, "--ops", 48,
            "--seconds", 60, "--timeout", "30s", "--attempt-timeout", "30s", *TRUST, *guarded(box), *more).text)
        assert (results["ops"], results["errors"]) == (48, 0), scheme


@pytest.mark.parametrize("version", [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3])
def test_sessions_resume_after_a_reload_unless_the_authority_has_changed(box, version, certified):
    def visit(session=None):
        with context.wrap_socket(server.connect("resp"), server_hostname="127.0.0.1", session=session) as link:
            link.sendall(b"PING\r\n")
            assert link.recv(100) == b"+PONG\r\n"
            return link.session, link.session_reused

    server = start(box, 1, *certified)
    context = client_context(box, own="tls/client")
    context.maximum_version = version
    session, is_resumed = visit(visit()[0])
    assert is_resumed
    certificates(box)
    assert reloads(server)
    session, is_resumed = visit(session)
    assert is_resumed
    trust_also(box, "theirs")
    assert reloads(server)
    assert not visit(session)[1]


# --- the tools ---

@phases(5, deep=[3, 4])
def test_tools_work_with_the_credentials_and_only_with_them(box, phase, password_and_tls):
    secret = box.write("secret", "old words\n--- or ---\nnew words")
    server = start(box, phase, *password_and_tls, cluster_secret=secret, log_level="debug")
    tls = client_context(box)
    comes_to_serve(server, tls=tls)
    codes = {rpc.call(server, method, tls=tls).code for method in range(HEALTH + 1, 40)}
    assert codes == {rpc.UNAUTHENTICATED, rpc.UNIMPLEMENTED}
    assert answers(server, "resp", "ROLE", "SENTINEL MASTERS", "INFO", tls=tls) == [
        "-NOAUTH Authentication required."] * 3
    servers = ["--servers", server.addresses["rpc"], *TRUST]
    for command, last in ("ctl", "status"), ("backup", "refused"):
        for words, reason in [([], "--password-file"), (guarded(box), "needs the cluster's secret"),
                              (guarded(box, "no", "wrong"), "the password is wrong")]:
            assert reason in box.quintet(command, *servers, *words, last, status=1).text
    assert not list(box.folder.glob("*refused*"))
    for number, value in enumerate(["old words", "new words"]):
        one = ["--cluster-secret", box.write("one", value)]
        box.quintet("ctl", *servers, *one, "status")
        box.quintet("backup", *servers, *one, f"backup{number}")
    target = start(box, 1, log="target.log")
    box.quintet("copy", f"rediss://{server.addresses['resp']}", f"redis://{target.addresses['resp']}", *TRUST,
                "--from-password-file", box.write("both", f"{PASSWORD}\n--- or ---\nnext"))
    assert target.ask("GET first") == "VALUE 1"
    assert server.stop() == 0
    for path in box.root.rglob("*"):  # with what the servers printed
        if path.is_file() and path.name not in ("password", "both", "secret", "one"):
            assert not re.search(b"sesame|(old|new) words", path.read_bytes()), path


def test_a_local_cluster_takes_a_password(box):
    cluster = Cluster(box, 5, *guarded(box), replicas=2, sync="never")
    assert ["udp=off" in line for line in cluster.process.out.lines if line.startswith("node ")] == [True, True]
    for node in cluster:
        cluster.ctl("transfer", node)
    assert "leader" in cluster.ctl("status").out
    assert "need --servers" in cluster.ctl(*guarded(box), "status", status=2).err
    cluster.process.signal(signal.SIGHUP)
    for node in cluster.values():
        node.log.shows("event=reloaded")
    assert cluster.process.stop() == 0


def test_a_backup_without_the_flags_for_tls_names_them(box, certified):
    server = start(box, 5, *certified)
    said = box.quintet("backup", "--servers", server.ports["rpc"], "--timeout", "2s", "saved", status=1).text
    assert "it may want TLS" in said


# --- reloads ---

@phases(5, deep=[1, 2])
def test_a_reload_takes_all_files_or_none(box, phase, password_and_tls):
    server = start(box, phase, *password_and_tls)
    tls = client_context(box)
    comes_to_serve(server, tls=tls)
    kept = box.keep(server.talk(tls=tls))
    assert kept.ask(f"AUTH {PASSWORD}") == "OK"
    old_key, old_end = (box / "tls/server.key").read_text(), certificate_end(server)
    certificates(box, "--days", 700)
    guarded(box, "new")
    for name, spoil in [("tls/server.key", lambda _: old_key), ("tls/server.pem", lambda good: good[:300]),
                        ("tls/ca.pem", lambda good: (2 * good)[:-100]), ("password", lambda _: "")]:
        good = (box / name).read_text()
        box.write(name, spoil(good))
        assert not reloads(server), name
        warns(server, f"the old values stay.*{name}")
        assert server.ask(f"AUTH {PASSWORD}", tls=tls) == "OK" and certificate_end(server) == old_end
        box.write(name, good)
    guarded(box, f"{PASSWORD}\n--- or ---\nnew")
    assert reloads(server)
    comes_to_serve(server, tls=tls)
    comes_to_serve(server, "new", tls=tls)
    guarded(box, "new")
    assert reloads(server)
    assert server.ask(f"AUTH {PASSWORD}", tls=tls) == "ERROR the password is wrong"
    old, new = answers(server, "resp", f'AUTH "{PASSWORD}"', "AUTH new", tls=tls)
    assert old.startswith("-WRONGPASS") and new == "+OK"
    assert phase == 1 or rpc.call(server, GET, b"\1k", password="new", tls=tls).code == rpc.OK
    for port in server.ports.keys() - {"http"}:
        with server.connect(port, tls=tls) as link:
            assert ssl.cert_time_to_seconds(link.getpeercert()["notAfter"]) == certificate_end(server), port
    assert certificate_end(server) > old_end + 300 * DAY_S
    assert kept.ask("GET first") == "VALUE 1", "an open connection stays"


def test_a_server_under_nohup_reloads(box):
    server = start(box, 1, *guarded(box), wrapper=["nohup"])
    guarded(box, "new")
    assert reloads(server)
    comes_to_serve(server, "new")


def test_a_password_from_a_pipe_survives_a_reload(box):
    reading, writing = os.pipe()
    os.write(writing, PASSWORD.encode())
    os.close(writing)
    words = server_words(box, 1, udp="off", password_file=f"/dev/fd/{reading}")
    server = start_listening(box, *words, pass_fds=[reading])
    server.log = Log(box / "server.log")
    os.close(reading)
    assert reloads(server)
    comes_to_serve(server)


@pytest.mark.parametrize("size", [2])
@pytest.mark.usefixtures("certified")
def test_replicas_dial_with_the_reloaded_secret_and_authority(box, replicas):
    replicas.flags.update(udp="off", password_file=box.write("password", PASSWORD), tls_cert="tls/server.pem",
                          tls_key="tls/server.key", tls_ca="tls/ca.pem")
    for node in replicas.rpc:
        replicas.start(node, cluster_secret=box.write(f"secret{node}", "old"))
    comes_to_serve(replicas[1], tls=client_context(box, own="tls/client"))
    shutil.copytree(box / "theirs", box / "tls", dirs_exist_ok=True)
    both = "old\n--- or ---\nnew"
    for node, other, secret in (1, 2, both), (2, 1, both), (1, 2, "new"), (2, 1, "new"):
        box.write(f"secret{node}", secret)
        assert reloads(replicas[node])
        dialed = replicas[node].log.count("event=peer_connected")
        assert replicas[other].stop() == 0
        replicas.start(other, cluster_secret=f"secret{other}")
        eventually(lambda: replicas[node].log.count("event=peer_connected") > dialed)
        comes_to_serve(replicas[node], tls=client_context(box, own="tls/client"))
    assert "does not know" not in replicas[1].log.text + replicas[2].log.text


def test_a_replica_takes_a_certificate_of_a_new_authority_only_if_it_trusts_that(box, certified):
    server = start(box, 5, *certified)
    assert "is a new authority" in box.run(SCRIPT, "new", "server=127.0.0.1").text
    assert "is a new authority" not in box.run(SCRIPT, "new", "server=127.0.0.1").text
    for name in "server.pem", "server.key":
        shutil.copy(box / "new" / name, box / "tls")
    assert not reloads(server)
    warns(server, "no authority in tls/ca.pem has signed tls/server.pem")
    trust_also(box, "new")
    assert reloads(server)


def test_a_second_secret_without_its_separator_is_not_reloaded(box):
    server = start(box, 5, cluster_secret=box.write("secret", "first"))
    for typo in "first\n---or---\nsecond", "second\nfirst\n":
        box.write("secret", typo)
        assert not reloads(server)
    warns(server, "A second secret follows a line '--- or ---'")
    box.write("secret", "two\nlines")
    assert reloads(server)


def sign_until(box, end_s):
    """Replaces the server's certificate by one that ends at this Unix time."""
    box.write("index", "")
    box.write("config", "[ca]\ndefault_ca=c\n[c]\ndatabase=index\nnew_certs_dir=.\nrand_serial=yes\n"
              "serial=serial\ndefault_md=sha256\npolicy=p\nunique_subject=no\n[p]\ncommonName=supplied\n")
    end = time.strftime("%y%m%d%H%M%SZ", time.gmtime(end_s))
    box.run(*"openssl req -new -key tls/server.key -subj /CN=server -out request".split())
    box.run(*"openssl ca -batch -notext -config config -cert tls/ca.pem -keyfile tls/ca.key -in request".split(),
            "-out", "tls/server.pem", "-startdate", "200101000000Z", "-enddate", end)


@phases(1, deep=[5])
def test_the_end_of_a_certificate_is_reported(box, phase):
    tls = certificates(box, "--days", 2)
    server = start(box, phase, *tls)
    warns(server, "tls/server.pem expires at")
    assert reloads(server)
    becomes(lambda: server.log.count("event=certificate_end"), 2)
    sign_until(box, time.time() - 10)
    assert not reloads(server)
    assert server.stop() == 0
    warns(start(box, phase, *tls, log="late.log"), "tls/server.pem has expired at")


def start_just_before_the_end(box, words):
    """A slow machine needs a later end."""
    for left_s in 3, 9, 27:
        end_s = int(time.time()) + left_s
        sign_until(box, end_s)
        server = start(box, 1, *words, log=f"{left_s}.log")
        if time.time() < end_s:
            return server
        server.kill()
    pytest.fail("each certificate ended before its server was ready")


def test_the_end_is_reported_while_the_server_runs(box, certified):
    warns(start_just_before_the_end(box, certified), "error.*has expired at|: the certificate.*has expired at")


def test_an_authority_that_ends_first_counts(box, certified):
    box.run(*"openssl x509 -in tls/ca.pem -signkey tls/ca.key -days 3 -out short".split())
    (box / "short").rename(box / "tls/ca.pem")
    server = start(box, 1, *certified)
    warns(server, "tls/ca.pem expires at")
    assert abs(certificate_end(server) - time.time() - 3 * DAY_S) < 3600


# --- the script ---

def test_the_script_renews_under_the_same_authority_or_changes_nothing(box):
    def files():
        return {path.name: path.read_text() for path in (box / "tls").iterdir()}

    certificates(box, hosts="a.example,*.b.example,192.0.2.1,::1")
    first = files()
    names = box.run(*"openssl x509 -noout -ext subjectAltName -in tls/server.pem".split()).out
    assert "DNS:a.example, DNS:*.b.example, IP Address:192.0.2.1, IP Address:0:0:0:0:0:0:0:1" in names
    for wrong in "ca=a", "b", "b=", "b=a:7111", "../b=a", "b=999.1.1.1", "server=twice":
        assert box.run(SCRIPT, "tls", "server=a", wrong, status=None).status != 0 and files() == first, wrong
    certificates(box)
    assert {name for name, text in files().items() if text == first[name]} == {"ca.pem", "ca.key"}
    for name in first:
        assert (box / "tls" / name).stat().st_mode & 0o777 == (0o600 if name.endswith("key") else 0o644), name
    (box / "tls/ca.key").unlink()
    assert "needs both" in box.run(SCRIPT, "tls", "server=a", status=1).text


def test_node_js_accepts_the_certificates_of_the_script(box, password_and_tls):
    needs("node")
    server = start(box, 1, *password_and_tls)
    script = f"""const client = tls.connect({server.ports["resp"]}, "127.0.0.1", {{ca: fs.readFileSync("tls/ca.pem")}});
                 client.on("secureConnect", () => {{ console.log(client.authorized); client.end(); }});"""
    assert box.run("node", "-e", script).text == "true\n"
