"""Gateways on a real etcd that is full, corrupt, restored, or has permissions."""
import contextlib
import json
import select
import socket
import ssl
import threading
import urllib.request

import pytest

from harness.etcd import Etcd, start_gateway
from harness.health import becomes_healthy, becomes_unhealthy
from harness.needs import needs
from harness.programs import ROOT
from harness.waiting import TIMEOUT_S, eventually

pytestmark = [pytest.mark.deep]
needs("etcd", "etcdctl", "openssl")


def status_of(etcd):
    return json.loads(etcd.ctl("endpoint", "status", "-w", "json"))[0]["Status"]


class StatusForRoot:
    """A relay that shows the gateway's certificate to etcd. As in etcd 3.6, only root gets the status.

    It turns the call Status into HashKV, which needs root in every version.
    """

    def __init__(self, box, member):
        self.tls = ssl.create_default_context(cafile=box / "ca.pem")
        self.tls.load_cert_chain(box / "gateway.pem", box / "gateway.key")
        self.tls.set_alpn_protocols(["h2"])
        self.host, self.port = member.split(":")
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self.listener.getsockname()[1]}"
        self.renamed = 0
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):  # close() ends it
            while True:
                threading.Thread(target=self.relay, args=[self.listener.accept()[0]], daemon=True).start()

    def relay(self, near):
        far = self.tls.wrap_socket(socket.socket(), server_hostname=self.host)
        with near, far, contextlib.suppress(ConnectionError):  # the gateway connects again
            far.connect((self.host, int(self.port)))
            while True:
                source = far if far.pending() else select.select([near, far], [], [])[0][0]
                if not (data := source.recv(1 << 16)):
                    return
                self.renamed += data.count(b"Maintenance/Status")
                (near if source is far else far).sendall(data.replace(b"Maintenance/Status", b"Maintenance/HashKV"))

    def close(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()


def test_cas_stops_at_the_quota_and_deletes_go_on(box):
    quota = 4 << 20
    etcd = Etcd(box, quota_backend_bytes=quota, backend_batch_limit=1)  # so that etcd knows its size at once
    gateway, values = start_gateway(box, etcd.addresses), ["a" * 200_000, "b" * 200_000]
    assert gateway.tell(f"PUT k {values[0]}", "PUT a v", "PUT b v") == ["OK"] * 3
    for turn in range(60):
        answer = gateway.ask(f"CAS k {values[turn % 2]} {values[1 - turn % 2]}")
    assert "quota is full" in answer and status_of(etcd)["dbSize"] < 2 * quota
    becomes_unhealthy(gateway, "quota is full")
    assert gateway.ask("DELETE a") == "OK" and gateway.redis.delete("b") == 1 and gateway.redis.dbsize() == 1
    assert gateway.redis.flushall() and gateway.ask("GET k") == "NOT_FOUND"
    for words in ["compact", "--physical", status_of(etcd)["header"]["revision"]], ["defrag"], ["alarm", "disarm"]:
        etcd.ctl(*words)
    becomes_healthy(gateway)


def test_at_the_quota_a_silent_set_of_memcached_erases_the_old_value(box):
    etcd = Etcd(box, quota_backend_bytes=2 << 20, backend_batch_limit=1)
    gateway = start_gateway(box, etcd.addresses)
    assert gateway.redis.mset(dict.fromkeys("abcde", 9))
    gateway.comes_to_answer(f"PUT k {'v' * 200_000}", ".*quota is full", meanwhile="OK$")
    becomes_unhealthy(gateway, "quota is full")
    writes = [line for key in ("a", "absent", "b", "c") for line in (f"set {key} 0 0 2 noreply", "10")]
    assert gateway.memcache(*writes, "delete d noreply", "get a b c d e") == ["VALUE e 0 1", "9", "END"]


def test_it_is_unhealthy_and_only_reads_while_etcd_is_corrupt(box):
    etcd = Etcd(box)
    gateway = start_gateway(box, etcd.addresses)
    assert gateway.ask("PUT k v") == "OK"
    alarm = {"action": "ACTIVATE", "alarm": "CORRUPT", "memberID": status_of(etcd)["header"]["member_id"]}
    web = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    web.open(f"http://{etcd.addresses}/v3/maintenance/alarm", json.dumps(alarm).encode(), TIMEOUT_S).close()
    becomes_unhealthy(gateway, "CORRUPT")
    assert gateway.ask("PUT k other").startswith("UNAVAILABLE etcd has raised its alarm CORRUPT")
    assert gateway.ask("GET k") == "VALUE v" and gateway.redis.dbsize() == 1
    etcd.ctl("alarm", "disarm")
    becomes_healthy(gateway)


def test_health_follows_its_permission_and_alarms_although_only_root_gets_the_status(box):
    box.run(ROOT / "deploy/certificates.sh", ".", "etcd=127.0.0.1", "gateway=gateway", "root=root")
    etcd = Etcd(box, scheme="https", cert_file=box / "etcd.pem", key_file=box / "etcd.key",
                trusted_ca_file=box / "ca.pem", client_cert_auth=True, quota_backend_bytes=2 << 20, bcrypt_cost=4)

    def as_root(line):
        return etcd.ctl("--cacert", box / "ca.pem", "--cert", box / "root.pem", "--key", box / "root.key",
                        "--command-timeout", f"{TIMEOUT_S}s", *line.split())

    for line in ("user add root:secret", "user grant-role root root", "user add gateway:secret", "role add store",
                 "user grant-role gateway store", "role grant-permission --prefix store read /quintet/", "auth enable"):
        as_root(line)
    relay = box.keep(StatusForRoot(box, etcd.addresses))
    gateway = start_gateway(box, relay.address, serves=False)
    becomes_unhealthy(gateway, "etcd refuses it: etcdserver: permission denied")
    assert relay.renamed > 0 and gateway.ask("GET k") == "NOT_FOUND"
    as_root("role grant-permission --prefix store readwrite /quintet/")
    becomes_healthy(gateway)
    assert gateway.ask("PUT k v") == "OK"
    as_root("role grant-permission --prefix store read /quintet/")
    assert "permission denied" in gateway.ask("CAS k v other")
    as_root("role grant-permission --prefix store readwrite /quintet/")
    gateway.comes_to_answer(f"PUT k {'v' * 500_000}", ".*quota is full", meanwhile="OK$")
    becomes_unhealthy(gateway, "quota is full")
    revision = json.loads(as_root("get x -w json"))["header"]["revision"]
    for line in f"compact --physical {revision}", "defrag", "alarm disarm":
        as_root(line)
    becomes_healthy(gateway)


@pytest.mark.parametrize("size, restored, token", [(3, [1, 2], "new"), (1, [1], "etcd-cluster")],
                         ids=["beside_an_old_member", "with_the_same_id"])
def test_it_serves_a_restored_etcd_and_ends_the_watches_of_the_old_one(box, size, restored, token):
    etcd = Etcd(box, size)
    gateway = start_gateway(box, etcd.addresses)
    gateway.comes_to_answer("@c.1 PUT k saved", "@c.1 OK$")
    gateway.comes_to_answer(f"@big.1 PUT big {'v' * 200_000}", "@big.1 OK$")
    eventually(lambda: "vvvv" in etcd.ctl("get", "--prefix", "/quintet/", at=etcd.clients[1]))
    etcd.ctl("snapshot", "save", "snapshot.db", at=etcd.clients[1])
    gateway.comes_to_answer("@c.2 PUT k lost", "@c.2 OK$")
    watcher = box.keep(gateway.talk("resp"))
    assert watcher.ask("WATCH k") == "+OK"
    slow = box.keep(gateway.talk("resp"))
    assert slow.ask("WATCH k") == "+OK"
    slow.send("MGET" + " big" * 70, "MULTI", "SET k stale", "EXEC")  # the unread answer holds the EXEC up
    assert slow.read() == "*70"
    etcd.restore(restored, "snapshot.db", token)
    gateway.comes_to_answer("GET k", "VALUE saved$")
    gateway.comes_to_answer("@c.3 PUT k new", "@c.3 OK$")  # at the revision that is watched
    assert watcher.ask("MULTI") == ""
    assert "*1" not in slow.read_all()
    gateway.comes_to_answer("GET k", "VALUE new$")
    becomes_healthy(gateway)
