"""`quintet copy` from a real Redis and to it. With REDIS_SERVER=valkey-server, from Valkey and to it."""
import re
import threading

import pytest

from harness.certificates import make_certificate
from harness.copies import (MIB, REDIS_SERVER, Proxy, copy, fill_with_every_kind, in_ms, once_at, start_quintet,
                            start_redis)
from harness.needs import needs
from harness.waiting import TIMEOUT_S, eventually

pytestmark = pytest.mark.deep
needs(REDIS_SERVER, "openssl", "prlimit")


@pytest.mark.parametrize("phase", [1, 2, 3, 4, 5])
def test_every_kind_of_key_goes_in_and_out_again(box, phase):
    first, ours, last = start_redis(box), start_quintet(box, phase), start_redis(box)
    fill_with_every_kind(first)
    before = first.content()
    copy(first, ours, says="1528 copied")
    copy(ours, last, says="1528 copied")
    copy(first, ours, says="1528 already there")
    assert first.content() == before and ours.content() == before and last.content() == before


def test_what_cannot_be_carried_is_named_and_the_rest_arrives(box):
    source, target = start_redis(box, "--databases", "32"), start_quintet(box)
    client = source.client
    client.rpush("queue", 1)
    client.sadd("tags", b"t" * (MIB + 1))
    client.zadd("scores", {b"m" * 65537: 1})
    client.xadd("events", {"a": 1})
    client.mset({"plain": 1, "k" * 4097: 1, "k" * 2 * MIB: 1, "long value": b"v" * (MIB + 1)})
    client.hset("long field", mapping={"a": 1, "b": b"v" * (MIB + 1)})
    client.hset("large with a long name", mapping={**dict.fromkeys(range(5000), 1), b"f" * (MIB + 1): 1})
    source.database(20).set("far", 1)
    client.script_load("return 1")
    client.execute_command("FUNCTION LOAD", "#!lua name=a\nredis.register_function('one', function() return 1 end)")
    printed = copy(source, target, status=3, says=[
        "1 copied", "10 not copied", "1 key: the type is list\n  db 0: queue", "is stream",
        "1 key: a member is longer", "in a sorted set it may have at most 65536 bytes",
        "2 keys: the key is longer", "1 key: the value is longer", "2 keys: a field's name or value is longer",
        "no database of that number\n  db 20: far", "functions (1)", "cached scripts (1)"])
    assert len(printed) < 2000 and target.content() == {(0, b"plain"): (b"1", -1)}


def test_a_hash_with_a_field_that_expires_is_left(box):
    source, target = start_redis(box), start_quintet(box)
    source.client.hset("session", "token", 1)
    if source.client.execute_command("COMMAND INFO", "hexpire") != [None]:
        source.client.execute_command("HEXPIRE", "session", 1000, "FIELDS", 1, "token")
    else:  # the answers of Redis 7.4
        source = Proxy(box, source, edit=lambda piece: re.sub(rb"-ERR unknown.*HPTTL.*", b"*1\r\n:999\r", piece))
    copy(source, target, status=3, says="1 key: a field has an expiry time of its own")
    assert target.content() == {}


def test_a_source_without_pexpiretime_gives_the_time_that_is_left(box):
    source, target = start_redis(box, "--rename-command", "PEXPIRETIME", ""), start_quintet(box)
    source.client.set("key", 1, ex=1000)
    copy(source, target, says="1 copied")
    assert in_ms(900) < target.content()[0, b"key"][1] < in_ms(1100)


def test_hashes_of_long_values_are_copied_in_bounded_memory(box):
    source, target = start_redis(box), start_redis(box)
    for key, fields in ("one", 70), *[(key, 1) for key in range(70)]:
        source.client.hset(key, mapping=dict.fromkeys(range(fields), b"v" * MIB))
    limited = ["prlimit", f"--data={100 * MIB}", box.program("quintet"), "copy", source.url, target.url]
    assert "71 copied" in box.run(*limited, timeout_s=4 * TIMEOUT_S).out
    assert "71 already there" in box.run(*limited, timeout_s=4 * TIMEOUT_S).out


def test_a_large_sorted_set_arrives_in_parts_or_leaves_the_target_alone(box):
    source, target = start_redis(box), start_quintet(box, 3)
    source.client.zadd("ranks", {b"%0200d" % i: i * 7919 % 20_000 for i in range(20_000)})
    copy(source, target, "--in-parts", says="1 copied")
    before = target.content()
    assert before == source.content()
    source.client.zadd("ranks", {b"m" * 65537: 1})
    copy(source, target, "--in-parts", "--replace", status=3, says="a member is longer than 64 KiB")
    assert target.content() == before


def test_a_full_redis_is_a_source_but_no_target(box):
    full, ours = start_redis(box), start_quintet(box)
    full.client.hset("hash", "a", 1)
    full.client.config_set("maxmemory", 1)
    copy(full, ours, says="1 copied")
    copy(ours, full, says="1 already there")
    for key in range(500):
        ours.client.set(key, b"v" * 10_000)
    copy(ours, full, status=1, says="is full")
    full.client.config_set("maxmemory", "4mb")
    full.client.config_set("maxmemory-policy", "allkeys-lru")
    copy(ours, full, status=1, says="is full")


def test_a_cluster_and_a_read_only_target_are_refused(box):
    ours = start_quintet(box)
    bus = box.free_port()
    copy(start_redis(box, "--cluster-enabled", "yes", "--cluster-port", bus), ours, status=1, says="Redis Cluster")
    copy(ours, start_redis(box, "--replicaof", "127.0.0.1", box.free_port()), status=1, says="READONLY")


def link_is(replica, status):
    eventually(lambda: replica.client.info("replication")["master_link_status"] == status)


def start_replica(box, master):
    return start_redis(box, "--replicaof", "127.0.0.1", master.port)


def test_a_replica_is_a_source_only_while_it_follows_its_master(box):
    master, target = start_redis(box, "--repl-diskless-sync-delay", 1000), start_quintet(box)
    master.client.mset({key: key for key in range(2500)})
    replica = start_replica(box, master)
    copy(replica, target, status=1, says="is a replica that")  # before its first sync
    assert target.content() == {}
    master.client.config_set("repl-diskless-sync-delay", 0)
    link_is(replica, "up")
    copy(replica, target, says=["2500 copied", "the source is a replica"])

    def lose_master():
        master.process.kill()
        link_is(replica, "down")
    copy(Proxy(box, replica, once_at(b"SCAN", lose_master)), target, status=1, says=["does not reach", "incomplete"])
    copy(replica, target, status=1, says="REPLICAOF NO ONE")
    replica.client.execute_command("REPLICAOF NO ONE")
    copy(replica, target, says="2500 already there")


def test_a_source_that_becomes_a_replica_during_the_copy_fails_it(box):
    source, other = start_redis(box), start_redis(box, "--repl-diskless-sync-delay", 0)
    source.client.set("key", 1)

    def lose_keys():
        source.client.execute_command("REPLICAOF", "127.0.0.1", other.port)
        link_is(source, "up")
    copy(Proxy(box, source, once_at(b"SCAN", lose_keys)), start_quintet(box), status=1, says="changed its master")


def test_a_source_that_is_loading_is_asked_for_its_databases_afterwards(box):
    source, target = start_redis(box, "--databases", 32), start_redis(box, "--databases", 32)
    source.database(20).set("far", 1)
    loading = b"loading:1\r\n"
    copy(Proxy(box, source, once_at(b"INFO", lambda: b"$%d\r\n%s\r\n" % (len(loading), loading))), target,
         says="1 copied")


def test_a_source_that_refuses_info_is_not_copied(box):
    source, target = start_redis(box, "--rename-command", "INFO", ""), start_quintet(box)
    copy(source, target, status=1, says="answers INFO with")


def test_after_a_kill_of_the_copy_or_of_its_source_the_next_run_finishes(box):
    source, dying, target = start_redis(box), start_redis(box), start_quintet(box, 5)
    for side in source, dying:
        side.client.mset({key: key for key in range(3000)})
    is_paused = threading.Event()

    def pause(piece, seen):
        if seen.count(b"SCAN") == 2 and not is_paused.is_set():
            running.pause()
            is_paused.set()
    running = box.start(box.program("quintet"), "copy", Proxy(box, source, pause).url, target.url)
    assert is_paused.wait(TIMEOUT_S)
    eventually(lambda: target.client.dbsize() > 1)  # one key may be its probe
    running.kill()
    copy(Proxy(box, dying, once_at(b"GET", lambda: dying.process.kill() or b"")), target, status=1, says="source")
    assert target.client.dbsize() < 3000
    copy(source, target)
    assert target.content() == source.content()


def access_by(certificate):
    return {"ssl": True, "ssl_ca_certs": certificate.ca, "ssl_certfile": certificate.cert,
            "ssl_keyfile": certificate.key}


def start_redis_with_tls(box, certificate, *flags):
    return start_redis(box, "--tls-cert-file", certificate.cert, "--tls-key-file", certificate.key,
                       "--tls-ca-cert-file", certificate.ca, *flags, **access_by(certificate))


def test_each_side_has_its_own_tls(box):
    theirs, ours = make_certificate(box, "redis"), make_certificate(box, "quintet")
    source = start_redis_with_tls(box, theirs)
    target = start_quintet(box, 5, access_by(ours), **ours.flags)
    fill_with_every_kind(source)
    flags = ["--from-tls-ca", theirs.ca, "--from-tls-cert", theirs.cert, "--from-tls-key", theirs.key,
             "--tls-ca", ours.ca, "--tls-cert", ours.cert, "--tls-key", ours.key]
    copy(source, target, *flags, "--to-tls-name", "other", status=1, says="mismatch")
    copy(source, target, *flags[2:], status=1, says="certificate verify failed")
    copy(source, target.url.replace("rediss", "redis"), *flags, status=1, says="For TLS, write rediss://")
    copy(source, target, *flags)
    assert target.content() == source.content()


def test_an_authority_and_a_user_who_may_only_read_are_enough_for_the_source(box):
    theirs = make_certificate(box, "redis")
    source, target = start_redis_with_tls(box, theirs, "--tls-auth-clients", "no"), start_quintet(box)
    source.client.execute_command(*"ACL SETUSER ann on >secret ~* +@read +@connection +info +time".split())
    source.client.hset("hash", "a", 1)
    password = box.write("password", "secret")
    copy(source.url.replace("//", "//ann@"), target, "--tls-ca", theirs.ca, "--from-password-file", password)
    assert target.content() == source.content()
