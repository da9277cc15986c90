"""Gateways on real etcd members. Their logic is simulated in tests/tools/gateway; this checks what etcd really does.

GATEWAY_KILLS says how often a member and a gateway are killed under load.
"""
import concurrent.futures
import json
import os
import re
import shutil

import pytest

from harness.certificates import make_certificate
from harness.etcd import Etcd, start_gateway
from harness.health import becomes_healthy, becomes_unhealthy
from harness.load import Load, check
from harness.needs import needs, needs_python
from harness.programs import ROOT
from harness.stores import error_of
from harness.waiting import TIMEOUT_S, eventually

pytestmark = [pytest.mark.deep, pytest.mark.busy(cores=2)]
needs("etcd", "etcdctl", "openssl")
pymemcache = needs_python("pymemcache")

KILLS = int(os.environ.get("GATEWAY_KILLS", 3))
LOAD_S_MAX = (KILLS + 7) * TIMEOUT_S  # longer than any test that passes


@pytest.fixture
def etcd(box):
    return Etcd(box)


@pytest.fixture
def gateway(box, etcd):
    return start_gateway(box, etcd.addresses)


def test_all_our_clients_share_one_store_through_two_gateways(box, etcd):
    one, two = start_gateway(box, etcd.addresses), start_gateway(box, etcd.addresses)
    for program, place in [("tcp_client", ["127.0.0.1", one.ports["tcp"]]),
                           ("udp_client", ["127.0.0.1", two.ports["udp"]]),
                           ("rpc_client", [f"127.0.0.1:{one.ports['rpc']}"])]:
        box.run(box.program(program), *place, input=f"PUT by {program}\n")
        assert two.redis.get("by") == program.encode()
    memcache = box.keep(pymemcache.Client(("127.0.0.1", two.ports["memcache"]), default_noreply=False))
    assert memcache.set("flagged", b"1", flags=7, expire=100)
    assert one.tell("CAS flagged 2 3", "CAS flagged 1 2", "CAS none 1 2", "CAS by other x", "DELETE none") == \
        ["CONFLICT", "OK", "NOT_FOUND", "CONFLICT", "NOT_FOUND"]
    value, unique = memcache.gets("flagged")
    assert value == b"2" and memcache.cas("flagged", b"3", unique) and not memcache.cas("flagged", b"4", unique)
    assert one.tell("@c.1 DELETE by", "PUT by again") + two.tell("@c.1 DELETE by", "GET by") == \
        ["@c.1 OK", "OK", "@c.1 OK", "VALUE again"]
    fields = {f"field{i}".encode(): b"v" * 100 for i in range(300)}
    assert one.redis.hset("paged", mapping=fields) == 300 and one.redis.expire("paged", 100)
    assert two.redis.hgetall("paged") == fields
    assert two.redis.eval("return redis.call('hlen', KEYS[1]) + redis.call('dbsize')", 1, "paged") == \
        300 + len(one.redis.keys())
    with one.redis.lock("lock", timeout=10):
        assert not two.redis.lock("lock").acquire(blocking=False)
    assert one.redis.set(b"\0\xff", b"") and two.redis.set("", "empty key") and two.redis.get(b"\0\xff") == b""


def test_no_increment_is_lost_between_gateways(box, etcd):
    clients = [start_gateway(box, etcd.addresses).redis for _ in range(2)]

    def count(number):
        client, script = clients[number % 2], "return redis.call('incr', KEYS[1])"
        return [client.eval(script, 1, "n") if number < 2 else client.incr("n") for _ in range(25)]

    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        assert sorted(sum(pool.map(count, range(8)), [])) == list(range(1, 201))


def test_it_keeps_to_its_prefix_lists_in_pages_and_lets_etcd_free_what_has_expired(box, etcd, gateway):
    other = start_gateway(box, etcd.addresses, prefix="other/")
    etcd.ctl("put", "/registry/mine", "kept")
    other.redis.set("key0", "kept")
    keys = {f"key{i}".encode() for i in range(5200)}
    pipeline = gateway.redis.pipeline(transaction=False)
    for key in keys:
        pipeline.set(key, "v")
    assert all(pipeline.execute())
    assert set(gateway.redis.keys()) == keys and gateway.redis.dbsize() == len(keys)
    assert sorted(gateway.redis.scan_iter(count=500)) == sorted(keys) and gateway.redis.randomkey() in keys
    assert gateway.redis.pipeline().flushall().set("short", "v", ex=1).execute() == [True, True]
    eventually(lambda: "items" not in etcd.ctl("get", "--prefix", "--keys-only", "/quintet/"))
    assert gateway.redis.dbsize() == 0 and other.redis.get("key0") == b"kept"
    assert "kept" in etcd.ctl("get", "/registry/mine")


def test_quintet_copy_brings_keys_with_their_expiry_times(box, etcd):
    source, target = start_gateway(box, etcd.addresses), start_gateway(box, etcd.addresses, prefix="new/")
    for number in range(200):
        source.redis.set(number, "v", ex=1000 + number)
    source.redis.hset("hash", mapping={number: "v" * 100 for number in range(300)})
    source.redis.expire("hash", 1000)
    box.quintet("copy", *(f"redis://127.0.0.1:{each.ports['resp']}" for each in (source, target)))
    assert target.redis.dbsize() == 201
    assert 900 < target.redis.ttl("hash") <= 1001


def test_limits_are_refused_by_name_and_a_full_quota_stops_only_writes(box):
    etcd = Etcd(box, quota_backend_bytes=6 << 20)
    gateway, mebibyte = start_gateway(box, etcd.addresses), "v" * (1 << 20)
    for words, name in [(["mset", *range(2 * 129)], "--max-txn-ops"),
                        (["mset", "a", mebibyte, "b", mebibyte[:700_000]], "--max-request-bytes"),
                        (["mset", "a", mebibyte, "b", mebibyte, "c", mebibyte], "--max-request-bytes"),
                        (["set", "a", "v", "px", 1500], "expiry to the millisecond"),
                        (["publish", "a", "b"], "no PUBLISH"), (["subscribe", "a"], "no subscriptions"),
                        (["changes", "a"], "no watches"),
                        (["config", "set", "notify-keyspace-events", "KEA"], "no keyspace notifications")]:
        assert name in error_of(gateway.redis.execute_command, *words)
    assert gateway.redis.dbsize() == 0
    gateway.comes_to_answer(f"PUT large {mebibyte}", ".*quota is full", meanwhile="OK$")
    becomes_unhealthy(gateway, "quota is full")
    assert re.match("UNAVAILABLE .*alarm disarm", gateway.ask("PUT small v"))
    assert gateway.ask("GET small") == "NOT_FOUND"
    revision = json.loads(etcd.ctl("get", "x", "-w", "json"))["header"]["revision"]
    for words in ["compact", "--physical", revision], ["defrag"], ["alarm", "disarm"]:
        etcd.ctl(*words)
    gateway.comes_to_answer("PUT small v", "OK$")


def test_without_etcd_it_says_why_and_with_two_clusters_it_serves_neither(box, etcd):
    gateway = start_gateway(box, etcd.addresses, timeout="300ms")
    etcd[1].kill()
    becomes_unhealthy(gateway, "no member of etcd can serve")
    assert gateway.ask("PUT k v").startswith("UNAVAILABLE no member of etcd can serve; 127.0.0.1:")
    etcd.start(1)
    gateway.comes_to_answer("GET k", "NOT_FOUND$")
    mixed = start_gateway(box, f"{etcd.addresses},{Etcd(box).addresses}", timeout="300ms", serves=False)
    mixed.comes_to_answer("GET k", ".*belong to different etcd clusters", meanwhile="NOT_FOUND$")  # the second starts
    assert gateway.stop() == 0


def test_it_is_unhealthy_while_etcd_asks_for_a_user(etcd, gateway):
    for words in ["user", "add", "root:secret"], ["user", "grant-role", "root", "root"], ["auth", "enable"]:
        etcd.ctl(*words)
    becomes_unhealthy(gateway, "asks for a user")
    etcd.ctl("--user", "root:secret", "auth", "disable")
    becomes_healthy(gateway)


def test_it_shows_its_certificate_to_etcd(box):
    box.run(ROOT / "deploy/certificates.sh", ".", "etcd=127.0.0.1", "gateway=gateway")
    etcd = Etcd(box, scheme="https", cert_file=box / "etcd.pem", key_file=box / "etcd.key",
                trusted_ca_file=box / "ca.pem", client_cert_auth=True)
    trusts = {"etcd_ca": "ca.pem", "timeout": "1s"}
    gateway = start_gateway(box, etcd.addresses, **trusts, etcd_cert="gateway.pem", etcd_key="gateway.key")
    gateway.comes_to_answer("PUT k v", "OK$")
    assert start_gateway(box, etcd.addresses, **trusts, serves=False).ask("GET k").startswith("UNAVAILABLE")


@pytest.fixture
def authority(box):
    return make_certificate(box, "ca", days=900)


@pytest.fixture
def tls_etcd(box, authority):
    own = make_certificate(box, "etcd", signed_by=authority)
    return Etcd(box, scheme="https", cert_file=own.cert, key_file=own.key, trusted_ca_file=own.ca,
                client_cert_auth=True)


def start_tls_gateway(box, etcd, **flags):
    usual = {"etcd_ca": "trusted.pem", "etcd_cert": "gateway.pem", "etcd_key": "gateway.key"}
    return start_gateway(box, etcd.addresses, **{**usual, **flags})


def reload(box, gateway, status=0):
    return box.quintet("gateway", "--reload", gateway.pid, status=status)


def test_a_reload_renews_the_authority_and_the_certificate_for_etcd(box, authority, tls_etcd):
    shutil.copy(make_certificate(box, "gateway").cert, box / "trusted.pem")
    gateway = start_tls_gateway(box, tls_etcd, serves=False)
    becomes_unhealthy(gateway, "no member of etcd can serve")
    shutil.copy(authority.cert, box / "trusted.pem")
    for days in 100, 200:
        old_end = gateway.metrics()["certificate_end_seconds"]
        make_certificate(box, "gateway", signed_by=authority, days=days)
        reload(box, gateway)
        gateway.comes_to_answer("PUT k v", "OK$")
        assert 0 < old_end < gateway.metrics()["certificate_end_seconds"] - 90 * 86400


def test_no_request_fails_during_renewals_and_a_pipe_is_read_only_once(box, authority, tls_etcd):
    make_certificate(box, "gateway", signed_by=authority)
    os.mkfifo(box / "trusted.pem")
    box.start("cp", authority.cert, "trusted.pem")
    gateway = start_tls_gateway(box, tls_etcd)

    def renew():
        for _ in range(5):
            make_certificate(box, "gateway", signed_by=authority)
            reload(box, gateway)

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        renewals, count = pool.submit(renew), 0
        while not renewals.done():
            count += 1
            assert gateway.redis.incr("n") == count
        renewals.result()


@pytest.mark.parametrize("copies, reason", [
    ({"stranger.key": "gateway.key"}, "gateway.key is not the key of gateway.pem"),
    ({"stranger.key": "gateway.pem"}, "gateway.pem has no certificate"),
    ({"empty": "trusted.pem"}, "trusted.pem is not in PEM's format"),
    ({"stranger.pem": "trusted.pem"}, "a new connection to etcd"),
    ({"stranger.pem": "gateway.pem", "stranger.key": "gateway.key"}, "a new connection to etcd"),
    ({"empty": "password"}, "password is empty")])
def test_a_reload_takes_all_files_or_none(box, authority, tls_etcd, copies, reason):
    shutil.copy(make_certificate(box, "gateway", signed_by=authority).ca, box / "trusted.pem")
    gateway = start_tls_gateway(box, tls_etcd, udp="off", password_file=box.write("password", "old"))
    old_end = gateway.metrics()["certificate_end_seconds"]
    make_certificate(box, "gateway", signed_by=authority, days=100)
    make_certificate(box, "stranger")
    box.write("password", "new")
    box.write("empty", "")
    for source, target in copies.items():
        shutil.copy(box / source, box / target)
    assert reason in reload(box, gateway, status=1).complaint()
    assert gateway.tell("AUTH old", "PUT k v") == ["OK", "OK"]
    assert gateway.metrics()["reload_failed"] == 1 and gateway.metrics()["certificate_end_seconds"] == old_end


def test_its_log_is_where_its_help_says(box, etcd):
    default = re.search(r"--log FILE=(\S+)", box.quintet("gateway", "--help").out)[1]
    start_gateway(box, etcd.addresses, node=7)
    assert (box / default.replace("N", "7")).exists()


@pytest.mark.timeout(LOAD_S_MAX + 4 * TIMEOUT_S)
def test_histories_are_linearizable_while_members_and_gateways_are_killed(box):
    etcd = Etcd(box, 3)
    places = [box.free_address() for _ in range(3)]
    gateways = [start_gateway(box, etcd.addresses, tcp=place) for place in places]
    loads = [Load(box, ",".join(places), history=f"history{seed}.jsonl", seed=seed, ids=ids, clients=6,
                  seconds=LOAD_S_MAX, rate=400, keys=5, deletes=10, swaps=20) for seed, ids in ((1, False), (2, True))]

    def calls():
        return sum(gateway.metrics()["etcd_calls_total"] for gateway in gateways)

    def load_goes_on():
        before = calls()
        eventually(lambda: gateways[0].comes_to_answer("PUT probe v", "OK$") and calls() > before + 300)

    for turn in range(KILLS):
        load_goes_on()
        victim = eventually(etcd.leader)
        etcd[victim].kill()
        gateways[turn % 3].kill()
        gateways[turn % 3] = start_gateway(box, etcd.addresses, tcp=places[turn % 3])
        load_goes_on()
        etcd.start(victim)
    for load in loads:
        assert load.process.is_running, "a load ended before the last kill"
        load.stop()
    assert int(check(box, *(load.history for load in loads)).out.split()[1]) > 1000


def test_wrong_flags_are_refused_in_one_line(box):
    nobody = box.free_address()
    members = ["--etcd", nobody]
    for flags, status, words in [([], 2, "--etcd is missing"), (["--etcd", "127.0.0.1:b"], 2, "--etcd"),
                                 (["--etcd", f"http://{nobody}"], 2, "only HOST:PORT"),
                                 ([*members, "--prefix", "q"], 2, "slash"),
                                 ([*members, "--memory-max", "1GiB"], 2, "--quota-backend-bytes"),
                                 ([*members, "--notify-keyspace-events", "KEA"], 2, "no watches"),
                                 ([*members, "--etcd-ca", "none.pem"], 1, "none.pem")]:
        assert words in box.quintet("gateway", *flags, status=status).complaint()
