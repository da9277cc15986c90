"""A reload checks new certificates as clients and peers would, and health follows them (operations/security.md)."""
import re
import shutil
import socket
import ssl
import time

import pytest

from harness.certificates import NEW_KEY
from harness.credentials import certificates
from harness.health import becomes_healthy, becomes_unhealthy
from harness.needs import needs
from harness.resp import Client, plain
from harness.server import start_server
from harness.stalls import expect, may_time_out, undisturbed
from harness.waiting import becomes, eventually

pytestmark = pytest.mark.ci

needs("openssl")
DAY_S = 24 * 3600
LINK_LOST = "a link was lost, and an expired certificate opens no new one"
AUTHORITY = "basicConstraints=critical,CA:TRUE\nkeyUsage=keyCertSign"
SIGNING = ("[ca]\ndefault_ca=c\n[c]\ndatabase=index\nnew_certs_dir=.\nrand_serial=yes\nserial=serial\n"
           "default_md=sha256\npolicy=p\nunique_subject=no\n[p]\ncommonName=supplied\n")


def leaf(usage="serverAuth,clientAuth", names="DNS:localhost,DNS:db.example"):
    return f"extendedKeyUsage={usage}\nsubjectAltName={names}"


def issue(box, name, signer, extensions, begins=None, ends=None, key_of=None):
    """Writes NAME.pem and NAME.key. The times are Unix times. With `key_of`, it is a copy of that with other times."""
    def date(moment):
        return time.strftime("%y%m%d%H%M%SZ", time.gmtime(moment))

    for file, text in {"index": "", "config": SIGNING, "extensions": extensions}.items():
        box.write(file, text)
    if key_of:
        shutil.copy(box / f"{key_of}.key", box / f"{name}.key")
    key = ["-key", f"{name}.key"] if key_of else [*NEW_KEY, "-keyout", f"{name}.key"]
    box.run("openssl", "req", "-new", *key, "-subj", f"/CN={key_of or name}", "-out", "request")
    by = ["-cert", f"{signer}.pem"] if signer else ["-selfsign"]
    box.run(*"openssl ca -batch -notext -config config -extfile extensions -in request -out".split(), f"{name}.pem",
            *by, "-keyfile", f"{signer or name}.key", "-startdate", date(begins or time.time() - 9 * DAY_S),
            "-enddate", date(ends or time.time() + 90 * DAY_S))


@pytest.fixture(scope="module")
def issued(module_box):
    past, future = {"ends": time.time() - DAY_S}, {"begins": time.time() + DAY_S}
    for name, signer, extensions, more in [
            ("root", None, AUTHORITY, {}), ("old_root", None, AUTHORITY, {**past, "key_of": "root"}),
            ("early_root", None, AUTHORITY, {**future, "key_of": "root"}),
            ("middle", "root", AUTHORITY, {}), ("old_middle", "root", AUTHORITY, {**past, "key_of": "middle"}),
            ("public", None, AUTHORITY, {}), ("public_middle", "public", AUTHORITY, {}),
            ("old_public_middle", "public", AUTHORITY, {**past, "key_of": "public_middle"}),
            ("good", "root", leaf(), {}), ("early", "root", leaf(), future), ("late", "root", leaf(), past),
            ("for_servers", "root", leaf("serverAuth"), {}), ("for_clients", "root", leaf("clientAuth"), {}),
            ("misnamed", "root", leaf(names="DNS:db.example"), {}), ("below", "middle", leaf(), {}),
            ("foreign", "public", leaf(), {}), ("web", "public_middle", leaf("serverAuth"), {})]:
        issue(module_box, name, signer, extensions, **more)


@pytest.fixture(autouse=True)
def copies(box, module_box, issued):
    shutil.copytree(module_box.folder, box.folder, dirs_exist_ok=True)


def give(box, chain, authorities="root", node=1):
    """Writes a server's three files from the named certificates, and returns its flags."""
    def joined(names):
        return "".join((box / f"{name}.pem").read_text() for name in names.split())

    texts = {"cert": joined(chain), "key": (box / f"{chain.split()[0]}.key").read_text(), "ca": joined(authorities)}
    return {f"tls_{kind}": box.write(f"{kind}{node}", text) for kind, text in texts.items()}


def start_alone(box, phase, chain, authorities="root", **flags):
    return start_server(box, phase, **give(box, chain, authorities), **{"resp": 0, "http": 0, "udp": "off", **flags})


def refusal(box, server):
    """Reloads as the units do. Returns the reason, or nothing if the server has taken its files."""
    ended = box.run(box.program("phase1_server"), "--reload", server.pid, status=None)
    assert ended.status == (1 if ended.err else 0) == server.metrics()["reload_failed"], ended
    return ended.err


def client_of(box, trusting="root"):
    client = ssl.create_default_context(cafile=box / f"{trusting}.pem")
    client.check_hostname = False
    client.load_cert_chain(box / "good.pem", box / "good.key")
    return client


def serves(box, server, trusting="root"):
    return server.ask("PING", "resp", tls=client_of(box, trusting)) == "+PONG"


# --- a server without peers ---

UNUSABLE = [("early", "root", "the certificate in .*cert1 is not valid before"),
            ("late", "root", "the certificate in .*cert1 has expired at"),
            ("for_clients", "root", "key usage of the certificate in .*cert1 lacks server authentication"),
            ("below old_middle", "root", "an authority in .*cert1 has expired at"),
            ("web old_public_middle", "root", "an authority in .*cert1 has expired at"),
            ("good", "old_root", "an authority in .*ca1 has expired at"),
            ("good", "early_root public", "an authority in .*ca1 is not valid before"),
            ("web public_middle", "early_root", "no authority in .*ca1 is valid now")]


@pytest.mark.parametrize("phase", [1, 2, 5])
def test_unusable_files_are_refused_and_clients_still_connect(box, phase):
    server = start_alone(box, phase, "below middle")
    for chain, authorities, reason in [*UNUSABLE, ("below", "root", "cert1 lacks its chain")]:
        give(box, chain, authorities)
        assert re.search(reason, refusal(box, server)), (chain, authorities)
        becomes_healthy(server)
        assert serves(box, server)
    give(box, "good")
    assert not refusal(box, server)


@pytest.mark.parametrize("phase", [1, 5])
def test_files_that_work_without_peers_are_taken(box, phase):
    server = start_alone(box, phase, "good", tls_name="localhost" if phase > 2 else None)
    for chain, authorities, trusting in [
            ("for_servers", "root", "root"), ("misnamed", "root", "root"), ("below", "root middle", "root"),
            ("good", "old_root early_root root", "root"), ("good old_middle", "root", "root"),
            ("web public_middle", "root", "public")]:
        give(box, chain, authorities)
        assert not refusal(box, server), (chain, authorities)
        becomes_healthy(server)
        assert serves(box, server, trusting)
    assert not server.log.count("event=certificate_(doubt|unusable)")


@pytest.mark.parametrize("phase", [1, 2, 5])
def test_a_certificate_of_another_issuer_must_come_with_it(box, phase):
    server = start_alone(box, phase, "good")
    give(box, "below")
    assert "append its intermediate" in refusal(box, server)
    assert serves(box, server)
    give(box, "web public_middle")
    assert not refusal(box, server)


@pytest.mark.parametrize("phase", [1, 2, 5])
def test_a_renewal_keeps_the_announced_host_and_one_name_and_warns_of_the_others(box, phase):
    def renew(names):
        issue(box, "next", "root", leaf(names=names))
        give(box, "next")
        return refusal(box, server)

    server = start_alone(box, phase, "good", announce="db.example")
    assert "lacks the host of --announce, db.example" in renew("DNS:localhost")
    assert not renew("DNS:*.db.example,DNS:DB.example,IP:127.0.0.1,IP:::1")
    server.log.shows("event=certificate_name_dropped.*the name localhost:")
    assert server.log.count("event=certificate_name_dropped") == 1
    server.kill()

    server = start_alone(box, phase, "next")
    assert re.search("none of the old one's names.*A restart takes", renew("DNS:elsewhere,IP:127.0.0.2"))
    assert not renew("DNS:one.db.example")
    for name in "127.0.0.1", "::1":
        server.err.shows(f"lacks the name {name}:")
    assert not renew("DNS:*.db.example")


@pytest.mark.parametrize("chain, authorities, reason", UNUSABLE)
def test_a_server_starts_with_unusable_files_but_is_unhealthy_until_it_gets_others(box, chain, authorities, reason):
    server = start_alone(box, 1, chain, authorities)
    server.err.shows(reason)
    server.log.shows(f"event=certificate_unusable.*{reason}")
    becomes_unhealthy(server, "new TLS connections fail")
    assert re.search(reason, refusal(box, server))
    give(box, "good")
    assert not refusal(box, server)
    becomes_healthy(server)
    server.log.shows("event=certificate_usable")


def test_a_certificate_that_no_port_shows_leaves_the_server_healthy(box):
    becomes_healthy(start_alone(box, 1, "late", tls_ports="none", insecure=True))


def test_an_expired_certificate_does_not_keep_a_password_from_changing(box):
    server = start_alone(box, 1, "late", password_file=box.write("password", "leaked"), tls_ports="resp", insecure=True)
    box.write("password", "")
    assert "is empty" in refusal(box, server)
    box.write("password", "new")
    assert not refusal(box, server)
    assert server.ask("AUTH new") == "OK"


@pytest.mark.deep
@pytest.mark.parametrize("edge, before, after", [("begins", 503, 200), ("ends", 200, 503)])
def test_health_follows_the_clock(box, edge, before, after):
    for left_s in 2, 6, 18:  # a slow machine needs a later moment
        moment = int(time.time()) + left_s
        issue(box, "brief", "root", leaf(), **{edge: moment})
        server = start_alone(box, 1, "brief")
        first = server.page("/healthz").status
        if time.time() < moment:
            break
        server.kill()
    assert first == before
    becomes(lambda: server.page("/healthz").status, after)


# --- replicas ---

def start_pair(box, replicas, first="good", **flags):
    replicas.flags.update(http=0, udp="off", **flags)
    return [replicas.start(node, **give(box, chain, node=node)) for node, chain in ((1, first), (2, "good"))]


@pytest.mark.parametrize("size", [2])
@pytest.mark.parametrize("phase", [5, *(pytest.param(each, marks=pytest.mark.deep) for each in (3, 4))])
def test_a_replica_refuses_what_its_peers_would(box, replicas):
    one, _ = start_pair(box, replicas, tls_name="localhost")
    for chain, authorities, reason in [
            ("for_servers", "root", "lacks client authentication"), ("early", "root", "is not valid before"),
            ("misnamed", "root", "lacks the name in --tls-name"), ("foreign", "root", "has signed"),
            ("below", "root", "append its intermediate"), ("good", "public", "has signed")]:
        give(box, chain, authorities)
        assert reason in refusal(box, one), (chain, authorities)
    give(box, "below middle")
    assert not refusal(box, one)


@pytest.mark.parametrize("size", [2])
def test_the_steps_that_change_an_authority_are_taken_only_in_their_order(box, replicas):
    def step(node, chain, authorities):
        give(box, chain, authorities, node)
        return refusal(box, replicas[node])

    def await_link():
        becomes(lambda: replicas[1].metrics()['peer_connected{peer="2"}'], 1)

    def too_early(before, after, reason):
        """A replica tries only peers that are connected, and a stalling machine may drop the link."""
        def attempt():
            assert not step(1, *before)
            await_link()
            return step(1, *after)
        eventually(attempt, lambda said: reason in said)

    start_pair(box, replicas)
    too_early(("good", "root public"), ("foreign", "root public"), "add the new authority to its --tls-ca first")
    assert not step(2, "good", "root public")
    too_early(("foreign", "root public"), ("foreign", "public"), "keep its authority until it has a new certificate")
    assert not step(2, "foreign", "root public")
    assert not step(1, "foreign", "public") and not step(2, "foreign", "public")

    def warns_of_both_at_once():
        assert not step(1, "foreign", "public")
        await_link()
        assert not step(1, "good", "root")
        return "reload it with the new files too" in replicas[1].err.text
    eventually(warns_of_both_at_once)


@pytest.mark.parametrize("size", [2])
@pytest.mark.parametrize("chain, event, reason", [("for_servers", "unusable", "lacks client authentication"),
                                                  ("foreign", "doubt", "has signed")])
def test_a_replica_starts_with_files_that_its_peers_refuse_and_says_so(box, replicas, chain, event, reason):
    one, two = start_pair(box, replicas, chain)
    one.log.shows(f"event=certificate_{event}.*{reason}")
    becomes_unhealthy(one)
    give(box, "good")
    assert not refusal(box, one)
    becomes_healthy(one, two)


def outlive_certificates(box, replicas, expiring, tls=None, **flags):
    """Starts three replicas, and waits until those in `expiring` have expired. Returns an open connection to node 1."""
    ends = int(time.time()) + 8
    issue(box, "brief", "root", leaf(), ends=ends)
    replicas.flags.update(http=0, resp=0, udp="off", **flags)
    for node in 1, 2, 3:
        replicas.start(node, **give(box, "brief" if node in expiring else "good", node=node))
    eventually(lambda: time.time() >= ends or all(each.page("/healthz").status == 200 for each in replicas.values()))
    undisturbed(time.time() < ends, "the certificate expired before the cluster was healthy")
    link = socket.create_connection(("127.0.0.1", replicas[1].ports["resp"]), timeout=30)
    client = box.keep(Client(tls.wrap_socket(link) if tls else link))
    expect("PONG", client.call("PING"))
    for node in expiring:
        becomes_unhealthy(replicas[node], "has expired")
    return client


def named_port(client):
    address = client.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "quintet")
    return address and int(address[1])


@pytest.mark.deep
@pytest.mark.real_time
def test_a_replica_whose_certificate_has_expired_names_a_peer_to_sentinels_clients(box, replicas):
    client = outlive_certificates(box, replicas, [1], client_of(box))
    port = replicas[2].ports["resp"]
    with may_time_out(LINK_LOST):
        becomes(lambda: named_port(client), port)
    eventually(lambda: client.call("SENTINEL", "MASTERS")[0], lambda fields: int(fields[5]) == port)
    replicas[2].kill()
    with may_time_out(LINK_LOST):
        becomes(lambda: named_port(client), replicas[3].ports["resp"])


@pytest.mark.deep
@pytest.mark.real_time
def test_clients_of_a_plain_redis_port_fail_over_despite_expired_certificates(box, replicas):
    client = outlive_certificates(box, replicas, [1, 2, 3], tls_ports="memcache", insecure=True)
    with may_time_out(LINK_LOST):
        becomes(lambda: named_port(client), replicas[1].ports["resp"])
    client.call("SUBSCRIBE", "+switch-master")
    lost = replicas[3].ports["resp"]
    replicas[3].kill()
    eventually(lambda: plain(client.read())[2], lambda words: f" {lost} 127.0.0.1 " in str(words))


# --- the script ---

def test_a_slow_clock_accepts_the_certificates_of_the_script(box):
    certificates(box)
    box.run("openssl", "verify", "-attime", int(time.time()) - DAY_S + 60, "-CAfile", "tls/ca.pem", "tls/server.pem")
