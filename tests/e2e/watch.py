"""CHANGES, subscriptions, `quintet watch` and `quintet lock` at real servers."""
import os
import signal
import socket

import recipes  # noqa: F401
import redis
from processes import eventually
from replicas_by_hand import TIMEOUT_S, run_tests, test
from watch_steps import error_of, quintet, serve, write_despite_failures


def connection_to(cluster, node=1):
    return socket.create_connection(("127.0.0.1", cluster.replicas[node].ports["resp"]), TIMEOUT_S)


def messages(subscriber, count):
    got = [subscriber.get_message(timeout=TIMEOUT_S) for _ in range(count)]
    return [(each["channel"], each["data"]) for each in got]


@test(1, 2, 3, 4, 5)
def a_watch_gets_each_change_at_any_replica_with_the_expiry(cluster):
    clients = serve(cluster)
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


@test(1, 2, 3, 4, 5)
def subscribers_get_messages_and_notifications_from_all_replicas(cluster):
    publisher, _, reader = serve(cluster, notify_keyspace_events="Ex$")
    subscriber = reader.pubsub()
    subscriber.subscribe("news")
    subscriber.psubscribe("__keyevent@0__:*")
    assert [count for _, count in messages(subscriber, 2)] == [1, 2]
    publisher.publish("news", "one")
    assert reader.publish("news", "two") == 1
    assert messages(subscriber, 2) == [("news", "one"), ("news", "two")]
    assert cluster.replicas[1].ask("PUTFOR 1 brief v") == "OK"
    assert messages(subscriber, 2) == [("__keyevent@0__:set", "brief"), ("__keyevent@0__:expired", "brief")]


@test(3)
def two_phase_commit_refuses_a_prefix(cluster):
    assert "no order across keys" in error_of(serve(cluster)[0], "CHANGES", "a", "PREFIX")
    watch = quintet(cluster, "watch", "a", "--prefix")
    assert watch.wait() == 1 and "no order across keys" in watch.stderr.read()


@test(3)
def a_request_of_many_long_keys_still_fits_a_transaction(cluster):
    assert serve(cluster)[0].mset({f"{number:<1200}": "v" * 2800 for number in range(1024)})


@test(1, 2)
def wrong_requests_are_refused_and_a_restart_voids_positions(cluster):
    db = serve(cluster)[0]
    for wrong in ["AFTER", "x"], ["AFTER", "1.2.3"], ["COUNT", 0], ["COUNT", 1001], ["BLOCK", -1], ["BLOCK"], ["NEW"]:
        assert error_of(db, "CHANGES", "k", *wrong).startswith("ResponseError")
    db.execute_command("CHANGES", "k")
    db.set("k", 1)
    position, _ = db.execute_command("CHANGES", "k", "PREFIX")
    db = serve(cluster)[0]
    db.set("k", 2)
    for watched in ["k"], ["absent"], ["k", "PREFIX"]:
        assert "GONE" in error_of(db, "CHANGES", *watched, "AFTER", position)


@test(1, 5)
def a_blocked_client_is_answered_in_order_and_freed_when_it_leaves(cluster):
    db = serve(cluster)[0]
    with connection_to(cluster) as client, client.makefile("rb") as answers:
        client.sendall(b"CHANGES k BLOCK 0\r\nECHO last\r\n")
        client.shutdown(socket.SHUT_WR)
        assert answers.read().endswith(b"*0\r\n$4\r\nlast\r\n")
    for request in b"CHANGES k BLOCK 0\r\n", b"SUBSCRIBE c\r\n":
        with connection_to(cluster) as client:
            client.sendall(request)
    eventually(lambda: db.info()["connected_clients"] == 1 and db.pubsub_channels() == [])


@test(1, 5)
def a_subscriber_that_falls_behind_loses_its_connection_not_a_message(cluster):
    db = serve(cluster, history_max="64KiB")[0]
    subscriber = redis.Connection(host="127.0.0.1", port=cluster.replicas[1].ports["resp"], socket_timeout=TIMEOUT_S)
    subscriber.send_command("SUBSCRIBE", "c")
    subscriber.read_response()
    for number in range(600):
        db.publish("c", f"{number:<50000}")
    got = []
    try:
        while True:
            got.append(int(subscriber.read_response()[2]))
    except redis.ConnectionError:
        assert got == list(range(len(got))) and len(got) < 600


@test(4, 5)
def a_replica_without_a_majority_ends_its_watches(cluster):
    db = serve(cluster)[0]
    position, _ = db.execute_command("CHANGES", "k")
    watch = quintet(cluster, "watch", "k", "--timeout", "100ms")
    cluster.replicas[2].kill()
    cluster.replicas[3].kill()
    error = error_of(db, "CHANGES", "k", "AFTER", position, "BLOCK", 0)
    assert "CLUSTERDOWN" in error or "ConnectionError" in error, error
    assert watch.wait() == 1


@test(4, 5)
def quintet_watch_goes_on_at_another_replica_without_a_gap(cluster):
    db = serve(cluster)[1]
    db.pipeline().set("app/old", "two words").sadd("app/set", 1).execute()
    watch = quintet(cluster, "watch", "app/", "--prefix", "--load", "--count", 24)
    first, *keys, last = (watch.stdout.readline().split(" change=")[1].strip() for _ in range(4))
    assert (first, last) == ("reload", "loaded")
    assert sorted(keys) == ["modify key=app/set", 'put key=app/old value="two words"'], keys
    for number in range(20):
        if number == 10:
            cluster.replicas[1].kill()
        write_despite_failures(db, "SETNX", f"app/{number}", number)
    assert [line.split("value=")[1] for line in watch.stdout] == [f"{number}\n" for number in range(20)]
    assert watch.wait() == 0


@test(2, 3, 5)
def quintet_lock_runs_one_command_at_a_time_with_rising_tokens(cluster):
    db = serve(cluster)[0]
    script = "mkdir inside && echo $QUINTET_FENCING_TOKEN >>tokens && rmdir inside && exit 7"
    lockers = [quintet(cluster, "lock", "job", "--", "sh", "-c", script) for _ in range(6)]
    assert [locker.wait() for locker in lockers] == [7] * 6
    with open(f"{cluster.folder}/tokens") as file:
        tokens = [int(line) for line in file]
    assert tokens == sorted(set(tokens)) and len(tokens) == 6 and db.get("job") is None
    assert quintet(cluster, "lock", "job", "--", "no such program").wait() == 127
    loser = quintet(cluster, "lock", "job", "--", "sh", "-c", "echo; until [ -e stolen ]; do sleep 0.01; done")
    loser.stdout.readline()
    db.set("job", "another")
    open(f"{cluster.folder}/stolen", "w").close()
    assert loser.wait() == 75
    assert quintet(cluster, "lock", "job", "--wait", "50ms", "--", "true").wait() == 75


def holder_of_a_lock(cluster, ttl):
    """And the ID of a child of its command. That ignores SIGTERM."""
    locker = quintet(cluster, "lock", "job", "--ttl", ttl, "--", "sh", "-c",
                     "(trap '' TERM; exec sleep 60) >/dev/null 2>&1 & echo $!; wait")
    return locker, int(locker.stdout.readline())


def has_ended(process_id):
    try:
        with open(f"/proc/{process_id}/stat") as status:
            return status.read().split()[2] == "Z"
    except OSError:
        return True


@test(5)
def quintet_lock_renews_and_ends_its_command_when_it_cannot(cluster):
    db = serve(cluster)[0]
    for trouble in lambda: db.set("job", "a thief", px=1), lambda: [cluster.replicas[node].kill() for node in (2, 3)]:
        locker, child = holder_of_a_lock(cluster, "3s")
        renewals = db.execute_command("CHANGES", "job", "AFTER", db.execute_command("REVISION", "job"), "BLOCK", 0)[1]
        assert renewals[0][1] == "put" and locker.poll() is None
        trouble()
        assert locker.wait() == 75 and "the lock is lost" in locker.stderr.read()
        eventually(lambda: has_ended(child))


@test(2)
def the_commands_say_which_server_is_missing_and_a_watch_ends_with_its_reader(cluster):
    locker = quintet(cluster, "lock", "job", "--", "true")
    assert f"it keeps trying: no answer from {cluster.rpc[1]}" in locker.stderr.readline()
    assert quintet(cluster, "lock", "job", "--wait", "1ms", "--", "true").wait() == 1
    assert "two dashes" in quintet(cluster, "lock", "job", "true").stderr.read()
    serve(cluster)[0].set("any", 1)
    assert locker.wait() == 0
    watch = quintet(cluster, "watch", "--prefix", "--load")
    assert "key=any" in [watch.stdout.readline() for _ in range(3)][1]
    watch.stdout.close()
    assert watch.wait() == 0


@test(2)
def quintet_lock_passes_a_signal_on_and_frees_the_lock(cluster):
    db = serve(cluster)[0]
    locker, child = holder_of_a_lock(cluster, "1h")
    locker.terminate()
    assert locker.wait() == 128 + signal.SIGTERM and db.get("job") is None
    if not has_ended(child):
        os.kill(child, signal.SIGKILL)


if __name__ == "__main__":
    run_tests()
