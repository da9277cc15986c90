"""A program starts or says why not, and a signal ends it in every state."""
import os
import pathlib
import re
import signal
import subprocess

from processes import ask, eventually, fill, output_of_kind, port_of, server, start
from replicas_by_hand import BIN, TIMEOUT_S, run_tests, test

DEAF = ["env", "--ignore-signal=INT,TERM", "--block-signal=INT,TERM"]
MIB = 1024 * 1024
EXIT_OF_THE_LOADER = 127


def ends_with(process, status, number=signal.SIGTERM):
    process.send_signal(number)
    assert process.wait(TIMEOUT_S) == status, process.returncode


def open_when_it_reads(fifo):
    """Returns when the program has opened the other end. It gets nothing to read."""
    return open(fifo, "wb")


def fifo_in(cluster):
    os.mkfifo(path := f"{cluster.folder}/fifo")
    return path


def children_of(process):
    return pathlib.Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text().split()


# --- signals ---

@test(1, 2, 5)
def a_server_whose_standard_error_is_not_read_serves_and_stops_in_order(cluster):
    for kind in ("pipe", "socket", "terminal"):
        with output_of_kind(kind) as (_, writing):
            process = start(cluster, server(cluster, "--drain-timeout", "1h"), stderr=writing)
            assert ask(port_of(process), ["PUT a 1"] * 3000) == ["OK"] * 3000
            ends_with(process, 0)


@test(1)
def a_reader_that_comes_back_learns_how_many_lines_were_dropped(cluster):
    process = start(cluster, server(cluster))
    port = port_of(process)
    for _ in range(50):  # more than 16 MiB of lines
        ask(port, [f"PUT {'k' * 250} 1"] * 1000)
    assert any(b"event=dropped_lines" in line for line in process.stderr)


@test(1, 2, 3, 4, 5)
def a_signal_ends_a_start_that_hangs(cluster):
    fifo = fifo_in(cluster)
    process = start(cluster, DEAF + server(cluster, "--requirepass-file", fifo))
    with open_when_it_reads(fifo):
        ends_with(process, 0, signal.SIGINT)
    assert b"while it was starting" in process.stderr.read()


@test(5)
def a_server_that_cannot_print_ends_and_keeps_what_it_acknowledged(cluster):
    with output_of_kind("pipe") as (_, writing):
        fill(writing.fileno())
        process = start(cluster, server(cluster, log="log"), stdout=writing, stderr=writing)
        log = pathlib.Path(cluster.folder, "log")
        eventually(lambda: log.exists() and "event=ready" in log.read_text())
        port = int(re.search(r"ready tcp=\S+:(\d+)", log.read_text())[1])
        assert ask(port, ["PUT kept 1"]) == ["OK"]
        ends_with(process, 0)
    assert ask(port_of(start(cluster, server(cluster))), ["GET kept"]) == ["VALUE 1"]


@test(1)
def a_cluster_that_cannot_print_ends_with_its_servers(cluster):
    with output_of_kind("pipe") as (_, writing):
        fill(writing.fileno())
        words = [f"{BIN}/quintet", "cluster", "--phase", "1", "--dir", ".", "--base-port", "0"]
        process = start(cluster, DEAF + words, stdout=writing, stderr=writing)
        log = pathlib.Path(cluster.folder, "logs/cluster.log")
        eventually(lambda: log.exists() and "event=cluster_ready" in log.read_text())
        children = children_of(process)
        ends_with(process, 0)
    eventually(lambda: all(has_ended(child) for child in children))


def has_ended(pid):
    try:
        return ") Z " in pathlib.Path(f"/proc/{pid}/stat").read_text()
    except OSError:
        return True


@test(1)
def a_tool_ends_although_it_inherited_the_signals_as_ignored(cluster):
    fifo = fifo_in(cluster)
    for words in (["ctl", "play", fifo], ["replay", fifo], ["check", fifo]):
        for number in (signal.SIGINT, signal.SIGTERM):
            process = start(cluster, DEAF + [f"{BIN}/quintet"] + words)
            with open_when_it_reads(fifo):
                ends_with(process, -number, number)


@test(1)
def a_load_that_cannot_print_ends(cluster):
    target = start(cluster, server(cluster, log="log"))
    words = [f"{BIN}/quintet", "bench", "--target", f"line://127.0.0.1:{port_of(target)}", "--rate",
             "100", "--seconds", "600", "--timeout", "1s", "--progress", "always", "--no-fill"]
    with output_of_kind("pipe") as (_, writing):
        fill(writing.fileno())
        process = start(cluster, words, stdout=writing, stderr=writing)
        eventually(lambda: "event=request" in pathlib.Path(cluster.folder, "log").read_text())
        ends_with(process, -signal.SIGTERM)


@test(3, 4, 5)
def a_simulator_ends_in_the_middle_of_a_run(cluster):
    pathlib.Path(cluster.folder, "long.scn").write_text(
        "scenario long\nnodes 5\nload clients=16 operations=10000000 keys=16\n")
    words = DEAF + [f"{BIN}/phase{cluster.phase}_sim", "--scenario", "long.scn"]
    process = start(cluster, words)
    eventually(lambda: children_of(process))
    ends_with(process, 130)
    assert b" 0 seeds from 1 hold" in process.stdout.read()
    with output_of_kind("pipe") as (_, writing):
        fill(writing.fileno())
        process = start(cluster, words, stdout=writing)
        eventually(lambda: children_of(process))
        ends_with(process, -signal.SIGTERM)


# --- limits ---

def serves_under(cluster, limit):
    """False if it says in one line why it can't."""
    process = start(cluster, ["prlimit", limit] + server(cluster, log="log"))
    if port := port_of(process):
        assert ask(port, ["PUT a 1", "GET a"]) == ["OK", "VALUE 1"], limit
        ends_with(process, 0)
        return True
    said = process.communicate(timeout=TIMEOUT_S)[1].decode()
    if process.returncode != EXIT_OF_THE_LOADER:
        assert process.returncode == 1 and said.count("\n") == 1, (limit, process.returncode, said)
        assert said.startswith(f"phase{cluster.phase}_server: "), (limit, said)
    return False


@test(1, 2, 3, 4, 5)
def with_any_number_of_descriptors_a_server_serves_or_says_why_not(cluster):
    assert any(serves_under(cluster, f"--nofile={most}") for most in range(3, 80))


@test(1, 2, 3, 4, 5)
def with_any_memory_a_server_serves_or_says_why_not(cluster):
    assert any(serves_under(cluster, f"--as={most * MIB}") for most in range(32, 1024, 3))


@test(2)
def with_few_descriptors_or_little_memory_a_client_works_or_says_why_not(cluster):
    port = port_of(start(cluster, server(cluster, log="log")))
    limits = [f"--nofile={most}" for most in range(4, 12)] + [f"--as={most * MIB}" for most in range(20, 60, 5)]
    for name in ("tcp_client", "udp_client", "rpc_client"):  # only the first has the right port
        for limit in limits:
            ended = subprocess.run(["prlimit", limit, f"{BIN}/{name}", f"127.0.0.1:{port}", "--ping",
                                    "--timeout", "20ms", "--log", "/dev/null"], capture_output=True, timeout=TIMEOUT_S)
            assert ended.returncode in (0, 1, EXIT_OF_THE_LOADER), (name, limit, ended)
            assert ended.returncode == 0 or ended.stdout or ended.stderr, (name, limit)


@test(4)
def a_paxos_server_has_the_threads_of_its_roles_when_it_is_ready(cluster):
    process = cluster.start(1).process  # without its peers, some roles can't begin
    threads = pathlib.Path(f"/proc/{process.pid}/task")
    roles = {"proposer\n", "acceptor\n", "learner\n"}
    eventually(lambda: roles <= {name.read_text() for name in threads.glob("*/comm")})


@test(5)
def a_disk_that_takes_neither_log_nor_journal_is_one_reason(cluster):
    assert not serves_under(cluster, "--fsize=100")
    assert serves_under(cluster, "--fsize=unlimited")


@test(5)
def with_any_number_of_descriptors_a_cluster_runs_or_says_why_not(cluster):
    for most in range(4, 200):
        process = start(cluster, ["prlimit", f"--nofile={most}", f"{BIN}/quintet", "cluster", "--dir",
                                  ".", "--phase", "5", "--replicas", "1", "--base-port", "0"],
                        stderr=subprocess.STDOUT)
        said = process.stdout.readline()
        if b" tcp=" in said:
            return ends_with(process, 0)
        assert process.wait(TIMEOUT_S) == 1 and not process.stdout.read(), (most, said)
    assert False, "it never ran"


run_tests()
