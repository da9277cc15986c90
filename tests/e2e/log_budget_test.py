"""Under load a server leaves requests out of its log, and no load makes the log fill a disk."""
import contextlib
import os
import signal
import threading

import pytest

from harness import rpc
from harness.cluster import Cluster
from harness.disks import SmallDisk
from harness.load import Load
from harness.logs import Log
from harness.server import start_server
from harness.waiting import eventually

BURST = 10_000
NOTABLE_BURST = 1000
GIB = 2**30
RPC_GET = 16
SCHEMES = {"tcp": "line", "udp": "udp", "rpc": "rpc"}


@contextlib.contextmanager
def gap_in(server, line="PING"):
    """Keeps the server busy enough for a gap."""
    done = threading.Event()

    def flood():
        while not done.is_set():
            server.tell(*[line] * 2000)
            done.wait(0.05)

    thread = threading.Thread(target=flood)
    thread.start()
    try:
        server.log.shows("event=skips_lines of=info")
        yield
    finally:
        done.set()
        thread.join()


def ops_of(log, event):
    return sorted(line["op"] for line in log.events(event))


# --- the budget ---

@pytest.mark.parametrize("phase, port",
                         [(1, "tcp"), (1, "udp"), (2, "rpc"), (3, "tcp"), (4, "udp"), (5, "tcp"), (5, "rpc")])
def test_a_burst_is_logged_and_then_the_log_has_a_gap_until_the_load_ends(box, phase, port):
    server = start_server(box, phase, **({"threads": 4} if phase <= 2 else {}))
    server.comes_to_answer("PUT first 1", "OK$")
    load = Load(box, server.addresses[port], scheme=SCHEMES[port], history=None, clients=16, keys=100, ids=True,
                no_fill=True, seconds=600)
    server.log.shows("event=skips_lines of=info")
    load.stop()
    eventually(lambda: server.log.count("event=skipped_lines") == server.log.count("event=skips_lines"))
    server.ask("GET afterwards")
    server.stop()
    assert server.log.count("event=request .*key=afterwards") == 1
    assert server.log.count("event=request") > BURST
    assert ops_of(server.log, "request") == ops_of(server.log, "answer")


def test_the_lines_in_the_log_and_those_of_its_gaps_add_up(box):
    server = start_server(box, 1, threads=4)
    for _ in range(20):
        server.tell(*["GET a"] * 5000, *["nonsense"] * 100)
    server.stop()
    missing = sum(int(gap["count"]) for gap in server.log.events("skipped_lines"))
    assert missing > 0
    assert server.log.count("event=(request|answer|malformed) ") + missing == 20 * (2 * 5000 + 100)


def test_the_level_debug_has_no_budget(box):
    server = start_server(box, 1, log_level="debug")
    server.tell(*["GET a"] * 3 * BURST, *["x"] * 3 * NOTABLE_BURST)
    server.stop()
    assert [server.log.count(f"event={name} ") for name in ("answer", "malformed")] == [3 * BURST, 3 * NOTABLE_BURST]


def test_failed_and_malformed_requests_appear_in_a_gap(box):
    server = start_server(box, 2)
    server.ask("@c.1 PUT a 1")
    with gap_in(server):
        for port in "tcp", "udp":
            assert "ERROR" in server.ask(f"@c.1 PUT reused-{port} 2", port)
            server.log.shows(f"event=request op=c.1 .*key=reused-{port}.*\n.*event=answer op=c.1 .*result=bad_request")
            server.ask("nonsense", port)
            server.log.shows(f"event=malformed .*transport={port}")
        rpc.call(server, RPC_GET, b"\xff")
        server.log.shows("event=answer .*transport=rpc .*result=invalid_argument")
        assert server.log.count("event=request .*transport=rpc") == 1


def test_a_slow_write_appears_in_a_gap_with_its_key_and_its_time_of_arrival(box):
    cluster = Cluster(box, 3, replicas=2)
    cluster[1].comes_to_answer("PUT a 1", "OK$")
    with gap_in(cluster[1]), cluster[1].talk() as talk:
        cluster.pause(2)
        talk.send("@c.1 PUT slow 1")
        talk.read()
        cluster[1].log.shows("event=answer op=c.1 ")
    assert cluster[1].log.count("event=request op=c.1 .*verb=put key=slow") == 1
    cluster.stop()
    assert "set back" not in box.quintet("trace", "cluster", "--op", "c.1").out


@pytest.mark.parametrize("level, most", [("info", BURST + NOTABLE_BURST), ("warn", NOTABLE_BURST)])
def test_a_flood_of_malformed_lines_is_not_logged(box, level, most):
    server = start_server(box, 1, log_level=level)
    for _ in range(100):
        server.tell(*["x"] * 2000)
    server.stop()
    assert most <= server.log.count("event=malformed") < 3 * most


# --- the limit ---

@pytest.mark.parametrize("phase", [1, 5])
def test_a_log_ends_at_a_tenth_of_its_volume(box, phase):
    disk = SmallDisk(box, "volume", mib=10)
    disk.skip_unless_mounted()
    server = start_server(box, phase, log="volume/server.log", log_level="debug", resp=0)
    for _ in range(10):
        server.tell(*[f"PUT {'k' * 200} 1"] * 1000)
        server.call("SET", "redis", "1")
    server.stop()
    assert 2**19 < server.log.path.stat().st_size < 2**20 + 10_000
    assert server.log.count(" warn .*event=skips_lines of=all limit_bytes=1048576 ") == 1
    assert server.log.count("event=started") == 1
    after = server.log.text.partition("event=skips_lines")[2]
    assert "event=stopped" in after and not any(word in after for word in (" op=", " debug ", "dialect_", "connected"))


@pytest.mark.parametrize("make_room", [
    pytest.param(os.unlink, id="delete"),
    pytest.param(lambda path: os.truncate(path, 0), id="truncate"),
    pytest.param(lambda path: os.rename(path, f"{path}.1"), id="rotate")])
def test_a_full_log_continues_without_a_signal(box, make_room):
    path = box.write("server.log", "")
    os.truncate(path, GIB)  # a hole, which takes no space
    server = start_server(box, 1)
    server.ask("GET before")

    def tail():
        with open(path, "rb") as file:
            file.seek(GIB)
            return file.read()

    assert b"before" not in eventually(tail, lambda text: b"event=skips_lines of=all" in text)
    make_room(path)
    server.ask("GET after")
    server.log.shows("event=skipped_lines of=all (.*\n)*.*event=request .*key=after")


def test_a_deleted_log_is_replaced_but_a_renamed_one_waits_for_its_signal(box):
    server = start_server(box, 1)
    server.log.path.unlink()
    server.ask("GET deleted")
    server.log.shows("key=deleted")
    server.log.path.rename(box / "old.log")
    server.ask("GET renamed")
    Log(box / "old.log").shows("key=renamed")
    server.signal(signal.SIGHUP)
    eventually(server.log.path.exists)
