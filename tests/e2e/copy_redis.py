"""`quintet copy` between Quintet and a real Redis."""
import pathlib
import re
import signal
import subprocess

from copy_sides import MIB, Proxy, copy, fill_with_every_kind, in_ms, once_at, quintet, real_redis
from processes import eventually, start
from replicas_by_hand import BIN, run_tests, test


@test(1, 2, 3, 4, 5, size=0)
def every_kind_of_key_goes_in_and_out_again(cluster):
    first, ours, last = real_redis(cluster), quintet(cluster), real_redis(cluster)
    fill_with_every_kind(first)
    before = first.content()
    copy(first, ours, says="1528 copied")
    copy(ours, last, says="1528 copied")
    copy(first, ours, says="1528 already there")
    assert first.content() == before and ours.content() == before and last.content() == before


@test(1, size=0)
def what_cannot_be_carried_is_named_and_the_rest_arrives(cluster):
    source, target = real_redis(cluster, "--databases", "32"), quintet(cluster)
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
        "1 key: a member is longer", "a member of a sorted set: up to 65536 bytes",
        "2 keys: the key is longer", "1 key: the value is longer", "2 keys: a field's name or value is longer",
        "no database of that number\n  db 20: far", "functions (1)", "cached scripts (1)"])
    assert len(printed) < 2000 and target.content() == {(0, b"plain"): (b"1", -1)}


@test(1, size=0)
def a_hash_with_a_field_that_expires_is_left(cluster):
    source, target = real_redis(cluster), quintet(cluster)
    source.client.hset("session", "token", 1)
    if source.client.execute_command("COMMAND INFO", "hexpire") != [None]:
        source.client.execute_command("HEXPIRE", "session", 1000, "FIELDS", 1, "token")
    else:  # the answers of Redis 7.4
        source = Proxy(cluster, source, edit=lambda piece: re.sub(rb"-ERR unknown.*HPTTL.*", b"*1\r\n:999\r", piece))
    copy(source, target, status=3, says="1 key: a field has an expiry time of its own")
    assert target.content() == {}


@test(1, size=0)
def a_source_without_pexpiretime_gives_the_time_that_is_left(cluster):
    source, target = real_redis(cluster, "--rename-command", "PEXPIRETIME", ""), quintet(cluster)
    source.client.set("key", 1, ex=1000)
    copy(source, target, says="1 copied")
    assert in_ms(900) < target.content()[0, b"key"][1] < in_ms(1100)


@test(1, size=0)
def hashes_of_long_values_are_copied_in_bounded_memory(cluster):
    source, target = real_redis(cluster), real_redis(cluster)
    for key, fields in ("one", 70), *[(key, 1) for key in range(70)]:
        source.client.hset(key, mapping=dict.fromkeys(range(fields), b"v" * MIB))
    limited = ["prlimit", f"--data={100 * MIB}", f"{BIN}/quintet", "copy", source.url, target.url]
    assert b"71 copied" in subprocess.check_output(limited)
    assert b"71 already there" in subprocess.check_output(limited)


@test(3, size=0)
def a_large_sorted_set_arrives_in_parts_or_leaves_the_target_alone(cluster):
    source, target = real_redis(cluster), quintet(cluster)
    source.client.zadd("ranks", {b"%0200d" % i: i * 7919 % 20_000 for i in range(20_000)})
    copy(source, target, "--in-parts", says="1 copied")
    before = target.content()
    assert before == source.content()
    source.client.zadd("ranks", {b"m" * 65537: 1})
    copy(source, target, "--in-parts", "--replace", status=3, says="a member is longer than 64 KiB")
    assert target.content() == before


@test(1, size=0)
def a_full_redis_is_a_source_but_no_target(cluster):
    full, ours = real_redis(cluster), quintet(cluster)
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


@test(1, size=0)
def a_cluster_and_a_read_only_target_are_refused(cluster):
    ours = quintet(cluster)
    bus = cluster.address().split(":")[1]
    copy(real_redis(cluster, "--cluster-enabled", "yes", "--cluster-port", bus), ours, status=1, says="Redis Cluster")
    copy(ours, real_redis(cluster, "--replicaof", *cluster.address().split(":")), status=1, says="READONLY")


@test(5, size=0)
def after_a_kill_of_the_copy_or_of_its_source_the_next_run_finishes(cluster):
    source, dying, target = real_redis(cluster), real_redis(cluster), quintet(cluster)
    for side in source, dying:
        side.client.mset({key: key for key in range(3000)})

    def pause(piece, seen):
        if seen.count(b"SCAN") == 2:
            running.send_signal(signal.SIGSTOP)
    running = start(cluster, [f"{BIN}/quintet", "copy", Proxy(cluster, source, pause).url, target.url])
    eventually(lambda: target.client.dbsize() > 1)  # one key may be its probe
    running.kill()
    copy(Proxy(cluster, dying, once_at(b"GET", lambda: dying.process.kill() or b"")), target, status=1, says="source")
    assert target.client.dbsize() < 3000
    copy(source, target)
    assert target.content() == source.content()


def certify(cluster, name):
    """A certificate for 127.0.0.1 that is its own authority."""
    certificate, key = f"{cluster.folder}/{name}.pem", f"{cluster.folder}/{name}.key"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                    "-subj", f"/CN={name}", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key,
                    "-out", certificate], check=True, capture_output=True)
    return certificate, key, {"ssl": True, "ssl_ca_certs": certificate, "ssl_certfile": certificate, "ssl_keyfile": key}


def redis_with_tls(cluster, certificate, key, access, *flags):
    return real_redis(cluster, "--tls-cert-file", certificate, "--tls-key-file", key, "--tls-ca-cert-file", certificate,
                      *flags, scheme="rediss", access=access)


@test(5, size=0)
def each_side_has_its_own_tls(cluster):
    theirs, (certificate, key, access) = certify(cluster, "redis"), certify(cluster, "quintet")
    source = redis_with_tls(cluster, *theirs)
    target = quintet(cluster, scheme="rediss", access=access, tls_cert=certificate, tls_key=key, tls_ca=certificate)
    fill_with_every_kind(source)
    flags = ["--from-tls-ca", theirs[0], "--from-tls-cert", theirs[0], "--from-tls-key", theirs[1],
             "--tls-ca", certificate, "--tls-cert", certificate, "--tls-key", key]
    copy(source, target, *flags, "--to-tls-name", "other", status=1, says="mismatch")
    copy(source, target, *flags[2:], status=1, says="certificate verify failed")
    copy(source, target.url.replace("rediss", "redis"), *flags, status=1, says="For TLS, write rediss://")
    copy(source, target, *flags)
    assert target.content() == source.content()


@test(1, size=0)
def an_authority_and_a_user_who_may_only_read_are_enough_for_the_source(cluster):
    files = certify(cluster, "redis")
    source, target = redis_with_tls(cluster, *files, "--tls-auth-clients", "no"), quintet(cluster)
    source.client.execute_command(*"ACL SETUSER ann on >secret ~* +@read +@connection +info +time".split())
    source.client.hset("hash", "a", 1)
    password = pathlib.Path(cluster.folder, "password")
    password.write_text("secret")
    copy(source.url.replace("//", "//ann@"), target, "--tls-ca", files[0], "--from-password-file", password)
    assert target.content() == source.content()


run_tests()
