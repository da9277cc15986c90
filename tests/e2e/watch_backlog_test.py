"""Writes to other keys leave subscribers and watchers of real servers alone."""
import pytest

from harness.stores import redis, serve
from harness.waiting import TIMEOUT_S


def deep(phase):
    return pytest.param(phase, marks=pytest.mark.deep)


def overrun(db):
    for _ in range(4):
        db.set("other", "v" * 100_000)


@pytest.mark.parametrize("phase", [1, 2, deep(3), deep(4), deep(5)])
def test_other_keys_and_channels_close_no_subscriber_that_pauses(replicas):
    db = serve(replicas, history_max="64KiB", notify_keyspace_events="Eg$")[0]
    subscribers = []
    for request in ("SUBSCRIBE", "news", "__keyevent@0__:del"), ("PSUBSCRIBE", "*ws", "*:del"):
        subscriber = redis.Connection(host="127.0.0.1", port=replicas[1].ports["resp"], socket_timeout=TIMEOUT_S)
        subscriber.send_command(*request)
        assert [subscriber.read_response()[2] for _ in range(2)] == [1, 2]
        subscribers.append(subscriber)
    for number in range(10):
        db.publish("news", f"{number:<1000000}")
    for _ in range(20):
        db.publish("sport", "m" * 1_000_000)
    overrun(db)
    db.delete("other")
    db.flushdb()
    overrun(db)
    db.publish("news", "last")
    for subscriber in subscribers:
        got = [subscriber.read_response()[-1].strip().decode() for _ in range(12)]
        subscriber.disconnect()
        assert got == [*map(str, range(10)), "other", "last"]


@pytest.mark.parametrize("phase", [1, 2, 3, deep(4), 5])
def test_a_client_that_polls_gets_its_changes_although_other_keys_overrun_the_history(replicas):
    db = serve(replicas, history_max="64KiB")[0]
    watched = ["k"] if replicas.phase == 3 else ["k", "PREFIX"]
    position, _ = db.execute_command("CHANGES", *watched)
    for value in "123":
        overrun(db)
        db.set("k", value)
        overrun(db)
        position, changes = db.execute_command("CHANGES", *watched, "AFTER", position, "BLOCK", 0)
        assert [change[1:] for change in changes] == [["put", "k", value]]


@pytest.mark.parametrize("phase", [2, 5])
def test_quintet_watch_loads_once_while_other_keys_are_busy(box, replicas):
    db = serve(replicas, history_max="64KiB")[0]
    db.mset({f"config/{number}": number for number in range(400)})
    watch = box.start(box.program("quintet"), "watch", "config/", "--prefix", "--load", "--count", 403,
                      "--servers", replicas.rpc[1])
    lines = []
    while not lines or "change=loaded" not in lines[-1]:
        lines.append(watch.out.take())
        if len(lines) % 40 == 1:
            overrun(db)
    overrun(db)
    db.set("config/last", 1)
    assert len(lines) == 402 and "change=put key=config/last" in watch.finish().lines[-1]
