"""The folder of `quintet run`: its client.log, and what becomes of the runs before it."""
import re
import subprocess

import pytest

from harness.by_hand import FOLDERS, Run
from harness.logs import Log

REQUEST = "2026-01-01T00:00:00.000000Z info phase=1 event=request op=a.1\n"


def client(box, run, line, *flags, transport="tcp"):
    box.run(box.program(f"{transport}_client"), run.nodes[1].addresses[transport], "--no-demo", "--timeout", "10s",
            *flags, input=line + "\n", status=None)


def used_run(box, key, phase=1, *flags):
    run = Run(box, phase, *flags)
    run.type(1, f"PUT {key} 1")
    run.process.stop()


def folders_with(box, key):
    return [str(path.parents[1].relative_to(box / "logs")) for path in box.folder.glob("logs/**/server-1.log")
            if f"key={key} " in path.read_text()]


@pytest.mark.parametrize("phase", [1, 2, pytest.param(5, marks=pytest.mark.ci)])
def test_client_log_has_the_lines_of_this_run_with_its_phase_and_each_counts_once(box, phase):
    other = Run(box, 3 - min(phase, 2))
    client(box, other, "PUT before 1")
    run = Run(box, phase)
    for transport in "tcp", "udp":
        client(box, run, f"PUT {transport} 1", "--name", "ann", transport=transport)
        client(box, other, "PUT stranger 1", "--name", "ann", transport=transport)
    run.block("PUT udp 1")  # a kill loses the server's log lines of the last 20 ms
    run.ctl("kill", 1)
    client(box, run, "GET unsent")
    log = Log(run.folder / "client.log")
    log.shows("event=not_sent")
    run.process.stop()
    other.process.stop()

    assert re.findall(r"event=request .* key=(\w+)", log.text) == ["tcp", "udp", "unsent"]
    assert log.count("event=start ") == log.count("event=stop ") == 3
    assert set(re.findall(r" phase=(\d)", log.text)) == {str(phase)}
    assert log.path.stat().st_mode & 0o077 == 0, "it has values"
    assert run.terminal.count(f"{run.folder.name}/client.log") == 2 and "elsewhere" not in run.terminal.text
    assert (box / "logs/phase1_sockets/tcp_client.log").read_text().count("key=tcp ") == 1

    compared = box.quintet("compare", "logs").out
    assert re.search(rf"^{run.folder.name} +3 .* yes$", compared, re.M) and "twice" not in compared, compared
    assert box.quintet("trace", "--steps", run.folder).out.count("PUT tcp 1") == 1
    op = log.shows(r"event=request op=(\S+)")[1]
    assert len(re.findall(r" request verb=put key=tcp value=1", box.quintet("trace", "logs", "--op", op).out)) == 1


def test_a_client_that_is_older_than_the_run_brings_only_its_later_lines(box):
    first = Run(box, 1)
    port = first.nodes[1].ports["tcp"]
    typed = box.start(box.program("tcp_client"), "127.0.0.1", port, "--no-demo", stdin=subprocess.PIPE)
    typed.type("PUT early 1\n")
    first.block("PUT early")
    first.process.stop()
    run = Run(box, 1, "--base-port", port - 1)
    typed.type("PUT late 1\n")
    log = Log(run.folder / "client.log")
    log.shows("event=answer")
    assert re.findall(r"event=request .* key=(\w+)", log.text) == ["late"]


def test_the_terminal_names_a_client_that_logs_elsewhere_and_no_other_program(box):
    run = Run(box, 1)
    assert run.nodes[1].ask("@mine.1 PUT colour blue").endswith("OK")
    client(box.another(), run, "GET colour\nGET colour", "--name", "far")
    run.terminal.shows("client far logs elsewhere")
    run.process.stop()
    assert run.terminal.count("logs elsewhere") == 1


@pytest.mark.parametrize("phase, flags", [(1, ()), pytest.param(5, ("--fresh",), marks=pytest.mark.ci)])
def test_starts_without_an_operation_push_no_run_out(box, phase, flags):
    for key in "first", "second":
        used_run(box, key, phase, *flags)
    (idle := Run(box, phase, *flags)).process.kill()
    box.quintet("run", "--phase", phase, "--base-port", 0, *flags, "--log-levl", "debug", status=2)
    Run(box, phase, *flags).process.stop()
    name = idle.folder.name
    assert folders_with(box, "first") == [f"before/{name}-older"] and folders_with(box, "second") == [f"before/{name}"]

    used_run(box, "third", phase, *flags)
    assert [path.name for path in (box / "logs/before").iterdir()] == [name]
    assert folders_with(box, "second") == [f"before/{name}"]


def test_a_mistyped_flag_leaves_both_earlier_runs_where_they_were(box):
    for key in "first", "second":
        used_run(box, key)
    box.quintet("run", "--phase", 1, "--base-port", 0, "--log-levl", "debug", status=2)
    assert folders_with(box, "first") + folders_with(box, "second") == ["before/phase1_sockets", "phase1_sockets"]


@pytest.mark.parametrize("level, used_by", [("warn", None), ("info", "logs/server-1.log")])
def test_a_start_counts_as_used_if_it_logs_no_requests_or_its_log_has_one(box, level, used_by):
    Run(box, 1, "--log-level", level).process.stop()
    if used_by:
        box.write(f"logs/phase1_sockets/{used_by}", REQUEST)
    assert "is in logs/before/phase1_sockets now" in Run(box, 1).terminal.text


def test_a_start_stays_idle_beside_the_requests_of_another_server_and_of_a_kept_log(box):
    Run(box, 1).process.stop()
    for name in "server-1.log", "logs/kept.log":
        box.write(f"logs/phase1_sockets/{name}", REQUEST)
    assert "is in logs/before/phase1_sockets-idle now" in Run(box, 1).terminal.text


@pytest.mark.parametrize("phase, flags", [(1, ()), (5, ("--fresh", "--replicas", 1))])
def test_runs_move_and_delete_only_their_own_files(box, phase, flags):
    name = FOLDERS[phase]
    mine = [box.write(f"logs/{folder}/{file}", "mine\n")
            for folder in (name, f"before/{name}", f"before/{name}-older", f"before/{name}-idle")
            for file in ("answers.md", "server.txt.1", "script.txt", "server-1.log", "hand_in/server.txt",
                         "logs/notes.txt", "data/times.csv", "data/node1.copy/journal", "logs/server-9.log",
                         "data/node9/journal")]
    for key in "first", "second":
        used_run(box, key, phase, *flags)
    box.quintet("run", "--phase", phase, "--base-port", 0, *flags, "--log-levl", "debug", status=2)
    Run(box, phase, *flags).process.stop()
    used_run(box, "third", phase, *flags)

    assert [path.read_text() for path in mine] == ["mine\n"] * len(mine)
    assert [folders_with(box, key) for key in ("first", "second", "third")] == [[], [f"before/{name}"], [name]]
    others = {path for path in box.folder.glob("logs/before/*-*/**/*") if path.is_file()}
    assert others <= set(mine), "the runs that were replaced are gone"


def test_a_run_changes_nothing_behind_a_link_in_the_place_of_an_earlier_run(box):
    mine = box.write("hand_in/server.txt", "mine\n")
    (box / "logs/before").mkdir(parents=True)
    (box / "logs/before/phase1_sockets").symlink_to(mine.parent)
    for key in "first", "second":
        used_run(box, key)
    assert list(mine.parent.iterdir()) == [mine] and mine.read_text() == "mine\n"


def test_server_txt_has_nothing_of_a_log_that_was_kept_from_an_earlier_run(box):
    used_run(box, "first")
    logs = box / "logs/phase1_sockets/logs"
    (logs / "server-1.log").rename(logs / "kept.log")
    used_run(box, "second")
    text = (logs.parent / "server.txt").read_text()
    assert "second" in text and "first" not in text and (logs / "kept.log").exists()


def test_the_comparison_leaves_out_a_history_that_was_kept_from_an_earlier_run(box):
    for name in "first", "second":
        run = Run(box, 1)
        box.quintet("bench", "--target", f"line://{run.nodes[1].addresses['tcp']}", "--rate", 200, "--seconds", 0.5,
                    "--keys", 2, "--history", run.folder / f"{name}.jsonl")
        run.process.stop()
    compared = " ".join(box.quintet("compare", "logs").out.split())
    assert "first.jsonl is left out" in compared and "second.jsonl" not in compared, compared
