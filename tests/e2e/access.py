"""Who may use a server's ports: docs/operations/security.md."""
import contextlib
import glob
import itertools
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import ssl
import time

from access_clients import (OK, SCRIPT, UNAUTHENTICATED, UNIMPLEMENTED, Server, certificates, frame, read, run, tls_of,
                            write)
from processes import eventually, server, start
from replicas_by_hand import BIN, TIMEOUT_S, run_tests, test

PASSWORD = "open sesame"
NEEDED = "ERROR a password is needed: AUTH password"
HEALTH, METHODS, PEER_HELLO, MEMBERS_CHANGE, MEMBERS_LIST, GET, PUT = 1, 2, 8, 10, 11, 16, 17
DAY_S = 24 * 3600


def guarded(cluster, password=PASSWORD):
    return ["--password-file", write(cluster, "password", password + "\n")]


def without_client_certificates(cluster, **how):
    return [*guarded(cluster), *certificates(cluster, **how), "--tls-client-certs", "optional",
            "--tls-ports", "tcp,resp,memcache"]


def serving(node, password=PASSWORD):
    eventually(lambda: node.ask("tcp", f"AUTH {password}", "PUT first 1") == ["OK", "OK"])
    return node


def refusal(cluster, *flags):
    status, said = run(cluster, *server(cluster, *flags, log="log"))
    assert status != 0 and said.count("\n") == 1, said
    return said


def replica(cluster, number, *flags):
    own = ["--node", str(number), "--peers", cluster.peers(), "--rpc", cluster.rpc[number], "--data", f"data{number}"]
    return Server(cluster, *own, *flags, log=f"log{number}")


# --- the password ---

@test(1, 2, 3, 4, 5)
def no_port_executes_anything_before_the_password(cluster):
    node = serving(Server(cluster, *guarded(cluster), *["--record", "recorded"] * (cluster.phase > 2)))
    assert node.ask("tcp", "PUT k 1", "@a.1 MULTI", "AUTH " + PASSWORD, "GET k") == [
        NEEDED, "@a.1 " + NEEDED, "OK", "NOT_FOUND"]
    assert node.tell("tcp", f"AUTH no\nAUTH {PASSWORD}\nPUT k 1\n".encode()) == b"ERROR the password is wrong\n"
    assert node.tell("tcp", frame(b"PUT k 1") + frame(b"AUTH " + PASSWORD.encode()) + frame(b"GET k")) == (
        frame(b"Not done: a password is needed: AUTH password") + frame(b"Done") + frame(b"Key not found"))
    assert node.ask("resp", "SET k 1", f'AUTH "{PASSWORD}"', "GET k") == [
        "-NOAUTH Authentication required.", "+OK", "$-1"]
    assert node.tell("memcache", f"add k 0 0 1\r\n1\r\nset k 0 0 13\r\na {PASSWORD}\r\nget k\r\n".encode()) == (
        b"CLIENT_ERROR unauthenticated\r\nSTORED\r\nEND\r\n")
    if cluster.phase > 1:
        for method in METHODS, GET, PUT:
            assert node.call(method, b"\1k\1v")[0] == UNAUTHENTICATED
        assert node.call(PUT, b"\1k\1v", password="no") == (UNAUTHENTICATED, b"the password is wrong")
        assert node.call(HEALTH)[0] == OK
        assert node.call(GET, b"\1k", password=PASSWORD)[1][0] == 1  # not found
    assert node.metric("certificate_end_seconds") == 0
    node.stop()
    assert read(cluster, "log.err") == ""
    for path in [f"{cluster.folder}/log", *glob.glob(f"{cluster.folder}/recorded/*")]:
        with open(path, "rb") as file:
            assert b"sesame" not in file.read(), path


@test(1)
def udp_stays_closed(cluster):
    words = [f"{BIN}/phase1_server", "--tcp", "0", "--memcache", "0", "--log", "log"]
    node = Server(cluster, *guarded(cluster), words=words)
    assert "udp=off" in node.ready
    descriptors = f"/proc/{node.process.pid}/fd"
    own = {os.readlink(f"{descriptors}/{number}") for number in os.listdir(descriptors)}
    with open("/proc/net/udp") as table:
        assert not own & {f"socket:[{line.split()[9]}]" for line in table}


@test(2)
def a_client_without_the_password_gets_little_memory(cluster):
    node = Server(cluster, *guarded(cluster))
    for port, begin in ("tcp", b"PUT k "), ("resp", b"*1\r\n$999999\r\n"), ("memcache", b"set k 0 0 999999\r\n"):
        with node.connect(port) as client:
            client.sendall(begin + b"x" * 100_000)
            assert client.makefile("rb").read().count(b"\n") == 1  # and then it closes
    assert node.call(PUT, b"x" * 1_000_000)[0] == UNAUTHENTICATED
    for port in "tcp", "resp", "memcache":
        with node.connect(port) as client:
            client.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 4096)
            client.settimeout(0.1)

            def is_held_back():
                with contextlib.suppress(TimeoutError):
                    client.send(b"x\n" * 100_000)
                return node.metric("answer_bytes_held") > 0
            eventually(is_held_back)
            assert node.metric("answer_bytes_held") < 40_000
        eventually(lambda: node.metric("answer_bytes_held") == 0)


@test(5)
def members_need_the_secret_where_there_is_one(cluster):
    node = serving(Server(cluster, *guarded(cluster), "--cluster-secret", write(cluster, "secret", "two\nlines")))
    for method in MEMBERS_CHANGE, MEMBERS_LIST:
        assert node.call(method, password=PASSWORD) == (UNAUTHENTICATED, b"this method needs the cluster's secret")
    assert node.call(MEMBERS_LIST, secret="two\nlines")[0] == OK
    assert node.call(GET, b"\1k", secret="two\nlines")[0] == OK


@test(3, 5, size=2)
def without_a_secret_peers_and_operators_need_the_password(cluster):
    one = replica(cluster, 1, *guarded(cluster))
    for method in PEER_HELLO, MEMBERS_CHANGE, MEMBERS_LIST:
        assert one.call(method)[0] == UNAUTHENTICATED
    stranger = replica(cluster, 2, "--password-file", write(cluster, "other", "guess"))
    eventually(lambda: "peer_unreachable" in stranger.log() and "does not know" in one.log())
    assert "peer_connected" not in one.log() + stranger.log()
    stranger.stop()
    replica(cluster, 2, *guarded(cluster))
    assert serving(one).call(MEMBERS_LIST, password=PASSWORD)[0] == OK


@test(2, 5)
def the_old_flags_warn_of_each_open_port(cluster):
    node = Server(cluster, "--udp", "0", "--requirepass-file", write(cluster, "password", PASSWORD))
    for port in "tcp", "udp", "rpc":
        node.warns(f"--{port} serves keys without the password")
    assert node.log().count("event=port_open") == 3
    eventually(lambda: node.ask("tcp", "PUT k 1") == ["OK"])
    assert node.call(GET, b"\1k")[0] == OK and node.ask("resp", "GET k")[0].startswith("-NOAUTH")
    node.stop()
    Server(cluster, *certificates(cluster), log="tls.log").warns("--tcp serves keys without TLS")


@test(5)
def flags_that_cannot_protect_are_refused(cluster):
    password, tls, optional = guarded(cluster), certificates(cluster), ["--tls-client-certs", "optional"]
    for flags, reason in [
            ([*password, "--udp", "5555"], "a datagram can't give the password"),
            ([*password, "--requirepass-file", "password"], "only one of them"),
            ([*password, "--cluster-secret", "password"], "a secret of its own"),
            ([*password, "--resp", "0.0.0.0:0"], "would cross the network in plain"),
            ([*password, *tls, "--tcp", "0.0.0.0:0"], "tcp in --tls-ports"),
            ([*password, "--rpc", "0.0.0.0:0"], "--insecure"),
            ([*password, *optional], "TLS needs all of"),
            ([*tls, *optional], "give --password-file too"),
            ([*tls, "--requirepass-file", "password", *optional], "give --password-file too"),
            ([*password, *tls, *optional, "--rpc", cluster.rpc[1], "--peers", cluster.peers()], "--cluster-secret"),
            (["--tls-ca", "tls/ca.pem"], "TLS needs all of"),
            (["--password-file", write(cluster, "empty", "\n")], "is empty"),
            (["--password-file", write(cluster, "lines", "a\nb\n")], "one line"),
            (["--password-file", write(cluster, "half", "a\n--- or ---\n")], "one after it")]:
        assert reason in (said := refusal(cluster, *flags)), said


@test(3, 4, 5)
def a_restart_without_the_peers_in_its_flags_still_needs_the_secret(cluster):
    cluster.start_all()
    cluster.works()
    cluster.replicas[1].kill()
    flags = ["--node", "1", "--rpc", cluster.rpc[1], "--data", "data1", *without_client_certificates(cluster)]
    for peers in ["--peers", f"2={cluster.rpc[2]}"], []:
        assert "--cluster-secret" in (said := refusal(cluster, *flags, *peers)), said


@test(2)
def an_http_request_executes_nothing(cluster):
    node = Server(cluster)
    body = "PUT k 1\r\nSET k 1\r\nset k 0 0 1\r\n1\r\n"
    for port in "tcp", "resp", "memcache", "rpc":
        for first in "GET /x", "PUT /x", "POST /", "DELETE /x", "SET /x", "get /x", "OPTIONS *", "PUT http://a/x":
            node.tell(port, f"{first} HTTP/1.1\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
    assert node.ask("resp", "DBSIZE") == [":0"]
    assert node.tell("tcp", b"PUT /x HTTP/1.0\n") == b"ERROR this is no HTTP port\n"


# --- TLS ---

@test(2, 5)
def our_clients_need_only_the_authority_and_the_password(cluster):
    node = Server(cluster, *without_client_certificates(cluster))
    node.tls = tls_of(cluster)
    serving(node)
    for program in "tcp_client", "rpc_client":
        status, said = node.client(program, "--tls-ca", "tls/ca.pem", *guarded(cluster),
                                   typed=f"PUT large {'x' * 300_000}\nGET large\n")
        assert status == 0 and "x" * 1000 in said, said[:500]
        for flags, reason in ([], "--password-file"), (["--password-file", write(cluster, "wrong", "no")], "is wrong"):
            status, said = node.client(program, "--tls-ca", "tls/ca.pem", *flags)
            assert status == 1 and reason in said and "unknown" not in said, said
    assert "sesame" not in read(cluster, "client.log")
    certificates(cluster, folder="theirs")
    node.tls = tls_of(cluster, own="theirs/client")
    with contextlib.suppress(OSError):
        assert node.ask("tcp", "PING") == [""]


@test(2)
def a_client_without_a_certificate_checks_the_name_of_the_server(cluster):
    node = Server(cluster, *without_client_certificates(cluster, hosts="elsewhere"))
    flags = ["--tls-ca", "tls/ca.pem", *guarded(cluster)]
    for program in "tcp_client", "rpc_client":
        status, said = node.client(program, *flags, "--timeout", "1s", typed="PING\n")
        assert status == 1, said
        assert node.client(program, *flags, "--tls-name", "elsewhere")[0] == 0
    assert "IP address mismatch" in read(cluster, "client.log")
    certificates(cluster, hosts="localhost")
    assert node.reload() and node.client("tcp_client", *flags)[0] == 0


@test(2)
def tcp_client_shows_its_certificate(cluster):
    node = Server(cluster, *certificates(cluster), "--tls-ports", "tcp")
    own = ["--tls-cert", "tls/client.pem", "--tls-key", "tls/client.key"]
    assert node.client("tcp_client", "--tls-ca", "tls/ca.pem", *own)[0] == 0
    status, said = node.client("tcp_client", "--tls-ca", "tls/ca.pem")
    assert status == 1 and "certificate required" in said and "unknown" not in said, said


@test(2)
def bench_speaks_tls_and_gives_the_password(cluster):
    node = Server(cluster, *without_client_certificates(cluster))
    for scheme, port, *more in [("line", "tcp"), ("line", "tcp", "--history", "history"), ("rpc", "rpc"),
                                ("resp", "resp", "--depth", "8", "--value", "100000"), ("memcache", "memcache")]:
        status, said = run(cluster, f"{BIN}/quintet", "bench", "--target", f"{scheme}://127.0.0.1:{node.ports[port]}",
                           "--clients", "2", "--keys", "8", "--ops", "48", "--seconds", "60", "--timeout", "30s",
                           "--attempt-timeout", "30s", "--tls-ca", "tls/ca.pem", *guarded(cluster), *more)
        assert status == 0 and (json.loads(said)["ops"], json.loads(said)["errors"]) == (48, 0), said


@test(1)
def sessions_resume_after_a_reload_unless_the_authority_has_changed(cluster):
    node = Server(cluster, *certificates(cluster))
    certificates(cluster, folder="theirs")

    def visit(session=None):
        with node.connect("resp", session=session) as client:
            client.sendall(b"PING\r\n")
            assert client.recv(100) == b"+PONG\r\n"
            return client.session, client.session_reused

    for version in ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3:
        node.tls = tls_of(cluster, own="tls/client")
        node.tls.maximum_version = version
        session, is_resumed = visit(visit()[0])
        certificates(cluster)
        assert is_resumed and node.reload()
        session, is_resumed = visit(session)
        write(cluster, "tls/ca.pem", read(cluster, "tls/ca.pem") + read(cluster, "theirs/ca.pem"))
        assert is_resumed and node.reload() and not visit(session)[1]


# --- the tools ---

def quintet(cluster, *words):
    return run(cluster, f"{BIN}/quintet", *words)


@test(3, 4, 5)
def tools_work_with_the_credentials_and_only_with_them(cluster):
    secret = ["--cluster-secret", write(cluster, "secret", "old words\n--- or ---\nnew words")]
    node = Server(cluster, *without_client_certificates(cluster), *secret, "--log-level", "debug")
    node.tls = tls_of(cluster)
    serving(node)
    assert {node.call(method)[0] for method in range(HEALTH + 1, 40)} == {UNAUTHENTICATED, UNIMPLEMENTED}
    assert set(node.ask("resp", "ROLE", "SENTINEL MASTERS", "INFO")) == {"-NOAUTH Authentication required."}
    servers = ["--servers", f"127.0.0.1:{node.ports['rpc']}", "--tls-ca", "tls/ca.pem"]
    for command, last in ("ctl", "status"), ("backup", "refused"):
        for flags, reason in [([], "--password-file"), (guarded(cluster), "needs the cluster's secret"),
                              (["--password-file", write(cluster, "wrong", "no")], "the password is wrong")]:
            status, said = quintet(cluster, command, *servers, *flags, last)
            assert status == 1 and reason in said, said
    assert not glob.glob(f"{cluster.folder}/*refused*")
    for value in "old words", "new words":
        one = ["--cluster-secret", write(cluster, "one", value)]
        for words in ["ctl", *servers, *one, "status"], ["backup", *servers, *one, value]:
            status, said = quintet(cluster, *words)
            assert status == 0, said
    target = Server(cluster, words=[f"{BIN}/phase1_server", *"--tcp 0 --udp off --resp 0 --log to".split()], log="to")
    both = write(cluster, "both", f"{PASSWORD}\n--- or ---\nnext")
    status, said = quintet(cluster, "copy", f"rediss://127.0.0.1:{node.ports['resp']}",
                           f"redis://127.0.0.1:{target.ports['resp']}", "--tls-ca", "tls/ca.pem",
                           "--from-password-file", both)
    assert status == 0 and target.ask("tcp", "GET first") == ["VALUE 1"], said
    node.stop()
    for path in filter(os.path.isfile, glob.glob(f"{cluster.folder}/**", recursive=True)):
        if os.path.basename(path) not in ("password", "both", "secret", "one"):
            assert not re.search(b"sesame|(old|new) words", pathlib.Path(path).read_bytes()), path


@test(5)
def a_local_cluster_takes_a_password(cluster):
    words = [f"{BIN}/quintet", "cluster", "--phase", "5", "--replicas", "2", "--dir", "local", "--base-port", "0"]
    process = start(cluster, [*words, *guarded(cluster), "--sync", "never"])
    lines = list(itertools.takewhile(lambda line: not line.startswith(b"ready"), process.stdout))
    assert [b"udp=off" in line for line in lines if line.startswith(b"node ")] == [True, True], lines
    for node in "1", "2":
        status, said = quintet(cluster, "ctl", "--dir", "local", "transfer", node)
        assert status == 0, said
    assert "leader" in quintet(cluster, "ctl", "--dir", "local", "status")[1]
    assert "need --servers" in quintet(cluster, "ctl", "--dir", "local", *guarded(cluster), "status")[1]
    process.send_signal(signal.SIGHUP)
    for node in 1, 2:
        eventually(lambda: "event=reloaded" in read(cluster, f"local/logs/server-{node}.log"))
    process.terminate()
    assert process.wait(TIMEOUT_S) == 0


# --- reloads ---

@test(1, 2, 5)
def a_reload_takes_all_files_or_none(cluster):
    node = Server(cluster, *without_client_certificates(cluster))
    node.tls = tls_of(cluster)
    kept = serving(node).connect("tcp")
    kept.sendall(f"AUTH {PASSWORD}\n".encode())
    assert kept.recv(100) == b"OK\n"
    old_key, old_end = read(cluster, "tls/server.key"), node.metric("certificate_end_seconds")
    certificates(cluster, "--days", "700")
    guarded(cluster, "new")
    for name, bad in [("tls/server.key", old_key), ("tls/server.pem", read(cluster, "tls/server.pem")[:300]),
                      ("tls/ca.pem", (2 * read(cluster, "tls/ca.pem"))[:-100]), ("password", "")]:
        good = read(cluster, name)
        write(cluster, name, bad)
        assert not node.reload(), name
        node.warns(f"the old values stay.*{name}")
        assert node.ask("tcp", f"AUTH {PASSWORD}") == ["OK"] and node.metric("certificate_end_seconds") == old_end
        write(cluster, name, good)
    guarded(cluster, f"{PASSWORD}\n--- or ---\nnew")
    assert node.reload() and serving(node) and serving(node, "new")
    guarded(cluster, "new")
    assert node.reload()
    assert node.ask("tcp", f"AUTH {PASSWORD}") == ["ERROR the password is wrong"]
    assert [answer[:4] for answer in node.ask("resp", f'AUTH "{PASSWORD}"', "AUTH new")] == ["-WRO", "+OK"]
    assert cluster.phase == 1 or node.call(GET, b"\1k", password="new")[0] == OK
    for port in {"tcp", "resp", "memcache", "rpc"} & set(node.ports):
        with node.connect(port) as client:
            assert ssl.cert_time_to_seconds(client.getpeercert()["notAfter"]) == node.metric("certificate_end_seconds")
    assert node.metric("certificate_end_seconds") > old_end + 300 * DAY_S
    with kept:
        kept.sendall(b"GET first\n")
        assert kept.recv(100) == b"VALUE 1\n"


@test(1)
def a_server_under_nohup_reloads(cluster):
    node = Server(cluster, *guarded(cluster), words=["nohup", *server(cluster, log="log")])
    guarded(cluster, "new")
    assert node.reload() and serving(node, "new")


@test(1)
def a_password_from_a_pipe_survives_a_reload(cluster):
    reading, writing = os.pipe()
    os.write(writing, PASSWORD.encode())
    os.close(writing)
    node = Server(cluster, "--password-file", f"/dev/fd/{reading}", pass_fds=[reading])
    os.close(reading)
    assert node.reload() and serving(node)


@test(5, size=2)
def replicas_dial_with_the_reloaded_secret_and_authority(cluster):
    secrets = {number: write(cluster, f"secret{number}", "old") for number in cluster.rpc}
    flags = {number: [*guarded(cluster), "--cluster-secret", secrets[number]] for number in cluster.rpc}
    tls = certificates(cluster)
    nodes = {number: replica(cluster, number, *flags[number], *tls) for number in cluster.rpc}
    serving(nodes[1])
    shutil.rmtree(f"{cluster.folder}/tls")
    certificates(cluster)
    both = "old\n--- or ---\nnew"
    for number, secret in (1, both), (2, both), (1, "new"), (2, "new"):
        write(cluster, secrets[number], secret)
        assert nodes[number].reload()
        other = 3 - number
        dialed = nodes[number].log().count("event=peer_connected")
        nodes[other].stop()
        nodes[other] = replica(cluster, other, *flags[other], *tls)
        eventually(lambda: nodes[number].log().count("event=peer_connected") > dialed)
        serving(nodes[number])
    assert "does not know" not in nodes[1].log() + nodes[2].log()


@test(5)
def a_replica_takes_a_certificate_of_a_new_authority_only_if_it_trusts_that(cluster):
    node = Server(cluster, *certificates(cluster))
    assert "is a new authority" in run(cluster, SCRIPT, "theirs", "server=127.0.0.1")[1]
    assert "is a new authority" not in run(cluster, SCRIPT, "theirs", "server=127.0.0.1")[1]
    for name in "server.pem", "server.key":
        write(cluster, f"tls/{name}", read(cluster, f"theirs/{name}"))
    assert not node.reload()
    node.warns("no authority in tls/ca.pem has signed tls/server.pem")
    write(cluster, "tls/ca.pem", read(cluster, "tls/ca.pem") + read(cluster, "theirs/ca.pem"))
    assert node.reload()


@test(5)
def a_second_secret_without_its_separator_is_not_reloaded(cluster):
    node = Server(cluster, "--cluster-secret", write(cluster, "secret", "first"))
    for typo in "first\n---or---\nsecond", "second\nfirst\n":
        write(cluster, "secret", typo)
        assert not node.reload()
    node.warns("A second secret follows a line '--- or ---'")
    write(cluster, "secret", "two\nlines")
    assert node.reload()


@test(5)
def a_backup_without_the_flags_for_tls_names_them(cluster):
    node = Server(cluster, *certificates(cluster))
    status, said = quintet(cluster, "backup", "--servers", str(node.ports["rpc"]), "--timeout", "2s", "saved")
    assert status == 1 and "it may want TLS" in said, said


def sign_until(cluster, end_s):
    """Replaces the server's certificate by one that ends at this Unix time."""
    write(cluster, "index", "")
    write(cluster, "config", "[ca]\ndefault_ca=c\n[c]\ndatabase=index\nnew_certs_dir=.\nrand_serial=yes\n"
          "serial=serial\ndefault_md=sha256\npolicy=p\nunique_subject=no\n[p]\ncommonName=supplied\n")
    end = time.strftime("%y%m%d%H%M%SZ", time.gmtime(end_s))
    for line in ["req -new -key tls/server.key -subj /CN=server -out request",
                 "ca -batch -notext -config config -cert tls/ca.pem -keyfile tls/ca.key -in request "
                 f"-out tls/server.pem -startdate 200101000000Z -enddate {end}"]:
        assert run(cluster, "openssl", *line.split())[0] == 0


@test(1, 5)
def the_end_of_a_certificate_is_reported(cluster):
    tls = certificates(cluster, "--days", "2")
    node = Server(cluster, *tls)
    node.warns("tls/server.pem expires at")
    assert node.reload()
    eventually(lambda: node.log().count("event=certificate_end") == 2)
    sign_until(cluster, time.time() - 10)
    assert not node.reload()
    node.stop()
    Server(cluster, *tls, log="late").warns("tls/server.pem has expired at")


@test(1)
def the_end_is_reported_while_the_server_runs(cluster):
    tls = certificates(cluster)
    sign_until(cluster, time.time() + 3)
    Server(cluster, *tls).warns("error.*has expired at|: the certificate.*has expired at")


@test(1)
def an_authority_that_ends_first_counts(cluster):
    tls = certificates(cluster)
    assert run(cluster, "openssl", *"x509 -in tls/ca.pem -signkey tls/ca.key -days 3 -out short".split())[0] == 0
    write(cluster, "tls/ca.pem", read(cluster, "short"))
    node = Server(cluster, *tls)
    node.warns("tls/ca.pem expires at")
    assert abs(node.metric("certificate_end_seconds") - time.time() - 3 * DAY_S) < 3600


# --- the script ---

@test(1)
def the_script_renews_under_the_same_authority_or_changes_nothing(cluster):
    def files():
        return {name: read(cluster, f"tls/{name}") for name in os.listdir(f"{cluster.folder}/tls")}

    certificates(cluster, hosts="a.example,*.b.example,192.0.2.1,::1")
    first = files()
    names = run(cluster, "openssl", "x509", "-noout", "-ext", "subjectAltName", "-in", "tls/server.pem")[1]
    assert "DNS:a.example, DNS:*.b.example, IP Address:192.0.2.1, IP Address:0:0:0:0:0:0:0:1" in names, names
    for wrong in "ca=a", "b", "b=", "b=a:7111", "../b=a", "b=999.1.1.1", "server=twice":
        assert run(cluster, SCRIPT, "tls", "server=a", wrong)[0] != 0 and files() == first, wrong
    certificates(cluster)
    assert {name for name, text in files().items() if text == first[name]} == {"ca.pem", "ca.key"}
    for name in first:
        assert os.stat(f"{cluster.folder}/tls/{name}").st_mode & 0o777 == (0o600 if name.endswith("key") else 0o644)
    os.remove(f"{cluster.folder}/tls/ca.key")
    assert "needs both" in run(cluster, SCRIPT, "tls", "server=a")[1]


@test(1)
def node_js_accepts_the_certificates_of_the_script(cluster):
    node = Server(cluster, *without_client_certificates(cluster))
    script = f"""const client = tls.connect({node.ports["resp"]}, "127.0.0.1", {{ca: fs.readFileSync("tls/ca.pem")}});
                 client.on("secureConnect", () => {{ console.log(client.authorized); client.end(); }});"""
    assert run(cluster, "node", "-e", script) == (0, "true\n")


run_tests()
