"""`quintet trace` finds operations in logs, and follows one through every replica."""
import re

import pytest

from harness.cluster import Cluster
from harness.written_run import Run


@pytest.fixture
def made(box):
    """Ten operations, a second apart, each slower than the one before."""
    box.write("made/client.log", "".join(
        f"2026-01-01T00:00:0{n}.000000Z info phase=1 client=c event=request op=c.{n} verb=get key=k\n"
        f"2026-01-01T00:00:0{n}.0{n}0000Z info phase=1 client=c event=answer op=c.{n} result=not_found us={n}0000\n"
        for n in range(10)))


@pytest.mark.parametrize("words, operations", [
    ("made --slowest 3", ["c.9", "c.8", "c.7"]),
    ("made --between 2s 3500ms", ["c.3", "c.2"]),
    ("--between 2s 3500ms --slowest 1 made", ["c.3"]),
])
def test_operations_are_found_without_their_ids(box, made, words, operations):
    assert re.findall(" --op=(.*)", box.quintet("trace", *words.split()).out) == operations


def test_trace_exits_with_1_and_a_reason_if_the_interval_has_no_operations(box, made):
    assert box.quintet("trace", "made", "--between", "20s", "30s", status=1).err


def test_between_with_only_one_time_is_a_usage_error(box, made):
    box.quintet("trace", "made", "--between", "3s", status=2)


def test_inside_a_gap_trace_says_that_a_request_is_not_logged(box):
    run = Run(box, "phase1_sockets", 1)
    run.start(0)
    run.server(500, "skips_lines of=info")
    run.history([(1000, "put", "ok", 1)])
    run.start(3000)  # after a crash, whose time no log has
    run.stop(4000)
    run.save()
    for words in ["--op", "load.1000"], ["--slowest", 1]:
        text = box.quintet("trace", "logs", *words).out
        assert "not logged" in text and "was down" not in text, text
    assert "not logged" in box.quintet("trace", "logs", "--op", "other.1", status=1).err


def test_inside_a_gap_the_time_after_a_failed_attempt_is_not_blamed_on_the_network(box):
    run = Run(box, "phase1_sockets", 1)
    run.start(0)
    run.server(500, "skips_lines of=info")
    run.log("client.log", 1000, "client=c event=request op=c.1 verb=put key=k value=v")
    run.served(1001, result="unavailable", op="c.1")
    run.log("client.log", 1090, "client=c event=answer op=c.1 result=ok us=90000")
    run.stop(4000)
    run.save()
    text = box.quintet("trace", "logs", "--op", "c.1").out
    assert "Not logged: 90 ms" in text and "on the way" not in text, text


@pytest.fixture
def by_hand(box):
    """Logs of manual runs. The clients' logs lie in phase 1's folder, whichever phase they talked to."""
    def write(name, *lines):
        box.write(f"hand/{name}", "".join(f"2026-01-01T12:00:0{time}Z info {text}\n" for time, text in lines))

    def asked(phase):
        return [(f"{phase}.000000", f"phase=1 client=c event=request op=c.{phase} verb=put key=k value=v"),
                (f"{phase}.020000", f"phase=1 client=c event=answer op=c.{phase} result=ok us=20000")]

    def served(phase, decision):
        event = f"phase={phase} node=1 event="
        return [(f"{phase}.001000", f"{event}request op=c.{phase} transport=tcp verb=put key=k"),
                (f"{phase}.018000", f"{event}{decision} from={phase - 2} us=17000"),
                (f"{phase}.019000", f"{event}answer op=c.{phase} transport=tcp verb=put result=ok us=18000")]

    write("phase1_sockets/tcp_client.log", *asked(4), *asked(5))
    write("phase1_sockets/udp_client.log", ("6.000000", "phase=1 client=d event=request op=d.1 verb=get key=k"))
    write("phase4_paxos/client.log", *served(4, "chosen slot=1"))
    write("phase5_raft/logs/server-1.log", *served(5, "commit index=1"))
    return box / "hand"


def test_an_operation_has_the_lines_of_its_client_and_of_its_server(box, by_hand):
    trace = box.quintet("trace", by_hand, "--op", "c.5", env={"TZ": "XYZ-2"}).out
    assert len(re.findall("  (request|answer) .*", trace)) == 4
    assert "node 3's acknowledgement" in trace, "the phase that served it explains it"
    assert "14:00:05.000 XYZ" in trace, "the time of day is local, and names its zone"


def test_the_slowest_operations_are_listed_under_the_phase_that_served_them(box, by_hand):
    listing = box.quintet("trace", by_hand, "--slowest", 5).out
    assert re.findall("trace .*/(.*)", listing) == ["phase4_paxos --op=c.4", "phase5_raft --op=c.5"]
    assert "node 2's acceptance" in listing, "even if its server logs to a file called client.log"


def test_an_operation_that_reached_no_server_shows_the_lines_of_its_client(box, by_hand):
    assert "  request verb=get" in box.quintet("trace", by_hand, "--op", "d.1").out


@pytest.mark.parametrize("phase", [3, 4, 5])
def test_an_operation_without_an_id_is_followed_through_every_replica(box, phase):
    cluster = Cluster(box, phase, replicas=3, log_level="debug")
    assert cluster[2].ask("PUT k v") == "OK"
    cluster[2].log.shows("event=answer .*verb=put")
    op = cluster[2].log.shows(r"event=request op=(\S+) .*verb=put")[1]
    for node in 1, 3:
        cluster[node].log.shows(f"op={re.escape(op)} ")
    cluster.stop()

    trace = box.quintet("trace", cluster.dir, "--op", op)
    assert len(re.findall(" (request from|answer to).*", trace.out)) == 2
    steps = [line for line in trace.lines if re.search(" [a-z_]+ [a-z]+=", line) and "----" not in line]
    assert len({step.find(" o ") for step in steps}) == 3, "each node has steps in its column"
