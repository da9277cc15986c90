"""The clocks are a day ahead for a moment, and are then corrected. Lifetimes and absolute times must be right again."""
import struct
import time

import pytest

from harness.backups import back_up, back_up_directory, by_redis, restore_all
from harness.needs import needs
from harness.programs import ROOT, run
from harness.replicas import Replicas
from harness.server import start_server
from harness.waiting import eventually

pytestmark = pytest.mark.ci

DAY_S = 86400
HOUR_S = 3600
# Its commands are shorter than its writes, so Paxos and Raft replay them.
REPLAYED_SCRIPT = """redis.call('del', 'scripted')
redis.call('setrange', 'scripted', 900000, 'end')
redis.call('expireat', 'scripted', ARGV[1])"""


class Clock:
    """The time of day of the servers that get `env`."""

    def __init__(self, box, name="clock"):
        library = box / "shifted_clock.so"
        if not library.exists():
            needs("cc")
            run("cc", "-O1", "-shared", "-fPIC", "-o", library, ROOT / "tests/e2e/shifted_clock.c")
        self.file = box / name
        self.file.write_bytes(bytes(8))
        self.env = {"LD_PRELOAD": str(library), "SHIFT": str(self.file)}

    def set(self, ahead_s):
        with self.file.open("r+b") as file:
            file.write(struct.pack("q", ahead_s))


def ahead_s(server):
    return int(by_redis(server, "TIME")[0]) - time.time()


def go_ahead_and_back(clock, servers):
    """Leaves a lock of an hour, and a key that was seen expired."""
    by_redis(servers[0], "SET", "expired", 1, "EX", HOUR_S)
    clock.set(DAY_S)
    eventually(lambda: all(ahead_s(each) > DAY_S - 5 for each in servers))
    assert by_redis(servers[0], "GET", "expired") is None
    by_redis(servers[0], "SET", "held", 1, "EX", HOUR_S)
    clock.set(0)
    eventually(lambda: all(abs(ahead_s(each)) < 2 for each in servers))


def check_short_lock(taker, reader):
    began = time.monotonic()
    assert by_redis(taker, "SET", "lock", 1, "NX", "PX", 500)
    eventually(lambda: by_redis(reader, "GET", "lock") is None, what="the lock does not expire")
    assert time.monotonic() - began > 0.49


def check_times(writer, reader):
    assert by_redis(reader, "GET", "expired") is None
    assert HOUR_S - 60 < by_redis(reader, "TTL", "held") <= HOUR_S
    check_short_lock(writer, reader)
    end = int(time.time()) + HOUR_S
    by_redis(writer, "SET", "set", 1, "EXAT", end)
    by_redis(writer, "SET", "relative", 1, "EX", HOUR_S)
    by_redis(writer, "EVAL", REPLAYED_SCRIPT, 0, end)
    assert writer.memcache(f"set cached 0 {end} 1", "1") == ["STORED"]
    assert writer.ask(f"PUTFOR {1000 * HOUR_S} line 1") == "OK"
    for key in "set", "scripted", "cached":
        assert end <= by_redis(reader, "EXPIRETIME", key) <= end + 1, key
    for key in "set", "relative", "line":
        assert HOUR_S - 10 < by_redis(reader, "TTL", key) <= HOUR_S, key
    stated = next(line for line in writer.memcache("stats") if line.startswith("STAT time "))
    assert abs(int(stated.split()[2]) - time.time()) < 10


@pytest.mark.parametrize("phase, threads", [(1, 1), (1, 4), (2, 2)])
def test_a_single_server_keeps_lifetimes_and_says_that_it_is_ahead(box, phase, threads):
    clock = Clock(box)
    server = start_server(box, phase, env=clock.env, threads=threads, resp=0, memcache=0, http=0)
    go_ahead_and_back(clock, [server])
    check_times(server, server)
    assert DAY_S - 60 < float(server.metrics()["time_ahead_seconds"]) <= DAY_S
    server.log.shows("event=time_ahead")


def test_a_run_by_hand_names_a_clock_that_was_set_back(box):
    clock = Clock(box)
    by_hand = box.start(box.program("quintet"), "run", "--phase", 1, "--base-port", 0, env=clock.env)
    by_hand.out.shows("Ctrl-C stops it")
    clock.set(-HOUR_S)
    by_hand.out.shows("the clock was set back")
    by_hand.stop()
    for name in "steps.txt", "server.txt":
        assert "the clock was set back" in (box / "logs/phase1_sockets" / name).read_text()


def test_a_lifetime_keeps_its_length_if_a_clock_that_was_set_back_is_corrected(box):
    clock = Clock(box)
    server = start_server(box, 1, env=clock.env, resp=0)
    by_redis(server, "SET", "earlier", 1, "EX", DAY_S)
    clock.set(-HOUR_S)
    by_redis(server, "SET", "held", 1, "EX", DAY_S)
    clock.set(0)
    for key in "earlier", "held":
        assert DAY_S - 60 < by_redis(server, "TTL", key) <= DAY_S


def started_replicas(box, phase, clock):
    replicas = Replicas(box, phase, env=clock.env, resp=0, memcache=0)
    replicas.start_all()
    replicas.works()
    return replicas


@pytest.mark.parametrize("phase", [3, 4, 5])
def test_replicas_share_the_time_across_restarts(box, phase):
    clock = Clock(box)
    replicas = started_replicas(box, phase, clock)
    go_ahead_and_back(clock, list(replicas.values()))
    check_times(replicas[1], replicas[2])
    replicas[3].log.shows("event=time_ahead")
    assert "ahead of the clocks" in box.quintet("ctl", "--servers", replicas.servers, "status").text

    check_short_lock(replicas.start(3), replicas[1])
    for each in replicas.values():
        each.kill()
    replicas.start_all()
    end = int(time.time()) + HOUR_S
    by_redis(replicas[2], "SET", "first", 1, "EXAT", end)
    assert end <= by_redis(replicas[1], "EXPIRETIME", "first") <= end + 1
    replicas.works()
    check_times(replicas[2], replicas[3])


def test_one_wrong_clock_does_not_put_the_cluster_ahead(box):
    wrong = Clock(box)
    replicas = Replicas(box, 5, resp=0, http=0)
    wrong.set(DAY_S)
    replicas.start(1, env=wrong.env)
    replicas.start_all(but=1)
    by_redis(replicas[1], "SET", "held", 1, "EX", HOUR_S)
    wrong.set(0)
    check_short_lock(replicas[1], replicas[2])
    assert HOUR_S - 60 < by_redis(replicas[1], "TTL", "held") <= HOUR_S
    assert [float(each.metrics()["time_ahead_seconds"]) for each in replicas.values()] == [0, 0, 0]


@pytest.mark.parametrize("is_stopped", [False, True])
def test_a_backup_has_the_ends_in_the_time_of_the_clocks(box, is_stopped):
    clock = Clock(box)
    replicas = started_replicas(box, 5, clock)
    go_ahead_and_back(clock, list(replicas.values()))
    replicas.works()
    if is_stopped:
        replicas[1].kill()
        assert "ahead of this machine's clock" in back_up_directory(box, "data1", "saved")
    else:
        back_up(replicas)
    restore_all(replicas, http=0)
    assert HOUR_S - 60 < by_redis(replicas[1], "TTL", "held") <= HOUR_S
    assert float(replicas[1].metrics()["time_ahead_seconds"]) == 0
