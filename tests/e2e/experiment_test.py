"""The table of runs by hand: what became of operations while a server was down, and after its restart."""
import re

import pytest

from harness.by_hand import FOLDERS
from harness.written_run import Run, report_of

DOWN_MS, RESTART_MS = 2000, 5000


def crashed(box, phase, has_gap=False):
    """A run with a write of `k`, and then a crash of its last node. A replica's log may then lack its end."""
    run = Run(box, FOLDERS[phase], phase)
    nodes = 1 if phase <= 2 else 3
    run.cluster(-1, f"cluster_started replicas={nodes}")
    run.start(0, nodes)
    run.ask(1000)
    run.cluster(DOWN_MS, f'replica_ended on={nodes} how="signal 9"')
    if phase > 2 and not has_gap:
        run.server(DOWN_MS, "stopped", nodes)
    run.stop(20_000, nodes)
    run.server(RESTART_MS, "started", nodes)
    run.server(RESTART_MS + 1, f"listening tcp=127.0.0.1:{nodes}", nodes)
    run.cluster(RESTART_MS + 100, f"replica_ready on={nodes}")
    return run


def cells_of(box, *runs):
    data = report_of(box, *runs)[1]
    return data["write_while_down"], data["read_while_down"], data["earlier_write"]


@pytest.mark.parametrize("verb, result, took, word", [
    ("put", "ok", 1, "done"), ("put", "unavailable", 1, "refused"), ("put", "aborted", 1, "refused"),
    ("put", "unknown", 1, "unknown"), ("delete", "not_found", 1, "no change"), ("put", "ok", 3000, "waited"),
    ("put", "bad_request", 1, "not tried"), ("get", "not_found", 1, "answered"), ("get", "unavailable", 1, "refused")])
@pytest.mark.parametrize("has_log", [True, False])
def test_an_operation_while_a_server_is_down_fills_its_cell(box, verb, result, took, word, has_log):
    run = crashed(box, 3)
    (run.ask if has_log else run.served)(3000, verb, "other", result, took)
    assert cells_of(box, run)[:2] == (("not tried", word) if verb == "get" else (word, "not tried"))


@pytest.mark.parametrize("end, cells", [("not_sent result=unavailable", ("no server", "no server")),
                                        ("timeout result=unknown", ("unknown", "no answer"))])
def test_an_operation_that_no_server_has_logged_fills_its_cell(box, end, cells):
    run = crashed(box, 1)
    for number, request in (2, "put key=other value=v"), (3, "get key=k"):
        run.log("client.log", 3000 + number, f"client=c event=request op=c.{number} verb={request}")
        run.log("client.log", 3010 + number, f"client=c event={end} op=c.{number} us=10000")
    assert cells_of(box, run)[:2] == cells


def fails_at(run, server, end="not_sent result=unavailable"):
    for ms, event in enumerate([f'start server="{server}"', "request op=d.1 verb=get key=k", f"{end} op=d.1"], 3000):
        run.log("client.log", ms, f"client=d event={event}")


@pytest.mark.parametrize("phase, server, word", [
    (4, "tcp 127.0.0.1:3", "dead replica"), (4, "tcp localhost:3", "dead replica"), (1, "tcp 127.0.0.1:1", "no server"),
    *((phase, wrong, "not tried") for phase in (1, 4)
      for wrong in ("udp 127.0.0.1:1", "tcp 127.0.0.1:9", "tcp 127.0.0.2:1", "tcp localhots:1"))])
def test_a_failed_request_fills_a_cell_only_if_it_went_to_an_address_of_the_run(box, phase, server, word):
    run = crashed(box, phase)
    fails_at(run, server)
    text, data = report_of(box, run)
    assert (data["read_while_down"], "1 operation is left out" in text) == (word, word == "not tried"), text
    assert data["read_outages"] == []
    assert ("kill 2`, then `GET a`" in text) == (phase == 4), "the cluster has not been asked yet"


@pytest.mark.parametrize("logged_by, word", [(None, "dead replica"), (1, "no answer")])
def test_a_timeout_counts_for_the_cluster_only_if_a_running_replica_got_the_request(box, logged_by, word):
    run = crashed(box, 4)
    fails_at(run, f"tcp 127.0.0.1:{logged_by or 3}", "timeout result=unknown")
    if logged_by:
        run.server(3001.5, "request op=d.1 transport=tcp verb=get key=k", logged_by)
    assert cells_of(box, run)[1] == word


def test_a_write_that_the_new_process_serves_before_its_ready_line_was_not_done_without_it(box):
    run = crashed(box, 3)
    run.ask(RESTART_MS + 50, key="other")
    assert cells_of(box, run)[0] == "not tried"


@pytest.mark.parametrize("phase, result, word", [
    (1, "not_found", "lost, as expected"), (5, "not_found", "lost"), (5, "ok", "kept"), (5, "unavailable", "refused")])
def test_a_read_after_the_restart_shows_what_became_of_the_earlier_write(box, phase, result, word):
    run = crashed(box, phase)
    run.ask(6000, "get", result=result)
    run.ask(6100, "get", "never", "not_found")
    assert cells_of(box, run)[2] == word
    assert ("<- wrong" in box.quintet("compare", "logs").out) == (word == "lost")


@pytest.mark.parametrize("change", [
    lambda run: run.ask(1500, "delete"), lambda run: run.ask(1500, "delete", result="unknown"),
    lambda run: run.served(1500, "delete"), lambda run: run.served(1500, "batch", '""'),
    lambda run: run.server(1500, "dialect_write span=1 key=k verb=delete"),
    lambda run: run.served(1500, key="k lives_ms=100")])
def test_a_key_that_another_write_may_have_removed_is_not_called_lost(box, change):
    run = crashed(box, 5)
    change(run)
    run.ask(6000, "get", result="not_found")
    assert cells_of(box, run)[2] == "not tried"


def test_a_key_that_a_write_in_the_lost_end_of_a_log_may_have_removed_is_not_called_lost(box):
    run = crashed(box, 5, has_gap=True)
    run.ask(6000, "get", result="not_found")
    assert cells_of(box, run)[2] == "not tried"


def test_a_write_after_the_restart_is_no_earlier_write(box):
    run = crashed(box, 1)
    run.ask(6000)
    run.ask(6100, "get")
    assert cells_of(box, run)[2] == "not tried"


def test_a_server_that_is_stopped_and_started_by_hand_was_down(box):
    run = Run(box, FOLDERS[1], 1)
    run.start(0)
    run.ask(1000)
    run.server(DOWN_MS, "stopped")
    run.log("client.log", 3000, "client=c event=request op=c.2 verb=get key=k")
    run.log("client.log", 3001, "client=c event=not_sent op=c.2 result=unavailable us=1000")
    run.operations += 1
    run.start(RESTART_MS)
    run.ask(6000, "get", result="not_found")
    assert cells_of(box, run) == ("not tried", "no server", "lost, as expected")


@pytest.mark.parametrize("another_run_answers, word", [(False, "no server"), (True, "not tried")])
def test_a_client_that_only_ran_between_a_stop_and_a_start_belongs_to_that_server(box, another_run_answers, word):
    run = Run(box, FOLDERS[1], 1)
    run.start(0)
    run.ask(1000)
    run.server(DOWN_MS, "stopped")
    lone = ['start name=d run=1 server="tcp 127.0.0.1:1"', "request op=d.1 verb=get key=k",
            "not_sent op=d.1 result=unavailable us=1000"]
    other = ["request op=e.1 verb=get key=k", "answer op=e.1 result=not_found us=1000"] * another_run_answers
    for client, events in ("d", lone), ("e", other):
        for ms, event in enumerate(events, 3000):
            run.log("tcp_client.log", ms, f"client={client} event={event}")
    run.files["tcp_client.log"] += run.files.pop("client.log")
    run.start(RESTART_MS)
    assert cells_of(box, run)[1] == word


def test_a_cell_counts_different_outcomes_and_a_note_the_failures_at_other_times(box):
    run = crashed(box, 4)
    for ms, result in (3000, "ok"), (3100, "ok"), (3200, "unavailable"):
        run.ask(ms, key="other", result=result)
    for ms, result in (3300, "ok"), (3400, "unavailable"):
        run.ask(ms, "get", result=result)
    run.ask(7000, key="other", result="unavailable")
    text = report_of(box, run)[0]
    assert re.search(r"^phase4_paxos +7 +2 done, 1 refused +1 answered +not tried +yes\n +1 refused$", text, re.M), text
    assert "phase4_paxos: 1 operation failed while no server was down" in text
    assert max(map(len, text.splitlines())) <= 80


@pytest.mark.parametrize("phase, nodes, kill", [(1, 1, "stop the server"), (5, 3, "kill replica 2")])
@pytest.mark.parametrize("after_make_run", [False, True])
def test_the_advice_for_servers_that_were_started_directly_has_no_ctl(box, phase, nodes, kill, after_make_run):
    run = Run(box, FOLDERS[phase], phase)
    if after_make_run:
        run.cluster(-9000, f"cluster_started replicas={nodes}")
        run.start(-8000, nodes)
        run.stop(-7000, nodes)
        run.cluster(-6000, "cluster_stopped")
    run.start(0, nodes)
    run.ask(1000)
    text = report_of(box, run)[0]
    assert f"then {kill}, then" in text and "start it again" in text and "ctl" not in text, text
    assert max(map(len, text.splitlines())) <= 80


@pytest.mark.parametrize("phase, tried, steps", [
    (1, [], ["PUT a 1", "quintet ctl kill 1", "GET a", "PUT b 2", "quintet ctl restart 1", "GET a"]),
    (5, [(3000, "get"), (6000, "get")], ["quintet ctl kill 2", "PUT b 2"]),
    (5, [(3000, "get"), (3100, "put"), (6000, "get")], [])])
def test_a_line_says_what_to_type_for_the_cells_that_were_not_tried(box, phase, tried, steps):
    run = crashed(box, phase)
    for ms, verb in tried:
        run.ask(ms, verb)
    text = report_of(box, run)[0]
    assert re.findall("`(.*?)`", " ".join(text.split())) == steps
    assert not re.search("stood still|trust|average|per s", text), text


def test_runs_by_hand_and_runs_under_load_have_a_table_each(box):
    load = Run(box, FOLDERS[4], 4)
    load.history([(1000, "put", "ok", 1)])
    by_hand, under_load = report_of(box, crashed(box, 3), load)[0].split("\nunder load")
    assert re.findall("^phase\\w+", by_hand, re.M) == [FOLDERS[3]]
    assert set(re.findall("^phase\\w+", under_load, re.M)) == {FOLDERS[4]}
