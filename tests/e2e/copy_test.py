"""`quintet copy` between Quintet's servers, with faults on the way."""
import re
import socket

import pytest

from harness.copies import MIB, Proxy, copy, fill_with_every_kind, in_ms, once_at, start_quintet


@pytest.fixture
def source(box):
    return start_quintet(box)


@pytest.fixture
def target(box):
    return start_quintet(box)


def test_every_kind_of_key_arrives_and_a_second_run_writes_nothing(box, source):
    target = start_quintet(box, 5)
    fill_with_every_kind(source)
    copy(source, target, says=["1528 copied", "0 not copied", "revisions are not copied"])
    assert target.content() == source.content()
    revision = target.client.execute_command("REVISION", "many fields")
    copy(source, target, "--replace", says="0 copied, 0 replaced, 1528 already there")
    assert target.client.execute_command("REVISION", "many fields") == revision


def test_one_database_can_get_another_number_even_on_the_same_server(box):
    side = start_quintet(box)
    side.database(3).set("three", 3)
    side.database(4).set("four", 4)
    copy(side.url + "/3", side.url + "/5")
    assert set(side.content()) == {(3, b"three"), (4, b"four"), (5, b"three")}
    copy(side.url + "/16", side.url + "/5", status=1, says="has no database 16")
    copy(side.url + "/3", side, status=1, says="the same store")


@pytest.mark.parametrize("size", [2])
def test_two_replicas_of_one_cluster_are_refused(replicas):
    one, other = replicas.start_all(resp=0)
    replicas.works()
    copy(*[f"redis://127.0.0.1:{each.ports['resp']}" for each in (one, other)], status=1, says="the same store")


def test_keys_that_differ_stay_unless_they_are_to_be_replaced(source, target):
    for side, value in (source, "new"), (target, "old"):
        side.client.mset({"value": value, "expiry": "same", "type": "string", b"\x1b[2J\n\xff": value})
        side.client.hset("hash", value, 1)
        side.client.hset("large", mapping={**dict.fromkeys(range(5000), 1), "last": value})
        for size in 1, 5000:
            side.client.sadd(f"set {size}", *range(size), value)
            side.client.zadd(f"scores {size}", {**dict.fromkeys(range(size), 1), "last": ord(value[0])})
    source.client.expire("expiry", 1000)
    source.client.delete("type")
    source.client.hset("type", "is", "hash")
    target.client.set("only here", 1)
    before = target.content()
    copy(source, target, "--show", "2", status=3, says=["10 keys: the target has it with another", "and 8 more"])
    copy(source, target, "--show", "10", "--in-parts", status=3, says=r'db 0: \x1b[2J\x0a\xff')
    assert target.content() == before
    copy(source, target, "--replace", says="10 replaced")
    assert target.content() == {**before, **source.content()}


@pytest.mark.parametrize("fields", [0, 1, 5000])
def test_a_key_that_the_target_gets_during_the_copy_stays(box, source, target, fields):
    if fields:
        source.client.hset("key", mapping=dict.fromkeys(range(fields), 1))
    else:
        source.client.set("key", "source's")
    racing = Proxy(box, target, once_at(b"MULTI", lambda: target.client.set("key", "target's") and None))
    copy(source, racing, status=3, says="1 not copied")
    assert target.content() == {(0, b"key"): (b"target's", -1)}


def test_keys_that_change_at_the_source_are_read_again(box, target):
    source = start_quintet(box, threads=1)  # so one page of the scan has both keys
    source.client.mset({"deleted": 1, "becomes a hash": 1})

    def change():
        source.client.delete("deleted", "becomes a hash")
        source.client.hset("becomes a hash", "a", 1)
    copy(Proxy(box, source, once_at(b"GET", change)), target, says="1 copied, 0 replaced, 0 already there, 1 exp")
    assert target.content() == source.content()


def test_an_interrupted_hash_does_not_show_and_the_next_run_finishes_it(box, target):
    source = start_quintet(box, threads=1)  # in one page, small keys go first
    source.client.hset("large", mapping=dict.fromkeys(range(5000), 1))
    source.client.set("small", 1)
    cut = Proxy(box, target, lambda piece, seen: b"" if seen.count(b"HSET") > 3 else None)
    copy(source, cut, status=1, says=["1 copied", "closed the connection", "run it again"])
    staging, = target.client.keys("quintet-copy:*")
    assert not target.client.exists("large") and target.client.ttl(staging) > 0
    source.client.hdel("large", target.client.hkeys(staging)[0])
    copy(source, target, says="1 copied, 0 replaced, 1 already there")
    assert target.content() == source.content()


@pytest.mark.parametrize("word", [b"PEXPIREAT", b"WATCH", b"RENAMENX"])
def test_a_hash_whose_first_parts_vanish_is_begun_again(box, source, target, word):
    source.client.hset("large", mapping=dict.fromkeys(range(5000), 1))
    flushes = []

    def vanish(piece, seen):
        if word in piece and not flushes and target.client.dbsize():
            flushes.append(target.client.flushall())
    copy(source, Proxy(box, target, vanish), says="1 copied")
    assert flushes and target.content() == source.content()


def test_a_hash_too_large_for_one_moment_is_copied_only_in_parts(box, source):
    target = start_quintet(box, 3)
    for field in range(30):
        source.client.hset("huge", field, b"v" * (MIB // 5))
    source.client.expire("huge", 1000)
    copy(source, target, status=3, says=["see --in-parts", "db 0: huge"])
    assert target.content() == {}
    cut = Proxy(box, target, lambda piece, seen: b"" if seen.count(b"HSET\r\n$4\r\nhuge") > 1 else None)
    copy(source, cut, "--in-parts", status=1)
    assert 0 < target.client.hlen("huge") < 30 and target.client.ttl("huge") > 0
    copy(source, target, "--in-parts", says="1 copied")
    assert target.content() == source.content()


def test_a_key_keeps_the_time_that_it_has_left_if_the_clocks_differ(box, source, target):
    source.client.set("key", 1, ex=1000)

    def an_hour_ahead(piece):
        return re.sub(rb"^(\*2\r\n\$10\r\n)(\d+)", lambda time: time[1] + b"%d" % (int(time[2]) + 3600), piece)
    copy(source, Proxy(box, target, edit=an_hour_ahead), says="s ahead of the source's")
    assert in_ms(4500) < target.content()[0, b"key"][1] < in_ms(4700)


def test_a_target_without_a_leader_is_asked_again_until_the_timeout(box, source, target):
    source.client.set("key", 1)
    down = b"-CLUSTERDOWN not done: no leader\r\n"
    always = Proxy(box, target, lambda piece, seen: down if b"TYPE" in piece else None)
    copy(source, always, "--timeout", "1s", status=1, says="the target")
    copy(source, Proxy(box, target, once_at(b"TYPE", lambda: down)), says="1 copied")


def test_a_full_target_fails_the_copy_and_so_does_one_that_evicts(box, source):
    for key in range(80):
        source.client.set(key, b"v" * (MIB // 8))
    copy(source, start_quintet(box, memory_max="1MiB"), status=1, says="is full")
    copy(source, start_quintet(box, memory_max="6MiB", when_full="evict"), status=1, says="has evicted")


def test_a_server_that_is_absent_or_hangs_or_speaks_another_protocol_is_named(box, source, target):
    nobody = box.free_address()
    copy("redis://" + nobody, target, status=1, says=f"the source {nobody} cannot be reached: Connection refused")
    copy(source, f"redis://127.0.0.1:{target.process.ports['tcp']}", status=1, says="not answer in Redis's")
    copy(Proxy(box, source, once_at(b"SCAN", lambda: b"*1\r\n:1\r\n")), target, status=1, says="SCAN in an unknown")
    source.process.pause()
    copy(source, target, "--timeout", "100ms", status=1, says="does not answer within --timeout")


def test_each_side_has_its_password_and_none_is_printed(box):
    one, two = box.write("one", "secret one\n"), box.write("two", "secret two\n")
    source = start_quintet(box, password_file=one, access={"password": "secret one"})
    target = start_quintet(box, password_file=two, access={"password": "secret two"})
    source.client.set("key", 1)
    echo = Proxy(box, source, once_at(b"AUTH", lambda: b"-ERR unknown command 'AUTH', with: 'secret one'\r\n"))
    with_password = source.url.replace("//", "//:secret%20one@")
    printed = [
        copy(source, target, status=1, says="needs a password: give --from-password-file"),
        copy(source, target, "--password-file", one, status=1, says="check --password-file"),
        copy(echo, target, "--password-file", one, status=1, says="refuses the password"),
        copy(source, target, with_password, status=2),
        copy(source, target, "--show", with_password, status=2),
        copy(with_password + "/x", target, status=2),
        copy(source, target, "--from-password-file", one, "--to-password-file", two, says="1 copied"),
        copy(with_password, target, "--password-file", two, says="1 already there"),
        copy(source, start_quintet(box), "--password-file", one, says="1 copied")]
    assert "secret" not in "".join(printed)


def test_a_password_leaves_loopback_in_plain_only_if_the_operator_says_so(box, target):
    own = [each for each in box.run("hostname", "-I").out.split() if each.count(".") == 3]
    if not own:
        pytest.skip("this machine has no IPv4 address beyond loopback")
    with socket.socket() as closed:
        closed.bind((own[0], 0))
        beyond = "redis://:secret@%s:%d" % closed.getsockname()
        copy(beyond, target, status=1, says="would get the password in plain")
        copy(beyond, target, "--insecure", status=1, says="cannot be reached")


def test_flags_that_would_be_ignored_are_refused(box):
    plain = "redis://" + box.free_address()
    secure = plain.replace("redis", "rediss")
    for *words, message in [
            (plain, "TO is required"),
            (plain, plain + "/1", "name one in FROM too"),
            (plain, plain, "--tls-ca", "ca.pem", "needs rediss://"),
            (plain, secure, "--from-tls-ca", "ca.pem", "needs rediss:// in FROM"),
            (plain, secure, "needs --to-tls-ca"),
            (plain, secure, "--tls-ca", "ca.pem", "--to-tls-key", "key", "need each other"),
            (plain.replace("//", "//ann@"), plain, "give --from-password-file"),
            (plain, plain, "--timeout", "0s", "more than 0")]:
        copy(*words, status=2, says=message)
