"""`quintet compare` as a program. tests/tools/logs/compare_test.cc tests its figures."""
import re
import signal

import pytest

from harness import by_hand
from harness.logs import Log
from harness.programs import with_ulimit
from harness.server import start_server
from harness.waiting import TIMEOUT_S, eventually
from harness.written_run import Run, report_of


def rows(finished, pattern):
    """Returns the words of each output line that begins with the pattern."""
    return [line.split() for line in finished.lines if re.match(pattern, line)]


@pytest.fixture
def made(box):
    for phase in 1, 2:
        box.write(f"made/phase{phase}_made/made.log", "".join(
            f"2026-01-01T00:00:0{n}.000000Z info phase={phase} client=c event=request op=c.{n} verb=get "
            'key="a client=x event=answer us=7"\n'
            f"2026-01-01T00:00:0{n}.0000{n}0Z info phase={phase} client=c event=answer op=c.{n} result=not_found "
            f"us={n}0\n" for n in (3, 1, 5, 2, 4)))


def test_compare_exits_with_1_and_a_reason_if_it_finds_no_logs(box):
    assert box.quintet("compare", "nothing", status=1).err


def test_each_folder_of_a_phase_is_a_row(box, made):
    table = box.quintet("compare", "made", "--html", "report.html")
    assert [(row[0], row[-1]) for row in rows(table, "phase[12]_made *5 ")] == [
        ("phase1_made", "yes"), ("phase2_made", "yes")]
    assert '"name":"phase2_made"' in (box / "report.html").read_text(), "the report is one file"


def test_folders_can_be_named_one_by_one(box, made):
    assert len(rows(box.quintet("compare", "made/phase1_made", "made/phase2_made"), "phase[12]_made *5 ")) == 2


def test_check_judges_a_clients_log_too(box, made):
    assert box.quintet("check", "made/phase1_made/made.log").lines == ["linearizable: 5 operations on 1 key"]


def test_compare_exits_with_1_if_the_report_cannot_be_written(box, made):
    box.quintet("compare", "made", "--html", "nowhere/at/all.html", status=1)


@pytest.mark.deep
def test_a_log_that_is_larger_than_the_memory_is_compared(box):
    answer = ("2026-01-01T00:00:01.000030Z info phase=1 event=answer to=127.0.0.1:9 transport=tcp verb=get result=ok "
              "us=30")
    with open(box.write("large/server-1.log", ""), "w") as log:  # 400 MB
        log.writelines(f"{answer} op=c.{number}\n" for number in range(1, 3_500_001))
    table = box.run(*with_ulimit("-v 300000"), box.program("quintet"), "compare", "large")
    assert rows(table, r"large \* *3500000")


@pytest.mark.parametrize("writes, is_told", [(300, True), (3, False)], ids=["under load", "by hand"])
def test_the_run_with_failing_acceptors_is_reported_only_beside_a_run_under_load(box, writes, is_told):
    run, lesson = Run(box, "phase4_paxos", 4), Run(box, "close_up/phase4_paxos_acceptors", 4)
    for n in range(writes):
        run.ask(10 * n)
    lesson.served(10_000)
    lesson.server(10_005, "role_died role=acceptor")
    text, _ = report_of(box, run, lesson)
    assert ("Acceptor threads failed once" in " ".join(text.split())) == is_told, text


def test_a_client_that_never_reached_a_server_does_not_count_as_a_run_of_phase_1(box):
    box.write("lone/phase1_sockets/tcp_client.log",
              "2026-01-01T00:00:01.000000Z info phase=1 client=c event=request op=c.1 verb=get key=a\n")
    assert "1 operation is left out" in box.quintet("compare", "lone", status=None).err


def test_phases_that_were_run_by_hand_each_have_their_own_operations_and_verdict(box):
    """Servers and clients use their default log files, and phase 2 runs twice."""
    for phase in 2, 5, 1, 2:
        server = start_server(box, phase, log=None, data=None)
        for port, lines in ("tcp", f"GET a\nPUT a {phase}\n"), ("udp", "GET a\n"):
            box.run(box.program(f"{port}_client"), server.host(port), server.ports[port], "--no-demo",
                    "--timeout", f"{TIMEOUT_S}s", input=lines)
        server.stop(signal.SIGINT)

    table = rows(box.quintet("compare", "logs"), "phase[0-9]_")
    assert [(row[0], row[1], row[-1]) for row in table if row[1].isdigit()] == [
        ("phase1_sockets", "3", "yes"), ("phase2_rpc", "6", "yes"), ("phase5_raft", "3", "yes")]
    trace = box.quintet("trace", "logs/phase5_raft", "--slowest", 9)
    assert rows(trace, "phase5_raft: 3 operations"), "trace finds the clients of a phase too"


@pytest.mark.real_time
@pytest.mark.parametrize("phase, write, read", [
    pytest.param(3, 16, 0, marks=pytest.mark.ci), pytest.param(4, 8, 8, marks=pytest.mark.ci), (5, 8, 8)])
def test_the_cost_of_an_operation_is_the_protocols_and_its_forwarding_stands_apart(box, phase, write, read):
    run = by_hand.Run(box, phase)

    def compared_after_more_operations():
        """On a busy machine, an operation may need a repeated message. Then the comparison prefers a later one."""
        run.type(run.other(), "PUT colour blue")
        run.type(run.other(), "GET colour")
        return report_of(box)

    text, data = eventually(compared_after_more_operations, lambda both: "not the usual" not in both[0])
    assert [data[kind]["messages"] for kind in ("one_write", "one_read")] == [write, read], text
    assert re.search(rf"^  phase {phase} .* {write} \+[12] +\d$", text, re.M) and "+: forwarding" in text, text
    assert data["one_write"]["lines"].count("PUT colour blue") > 5
    assert [(each["usual"], each["folder"]) for each in data["near"]][0] == (True, data["folder"])


def test_health_probes_and_scans_for_expired_keys_count_as_no_requests(box):
    server = start_server(box, 5, "--http", "0", log=None, data=None)
    eventually(lambda: server.page("/healthz").status == 200)
    log = Log(box / "logs/phase5_raft/server-1.log")
    log.shows("event=totals")  # after a second, which is also the pause between two scans
    assert server.ask("PUT a 1") == "OK"
    log.shows("event=totals .* write_requests=1")
    assert "event=totals requests=1 answers=1 ok=1 refused=0 " in log.text
