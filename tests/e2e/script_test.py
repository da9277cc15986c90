"""The scripts of `make compare SCRIPT=FILE`, and phase 2's two clients at one lock."""
import re
import signal

import pytest

from harness.by_hand import FOLDERS, Run
from harness.logs import Log
from harness.process import thread_states
from harness.programs import ROOT

PLAY = ROOT / "tools/logs/play.sh"
PLAY_TIMEOUT_S = 120
OF_ONE_SERVER = ["OK", "VALUE blue", "not done", "not done", "NOT_FOUND", "NOT_FOUND", "OK", "not done"]
OF_A_MAJORITY = ["OK", "VALUE blue", "VALUE blue", "OK", "VALUE blue", "VALUE round", "OK", "OK"]
EXPERIMENT = {1: OF_ONE_SERVER, 2: OF_ONE_SERVER, 4: OF_A_MAJORITY, 5: OF_A_MAJORITY,
              3: ["OK", "VALUE blue", "VALUE blue", "UNAVAILABLE", "VALUE blue", "NOT_FOUND", "OK", "UNAVAILABLE"]}
OF_ONE_SERVER_COLUMN = ("OK, blue, 0 of 1 up, UDP, no server, {}, no server, 1 of 1 up, lost (a), NOT_FOUND, "
                        "- (b), OK, - (b), 0 of 1 up, no server, NO")
OF_A_MAJORITY_COLUMN = "OK, blue, 4 of 5 up, UDP, blue, TCP, OK, 5 of 5 up, blue, round, {}, OK, {}, 4 of 5 up, OK, yes"
COLUMNS = {1: OF_ONE_SERVER_COLUMN.format("TCP"), 2: OF_ONE_SERVER_COLUMN.format("RPC"),
           3: "OK, blue, 4 of 5 up, UDP, blue, TCP, refused (a), 5 of 5 up, blue, NOT_FOUND, "
              "- (b), OK, - (b), 4 of 5 up, refused (a), yes",
           4: OF_A_MAJORITY_COLUMN.format("4 of 5 up", "5 of 5 up"), 5: OF_A_MAJORITY_COLUMN.format("- (a)", "- (a)")}


def play(box, phase, script):
    """Returns the answers."""
    played = box.start(PLAY, phase, script, "run", env={"QUINTET_BIN": box.programs}).finish(timeout_s=PLAY_TIMEOUT_S)
    return re.findall(r"^  (?:PUT|GET|DELETE) .*? -> (VALUE \w+|not done|\w+)", played.out, re.M)


def servers_lines(box):
    return "".join(path.read_text() for path in sorted(box.folder.glob("run/logs/server-*.log")))


@pytest.mark.ci
@pytest.mark.parametrize("phase", FOLDERS)
def test_the_experiment_tells_the_phases_apart_and_leaves_private_logs(box, phase):
    assert play(box, phase, ROOT / "docs/experiment.txt") == EXPERIMENT[phase]
    assert set(re.findall(r"event=request op=script-.*transport=(\w+)", servers_lines(box))) - {"udp"} == \
        ({"rpc"} if phase == 2 else {"tcp"}), "DEFAULT returns to the phase's own transport"
    for name in "server.txt", "steps.txt", "client.log":
        assert "blue" in (box / "run" / name).read_text() and (box / "run" / name).stat().st_mode & 0o777 == 0o600
    assert not (box / "run/data").exists()
    assert "blue" not in (box / "run/logs/cluster.log").read_text()
    table = box.quintet("compare", "run").out.split("\n\n")[1]
    assert [re.split(" {2,}", row)[1] for row in table.splitlines()[1:]] == COLUMNS[phase].split(", "), table


@pytest.mark.parametrize("phase", [3, pytest.param(4, marks=pytest.mark.ci), pytest.param(5, marks=pytest.mark.ci)])
def test_the_client_asks_the_leader_or_coordinator_so_nothing_is_forwarded(box, phase):
    assert play(box, phase, box.write("s", "".join(f"PUT k{n} v\n" for n in range(6)))) == ["OK"] * 6
    assert "event=forwarded" not in servers_lines(box)


@pytest.mark.ci
def test_writes_stop_without_a_majority_and_a_restart_undoes_the_latest_kill(box):
    answers = play(box, 5, box.write("s", "KILL\nKILL leader\nPUT a 1\nKILL\nPUT b 2\nRESTART\nPUT c 3\nGET a\n"))
    assert answers == ["OK", "UNAVAILABLE", "OK", "VALUE 1"]
    assert "(a) Paxos and Raft need a majority: 3 of 5 replicas" in box.quintet("compare", "run").lines


def test_a_value_that_has_expired_is_not_called_lost(box):
    play(box, 1, box.write("s", "PUTFOR 100 a 1\nKILL\nRESTART\nGET a\n"))
    assert re.search(r"^PUTFOR 100 a 1 +OK\n.*^GET a +NOT_FOUND$", box.quintet("compare", "run").out, re.M | re.S)


@pytest.fixture
def compare_script(box):
    """Returns the command of `make compare SCRIPT=s`, for a tree that has only the scripts and the built programs."""
    for link, target in ("tools", ROOT / "tools"), ("bin", box.programs):
        (box / link).symlink_to(target)
    box.write("s", "PUT a 1\nGET a\n")
    return lambda phases, *flags, script="s": (
        "env", "MAKE=true", f"COMPARE_SCRIPT={script}", f"COMPARE_PHASES={phases}", "tools/logs/compare_script.sh", ".",
        *flags)


def test_each_phase_prints_one_line_while_it_plays_and_the_logs_give_the_table_again(box, compare_script):
    played = box.run(*compare_script("2 1"), timeout_s=PLAY_TIMEOUT_S).out
    progress, table = played.split("\n\n", 1)
    assert progress == "logs/script/phase1_sockets: 2 of 2 lines\nlogs/script/phase2_rpc: 2 of 2 lines"
    assert table.startswith(box.quintet("compare", "logs/script").out) and re.search("^GET a +1 +1$", table, re.M)
    assert "\rlogs/script/phase1_sockets: 1 of 2 lines \r" in box.run(
        "script", "-qec", " ".join(compare_script("1")), "/dev/null", timeout_s=PLAY_TIMEOUT_S).out


def test_a_script_replaces_the_last_scripts_files_and_no_others(box, compare_script):
    box.run(*compare_script("2 1"), timeout_s=PLAY_TIMEOUT_S)
    mine = [box.write(f"logs/script/{name}", "GET b\n") for name in (
        "phase1_sockets/mine.txt", "phase1_sockets/data/times.csv", "phase2_rpc/answers.md")]
    played = box.run(*compare_script("1", script="logs/script/phase1_sockets/mine.txt"), timeout_s=PLAY_TIMEOUT_S).out
    assert "GET b" in played and "GET a" not in played and "phase2" not in played, played
    assert all(path.exists() for path in mine) and list(mine[2].parent.iterdir()) == [mine[2]]


def test_a_script_is_not_played_over_a_run_whose_data_it_would_delete(box):
    journal = box.write("run/data/node1/journal", "")
    refused = box.run(PLAY, 1, ROOT / "docs/experiment.txt", "run", env={"QUINTET_BIN": box.programs}, status=1)
    assert "earlier run" in refused.err and journal.exists()


@pytest.mark.ci
def test_flags_reach_the_servers(box, compare_script):
    box.run(*compare_script("4", "--leader", "none", "--replicas=3"), timeout_s=PLAY_TIMEOUT_S)
    assert re.search("PUT a 1.*prepare.*promise", (box / "logs/script/phase4_paxos/steps.txt").read_text(), re.S)


@pytest.mark.parametrize("phases, flags, script, why", [
    ("4 5", "--leader none", "s", "phase 5.*PHASES.*no flag --leader"), ("4", "--lead=none", "s", "no flag --lead"),
    ("3", "--vote-timeout 2m", "s", "phase 3.*from 10ms to 1m"), ("4", "leader none", "s", "phase 4.*'leader'"),
    ("4", "--leader nobody", "s", "phase 4.*--leader"), ("4", "--dir d", "s", "can't have --dir"),
    ("4", "--data d", "s", "--data: the cluster gives"), ("4", "--leader none", "", "FLAGS need a script")])
def test_wrong_flags_are_refused_before_the_last_scripts_logs_are_deleted(
        box, compare_script, phases, flags, script, why):
    earlier = box.write("logs/script/phase4_paxos/server.txt", "")
    refused = box.run(*compare_script(phases, *flags.split(), script=script), status=2)
    assert re.search(why, refused.complaint()) and not refused.out and earlier.exists()


@pytest.mark.parametrize("settings", [["FLAGS=--leader none"], ["SCRIPT=s", "FLAGS=--leader none"]])
def test_make_compare_hands_on_its_flags(box, settings):
    box.write("build/build.ninja", "")
    planned = box.run("make", "-n", "-f", ROOT / "Makefile", "-o", "build/build.ninja", "MAKE=true", "compare",
                      *settings, status=None)
    assert "compare_script.sh build --leader none" in planned.out


@pytest.mark.parametrize("encoding, line_end", [("utf-8-sig", "\r\n"), ("utf-16", "\r\n"), ("utf-8", "\r")])
def test_a_script_may_have_every_form_that_a_client_reads(box, encoding, line_end):
    lines = ["put,k,v,,", "", '"Udp",""', "GET(k) # why", "kill,Leader,,", " restart # why", "get k", "EXIT", "# end"]
    assert play(box, 1, box.write("s", line_end.join(lines).encode(encoding))) == ["OK", "VALUE v", "NOT_FOUND"]
    assert servers_lines(box).count("event=request") == 3


@pytest.mark.parametrize("row", ['"KILL","leader",""', '"KILL";"leader";', "KILL;leader;;", '"KILL"\t"leader"\t""',
                                 '"KILL",leader,"# why"', "'KILL','leader'", '"KILL leader";;', '"KILL";;'])
def test_a_fault_may_be_a_spreadsheets_row(box, row):
    box.write("s", f'\ufeff"PUT";"k";"v"\r\n;;\r\n{row}\r\n"RESTART";;\r\n"EXIT";;\r\n')
    box.quintet("cluster", "--phase", 1, "--script", "s", "--dry-run")


@pytest.mark.parametrize("rest, why", [
    ("PUTT k v", "line 3: an unknown verb"), ("PUT;k;v", "line 3: semicolons"),
    ("PUT k, v", "line 3: "), ("GET", "line 3: "),
    ("MULTI", "line 3: .*batch"), ("KILL 2", "line 3: the choices are"), ("UDP 5555", "line 3: the choices are"),
    ("KILL\nRESTART\nRESTART", "line 5: RESTART has no KILL"), ("EXIT\nKILL", "line 4: it comes after EXIT")])
def test_a_wrong_line_is_refused_with_its_number_before_anything_starts(box, rest, why):
    box.write("s", f"PUT k v\n\n{rest}\n")
    assert re.match(f"quintet cluster: s: {why}", box.quintet("cluster", "--phase", 5, "--script", "s", status=2).err)
    assert not (box / "cluster").exists()


@pytest.mark.ci
def test_a_long_script_is_compared_as_an_experiment_and_not_as_a_load(box):
    play(box, 1, box.write("s", "PUT k v\n" * 1000 + "KILL\nRESTART\nGET k\n"))
    assert re.search(r"^… lines 2 to 999: .*^GET k +lost \(a\)$", box.quintet("compare", "run").out, re.M | re.S)
    assert (box / "run/server.txt").read_text().count(" answer ") == 1001


def test_a_script_without_an_operation_is_refused(box):
    box.write("s", "# nothing\nKILL\n")
    assert "s has no operation" in box.quintet("cluster", "--phase", 1, "--script", "s", "--dry-run", status=2).err


def test_an_interrupted_script_fails_and_leaves_no_server(box):
    box.write("s", "GET k\n" * 1000)
    player = box.start(box.program("quintet"), "cluster", "--phase", 1, "--script", "s", "--base-port", 0)
    player.out.shows("GET k")
    server = Log(box / "cluster/logs/cluster.log").shows(r"event=replica_ready .*pid=(\d+)")[1]
    assert player.stop(signal.SIGINT) == 1
    assert not thread_states(server)


def test_with_held_locks_one_of_two_clients_waits_for_the_key(box):
    run = Run(box, 2, "--hold-locks", "1s")
    for name in "ann", "bob":
        with box.write(name, f"PUT colour {name}\n").open() as line:
            box.start(box.program("rpc_client"), run.nodes[1].addresses["rpc"], "--no-demo", "--timeout", "10s",
                      stdin=line)
    run.terminal.shows("it had to wait")
    assert "--log-steps" in box.run(box.program("phase2_server"), "--hold-locks", "1s", status=2).err
