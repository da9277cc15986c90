"""Verdicts and ordered texts from logs whose clock was set back."""
import random
import re

import pytest

from harness.written_run import Run, report_of

RIGHT = ["put 1", "get 1", "put 2", "get 2", "put 3", "get 3", "put 4", "get 4", "put 5", "get 5"]


def played(box, operations, steps, name="script", one_client=False, file="client.log"):
    """Plays an operation every 300 ms. `steps` maps an operation's index to the ms that the clock loses before it."""
    run = Run(box, "phase5_raft", 5)
    run.cluster(-1, "cluster_started replicas=1")
    run.start(0)
    ms = 60_000
    for index, (verb, value) in enumerate(map(str.split, operations)):
        ms += 300 - steps.get(index, 0)
        client, log = name.format(index), file.format(index)
        op = f"{client}.{index + 1}" if one_client else f"{client}-120000-{index:05}.1"
        written, found = (f" value={value}", "") if verb == "put" else ("", f" value={value}")
        lines = [f"request op={op} verb={verb} key=a{written}", f"answer op={op} result=ok us=1000{found}"]
        for later, line in enumerate(lines if one_client else ["start", *lines, "stop"]):
            run.log(log, ms + later, f"client={client} event={line}")
        run.served(ms + 1, verb, "a", op=op)
        run.cluster(ms + 5, f"script_line line={index + 1} lines={len(operations)} kind=operation up=1 "
                            f"text={verb.upper()}")
    run.stop(70_000)
    run.cluster(70_001, "cluster_stopped")
    run.save(sort=False)
    return "logs/phase5_raft/client.log"


@pytest.mark.parametrize("clients", [{}, {"name": "c{}"}, {"one_client": True}], ids=["script", "others", "one"])
@pytest.mark.parametrize("steps", [{5: 2000}, {5: 750}, {1: 30_000}, {3: 2000, 7: 1000}], ids=str)
def test_a_right_run_gets_no_verdict_and_the_clock_is_named(box, steps, clients):
    checked = box.quintet("check", played(box, RIGHT, steps, **clients), status=2)
    assert re.match("cannot tell: the clock .* set back", checked.out)
    assert re.search(r"client.log: line \d+: the clock was set back by at least", checked.err)


@pytest.mark.parametrize("one_client", [False, True])
@pytest.mark.parametrize("wrong", [3, 7, 9])
def test_a_violation_beside_a_step_is_found(box, wrong, one_client):
    operations = RIGHT[:wrong] + ["get 1"] + RIGHT[wrong + 1:]
    checked = box.quintet("check", played(box, operations, {5: 2000}, one_client=one_client), status=1)
    assert re.search(r"The wrong answer is in line \d+ of .*: get a -> ok 1", checked.out)


def test_a_proof_beside_a_possible_step_comes_with_a_note_on_the_clock(box):
    log = played(box, ["put 1", "get 1", "put 2", "get 1"], {2: 2000}, name="c{}")
    assert "the clock was set back" in box.quintet("check", log, status=1).err


def test_a_step_that_hides_a_violation_gives_no_yes(box):
    box.quintet("check", played(box, ["put 1", "put 2", "get 1"], {2: 450}, one_client=True), status=2)
    box.quintet("check", played(box, ["put 1", "get 1", "get 1", "put 2", "get 1"], {4: 700}), status=2)


def test_a_sorted_log_has_no_violation_that_only_the_step_has_made(box):
    log = box / played(box, RIGHT, {5: 2000}, one_client=True)
    log.write_text("".join(sorted(log.read_text().splitlines(keepends=True))))
    assert "the clock was set back" in box.quintet("check", log, status=2).err


@pytest.mark.parametrize("last, verdict", [("get 5", "cannot tell"), ("get 4", "is not linearizable")])
def test_the_servers_logs_show_a_step_between_clients_with_their_own_files(box, last, verdict):
    played(box, RIGHT + ["get 5"] * 15 + [last], {5: 2000}, name="c{}", file="c{}.log")
    text = " ".join(report_of(box)[0].split())
    assert verdict in text and "the clock was set back" in text


def test_the_table_keeps_the_scripts_order_and_the_texts_name_the_clock(box):
    played(box, RIGHT, {5: 2000})
    rows = re.findall(r"^(PUT a \d|GET a|linearizable) +(\S+)$", report_of(box)[0], re.M)
    assert rows == [row for n in "12345" for row in ((f"PUT a {n}", "OK"), ("GET a", n))] + [("linearizable", "?")]
    assert box.quintet("trace", "logs").out.count("clock    the clock was set back by at least 1.7 s") == 1
    for flags in ["--steps"], ["--slowest", 1], ["--op", "script-120000-00005.1"]:
        assert "the clock was set back" in box.quintet("trace", *flags, "logs").out


@pytest.mark.parametrize("last, status", [("get 5", 0), ("get 4", 1)])
def test_joined_logs_of_several_clients_keep_their_verdict(box, last, status):
    played(box, RIGHT[:-1] + [last], {}, name="c{}", file="c{}.log")
    logs = [path.read_text() for path in sorted(box.folder.glob("logs/*/c?.log"))]
    random.Random(1).shuffle(logs)
    checked = box.quintet("check", box.write("all.log", "".join(logs)), status=status)
    assert "clock" not in checked.out and ("unless logs were joined" in checked.err) == (status == 1)


def test_late_lines_of_a_servers_threads_are_no_step(box):
    run = Run(box, "phase2_rpc", 2)
    run.start(0)
    for ms in 1000, 1100, 1080, 5000, 1200, 1210, 5010:
        run.served(ms, op=f"nc.{ms}")
    run.stop(6000)
    run.save(sort=False)
    assert "clock" not in box.quintet("trace", "logs").out + report_of(box)[0]
