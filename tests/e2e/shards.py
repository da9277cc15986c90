"""deploy/nutcracker.yml with the real nutcracker. Only its ports are changed, unless a test names a change."""
import os
import pathlib
import re
import signal
import socket
import ssl
import subprocess
import types

import redis

from processes import start
from replicas_by_hand import BIN, TIMEOUT_S, Cluster, run_tests, test
from watched_replicas import Talk, becomes_healthy, becomes_unhealthy, metrics, until

KEYS = [f"key{number}" for number in range(1000)]
PASSWORD = "open-sesame"


def client_at(port, **options):
    return redis.Redis("127.0.0.1", port, socket_timeout=TIMEOUT_S, decode_responses=True, **options)


def directly(shard):
    return client_at(shard.replicas[1].ports["resp"])


def free_port(cluster):
    return int(cluster.address().split(":")[1])


def accepts(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def error_of(call, *arguments, **options):
    """The kind and the text of the error, or an empty text."""
    try:
        call(*arguments, **options)
        return ""
    except redis.RedisError as error:
        return f"{type(error).__name__}: {error}"


def start_shards(cluster, count=2, **flags):
    """Clusters of the test's phase and size, which end with the test."""
    shards = [Cluster(f"{cluster.folder}/shard{number}", cluster.phase, len(cluster.rpc)) for number in range(count)]
    cluster.held += shards
    for shard in shards:
        os.mkdir(shard.folder)
        shard.start_all(http=0, resp=0, memcache=0, **flags)
    for shard in shards:
        becomes_healthy(*shard.replicas.values())
    return shards


def start_configured(cluster, words, text, ports):
    """Gives the program the text as a file, after its words. Waits until it listens."""
    assert set(re.findall(r"\d+\.\d+\.\d+\.\d+", text)) == {"127.0.0.1"}
    path = pathlib.Path(cluster.folder, f"{ports[0]}.conf")
    path.write_text(text)
    process = start(cluster, [*words, path], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    cluster.held.append(types.SimpleNamespace(close=process.wait))  # the cluster kills it, but does not wait
    until(lambda: process.poll() is not None or all(map(accepts, ports)), f"{words[0]} listens")
    assert process.poll() is None, f"{words[0]} has ended with:\n{text}"


class Nutcracker:
    """Talks to node 1 of each shard, or to `resp_ports`. `change` edits the configuration."""

    def __init__(self, cluster, shards, resp_ports=None, change=lambda text: text):
        self.resp, self.memcache = free_port(cluster), free_port(cluster)
        ports = {6390: self.resp, 11220: self.memcache}
        for number, shard in enumerate(shards):
            ports[6380 + number] = resp_ports[number] if resp_ports else shard.replicas[1].ports["resp"]
            ports[11212 + number] = shard.replicas[1].ports["memcache"]
        text = change(pathlib.Path("deploy/nutcracker.yml").read_text())
        text = re.sub(r"(?<=127\.0\.0\.1:)\d+", lambda found: str(ports[int(found[0])]), text)
        words = ["nutcracker", "--stats-addr", "127.0.0.1", "--stats-port", str(free_port(cluster)),
                 "--output", f"{self.resp}.log", "--pid-file", f"{self.resp}.pid", "--conf-file"]
        start_configured(cluster, words, text, [self.resp, self.memcache])
        self.client = client_at(self.resp)


def start_haproxy(cluster, shards, server_options):
    """deploy/haproxy.cfg with a section `listen` for each shard. Gives their ports."""
    text, section = pathlib.Path("deploy/haproxy.cfg").read_text().split("\nlisten redis")
    section = re.sub(r" *server node.*\n", "", section).replace("default-server", f"default-server {server_options}")
    ports = [free_port(cluster) for _ in shards]
    for port, shard in zip(ports, shards):
        text += f"\nlisten redis{port}" + section.replace(":6380", f":{port}")
        for node, replica in shard.replicas.items():
            text += f"    server node{node} 127.0.0.1:{replica.ports['resp']} port {replica.ports['http']}\n"
    start_configured(cluster, ["haproxy", "-db", "-f"], text, ports)
    return ports


def port_of_a_survivor(shard):
    return next(replica.ports["resp"] for replica in shard.replicas.values() if replica.process.poll() is None)


def replica_in_use(shard):
    used = [replica for replica in shard.replicas.values() if metrics(replica)["connections_open"]]
    return len(used) == 1 and used[0]


def fill(client, shards):
    """Sets KEYS to `old`. Gives one key of each shard."""
    client.mset(dict.fromkeys(KEYS, "old"))
    return [min(directly(shard).keys("key*")) for shard in shards]


@test(5, size=1)  # the first, because the others run while it waits
def a_write_that_ends_in_a_timeout_may_be_done(cluster):
    shards = start_shards(cluster)
    client = Nutcracker(cluster, shards).client
    key, _ = fill(client, shards)
    shards[0].replicas[1].process.send_signal(signal.SIGSTOP)
    os.waitpid(shards[0].replicas[1].process.pid, os.WUNTRACED)
    assert error_of(client.set, key, "new") == "ResponseError: Connection timed out"
    shards[0].replicas[1].process.send_signal(signal.SIGCONT)
    until(lambda: client.get(key) == "new", "the write is done")


@test(5)
def haproxy_adds_failover_and_tls_and_redis_auth_gives_the_password(cluster):
    folder = pathlib.Path(cluster.folder)
    subprocess.run(["bash", "deploy/certificates.sh", folder, "node=127.0.0.1"], check=True, capture_output=True)
    (folder / "password").write_text(PASSWORD)
    (folder / "secret").write_text("only for replicas")
    shards = start_shards(cluster, password_file=folder / "password", cluster_secret=folder / "secret", udp=None,
                          tls_cert=folder / "node.pem", tls_key=folder / "node.key", tls_ca=folder / "ca.pem",
                          tls_client_certs="optional")

    def with_password(text):
        return text.replace("# redis_auth: PASSWORD", f"redis_auth: {PASSWORD}")
    proxy = Nutcracker(cluster, shards, start_haproxy(cluster, shards, "ssl ca-file ca.pem"), with_password)
    assert "Authentication required" in error_of(proxy.client.get, "key")
    assert "invalid password" in error_of(client_at(proxy.resp, password="wrong").get, "key")
    client = client_at(proxy.resp, password=PASSWORD)
    client.mset(dict.fromkeys(KEYS, "old"))
    for shard in shards:
        until(lambda: replica_in_use(shard), "one replica in use").kill()
    until(lambda: not error_of(client_at(proxy.resp, password=PASSWORD).mget, KEYS), "both shards answer again")
    assert client.mget(KEYS) == ["old"] * len(KEYS)
    assert client.mset(dict.fromkeys(KEYS, "new"))

    without_haproxy = Nutcracker(cluster, shards, [port_of_a_survivor(shard) for shard in shards], with_password)
    assert error_of(client_at(without_haproxy.resp, password=PASSWORD).get, "key")  # it speaks no TLS to a shard
    assert error_of(client_at(proxy.resp, password=PASSWORD, ssl=True, ssl_cert_reqs=ssl.CERT_NONE).get, "key")


@test(5)
def without_haproxy_a_shard_fails_with_one_replica_and_split_commands_are_half_done(cluster):
    shards = start_shards(cluster)
    proxy = Nutcracker(cluster, shards)
    client = proxy.client
    lost, kept = fill(client, shards)
    shards[0].replicas[1].kill()
    shards[0].replicas[2].comes_to_answer("PUT others continue", "OK$")
    assert error_of(client.get, lost) and client.get(kept) == "old"
    assert error_of(client_at(proxy.resp).mget, lost, kept)  # nutcracker may close this connection after the error
    assert error_of(client.mset, {lost: "new", kept: "new"})
    until(lambda: client.get(kept) == "new", "a half of MSET is done")
    assert error_of(client.delete, lost, kept)
    until(lambda: client.get(kept) is None, "a half of DEL is done")
    assert client_at(shards[0].replicas[2].ports["resp"]).get(lost) == "old"


@test(5)
def a_shard_without_a_majority_gives_its_error_and_the_other_continues(cluster):
    shards = start_shards(cluster)
    client = Nutcracker(cluster, shards).client
    lost, kept = fill(client, shards)
    shards[0].replicas[2].kill()
    shards[0].replicas[3].kill()
    becomes_unhealthy(shards[0].replicas[1], "no majority")
    until(lambda: "CLUSTERDOWN not done" in error_of(client.set, lost, "new"), "the shard's own error")
    assert client.set(kept, "new")


@test(5, size=1)
def each_key_is_in_one_shard_and_both_protocols_find_it(cluster):
    shards = start_shards(cluster)
    proxy = Nutcracker(cluster, shards)
    keys = fill(proxy.client, shards)
    stored = [directly(shard).keys() for shard in shards]
    assert sorted(stored[0] + stored[1]) == sorted(KEYS) and 400 < len(stored[0]) < 600, len(stored[0])
    assert proxy.client.mget(KEYS) == ["old"] * len(KEYS)
    talk = Talk(proxy.memcache)
    assert [talk.ask("get " + " ".join(keys)), *(talk.read() for _ in range(4))] == [
        f"VALUE {keys[0]} 0 3", "old", f"VALUE {keys[1]} 0 3", "old", "END"]
    for key in keys:
        assert talk.ask(f"set {key} 0 0 1\r\n1") == "STORED" and talk.ask(f"incr {key} 1") == "2"
        assert proxy.client.incr(key) == 3
    assert proxy.client.delete(*KEYS) == len(KEYS)
    assert proxy.client.hset("hash", "a", 1) and proxy.client.sadd("set", "a") and proxy.client.zadd("zset", {"a": 1})
    assert proxy.client.expire("hash", 100) and proxy.client.ttl("hash") > 0


@test(5, size=1)
def other_commands_with_several_keys_are_right_only_with_a_hash_tag(cluster):
    shards = start_shards(cluster)
    client = Nutcracker(cluster, shards).client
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


@test(5, size=1)
def unsupported_commands_close_the_connection(cluster):
    proxy = Nutcracker(cluster, start_shards(cluster))
    for command in ("MULTI", "WATCH k", "SCAN 0", "KEYS *", "RENAME k l", "SELECT 1", "HELLO 3", "INFO", "REVISION k",
                    "CHANGES k", "PUBLISH c m", "SUBSCRIBE c", "SCRIPT LOAD return", "EVAL return 0", "EXPIRE k 9 NX",
                    "DBSIZE", "FLUSHALL", "ECHO e", "CLIENT SETNAME n", "MSETNX k v", "EXPIRETIME k"):
        assert error_of(proxy.client.execute_command, *command.split()).startswith("ConnectionError"), command
    for command in "gat 9 k", "mg k v", "flush_all":
        assert Talk(proxy.memcache).ask(command) == "", command


@test(5, size=1)
def a_lock_is_released_only_after_its_script_is_loaded_at_each_shard(cluster):
    shards = start_shards(cluster)
    client = Nutcracker(cluster, shards).client
    lock = client.lock("first", timeout=100)
    assert lock.acquire(blocking=False) and not client.lock("first").acquire(blocking=False)
    assert error_of(lock.release).startswith("ConnectionError")
    for shard in shards:
        directly(shard).script_load(lock.LUA_RELEASE_SCRIPT)
    with client.lock("second", timeout=100):
        assert client.exists("second")
    assert not client.exists("second")


@test(5, size=1)
def one_memcached_client_that_gives_the_password_lets_all_others_in(cluster):
    password = pathlib.Path(cluster.folder, "password")
    password.write_text(PASSWORD)
    proxy = Nutcracker(cluster, start_shards(cluster, password_file=password, udp=None))
    assert Talk(proxy.memcache).ask("get k") == "CLIENT_ERROR unauthenticated"
    login = f"user {PASSWORD}"
    assert Talk(proxy.memcache).ask(f"set k 0 0 {len(login)}\r\n{login}") == "STORED"
    assert Talk(proxy.memcache).ask("get k") == "END"


@test(5, size=1)
def auto_eject_hosts_gives_wrong_answers_and_loses_writes(cluster):
    shards = start_shards(cluster)
    right = Nutcracker(cluster, shards).client
    wrong = Nutcracker(cluster, shards, change=lambda text: text.replace("hosts: false", "hosts: true")).client
    key, _ = fill(right, shards)
    port = shards[0].replicas[1].ports["resp"]
    shards[0].replicas[1].kill()
    until(lambda: not error_of(wrong.get, key), "the shard is ejected")
    assert wrong.get(key) is None and wrong.set(key, "new")
    assert all(error_of(right.get, key) for _ in range(10))
    shards[0].start(1, resp=port)
    until(lambda: not error_of(right.get, key), "the shard is back")
    assert right.get(key) == "old"


@test(5, size=1)
def a_new_shard_gets_keys_but_no_data_and_copy_fails_through_nutcracker(cluster):
    def with_third(text):
        return re.sub(r"(\d+):1 shard2", lambda two: f"{two[0]}\n    - 127.0.0.1:{int(two[1]) + 1}:1 shard3", text)
    shards = start_shards(cluster, 3)
    before = Nutcracker(cluster, shards)
    fill(before.client, shards[:2])
    missing = Nutcracker(cluster, shards, change=with_third).client.mget(KEYS).count(None)
    assert 250 < missing < 420 and directly(shards[2]).dbsize() == 0, missing
    assert before.client.mget(KEYS) == ["old"] * len(KEYS)
    urls = [f"redis://127.0.0.1:{port}" for port in (before.resp, shards[2].replicas[1].ports["resp"])]
    for sides in urls, urls[::-1]:
        copy = subprocess.run([f"{BIN}/quintet", "copy", *sides], capture_output=True, text=True, timeout=TIMEOUT_S)
        assert copy.returncode == 1 and "closed the connection" in copy.stderr, copy.stderr


run_tests()
