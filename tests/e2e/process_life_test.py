"""Under any limit a program starts or says why not, and a signal ends it in every state."""
import io
import os
import pathlib
import signal
import subprocess

import pytest

from harness.clients import Endpoints
from harness.logs import Log
from harness.needs import needs
from harness.outputs import clog, output_of_kind
from harness.process import has_ended
from harness.server import server_words, start_listening, start_server
from harness.terminal import PROTOCOLS
from harness.waiting import eventually

pytestmark = pytest.mark.deep
needs("prlimit")

DEAF = ["env", "--ignore-signal=INT,TERM", "--block-signal=INT,TERM"]
MIB = 1024 * 1024
EXIT_OF_THE_LOADER = 127
each_phase = pytest.mark.parametrize("phase", [1, 2, 3, 4, 5])


def words(box, phase, log="-", **flags):
    return server_words(box, phase, udp="off", threads=2 if phase <= 2 else None, log=log, **flags)


@pytest.fixture
def fifo(box):
    """To open it for writing waits until the program has opened it. The program then waits for data."""
    os.mkfifo(box / "fifo")
    return box / "fifo"


@pytest.fixture
def full_pipe():
    with output_of_kind("pipe") as (_, writing):
        clog(writing)
        yield writing


def children_of(process):
    return pathlib.Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text().split()


# --- signals ---

@pytest.mark.parametrize("phase", [1, 2, 5])
@pytest.mark.parametrize("kind", ["pipe", "socket", "terminal"])
def test_a_server_whose_standard_error_is_not_read_serves_and_stops_in_order(box, phase, kind):
    with output_of_kind(kind) as (_, writing):
        server = start_listening(box, *words(box, phase, drain_timeout="1h"), stderr=writing)
        assert server.tell(*["PUT a 1"] * 3000) == ["OK"] * 3000
        assert server.stop() == 0


def test_a_reader_that_comes_back_learns_how_many_lines_were_dropped(box):
    server = start_listening(box, *words(box, 1, log_level="debug"), stderr=subprocess.PIPE)  # it has no budget
    for _ in range(50):  # more than 16 MiB of lines
        server.tell(*[f"PUT {'k' * 250} 1"] * 1000)
    assert any(b"event=dropped_lines" in line for line in io.BufferedReader(server.popen.stderr))


@each_phase
def test_a_signal_ends_a_start_that_hangs(box, phase, fifo):
    server = box.start(*DEAF, *words(box, phase, password_file=fifo))
    with open(fifo, "wb"):
        assert server.stop(signal.SIGINT) == 0
    assert "while it was starting" in server.err.text


def test_a_server_that_cannot_print_ends_and_keeps_what_it_acknowledged(box, full_pipe):
    server = box.start(*words(box, 5, log="server.log"), stdout=full_pipe, stderr=full_pipe)
    ready = Log(box / "server.log").shows(r"event=ready .*tcp=.*\n")[0]
    assert Endpoints(ready).ask("PUT kept 1") == "OK"
    assert server.stop() == 0
    assert start_server(box, 5).ask("GET kept") == "VALUE 1"


def test_a_cluster_that_cannot_print_ends_with_its_servers(box, full_pipe):
    cluster = box.start(*DEAF, box.program("quintet"), "cluster", "--phase", 1, "--dir", ".", "--base-port", 0,
                        stdout=full_pipe, stderr=full_pipe)
    Log(box / "logs/cluster.log").shows("event=cluster_ready")
    children = children_of(cluster)
    assert children
    assert cluster.stop() == 0
    eventually(lambda: all(map(has_ended, children)))


@pytest.mark.parametrize("command", ["ctl play", "replay", "check"])
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_tool_ends_although_it_inherited_the_signals_as_ignored(box, fifo, command, number):
    tool = box.start(*DEAF, box.program("quintet"), *command.split(), fifo)
    with open(fifo, "wb"):
        assert tool.stop(number) == -number


def test_a_load_that_cannot_print_ends(box, full_pipe):
    server = start_server(box, 1)
    load = box.start(box.program("quintet"), "bench", "--target", f"line://{server.addresses['tcp']}", "--rate", 100,
                     "--seconds", 600, "--timeout", "1s", "--progress", "always", "--no-fill",
                     stdout=full_pipe, stderr=full_pipe)
    server.log.shows("event=request")
    assert load.stop() == -signal.SIGTERM


@pytest.mark.parametrize("phase", [3, 4, 5])
def test_a_simulator_ends_in_the_middle_of_a_run(box, phase, full_pipe):
    def start_run(**how):
        simulator = box.start(*DEAF, box.program(f"phase{phase}_sim"), "--scenario", "long.scn", **how)
        eventually(lambda: children_of(simulator))
        return simulator

    box.write("long.scn", "scenario long\nnodes 5\nload clients=16 operations=10000000 keys=16\n")
    simulator = start_run()
    assert simulator.stop() == 130
    assert " 0 seeds from 1 hold" in simulator.out.text
    assert start_run(stdout=full_pipe).stop() == -signal.SIGTERM


# --- limits ---

def serves_under(box, phase, limit):
    """False if it says in one line why it can't."""
    server = start_listening(box, "prlimit", limit, *words(box, phase, log="server.log"), must_start=False,
                             stderr=subprocess.PIPE)  # a pipe has no size limit
    if server.ready:
        assert server.tell("PUT a 1", "GET a") == ["OK", "VALUE 1"], limit
        assert server.stop() == 0, limit
        return True
    with server.popen.stderr as errors:
        said = errors.read().decode()
    if server.wait() != EXIT_OF_THE_LOADER:
        assert server.status == 1 and said.count("\n") == 1, (limit, said)
        assert said.startswith(f"phase{phase}_server: "), limit
    return False


@each_phase
def test_with_any_number_of_descriptors_a_server_serves_or_says_why_not(box, phase):
    assert any(serves_under(box, phase, f"--nofile={most}") for most in range(3, 80))


@each_phase
def test_with_any_memory_a_server_serves_or_says_why_not(box, phase):
    assert any(serves_under(box, phase, f"--as={most * MIB}") for most in range(20, 1024, 3))


@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_with_few_descriptors_or_little_memory_a_client_works_or_says_why_not(box, protocol):
    server = start_server(box, 2)
    limits = [f"--nofile={most}" for most in range(4, 12)] + [f"--as={most * MIB}" for most in range(20, 60, 5)]
    for limit in limits:
        ended = box.run("prlimit", limit, box.program(f"{protocol}_client"), server.addresses[protocol], "--ping",
                        "--timeout", "20ms", "--log", "/dev/null", status=None)
        assert ended.status in (0, 1, EXIT_OF_THE_LOADER), ended
        assert ended.status == 0 or ended.text, ended


@pytest.mark.parametrize("phase", [4])
def test_a_paxos_server_has_the_threads_of_its_roles_when_it_is_ready(replicas):
    threads = pathlib.Path(f"/proc/{replicas.start(1).pid}/task")  # without its peers, some roles can't begin
    eventually(lambda: {name.read_text().strip() for name in threads.glob("*/comm")},
               lambda names: names >= {"proposer", "acceptor", "learner"})


def test_a_disk_that_takes_neither_log_nor_journal_is_one_reason(box):
    assert not serves_under(box, 5, "--fsize=100")
    assert serves_under(box, 5, "--fsize=unlimited")


def test_with_any_number_of_descriptors_a_cluster_runs_or_says_why_not(box):
    def runs_with(most):
        cluster = box.start("prlimit", f"--nofile={most}", box.program("quintet"), "cluster", "--dir", ".",
                            "--phase", 5, "--replicas", 1, "--base-port", 0, stderr=subprocess.STDOUT)
        said = cluster.out.take()
        if " tcp=" in said:
            assert cluster.stop() == 0, most
            return True
        assert cluster.finish(status=1).out == said, "one line says why not"
        return False

    assert any(map(runs_with, range(4, 200)))
