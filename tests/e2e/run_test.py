"""`quintet run` on free ports, and `quintet ctl` without flags. tests/pages/by_hand_test.py has the usual ports."""
import re
import shlex
import shutil
import subprocess

import pytest

from harness.clients import Endpoints
from harness.credentials import certificates
from harness.logs import Log
from harness.programs import BIN
from harness.sandbox import Sandbox
from harness.waiting import becomes, eventually

PAXOS = ("--phase", 4, "--replicas", 3)


@pytest.fixture
def box(tmp_path):
    """Its `quintet` lies outside the tree: there `ctl` would also find a cluster that a person runs."""
    programs = tmp_path / "far/bin"
    programs.mkdir(parents=True)
    for program in BIN.glob("quintet*"):
        shutil.copy(program, programs)
    for server in BIN.glob("phase?_server"):
        (programs / server.name).symlink_to(server)
    with Sandbox(programs) as sandbox:
        yield sandbox
    shutil.rmtree(programs)


def start(box, *flags):
    """Returns the Process. Its `out` is the terminal."""
    run = box.start(box.program("quintet"), "run", "--base-port", 0, *flags, stderr=subprocess.STDOUT)
    box.at_end.callback(run.stop)
    box.at_end.callback(run.resume)
    run.out.shows("^Ctrl-C stops it")
    return run


def suggested_server(run):
    port = run.out.shows(r"tcp_client 127\.0\.0\.1 (\d+)")[1]
    return Endpoints(f"tcp=127.0.0.1:{port}")


def test_without_a_cluster_ctl_says_how_to_start_one(box):
    assert "make run PHASE" in box.quintet("ctl", "status", status=None).err


def test_after_ctrl_z_a_second_run_advises_fg(box):
    def second_run():
        return box.quintet("run", "--phase", 1, "--base-port", 0, status=1).complaint()

    first = start(box, "--phase", 1)
    assert "already: use that one, or stop it with Ctrl-C" in second_run()
    first.pause()
    assert f"Type fg in its terminal, or kill -CONT {first.pid}. " in second_run()


def test_the_terminal_shows_the_leader_and_the_acceptors_that_fail(box):
    terminal = start(box, *PAXOS, "--seed", 1).out
    terminal.shows("^..:..:.. node . is the leader, in ballot [0-9]")
    terminal.shows("node .: its acceptor failed$")
    terminal.shows("node .: its acceptor restarted$")


def test_ctl_finds_the_cluster_and_the_terminal_shows_what_it_does(box):
    run = start(box, *PAXOS, "--seed", 1)
    suggested_server(run).comes_to_answer("PUT colour blue", "OK$")
    box.quintet("ctl", "kill", 2)
    run.out.shows("node 2 is down: .*ctl restart 2")

    run.pause()  # Ctrl-Z
    assert re.search("suspended.*type fg", box.quintet("ctl", "kill", 3, status=None).err)
    run.resume()
    box.quintet("ctl", "pause", 3)  # so the kill was not left to run later
    run.out.shows("node 3 is paused: .*ctl resume 3")
    run.out.shows("^..:..:.. node 1: no majority")
    assert "--routes" not in run.out.text, "it relays no advice about the proxy's ports"


@pytest.mark.ci
def test_the_terminal_names_each_fault_and_its_end(box):
    terminal = start(box, "--phase", 5, "--replicas", 3).out
    box.quintet("ctl", "partition", "1", "2,3")
    terminal.shows("the links between node 1 and nodes 2, 3 are cut: .*ctl heal")
    terminal.shows("node 1: no majority")
    assert "start or resume" not in terminal.text
    for command, line in [("heal", "all links are healed"), ("for 50ms pause 2", "node 2 is resumed"),
                          ("for 50ms slow 1 2 delay=1ms", "node 1 and node 2 is fast again"),
                          ("for 1s kill 3 disk=wiped", "node 3 has lost its disk"),
                          ("for 1s kill 2 disk=wiped", "cannot recover: 2 of 3 disks are lost")]:
        box.quintet("ctl", *command.split())
        terminal.shows(line)


@pytest.mark.parametrize("phase, hosts, flags", [
    (2, "localhost", []), (2, "db.example", ["--tls-ports", "resp", "--insecure"]),
    pytest.param(5, "db.example", ["--replicas", 3], marks=pytest.mark.ci)])
def test_with_a_certificate_the_suggested_clients_get_in(box, phase, hosts, flags):
    terminal = start(box, "--phase", phase, *certificates(box, folder="my tls", hosts=hosts), *flags).out.text
    commands = [shlex.split(line, comments=True) for line in terminal.splitlines() if "_client 127.0.0.1" in line]
    assert sorted(words[0].rpartition("/")[2] for words in commands) == ["rpc_client", "tcp_client"]
    for client, *words in commands:
        typed = box.run(BIN / client.rpartition("/")[2], *words, "--no-demo", "--timeout", "20s", input="PUT a 1\n")
        assert "-> OK" in typed.out
    if phase == 5:
        box.quintet("ctl", "remove", 3)


def test_the_opening_text_and_the_advice_fit_what_was_typed(box):
    (box / "Makefile").touch()
    start(box, "--phase", 3, "--replicas", 3).stop()
    terminal = start(box, "--phase", 3, "--replicas", 3).out
    for words in "make run PHASE=3 FLAGS=--fresh", "logs/phase3_2pc/steps.txt", "`partition`", "`heal`":
        assert words in terminal.text
    box.quintet("ctl", "for", "50ms", "pause", 2)
    terminal.shows("node 2 is paused: it wakes by itself")
    assert "restarts the healthy nodes too" in " ".join(box.quintet("ctl", "--help").out.split())


def test_a_dead_coordinator_is_named_to_the_client_and_in_the_terminal(box):
    run = start(box, "--phase", 3)
    server = suggested_server(run)
    server.comes_to_answer("PUT colour blue", "OK$")
    box.quintet("ctl", "kill", 4, "coordinator")
    run.out.shows("some writes stop: those that need the coordinator of node 4")
    server.comes_to_answer("PUT colour red", "UNKNOWN node 4, the key's coordinator, does not answer")


def test_the_terminal_says_when_diskless_acceptors_have_forgotten_too_much(box):
    terminal = start(box, *PAXOS, "--acceptor", "diskless", "--fail", "proposer=24h:1s").out
    terminal.shows("ctl kill 2 acceptor +#")
    box.quintet("ctl", "kill", 2, "acceptor")
    terminal.shows("node 2: its acceptor stays down: `quintet ctl restart 2 acceptor` starts it")
    assert "cannot recover" not in terminal.text
    box.quintet("ctl", "kill", 3)
    terminal.shows("the cluster cannot recover: 2 of 3 diskless acceptors lost all data: .*--fresh")


@pytest.mark.ci
def test_diskless_acceptors_fail_only_while_all_others_remember(box):
    run = start(box, "--phase", 4, "--acceptor", "diskless", "--seed", 1)
    logs = box / "logs/phase4_paxos/logs"
    cluster_log = Log(logs / "cluster.log")

    def failures():
        return sum(Log(path).count("role_died role=acceptor by=chance") for path in logs.glob("server-*.log"))

    def skips_a_failure():
        cluster_log.shows("event=fault_skipped", start=len(cluster_log.text))

    suggested_server(run).comes_to_answer("PUT colour blue", "OK$")
    run.out.shows("its acceptor restarted$")
    box.quintet("ctl", "kill", 2, "acceptor")
    skips_a_failure()
    before = failures()
    skips_a_failure()
    assert failures() == before
    box.quintet("ctl", "restart", 2, "acceptor")
    eventually(lambda: failures() > before, what="the failures do not continue")
    suggested_server(run).comes_to_answer("GET colour", "VALUE blue$")


@pytest.mark.ci
@pytest.mark.parametrize("threads", [(), ("--colocate",)])
def test_a_restarted_diskless_acceptor_remembers_only_after_a_majority_has_answered(box, threads):
    run = start(box, *PAXOS, "--acceptor", "diskless", "--fail", "none", *threads)
    node = Endpoints(run.out.shows("^node 2 (.*) pid=")[1])
    becomes(lambda: node.metrics()["paxos_acceptor_remembers"], 1)
    for command in "partition 1,2 3", "kill 2 acceptor", "restart 2 acceptor":
        box.quintet("ctl", *command.split())
    run.out.shows("node 2: its acceptor restarted")
    assert node.metrics()["paxos_acceptor_remembers"] == 0
    box.quintet("ctl", "heal")
    becomes(lambda: node.metrics()["paxos_acceptor_remembers"], 1)


@pytest.mark.ci
def test_a_run_after_a_diskless_one_starts_empty(box):
    for _ in range(2):
        run = start(box, "--phase", 4, "--replicas", 2, "--acceptor", "diskless")
        assert "No acceptor fails at random" in run.out.text
        suggested_server(run).comes_to_answer("GET colour", "NOT_FOUND$")
        suggested_server(run).comes_to_answer("PUT colour blue", "OK$")
        run.stop()


@pytest.mark.ci
@pytest.mark.parametrize("change, cause", [
    (("--replicas", 2), "first started with --replicas 3"),
    (("--acceptor", "diskless"), "first started with --acceptor durable"),
    (("--cluster", "other"), "belongs to")])
def test_the_advice_about_the_last_runs_data_can_be_followed(box, change, cause):
    start(box, *PAXOS).stop()
    said = box.quintet("run", "--base-port", 0, *PAXOS, *change, status=1).err
    assert cause in said and "add --fresh" in said
    assert not re.search("--dir|--data|--node|delete", said)
    start(box, *PAXOS, *change, "--fresh")


@pytest.mark.ci
@pytest.mark.parametrize("phase", [1, 5])
def test_the_advice_about_a_taken_port_names_the_base_port(box, phase):
    taken = suggested_server(start(box, "--phase", 2)).ports["tcp"]
    said = box.quintet("run", "--phase", phase, "--replicas", 1, "--base-port", taken - 1, status=1).err
    assert re.findall("--[a-z-]+", said) == ["--base-port"]


def test_a_wrong_flag_of_the_server_points_to_the_servers_help(box):
    assert "phase1_server --help" in box.quintet("run", "--phase", 1, "--base-port", 0, "--threads", 0, status=2).err


def test_a_run_moves_another_clusters_files_and_keeps_its_data_until_a_fresh_start(box):
    folder, moved = box / "logs/phase4_paxos", box / "logs/before/phase4_paxos/data/node1"
    (folder / "data/node1").mkdir(parents=True)
    (folder / "server-1.log").touch()
    run = start(box, *PAXOS, "--seed", 1)
    assert moved.exists()
    assert (folder / "server-1.log").exists(), "the log of a replica that was started directly stays"
    suggested_server(run).comes_to_answer("PUT colour blue", "OK$")

    second = box.quintet("run", "--phase", 4, "--base-port", 0, "--fresh", status=None)
    assert "a cluster runs in logs/phase4_paxos already" in second.err
    assert moved.exists(), "a start that is refused moves nothing"
    run.stop()

    run = start(box, *PAXOS, "--fail", "learner=1h:1s")
    suggested_server(run).comes_to_answer("GET colour", "VALUE blue$")
    run.stop()

    box.quintet("run", *PAXOS, "--base-port", 0, "--fresh", "--log-levl", "debug", status=2)
    assert "verb=put key=colour" in (folder / "logs/server-1.log").read_text(), "a mistyped flag moves nothing"
    suggested_server(start(box, *PAXOS, "--fresh")).comes_to_answer("GET colour", "NOT_FOUND$")


@pytest.mark.parametrize("flags, started", [
    ((), "threads=([2-9]|[0-9]{2,}) handlers=pool"),
    (("--handlers=reading-thread", "--threads", 1), "threads=1 handlers=reading-thread")])
def test_phase_2_suggests_rpc_first_and_uses_the_pool_unless_flags_say_otherwise(box, flags, started):
    assert re.search(r"\w+_client", start(box, "--phase", 2, *flags).out.text)[0] == "rpc_client"
    Log(box / "logs/phase2_rpc/logs/server-1.log").shows(f"event=started .*{started}")


def test_phase_1_leaves_the_logs_of_another_server_and_of_the_clients(box):
    for name in "tcp_client.log", "server-1.log":
        box.write(f"logs/phase1_sockets/{name}", "")
    start(box, "--phase", 1)
    assert (box / "logs/phase1_sockets/tcp_client.log").exists(), "it has other phases' operations too"
    assert (box / "logs/phase1_sockets/server-1.log").exists() and not (box / "logs/before").exists()
