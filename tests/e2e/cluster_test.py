"""`quintet cluster` and `quintet ctl` with real processes.

The replicas are phase 1's server, a stand-in for replicas with peers, and servers that do not start.
"""
import os
import re
import signal
import time

import pytest

from harness.cluster import Cluster
from harness.logs import Log
from harness.process import has_ended
from harness.programs import loses_output
from harness.waiting import eventually

STAND_IN = """#!/bin/bash
while [ $# -gt 0 ]; do
  case "$1" in
    --tcp | --udp | --http | --log) kept+=("$1" "$2") ;;
    --peers) echo "peers $2" >&2 ;;
    --mute-node)
      if [ "$node" = "$2" ]; then
        echo ready tcp={closed} rpc={closed} http={closed}
        exec tail -f /dev/null
      fi
      ;;
    --fail-node) [ "$node" != "$2" ] || {{ echo "stand_in: no $2 today" >&2; exit 3; }} ;;
    --node) node=$2 ;;
    --join) shift && continue ;;
  esac
  shift 2
done
exec "{server}" "${{kept[@]}}"
"""

SCENARIO = """scenario what real processes can do, and what they cannot
nodes 5
at 10ms for 100ms crash 1
at 20ms for 50ms pause 2
at 30ms for 50ms partition alone of 3 healing=20ms
at 40ms for 50ms disk 4 slow
at 50ms for 50ms storm loss=10%
expect linearizable
"""


@pytest.fixture
def phase():
    return 1


@pytest.fixture
def stand_in(box):
    """Takes the flags of a replica with peers, and runs phase 1's server."""
    script = STAND_IN.format(closed=box.free_address(), server=box.program("phase1_server"))
    return box.write("stand_in", script, mode=0o755)


@pytest.fixture
def five(box, stand_in):
    return Cluster(box, 5, server=stand_in)


def test_a_killed_replica_starts_again_at_the_same_address(cluster):
    address = cluster[1].addresses["tcp"]
    assert cluster[1].ask("PING") == "OK"
    first = cluster.status()[1]
    assert first.state == "running"
    cluster.ctl("kill", 1)
    assert cluster.ctl("kill", 1, status=1).complaint(), "killing it twice is refused with a reason"
    cluster.ctl("restart", 1)
    assert cluster[1].ask("PING") == "OK"
    assert cluster.status()[1].pid != first.pid
    assert cluster[1].addresses["tcp"] == address


def test_a_paused_replica_goes_on(cluster):
    cluster.pause(1)
    assert cluster.status()[1].state == "paused"
    cluster.ctl("resume", 1)
    assert cluster[1].ask("PING") == "OK"


def test_an_unknown_word_is_refused_in_one_line(cluster):
    assert cluster.ctl("dance", status=2).complaint()


def test_a_second_cluster_in_the_same_folder_is_refused(box, cluster):
    box.quintet("cluster", "--phase", 1, "--dir", cluster.dir, "--base-port", 0, status=1)


def test_a_tool_fails_if_its_output_is_lost(box, cluster):
    quintet, logs = cluster.quintet, cluster.dir / "logs"
    bench = ["bench", "--target", f"line://{cluster.addresses()}", "--keys", 10, "--ops", 20, "--clients", 2]
    loses_output(quintet, "ctl", "--dir", cluster.dir, "status")
    loses_output(quintet, *bench)
    lost = box.quintet(*bench, "--history", "/dev/full", status=1)
    assert "/dev/full: not all of the history could be written" in lost.text
    box.quintet(*bench, "--history", "history.jsonl")
    loses_output(quintet, "check", box / "history.jsonl", status=2)  # as a check that cannot tell
    answers = eventually(lambda: cluster[1].log.events("answer"))
    loses_output(quintet, "trace", logs, "--op", answers[0]["op"])
    loses_output(quintet, "compare", logs)


def test_a_cluster_whose_ready_line_is_lost_ends_with_its_replica(box):
    loses_output(box.program("quintet"), "cluster", "--phase", 1, "--dir", box / "unheard", "--base-port", 0)
    Log(box / "unheard/logs/cluster.log").shows("event=cluster_stopped")


def test_ctrl_c_stops_the_cluster_and_its_paused_replica(cluster):
    replica = cluster.status()[1].pid
    cluster.pause(1)
    assert cluster.process.stop(signal.SIGINT) == 0
    eventually(lambda: has_ended(replica))
    assert not (cluster.dir / "control.sock").exists()
    assert "no cluster runs in" in cluster.ctl("status", status=1).text


def test_a_killed_cluster_takes_its_paused_replica_and_its_socket_along(box, cluster):
    cluster.stop()
    cluster = Cluster(box, 1)  # a folder can be used again
    replica = cluster.status()[1].pid
    cluster.pause(1)
    cluster.process.kill()
    eventually(lambda: has_ended(replica))
    eventually(lambda: not (cluster.dir / "control.sock").exists())


def test_each_of_five_replicas_has_a_folder_and_links_of_its_own(five):
    assert five.process.out.count("^node [1-5] ") == 5
    told = [Log(five.dir / f"logs/server-{node}.err").text for node in five]
    peers = [re.fullmatch(r"peers 1=(.*),2=(.*),3=(.*),4=(.*),5=(.*)\n", text) for text in told]
    assert all(peers), told
    assert len({address for each in peers for address in each.groups()}) == 25
    assert len(list(five.dir.glob("data/node[1-5]"))) == 5


def test_impossible_faults_are_refused(five):
    assert "node 2 is in two groups of the partition" in five.ctl("partition", "1,2", "2,3", status=None).err
    assert "no more than 100% of the messages" in five.ctl("storm", "loss=200%", status=None).err
    assert "neither repeats nor changes data" in five.ctl("storm", "flip=5%", status=None).err
    assert "repeat ignored" in five.ctl("for", "50ms", "storm", "loss=1%", "repeat=5%").text


def test_links_are_cut_and_healed(five):
    for fault, cut in ("partition 1,2 3,4,5", 12), ("cut 1 to 2", 13), ("heal", 0):
        five.ctl(*fault.split())
        assert f"links: {cut} of 20 cut" in five.ctl("status").out


def test_a_scenario_is_played_as_far_as_processes_can(box, five):
    played = five.ctl("play", box.write("faults.scn", SCENARIO)).text
    assert re.search("disk 4 slow.*: skipped, ", played)
    assert re.search("^not played here: expect ", played, re.MULTILINE)
    assert [row.state for row in five.status().values()] == 5 * ["running"]
    five.stop()  # completes the log
    assert five.log.count("event=fault_skipped fault=disk") == 1
    assert five.log.count("event=fault_begins") == five.log.count("event=fault_ends") > 0


@pytest.mark.parametrize("lines, words", [
    ("at 0s for 10ms disk 1 slow\nat 0s when event=leader crash 1\nend 1s", "every fault of the scenario was skipped"),
    ("nodes 5\nat 0s for 10ms slow 1 2\nat 0s for 10ms storm", "its settings change nothing"),
    ("network loss=5%", "no faults to play")], ids=["skipped", "empty", "none"])
def test_a_scenario_of_which_no_fault_is_played_fails(box, five, lines, words):
    assert words in five.ctl("play", box.write("faults.scn", lines), status=1).text


def test_a_played_scenario_names_each_line_and_setting_without_effect(box, five):
    lines = "nodes 3\ndefault_timeouts\nexpect successes after 1s\nat 0s for 10ms cut 1 2 refusals=50%"
    played = five.ctl("play", box.write("faults.scn", lines)).text
    assert "not played here: nodes, default_timeouts, expect " in played and "refusals ignored" in played


def test_a_crash_wipes_the_disk_although_another_crash_outlasts_it(box, five):
    stored = five.dir / "data/node1/stored"
    stored.touch()
    five.ctl("play", box.write("faults.scn", "at 0s for 1s crash 1\nat 10ms for 10ms crash 1 disk=wiped\n"))
    assert five.status()[1].state == "running" and not stored.exists()


def test_a_scenario_that_is_not_there_is_refused(box, five):
    five.ctl("play", box / "nothing.scn", status=1)


def undo_and_repeat_two_faults(cluster):
    """Both are repeated before their ends. A slow machine needs longer faults for that. Returns their length."""
    for lasts_ms in 300, 1500, 7500:
        first_end = time.monotonic() + lasts_ms / 1000
        for command in "for {}ms pause 2", "resume all", "pause 2", "for {}ms cut 1 2", "heal", "cut 1 2":
            cluster.ctl(*command.format(lasts_ms).split())
        if time.monotonic() < first_end:
            return lasts_ms
        cluster.ctl("resume", "all")
        cluster.ctl("heal")
    pytest.fail("each fault ended before it was repeated")


def test_the_end_of_a_fault_that_was_undone_does_not_undo_the_next(box, five):
    after_both_ends_ms = undo_and_repeat_two_faults(five) + 200
    five.ctl("play", box.write("later.scn", f"nodes 5\nat {after_both_ends_ms}ms for 10ms pause 3\n"))
    assert five.status()[2].state == "paused"
    assert "links: 2 of 20 cut" in five.ctl("status").out


def test_a_replica_that_dies_by_itself_is_noticed_and_can_start_again(five):
    os.kill(five.status()[4].pid, signal.SIGKILL)
    five.process.err.shows("node 4 ended by itself")
    five.ctl("restart", "all")
    assert five.stop().status == 0


def test_a_cluster_that_inherits_an_ignored_sigchld_sees_its_replicas_end(box):
    cluster = Cluster(box, 1, wrapper=["env", "--ignore-signal=CHLD"])  # as some supervisors start programs
    cluster.ctl("kill", 1)
    cluster.ctl("restart", 1)
    assert cluster.process.stop() == 0


def test_without_a_terminal_sighup_makes_a_cluster_go_on_in_new_logs(cluster):
    log = cluster[1].log.path
    log.rename(f"{log}.1")
    cluster.process.signal(signal.SIGHUP)
    eventually(log.exists)
    assert cluster.process.stop() == 0


def test_a_replica_that_cannot_serve_is_named_and_the_cluster_gets_ready(box, stand_in):
    cluster = Cluster(box, 5, server=stand_in, ready_within="100ms", mute_node=3)
    cluster.process.err.shows(r"^quintet cluster: node 3 cannot serve yet; see .*/server-3\.log$")


@pytest.mark.parametrize("phase", [3])
def test_at_ready_the_replicas_have_heard_of_each_other(cluster):
    cluster.ctl("kill", 3)
    assert cluster[2].ask("GET nothing") == "NOT_FOUND"


def test_a_replica_that_does_not_start_is_one_clear_line(box, stand_in):
    failed = box.quintet("cluster", "--phase", 5, "--server", stand_in, "--dir", "bad", "--base-port", 0,
                         "--fail-node", 3, status=1)
    assert failed.err == "quintet cluster: node 3 did not start: stand_in: no 3 today\n"


@pytest.mark.parametrize("flags", [
    pytest.param("--phase 1 --no-such-flag", id="unknown to the server"),
    pytest.param("--phase 9", id="no phase"),
    pytest.param("--phase 1 --tcp 0", id="the cluster gives it itself")])
def test_a_wrong_flag_is_exit_2(box, flags):
    box.quintet("cluster", "--dir", "bad", "--base-port", 0, *flags.split(), status=2)
