"""Gateways on real etcd members. Their logic is simulated in tests/gateway; this checks what etcd really does."""
import json
import os
import re
import socket
import subprocess
import threading
import urllib.error
import urllib.request
from pathlib import Path

import pymemcache.client.base
import redis

from processes import ask, eventually, start
from replicas_by_hand import BIN, TIMEOUT_S, run_tests, test

CERTIFICATES = os.path.abspath("deploy/certificates.sh")
KILLS = int(os.environ.get("GATEWAY_KILLS", 3))
LIFE_S = (KILLS + 7) * TIMEOUT_S  # of servers and loads: longer than any test that passes


class Etcd:
    def __init__(self, cluster, *flags, scheme="http"):
        self.cluster, self.flags, self.scheme = cluster, flags, scheme
        self.clients = {node: cluster.address() for node in cluster.rpc}
        self.processes = {node: self.start(node) for node in cluster.rpc}

    def start(self, node):
        client, peer = f"{self.scheme}://{self.clients[node]}", f"http://{self.cluster.rpc[node]}"
        members = ",".join(f"m{each}=http://{at}" for each, at in self.cluster.rpc.items())
        return start(self.cluster, [
            "etcd", "--name", f"m{node}", "--data-dir", f"etcd{id(self)}-{node}", "--initial-cluster", members,
            "--listen-client-urls", client, "--advertise-client-urls", client, "--listen-peer-urls", peer,
            "--initial-advertise-peer-urls", peer, "--heartbeat-interval", "50", "--election-timeout", "500",
            *self.flags], LIFE_S, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def addresses(self):
        return ",".join(self.clients.values())

    def ctl(self, *words):
        return subprocess.run(["etcdctl", "--endpoints", self.addresses(), *words], capture_output=True, text=True,
                              env={"PATH": os.environ["PATH"]}, timeout=TIMEOUT_S).stdout

    def leader(self):
        for each in json.loads(self.ctl("endpoint", "status", "-w", "json", "--command-timeout", "1s") or "[]"):
            if each["Status"]["header"]["member_id"] == each["Status"].get("leader"):
                return next(node for node, at in self.clients.items() if at == each["Endpoint"])


class Gateway:
    def __init__(self, cluster, members, *flags, tcp="0", serves=True):
        doors = [word for door in ("udp", "rpc", "resp", "memcache", "http") for word in (f"--{door}", "0")]
        self.process = start(cluster, [f"{BIN}/quintet", "gateway", "--etcd", members, "--tcp", tcp, *doors,
                                       "--threads", "1", "--log-level", "warn", *flags], LIFE_S)
        ready = self.process.stdout.readline().decode()
        self.ports = {name: int(port) for name, port in re.findall(r"(\w+)=\S+:(\d+)", ready)}
        assert self.ports, self.process.stderr.read()
        self.redis = redis.Redis(port=self.ports["resp"], host="127.0.0.1", socket_timeout=TIMEOUT_S)
        if serves:
            eventually(lambda: self.page("healthz").startswith("ok"))

    def ask(self, *lines):
        return ask(self.ports["tcp"], lines)

    def page(self, name):
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        try:
            return opener.open(f"http://127.0.0.1:{self.ports['http']}/{name}", timeout=TIMEOUT_S).read().decode()
        except urllib.error.HTTPError as error:
            return error.read().decode()

    def refusal(self, *words):
        try:
            return f"it answered {self.redis.execute_command(*words)!r}"
        except redis.ResponseError as error:
            return str(error)


@test(2, size=1)
def all_our_clients_share_one_store_through_two_gateways(cluster):
    etcd = Etcd(cluster)
    one, two = Gateway(cluster, etcd.addresses()), Gateway(cluster, etcd.addresses())
    for program, place in [("tcp_client", ["127.0.0.1", str(one.ports["tcp"])]),
                           ("udp_client", ["127.0.0.1", str(two.ports["udp"])]),
                           ("rpc_client", [f"127.0.0.1:{one.ports['rpc']}"])]:
        done = subprocess.run([f"{BIN}/{program}", *place], input=f"PUT by {program}\n", text=True, cwd=cluster.folder,
                              capture_output=True, timeout=TIMEOUT_S)
        assert done.returncode == 0 and two.redis.get("by") == program.encode(), done
    memcache = pymemcache.client.base.Client(("127.0.0.1", two.ports["memcache"]), default_noreply=False)
    assert memcache.set("flagged", b"1", flags=7, expire=100)
    assert one.ask("CAS flagged 2 3", "CAS flagged 1 2", "CAS none 1 2", "CAS by other x", "DELETE none") == \
        ["CONFLICT", "OK", "NOT_FOUND", "CONFLICT", "NOT_FOUND"]
    value, unique = memcache.gets("flagged")
    assert value == b"2" and memcache.cas("flagged", b"3", unique) and not memcache.cas("flagged", b"4", unique)
    assert one.ask("@c.1 DELETE by", "PUT by again") + two.ask("@c.1 DELETE by", "GET by") == \
        ["@c.1 OK", "OK", "@c.1 OK", "VALUE again"]
    fields = {f"field{i}".encode(): b"v" * 100 for i in range(300)}
    assert one.redis.hset("paged", mapping=fields) == 300 and one.redis.expire("paged", 100)
    assert two.redis.hgetall("paged") == fields
    assert two.redis.eval("return redis.call('hlen', KEYS[1]) + redis.call('dbsize')", 1, "paged") == \
        300 + len(one.redis.keys())
    with one.redis.lock("lock", timeout=10):
        assert not two.redis.lock("lock").acquire(blocking=False)
    assert one.redis.set(b"\0\xff", b"") and two.redis.set("", "empty key") and two.redis.get(b"\0\xff") == b""


@test(2, size=1)
def no_increment_is_lost_between_gateways(cluster):
    etcd = Etcd(cluster)
    gateways = [Gateway(cluster, etcd.addresses()) for _ in range(2)]
    seen = []

    def count(client, by_script):
        for _ in range(25):
            seen.append(client.eval("return redis.call('incr', KEYS[1])", 1, "n") if by_script else client.incr("n"))

    threads = [threading.Thread(target=count, args=(gateways[i % 2].redis, i < 2)) for i in range(8)]
    for each in threads:
        each.start()
    for each in threads:
        each.join()
    assert sorted(seen) == list(range(1, 201))


@test(2, size=1)
def it_keeps_to_its_prefix_lists_in_pages_and_lets_etcd_free_what_has_expired(cluster):
    etcd = Etcd(cluster)
    gateway, other = Gateway(cluster, etcd.addresses()), Gateway(cluster, etcd.addresses(), "--prefix", "other/")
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


@test(2, size=1)
def quintet_copy_brings_keys_with_their_expiry_times(cluster):
    etcd = Etcd(cluster)
    source, target = Gateway(cluster, etcd.addresses()), Gateway(cluster, etcd.addresses(), "--prefix", "new/")
    for number in range(200):
        source.redis.set(number, "v", ex=1000 + number)
    source.redis.hset("hash", mapping={number: "v" * 100 for number in range(300)})
    source.redis.expire("hash", 1000)
    sides = [f"redis://127.0.0.1:{each.ports['resp']}" for each in (source, target)]
    done = subprocess.run([f"{BIN}/quintet", "copy", *sides], capture_output=True, text=True, cwd=cluster.folder,
                          timeout=TIMEOUT_S)
    assert done.returncode == 0 and target.redis.dbsize() == 201, done
    assert 900 < target.redis.ttl("hash") <= 1001


@test(2, size=1)
def limits_are_refused_by_name_and_a_full_quota_stops_only_writes(cluster):
    etcd = Etcd(cluster, "--quota-backend-bytes", str(6 << 20))
    gateway, mebibyte = Gateway(cluster, etcd.addresses()), "v" * (1 << 20)
    for words, name in [(["mset", *range(2 * 129)], "--max-txn-ops"),
                        (["mset", "a", mebibyte, "b", mebibyte[:700_000]], "--max-request-bytes"),
                        (["mset", "a", mebibyte, "b", mebibyte, "c", mebibyte], "--max-request-bytes"),
                        (["set", "a", "v", "px", 1500], "expiry to the millisecond"),
                        (["publish", "a", "b"], "no PUBLISH"), (["subscribe", "a"], "no subscriptions"),
                        (["changes", "a"], "no watches"),
                        (["config", "set", "notify-keyspace-events", "KEA"], "no keyspace notifications")]:
        assert name in (said := gateway.refusal(*words)), said
    assert gateway.redis.dbsize() == 0
    eventually(lambda: "quota is full" in gateway.ask(f"PUT large {mebibyte}")[0])
    eventually(lambda: "quota is full" in gateway.page("healthz"))
    assert re.match("UNAVAILABLE .*alarm disarm", gateway.ask("PUT small v")[0])
    assert gateway.ask("GET small") == ["NOT_FOUND"]
    revision = json.loads(etcd.ctl("get", "x", "-w", "json"))["header"]["revision"]
    for words in ["compact", "--physical", str(revision)], ["defrag"], ["alarm", "disarm"]:
        etcd.ctl(*words)
    eventually(lambda: gateway.ask("PUT small v") == ["OK"])


@test(2, size=1)
def without_etcd_it_says_why_and_with_two_clusters_it_serves_neither(cluster):
    etcd = Etcd(cluster)
    gateway = Gateway(cluster, etcd.addresses(), "--timeout", "300ms")
    etcd.processes[1].kill()
    eventually(lambda: "no member of etcd can serve" in gateway.page("healthz"))
    assert gateway.ask("PUT k v")[0].startswith("UNAVAILABLE no member of etcd can serve; 127.0.0.1:")
    etcd.start(1)
    eventually(lambda: gateway.ask("GET k") == ["NOT_FOUND"])
    cluster.rpc = {1: cluster.address()}
    mixed = Gateway(cluster, f"{etcd.addresses()},{Etcd(cluster).addresses()}", "--timeout", "300ms", serves=False)
    eventually(lambda: "belong to different etcd clusters" in mixed.ask("GET k")[0])
    gateway.process.terminate()
    assert gateway.process.wait() == 0


@test(2, size=1)
def it_is_unhealthy_while_etcd_asks_for_a_user(cluster):
    etcd = Etcd(cluster)
    gateway = Gateway(cluster, etcd.addresses())
    for words in ["user", "add", "root:secret"], ["user", "grant-role", "root", "root"], ["auth", "enable"]:
        etcd.ctl(*words)
    eventually(lambda: "asks for a user" in gateway.page("healthz"))
    etcd.ctl("--user", "root:secret", "auth", "disable")
    eventually(lambda: gateway.page("healthz").startswith("ok"))


@test(2, size=1)
def it_shows_its_certificate_to_etcd(cluster):
    subprocess.run([CERTIFICATES, ".", "etcd=127.0.0.1", "gateway=gateway"], cwd=cluster.folder, check=True,
                   capture_output=True)
    etcd = Etcd(cluster, "--cert-file", "etcd.pem", "--key-file", "etcd.key", "--trusted-ca-file", "ca.pem",
                "--client-cert-auth", scheme="https")
    trusts = ["--etcd-ca", "ca.pem", "--timeout", "1s"]
    gateway = Gateway(cluster, etcd.addresses(), *trusts, "--etcd-cert", "gateway.pem", "--etcd-key", "gateway.key")
    eventually(lambda: gateway.ask("PUT k v") == ["OK"])
    assert Gateway(cluster, etcd.addresses(), *trusts, serves=False).ask("GET k")[0].startswith("UNAVAILABLE")


@test(2, size=3)
def histories_are_linearizable_while_members_and_gateways_are_killed(cluster):
    etcd = Etcd(cluster)
    places = [cluster.address() for _ in range(3)]
    gateways = [Gateway(cluster, etcd.addresses(), tcp=place) for place in places]
    loads = [start(cluster, [f"{BIN}/quintet", "bench", "--target", "line://" + ",".join(places), "--clients", "6",
                             "--seconds", str(LIFE_S), "--rate", "400", "--keys", "5", "--deletes", "10",
                             "--swaps", "20", "--history", f"history{len(ids)}.jsonl", *ids],
                   LIFE_S, stderr=subprocess.DEVNULL)
             for ids in ([], ["--ids"])]

    def calls(gateway):
        return float(re.search(r"^quintet_etcd_calls_total (\S+)", gateway.page("metrics"), re.MULTILINE)[1])

    def load_goes_on():
        before = sum(map(calls, gateways))
        eventually(lambda: gateways[0].ask("PUT probe v") == ["OK"] and sum(map(calls, gateways)) > before + 300)

    for turn in range(KILLS):
        load_goes_on()
        eventually(etcd.leader)
        victim = etcd.leader() or 1
        for process in etcd.processes[victim], gateways[turn % 3].process:
            process.kill()
            process.wait()
        gateways[turn % 3] = Gateway(cluster, etcd.addresses(), tcp=places[turn % 3])
        load_goes_on()
        etcd.processes[victim] = etcd.start(victim)
    for load in loads:
        assert load.poll() is None, "a load ended before the last kill"
        load.terminate()
        load.wait()
    said = subprocess.run([f"{BIN}/quintet", "check", *Path(cluster.folder).glob("history?.jsonl")], text=True,
                          capture_output=True)
    assert said.returncode == 0 and int(said.stdout.split()[1]) > 1000, said


@test(2, size=0)
def wrong_flags_are_refused_in_one_line(cluster):
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        members = ["--etcd", f"127.0.0.1:{closed.getsockname()[1]}"]
        for flags, status, words in [([], 2, "--etcd is missing"), (["--etcd", "a:b"], 2, "--etcd"),
                                     (["--etcd", f"http://{members[1]}"], 2, "only HOST:PORT"),
                                     ([*members, "--prefix", "q"], 2, "slash"),
                                     ([*members, "--memory-max", "1GiB"], 2, "--quota-backend-bytes"),
                                     ([*members, "--notify-keyspace-events", "KEA"], 2, "no watches"),
                                     ([*members, "--etcd-ca", "none.pem"], 1, "none.pem")]:
            process = start(cluster, [f"{BIN}/quintet", "gateway", *flags], text=True)
            said = process.communicate()[1]
            assert process.returncode == status and words in said and said.count("\n") == 1, said


run_tests()
