"""CHANGES, subscriptions, `quintet watch` and `quintet lock` at real servers."""
import signal
import socket
import subprocess

import pytest

from harness.process import has_ended
from harness.stalls import undisturbed
from harness.stores import error_of, may_be_refused, redis, serve, until_served
from harness.waiting import TIMEOUT_S, eventually


def deep(phase):
    return pytest.param(phase, marks=pytest.mark.deep)


@pytest.fixture
def quintet(box, replicas):
    """Starts a subcommand for the servers of this test."""
    servers = replicas.servers if replicas.phase >= 3 else replicas.rpc[1]
    return lambda name, *words, **how: box.start(box.program("quintet"), name, "--servers", servers, *words, **how)


def messages(subscriber, count):
    got = [subscriber.get_message(timeout=TIMEOUT_S) for _ in range(count)]
    return [(each["channel"], each["data"]) for each in got]


@pytest.mark.parametrize("phase", [1, deep(2), 3, deep(4), 5])
def test_a_watch_gets_each_change_at_any_replica_with_the_expiry(replicas):
    clients = serve(replicas)
    position, _ = clients[1].execute_command("CHANGES", "k")
    pipeline = clients[0].pipeline(transaction=False).set("k", 1).set("other", 0).incr("k").delete("k")
    pipeline.eval("return redis.call('sadd', 'k', 'x')", 0).set("k", 3, px=1).execute()
    seen = []
    while len(seen) < 6:
        client = clients[len(seen) % 3]
        position, changes = client.execute_command("CHANGES", "k", "AFTER", position, "COUNT", 1, "BLOCK", 0)
        seen += [(kind, value) for _, kind, _, value in changes]
    assert seen == [("put", "1"), ("put", "2"), ("delete", None), ("modify", None), ("put", "3"), ("expire", None)]
    assert clients[2].execute_command("CHANGES", "k", "AFTER", position, "BLOCK", 20)[1] == []


@pytest.mark.parametrize("phase", [1, deep(2), 3, deep(4), 5])
def test_subscribers_get_messages_and_notifications_from_all_replicas(replicas):
    publisher, _, reader = serve(replicas, notify_keyspace_events="Ex$")
    subscriber = reader.pubsub()
    subscriber.subscribe("news")
    subscriber.psubscribe("__keyevent@0__:*")
    assert [count for _, count in messages(subscriber, 2)] == [1, 2]
    publisher.publish("news", "one")
    assert reader.publish("news", "two") == 1
    assert messages(subscriber, 2) == [("news", "one"), ("news", "two")]
    assert replicas[1].ask("PUTFOR 1 brief v") == "OK"
    assert messages(subscriber, 2) == [("__keyevent@0__:set", "brief"), ("__keyevent@0__:expired", "brief")]


@pytest.mark.parametrize("phase", [3])
def test_two_phase_commit_refuses_a_prefix(replicas, quintet):
    assert "no order across keys" in error_of(serve(replicas)[0].execute_command, "CHANGES", "a", "PREFIX")
    assert "no order across keys" in quintet("watch", "a", "--prefix").finish(status=1).err


@pytest.mark.parametrize("phase", [3])
def test_a_request_of_many_long_keys_still_fits_a_transaction(replicas):
    db, items = serve(replicas)[0], {f"{number:<1200}": "v" * 2800 for number in range(1024)}
    assert until_served(db.mset, items)  # on a busy machine a vote may come too late


@pytest.mark.parametrize("phase", [1, 2])
def test_wrong_requests_are_refused_and_a_restart_voids_positions(replicas):
    db = serve(replicas)[0]
    for wrong in ["AFTER", "x"], ["AFTER", "1.2.3"], ["COUNT", 0], ["COUNT", 1001], ["BLOCK", -1], ["BLOCK"], ["NEW"]:
        assert error_of(db.execute_command, "CHANGES", "k", *wrong).startswith("ResponseError")
    db.execute_command("CHANGES", "k")
    db.set("k", 1)
    position, _ = db.execute_command("CHANGES", "k", "PREFIX")
    db = serve(replicas)[0]
    db.set("k", 2)
    for watched in ["k"], ["absent"], ["k", "PREFIX"]:
        assert "GONE" in error_of(db.execute_command, "CHANGES", *watched, "AFTER", position)


@pytest.mark.parametrize("phase", [1, 5])
def test_a_blocked_client_is_answered_in_order_and_freed_when_it_leaves(replicas):
    db = serve(replicas)[0]
    with replicas[1].connect("resp") as client, client.makefile("rb") as answers:
        client.sendall(b"CHANGES k BLOCK 0\r\nECHO last\r\n")
        client.shutdown(socket.SHUT_WR)
        assert answers.read().endswith(b"*0\r\n$4\r\nlast\r\n")
    for request in b"CHANGES k BLOCK 0\r\n", b"SUBSCRIBE c\r\n":
        with replicas[1].connect("resp") as client:
            client.sendall(request)
    eventually(lambda: db.info()["connected_clients"] == 1 and db.pubsub_channels() == [])


@pytest.mark.parametrize("phase", [1, deep(5)])
def test_a_subscriber_that_falls_behind_loses_its_connection_not_a_message(replicas):
    db = serve(replicas, history_max="64KiB")[0]
    subscriber = redis.Connection(host="127.0.0.1", port=replicas[1].ports["resp"], socket_timeout=TIMEOUT_S)
    subscriber.send_command("SUBSCRIBE", "c")
    subscriber.read_response()
    for number in range(600):
        db.publish("c", f"{number:<50000}")
    got = []
    with pytest.raises(redis.ConnectionError):
        while True:
            got.append(int(subscriber.read_response()[2]))
    assert got == list(range(len(got))) and len(got) < 600


@pytest.mark.parametrize("phase", [deep(4), 5])
def test_a_replica_without_a_majority_ends_its_watches(replicas, quintet):
    db = serve(replicas)[0]
    position, _ = db.execute_command("CHANGES", "k")
    watch = quintet("watch", "k", "--timeout", "100ms")
    replicas[2].kill()
    replicas[3].kill()
    error = error_of(db.execute_command, "CHANGES", "k", "AFTER", position, "BLOCK", 0)
    assert "CLUSTERDOWN" in error or "ConnectionError" in error, error
    assert watch.wait() == 1


@pytest.mark.parametrize("phase", [deep(4), 5])
def test_quintet_watch_goes_on_at_another_replica_without_a_gap(replicas, quintet):
    db = serve(replicas)[1]
    db.pipeline().set("app/old", "two words").sadd("app/set", 1).execute()
    watch = quintet("watch", "app/", "--prefix", "--load", "--count", 24)
    first, *keys, last = (watch.out.take().split(" change=")[1].strip() for _ in range(4))
    assert (first, last) == ("reload", "loaded")
    assert sorted(keys) == ["modify key=app/set", 'put key=app/old value="two words"'], keys
    for number in range(20):
        if number == 10:
            replicas[1].kill()
        until_served(db.setnx, f"app/{number}", number)
    assert [line.split("value=")[1] for line in watch.finish().lines[4:]] == [str(number) for number in range(20)]


@pytest.mark.parametrize("phase", [2, deep(3), 5])
def test_quintet_lock_runs_one_command_at_a_time_with_rising_tokens(box, replicas, quintet):
    db = serve(replicas)[0]
    script = "mkdir inside && echo $QUINTET_FENCING_TOKEN >>tokens && rmdir inside && exit 7"
    lockers = [quintet("lock", "job", "--", "sh", "-c", script) for _ in range(6)]
    assert [locker.wait() for locker in lockers] == [7] * 6
    tokens = [int(line) for line in (box / "tokens").read_text().splitlines()]
    assert tokens == sorted(set(tokens)) and len(tokens) == 6 and db.get("job") is None
    assert quintet("lock", "job", "--", "no such program").wait() == 127
    loser = quintet("lock", "job", "--", "sh", "-c", "echo; read -r line", stdin=subprocess.PIPE)
    loser.out.take()
    db.set("job", "another")
    loser.type("\n")
    assert loser.wait() == 75
    assert quintet("lock", "job", "--wait", "50ms", "--", "true").wait() == 75


def holder_of_a_lock(quintet, ttl):
    """Returns it, and the ID of a child of its command. The child ignores SIGTERM, and ends with the test's pipe."""
    script = "exec 3<&0; (trap '' TERM; exec cat <&3) >/dev/null 2>&1 & echo $!; wait"
    locker = quintet("lock", "job", "--ttl", ttl, "--", "sh", "-c", script, stdin=subprocess.PIPE)
    return locker, int(locker.out.take())


@pytest.mark.ci
@pytest.mark.real_time
@may_be_refused()
def test_quintet_lock_renews_and_ends_its_command_when_it_cannot(replicas, quintet):
    db = serve(replicas)[0]
    for trouble in lambda: db.set("job", "a thief", px=1), lambda: [replicas[node].kill() for node in (2, 3)]:
        locker, child = holder_of_a_lock(quintet, "3s")
        renewals = db.execute_command("CHANGES", "job", "AFTER", db.execute_command("REVISION", "job"), "BLOCK", 0)[1]
        is_renewed = renewals[0][1] == "put" and locker.is_running and not has_ended(child)
        undisturbed(is_renewed or locker.wait() != 75, "the lock expired before the trouble")
        assert is_renewed
        trouble()
        assert "the lock is lost" in locker.finish(status=75).err
        eventually(lambda: has_ended(child))


@pytest.mark.ci
@pytest.mark.parametrize("phase", [2])
def test_the_commands_say_which_server_is_missing_and_a_watch_ends_with_its_reader(replicas, quintet):
    locker = quintet("lock", "job", "--", "true")
    assert f"this client keeps trying: no answer from {replicas.rpc[1]}" in locker.err.take()
    assert quintet("lock", "job", "--wait", "1ms", "--", "true").wait() == 1
    assert "two dashes" in quintet("lock", "job", "true").finish(status=2).err
    serve(replicas)[0].set("any", 1)
    assert locker.wait() == 0
    watch = quintet("watch", "--prefix", "--load", stdout=subprocess.PIPE)
    assert b"key=any" in [watch.popen.stdout.readline() for _ in range(3)][1]
    watch.popen.stdout.close()
    assert watch.wait() == 0


@pytest.mark.parametrize("phase", [2])
def test_a_key_in_brackets_is_locked_and_watched_as_typed(replicas, quintet):
    db = serve(replicas)[0]
    for key in "[a]", "[]", "[a,b]", "[[a]]":
        db.set(key, "another")
        assert quintet("lock", key, "--wait", "0s", "--", "true").wait() == 75
        assert f"key={key} value=another" in quintet("watch", key, "--load", "--count", 2).finish().out


@pytest.mark.parametrize("phase", [2])
def test_quintet_lock_passes_a_signal_on_and_frees_the_lock(replicas, quintet):
    db = serve(replicas)[0]
    locker = quintet("lock", "job", "--ttl", "1h", "--", "sh", "-c", "exec 3<&0; cat <&3 & echo $!; wait",
                     stdin=subprocess.PIPE)
    child = int(locker.out.take())
    assert locker.stop(signal.SIGTERM) == 128 + signal.SIGTERM and db.get("job") is None and has_ended(child)
