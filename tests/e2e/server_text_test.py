"""Checks the server.txt that a run leaves, and that `quintet trace DIR` prints."""
import re
import signal
import stat

import pytest

from harness.by_hand import Run
from harness.waiting import eventually


def text_at_end(run):
    run.process.signal(signal.SIGINT)
    assert run.process.wait() == 0
    path = run.folder / "server.txt"
    assert stat.S_IMODE(path.stat().st_mode) == 0o600
    return path.read_text()


def nodes_of(text, pattern):
    return sorted(int(node) for node in re.findall(rf"^\S+  node (\d)  {pattern}$", text, re.M))


@pytest.mark.parametrize("phase", [1, 2, 3, 4, 5])
def test_a_run_leaves_what_each_server_did_for_a_write(box, phase):
    run = Run(box, phase)
    lead, nodes = run.lead(), sorted(run.nodes)
    run.type(lead, "PUT colour deep blue")
    run.type(lead, "GET colour", "udp")
    if phase > 2:
        applied = re.compile("event=apply .*verb=put key=colour")
        eventually(lambda: list(filter(applied.search, run.server_lines())),
                   lambda lines: len(lines) == 5, what="not each replica logs the verb and key that it applies")
    assert run.nodes[lead].ask("\x01\x01").startswith("ERROR")
    text = text_at_end(run)

    assert text == box.quintet("trace", run.folder).out
    times = [line[:12] for line in text.splitlines()]
    assert times == sorted(times) or "00:00:0" in times[-1]
    assert nodes_of(text, "apply    PUT colour deep blue.*") == nodes
    assert nodes_of(text, "on disk  PUT colour deep blue.*") == (
        [] if phase <= 2 else [node for node in nodes if phase > 3 or node != lead])
    assert nodes_of(text, "on disk  the decision to commit PUT colour deep blue") == (nodes if phase == 3 else [])
    assert nodes_of(text, "answer   GET colour: VALUE deep blue, after .* ms") == [lead]
    assert nodes_of(text, "refuse   a malformed packet .*") == [lead]
    assert nodes_of(text, "down     stopped") == nodes
    assert not re.search("totals|  gap  ", text)
    assert not any("blue" in line for line in run.server_lines())
    write = text[text.index("request  PUT"):text.index("request  GET")]
    assert nodes_of(text, "read     GET colour: from its own memory; .*") == [lead]
    assert "heartbeat" not in write
    assert write.count("\n") <= {1: 3, 2: 4}.get(phase, 30)


@pytest.mark.parametrize("phase", [4, 5])
def test_the_text_has_a_crash_its_election_and_the_catch_up(box, phase):
    run = Run(box, phase)
    dead, other = run.lead(), run.other()
    run.ctl("kill", dead)
    run.terminal.take(rf"node {dead} is down(.*\n)*.* is the leader")
    run.type(other, "PUT shape round")
    run.ctl("restart", dead)
    run.type(dead, "GET shape")
    text = text_at_end(run)
    assert re.search(rf"node {dead}  down     killed\n.*node {dead}  gap  (.*\n)*.*  leader   wins (.*\n)*"
                     rf".*node {dead}  up       started\n(.*\n)*"
                     rf".*node {dead}  apply    PUT shape round, caught up\n", text)


def test_a_killed_run_leaves_no_text_of_an_earlier_run_but_a_refused_start_keeps_it(box):
    first = Run(box, 5)
    text = text_at_end(first)
    box.quintet("run", "--phase", 5, "--base-port", 0, "--no-such-flag", status=2)
    assert (first.folder / "server.txt").read_text() == text
    second = Run(box, 5)
    second.type(second.lead(), "PUT shape round")
    second.process.signal(signal.SIGKILL)
    second.process.wait()
    assert not (second.folder / "server.txt").exists()
    assert "request  PUT shape round" in box.quintet("trace", second.folder).out


def test_a_log_of_100000_operations_is_told_whole(box):
    (box / "logs").mkdir()
    with open(box / "logs/server-1.log", "w") as log:
        for index in range(1, 100_001):
            for event in (f"request op=c.{index} verb=put key=k", f"propose op=c.{index} index={index} term=1",
                          f"commit term=1 index={index}", f"answer op=c.{index} verb=put result=ok"):
                print(f"2026-11-20T12:00:00.{index:06}Z debug phase=5 node=1 event={event}", file=log)
    assert box.quintet("trace", "logs").out.count("  decide   PUT k …: commit") == 100_000
