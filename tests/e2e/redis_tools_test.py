"""What Redis's tools and libraries ask about a server and its keys."""
import os
import time

import pytest

from harness.needs import needs
from harness.programs import run
from harness.server import start_server
from harness.stores import redis_at, redis_of, shared_ports
from harness.waiting import becomes, eventually

needs("redis-cli", "redis-benchmark", "script")

ports = shared_ports("resp", [1, pytest.param(5, marks=pytest.mark.deep)])
# valkey-py converts these to numbers, and fails if one is missing.
CLIENT_NUMBERS = "id age idle db sub psub multi qbuf qbuf-free obl argv-mem oll omem tot-mem".split()


@pytest.fixture
def client(box, ports):
    return box.keep(redis_at(ports[0], decode_responses=True, single_connection_client=True))


def test_client_info_has_the_numbers_that_libraries_read(client):
    info = client.client_info()
    assert all(isinstance(info[name], int) for name in CLIENT_NUMBERS), info
    assert (info["id"], info["cmd"], info["multi"]) == (client.client_id(), "client|info", -1)


def test_client_list_finds_a_subscriber(box, ports, client):
    subscriber = box.keep(redis_at(ports[0], client_name="listener").pubsub())
    subscriber.subscribe("a", "b")
    subscriber.psubscribe("c*")
    becomes(lambda: [[each[field] for field in ("name", "flags", "sub", "psub")]
                     for each in client.client_list("pubsub")], [["listener", "P", "2", "1"]])
    assert "listener" not in [each["name"] for each in client.client_list("normal")]


def test_client_list_shows_unread_answers_and_an_incomplete_request(box):
    server = start_server(box, 1, resp=0)
    asker, deaf, slow = box.keep(redis_of(server)), box.keep(server.resp()), box.keep(server.resp())
    deaf_id, slow_id = str(deaf.call("CLIENT", "ID")), str(slow.call("CLIENT", "ID"))
    asker.set("large", "x" * 1_000_000)
    deaf.link.sendall(b"GET large\r\n" * 30)
    slow.link.sendall(b"GET la")
    becomes(lambda: asker.client_list(client_id=[slow_id])[0]["qbuf"], "6")
    eventually(lambda: asker.client_list(client_id=[deaf_id])[0]["omem"] != "0")
    for _ in range(30):
        deaf.read()
    becomes(lambda: asker.client_list(client_id=[deaf_id])[0]["omem"], "0")


def test_config_and_info_tell_the_flags(box):
    before = int(time.time())
    server = start_server(box, 1, resp=0, memory_max="3MiB", when_full="evict", connections_max=77, idle_timeout="90s",
                          threads=2)
    client = box.keep(redis_of(server, decode_responses=True))
    assert client.config_get("max*") == {"maxclients": "77", "maxmemory": "3145728", "maxmemory-policy": "allkeys-lru"}
    assert client.config_get("timeout", "port") == {"timeout": "90", "port": str(server.ports["resp"])}
    assert client.config_get("appendonly") == {"appendonly": "no"}
    info = client.info()
    assert (info["maxmemory_human"], info["maxclients"], info["tcp_port"]) == ("3.00M", 77, server.ports["resp"])
    assert os.path.basename(os.readlink(f"/proc/{info['process_id']}/exe")) == "phase1_server"
    assert info["used_memory_rss"] > info["used_memory"] > 0
    assert client.lastsave().timestamp() == info["rdb_last_save_time"] >= before


def test_info_works_in_a_transaction_and_a_script_that_use_the_store(client):
    with client.pipeline() as pipe:
        _, _, info = pipe.set("info", 1).config_resetstat().info("stats").execute()
    assert info["total_connections_received"] == 0
    assert "connected_clients:" in client.eval("redis.call('get', KEYS[1]) return redis.call('info')", 1, "info")


def test_a_replica_says_that_it_has_a_journal(ports, client):
    assert client.config_get("appendonly") == {"appendonly": "yes" if len(ports) > 1 else "no"}
    assert client.info("persistence")["aof_enabled"] == (len(ports) > 1)


def test_redis_cli_finds_the_largest_key(ports, client):
    client.hset("wide", mapping={number: "x" * 100 for number in range(1000)})
    size = client.memory_usage("wide")
    assert 100_000 < size < 130_000
    assert f"has {size} bytes" in run("redis-cli", "-p", ports[0], "--memkeys").text


def test_redis_cli_has_help_for_commands(box, ports):
    typed = box.run("script", "-qec", f"redis-cli -p {ports[0]}", "/dev/null", input="help zadd\nquit\n",
                    env={"TERM": "dumb", "HOME": box.folder})
    assert "key [NX|XX] [GT|LT] [CH] [INCR] score member [score member ...]" in typed.out


def test_redis_benchmark_finds_the_settings_that_it_shows(ports):
    done = run("redis-benchmark", "-c", 1, "-n", 1, "-t", "get", "-p", ports[0])
    assert 'host configuration "appendonly"' in done.text and "WARNING" not in done.text, done
