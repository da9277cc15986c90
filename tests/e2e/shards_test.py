"""What docs/SCALING.md says about several clusters behind the real nutcracker.

The tests change only the ports of deploy/nutcracker.yml, unless they name another change.
"""
import re
import ssl

import pytest

from harness.clients import Talk, connect, first_answer
from harness.health import becomes_healthy, becomes_unhealthy
from harness.needs import needs
from harness.programs import ROOT
from harness.replicas import Replicas
from harness.stores import error_of, redis, redis_at
from harness.waiting import eventually

pytestmark = pytest.mark.deep
needs("nutcracker", "haproxy", "openssl")

KEYS = [f"key{number}" for number in range(1000)]
PASSWORD = "open-sesame"


def client_at(port, **options):
    return redis_at(port, decode_responses=True, **options)


def directly(shard):
    return client_at(shard[1].ports["resp"])


def start_shards(box, count=2, size=1, **flags):
    shards = [Replicas(box.another(), 5, size) for _ in range(count)]
    for shard in shards:
        for node in shard.rpc:  # the proxies keep dialling a killed replica, so no other program may get its ports
            shard.start(node, http=box.free_port(), resp=box.free_port(), memcache=box.free_port(), **flags)
    for shard in shards:
        becomes_healthy(*shard.values())
    return shards


@pytest.fixture
def shards(box):
    return start_shards(box)


def start_configured(box, words, text, ports):
    """Gives the program the text as a file, after its words. Waits until it listens."""
    assert set(re.findall(r"\d+\.\d+\.\d+\.\d+", text)) == {"127.0.0.1"}
    process = box.start(*words, box.write(f"{ports[0]}.conf", text))

    def listens():
        assert process.is_running, f"{words[0]} has ended with:\n{text}"
        for port in ports:
            connect(port).close()
        return True

    eventually(listens, despite=ConnectionRefusedError, what=f"{words[0]} does not listen")


def with_memcached(text):
    return text + re.search(r"(?s)```yaml\n(.*?)```", (ROOT / "docs/SCALING.md").read_text())[1]


class Nutcracker:
    """Talks to node 1 of each shard, or to `resp_ports`. `change` edits the configuration."""

    def __init__(self, box, shards, resp_ports=None, change=lambda text: text):
        self.resp, self.memcache = box.free_port(), box.free_port()
        ports = {6390: self.resp, 11220: self.memcache}
        for number, shard in enumerate(shards):
            ports[6380 + number] = resp_ports[number] if resp_ports else shard[1].ports["resp"]
            ports[11212 + number] = shard[1].ports["memcache"]
        text = change((ROOT / "deploy/nutcracker.yml").read_text())
        text = re.sub(r"(?<=127\.0\.0\.1:)\d+", lambda found: str(ports[int(found[0])]), text)
        words = ["nutcracker", "--stats-addr", "127.0.0.1", "--stats-port", box.free_port(),
                 "--output", f"{self.resp}.log", "--pid-file", f"{self.resp}.pid", "--conf-file"]
        start_configured(box, words, text, [self.resp, self.memcache] if "memcached:" in text else [self.resp])
        self.client = client_at(self.resp)
        self.box = box

    def talk(self):
        """A new connection in memcached's protocol."""
        return self.box.keep(Talk(connect(self.memcache)))


def start_haproxy(box, shards, server_options):
    """deploy/haproxy.cfg with a section `listen` for each shard. Gives their ports."""
    text, section = (ROOT / "deploy/haproxy.cfg").read_text().split("\nlisten redis")
    section = re.sub(r" *server node.*\n", "", section).replace("default-server", f"default-server {server_options}")
    ports = [box.free_port() for _ in shards]
    for port, shard in zip(ports, shards):
        text += f"\nlisten redis{port}" + section.replace(":6380", f":{port}")
        for node, replica in shard.items():
            text += f"    server node{node} 127.0.0.1:{replica.ports['resp']} port {replica.ports['http']}\n"
    start_configured(box, ["haproxy", "-db", "-f"], text, ports)
    return ports


def port_of_a_survivor(shard):
    return next(replica.ports["resp"] for replica in shard.values() if replica.is_running)


def replica_in_use(shard):
    used = [replica for replica in shard.values() if replica.metrics()["connections_open"]]
    return len(used) == 1 and used[0]


def fill(client, shards):
    """Sets KEYS to `old`. Gives one key of each shard."""
    client.mset(dict.fromkeys(KEYS, "old"))
    return [min(directly(shard).keys("key*")) for shard in shards]


def test_a_write_that_ends_in_a_timeout_may_be_done(box, shards):
    client = Nutcracker(box, shards).client
    key, _ = fill(client, shards)
    shards[0][1].pause()
    assert error_of(client.set, key, "new") == "ResponseError: Connection timed out"
    shards[0][1].resume()
    assert first_answer(lambda: client.get(key), meanwhile=["old"]) == "new"


def test_haproxy_adds_failover_and_tls_and_redis_auth_gives_the_password(box):
    box.run(ROOT / "deploy/certificates.sh", box.folder, "node=127.0.0.1")
    shards = start_shards(box, size=3, password_file=box.write("password", PASSWORD), udp=None,
                          cluster_secret=box.write("secret", "only for replicas"), tls_cert=box / "node.pem",
                          tls_key=box / "node.key", tls_ca=box / "ca.pem", tls_client_certs="optional")

    def with_password(text):
        return text.replace("# redis_auth: PASSWORD", f"redis_auth: {PASSWORD}")
    proxy = Nutcracker(box, shards, start_haproxy(box, shards, "ssl ca-file ca.pem"), with_password)
    assert "Authentication required" in error_of(proxy.client.get, "key")
    assert "invalid password" in error_of(client_at(proxy.resp, password="wrong").get, "key")
    client = client_at(proxy.resp, password=PASSWORD)
    client.mset(dict.fromkeys(KEYS, "old"))
    for shard in shards:
        eventually(lambda: replica_in_use(shard)).kill()
    values = first_answer(lambda: client_at(proxy.resp, password=PASSWORD).mget(KEYS), despite=redis.RedisError)
    assert values == client.mget(KEYS) == ["old"] * len(KEYS)
    assert client.mset(dict.fromkeys(KEYS, "new"))

    without_haproxy = Nutcracker(box, shards, [port_of_a_survivor(shard) for shard in shards], with_password)
    assert error_of(client_at(without_haproxy.resp, password=PASSWORD).get, "key")  # it speaks no TLS to a shard
    assert error_of(client_at(proxy.resp, password=PASSWORD, ssl=True, ssl_cert_reqs=ssl.CERT_NONE).get, "key")


def test_without_haproxy_a_shard_fails_with_one_replica_and_split_commands_are_half_done(box):
    shards = start_shards(box, size=3)
    proxy = Nutcracker(box, shards)
    client = proxy.client
    lost, kept = fill(client, shards)
    shards[0][1].kill()
    shards[0][2].comes_to_answer("PUT others continue", "OK$")
    assert error_of(client.get, lost) and client.get(kept) == "old"
    assert error_of(client_at(proxy.resp).mget, lost, kept)  # nutcracker may close this connection after the error
    assert error_of(client.mset, {lost: "new", kept: "new"})
    assert first_answer(lambda: client.get(kept), meanwhile=["old"]) == "new"
    assert error_of(client.delete, lost, kept)
    assert first_answer(lambda: client.get(kept), meanwhile=["new"]) is None
    assert client_at(shards[0][2].ports["resp"]).get(lost) == "old"


def test_a_shard_without_a_majority_gives_its_error_and_the_other_continues(box):
    shards = start_shards(box, size=3)
    client = Nutcracker(box, shards).client
    lost, kept = fill(client, shards)
    shards[0][2].kill()
    shards[0][3].kill()
    becomes_unhealthy(shards[0][1], "no majority")
    assert eventually(lambda: error_of(client.set, lost, "new"),
                      lambda error: not error or "CLUSTERDOWN not done" in error), "a minority has taken a write"
    assert client.set(kept, "new")


def test_each_key_is_in_one_shard_and_both_protocols_find_it(box, shards):
    proxy = Nutcracker(box, shards, change=with_memcached)
    keys = fill(proxy.client, shards)
    stored = [directly(shard).keys() for shard in shards]
    assert sorted(stored[0] + stored[1]) == sorted(KEYS) and 400 < len(stored[0]) < 600, len(stored[0])
    assert proxy.client.mget(KEYS) == ["old"] * len(KEYS)
    talk = proxy.talk()
    assert [talk.ask("get " + " ".join(keys)), *(talk.read() for _ in range(4))] == [
        f"VALUE {keys[0]} 0 3", "old", f"VALUE {keys[1]} 0 3", "old", "END"]
    for key in keys:
        assert talk.ask(f"set {key} 0 0 1\r\n1") == "STORED" and talk.ask(f"incr {key} 1") == "2"
        assert proxy.client.incr(key) == 3
    assert proxy.client.delete(*KEYS) == len(KEYS)
    assert proxy.client.hset("hash", "a", 1) and proxy.client.sadd("set", "a") and proxy.client.zadd("zset", {"a": 1})
    assert proxy.client.expire("hash", 100) and proxy.client.ttl("hash") > 0


def test_other_commands_with_several_keys_are_right_only_with_a_hash_tag(box, shards):
    client = Nutcracker(box, shards).client
    first, second = fill(client, shards)
    script = "return redis.call('SET', KEYS[2], 'new')"
    assert client.exists(first, second) == 1
    assert client.eval(script, 2, first, second) == "OK"
    assert client.get(second) == "old" and directly(shards[0]).get(second) == "new"
    directly(shards[0]).delete(second)
    assert client.delete(first, second) == 2 and client.sadd(first, "a") and client.sadd(second, "b")
    assert client.sunion(first, second) == {"a"}

    tagged = [f"{{user7}}:{key}" for key in KEYS]
    client.mset(dict.fromkeys(tagged, "old"))
    assert sorted(directly(shard).exists(*tagged) for shard in shards) == [0, len(tagged)]
    assert client.exists(*tagged) == len(tagged)
    assert client.eval(script, 2, *tagged[:2]) == "OK" and client.get(tagged[1]) == "new"


def test_unsupported_commands_close_the_connection(box, shards):
    proxy = Nutcracker(box, shards, change=with_memcached)
    for command in ("MULTI", "WATCH k", "SCAN 0", "KEYS *", "RENAME k l", "SELECT 1", "HELLO 3", "INFO", "REVISION k",
                    "CHANGES k", "PUBLISH c m", "SUBSCRIBE c", "SCRIPT LOAD return", "EVAL return 0", "EXPIRE k 9 NX",
                    "DBSIZE", "FLUSHALL", "ECHO e", "CLIENT SETNAME n", "MSETNX k v", "EXPIRETIME k"):
        assert error_of(proxy.client.execute_command, *command.split()).startswith("ConnectionError"), command
    for command in "gat 9 k", "mg k v", "flush_all":
        assert proxy.talk().ask(command) == "", command


def test_a_lock_is_released_only_after_its_script_is_loaded_at_each_shard(box, shards):
    client = Nutcracker(box, shards).client
    lock = client.lock("first", timeout=100)
    assert lock.acquire(blocking=False) and not client.lock("first").acquire(blocking=False)
    assert error_of(lock.release).startswith("ConnectionError")
    for shard in shards:
        directly(shard).script_load(lock.LUA_RELEASE_SCRIPT)
    with client.lock("second", timeout=100):
        assert client.exists("second")
    assert not client.exists("second")


def test_only_with_the_added_section_one_memcached_client_that_gives_the_password_lets_all_others_in(box):
    shards = start_shards(box, password_file=box.write("password", PASSWORD), udp=None)
    with pytest.raises(ConnectionRefusedError):
        Nutcracker(box, shards).talk()
    proxy = Nutcracker(box, shards, change=with_memcached)
    assert proxy.talk().ask("get k") == "CLIENT_ERROR unauthenticated"
    login = f"user {PASSWORD}"
    assert proxy.talk().ask(f"set k 0 0 {len(login)}\r\n{login}") == "STORED"
    assert proxy.talk().ask("get k") == "END"


def test_auto_eject_hosts_gives_wrong_answers_and_loses_writes(box, shards):
    right = Nutcracker(box, shards).client
    wrong = Nutcracker(box, shards, change=lambda text: text.replace("hosts: false", "hosts: true")).client
    key, _ = fill(right, shards)
    port = shards[0][1].ports["resp"]
    shards[0][1].kill()
    assert first_answer(lambda: wrong.get(key), despite=redis.RedisError) is None and wrong.set(key, "new")
    assert all(error_of(right.get, key) for _ in range(10))
    shards[0].start(1, resp=port)
    assert first_answer(lambda: right.get(key), despite=redis.RedisError) == "old"


def test_a_new_shard_gets_keys_but_no_data_and_copy_fails_through_nutcracker(box):
    def with_third(text):
        return re.sub(r"(\d+):1 shard2", lambda two: f"{two[0]}\n    - 127.0.0.1:{int(two[1]) + 1}:1 shard3", text)
    shards = start_shards(box, 3)
    before = Nutcracker(box, shards)
    fill(before.client, shards[:2])
    missing = Nutcracker(box, shards, change=with_third).client.mget(KEYS).count(None)
    assert 250 < missing < 420 and directly(shards[2]).dbsize() == 0, missing
    assert before.client.mget(KEYS) == ["old"] * len(KEYS)
    urls = [f"redis://127.0.0.1:{port}" for port in (before.resp, shards[2][1].ports["resp"])]
    for sides in urls, urls[::-1]:
        assert "closed the connection" in box.quintet("copy", *sides, status=1).err
