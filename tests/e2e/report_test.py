"""Runs `quintet compare` on generated logs with known events, and checks the table and the report's data."""
import json
import re
import signal
import socket

import pytest

from harness.server import start_server
from harness.waiting import TIMEOUT_S
from harness.written_run import Run, report_of


@pytest.fixture
def paxos(box):
    run = Run(box, "phase4_paxos", 4)
    run.start(0, nodes=3)
    return run


# --- costs -----------------------------------------------------------------------------------------

@pytest.fixture
def loaded(paxos):
    """A history makes the run count as a load."""
    paxos.history([(50, "get", "not_found", 1)])


@pytest.mark.parametrize("result", ["ok", "unavailable", "unknown"])
def test_a_run_by_hand_has_no_costs_and_claims_no_time_without_writes(box, paxos, result):
    paxos.ask(100)
    paxos.cluster(1000, 'replica_ended on=3 how="signal 9"')
    paxos.ask(3000, result=result)
    for node in 1, 2, 3:
        paxos.totals(4000, node, writes=2)
    run = report_of(box, paxos)[1]
    assert [run[key] for key in ("messages", "bytes", "syncs", "notes")] == [None, None, None, []]
    assert {run[key] is None for key in ("stall_s", "no_writes_s")} == {result != "ok"}
    assert not re.search(r"\d m?s\b", run["figures"] + run["because"]), run


def test_idle_traffic_is_counted_separately_from_the_cost_of_a_write(box, paxos, loaded):
    for i in range(5):
        paxos.ask(100 + 10 * i)
    for node in 1, 2, 3:
        paxos.totals(10_000, node, writes=5, idle=1000)
    run = report_of(box, paxos)[1]
    assert (run["messages"], run["bytes"], run["syncs"], run["other_messages_per_second"]) == (6, 60, 3, 300)


@pytest.mark.parametrize("counted, messages", [(3, 6), (0, None)])
def test_a_killed_replica_does_not_make_writes_look_cheap(box, paxos, loaded, counted, messages):
    for i in range(5):
        paxos.ask(100 + 10 * i if i < counted else 1100 + 10 * i)
    paxos.totals(1000, 3, writes=counted)
    paxos.cluster(1500, 'replica_ended on=3 how="signal 9"')
    for node in 1, 2:
        paxos.totals(2000, node, writes=5)
    run = report_of(box, paxos)[1]
    assert run["messages"] == (messages and pytest.approx(messages))
    assert ("has not logged its last counts" in str(run["notes"])) == (messages is None)


def test_the_cost_of_a_write_is_averaged_over_clients_with_and_without_a_log(box, paxos, loaded):
    paxos.ask(100)
    for i in range(9):
        paxos.served(200 + 10 * i, key="other", op=f"nc.{i}")
    for node in 1, 2, 3:
        paxos.totals(1000, node, writes=10, more="write_requests=10" if node == 1 else "")
    assert report_of(box, paxos)[1]["messages"] == 6


def test_the_cost_of_a_write_is_unknown_if_many_writes_are_in_no_log(box, paxos, loaded):
    paxos.ask(100)
    for node in 1, 2, 3:
        paxos.totals(1000, node, writes=100, more="write_requests=100" if node == 1 else "")
    run = report_of(box, paxos)[1]
    assert run["messages"] is None and "writes that no log shows" in str(run["notes"])


def test_a_real_server_shows_the_cost_of_a_write_unless_redis_clients_wrote_too(box):
    box.write("logs/phase5_raft/history.jsonl",  # makes the run count as a load
              '{"op":"get","key":"k","call":1,"return":2,"result":"not_found"}\n')
    for by_redis, messages in (0, 0), (3, None):
        server = start_server(box, 5, "--resp", "0", log=None, data=None)
        box.run(box.program("tcp_client"), server.host("tcp"), server.ports["tcp"], "--no-demo",
                "--timeout", f"{TIMEOUT_S}s", input="PUT a 1\nGET a\nPUT a 2\n")
        with socket.create_connection((server.host("resp"), server.ports["resp"]), TIMEOUT_S) as redis:
            for _ in range(by_redis):
                redis.sendall(b"SET b 1\r\n")
                assert redis.recv(5, socket.MSG_WAITALL) == b"+OK\r\n"
        server.stop(signal.SIGINT)
        assert report_of(box)[1]["messages"] == messages


@pytest.mark.parametrize("writes, messages", [(3, None), (1000, 6)])
@pytest.mark.parametrize("trouble", ["a failed write", "a slow link", "a dead role"])
def test_after_a_fault_the_cost_of_a_write_is_shown_only_if_there_were_many_writes(
        box, paxos, loaded, trouble, writes, messages):
    for i in range(writes):
        paxos.ask(100 + 2 * i)
    if trouble == "a failed write":
        paxos.ask(2500, result="unknown")
    elif trouble == "a slow link":
        paxos.cluster(50, 'fault_begins fault=slow on=1 what="slow 1 2" links=1>2,2>1')
    else:
        paxos.server(50, "role_died role=acceptor", 2)
    for node in 1, 2, 3:
        paxos.totals(3000, node, writes=1000)
    text, run = report_of(box, paxos)
    assert (run["messages"], "too few writes" in str(run["notes"])) == (messages, messages is None)
    assert bool(re.search(r"^phase4_paxos .* 6\.0 +3\.00 ", text, re.M)) == bool(messages), text


@pytest.mark.parametrize("others", [0, 100])
def test_a_note_counts_the_operations_of_clients_without_a_log(box, paxos, others):
    paxos.ask(100)
    for i in range(others):
        paxos.served(200 + 2 * i, key="other", op=f"bench.{i}")
    text, run = report_of(box, paxos)
    assert run["operations"] == 1
    assert re.findall(r"clients without a log.* made (\d+) more", text) == ["100"] * bool(others)


@pytest.mark.parametrize("has_log", [True, False])
@pytest.mark.parametrize("at_server, at_client", [("ok", "ok"), ("ok", "unknown"), ("unavailable", "unknown")])
def test_the_copies_of_a_datagram_are_one_operation(box, paxos, has_log, at_server, at_client):
    for ms in 100, 300, 700:
        paxos.served(ms, result=at_server, op="c.1")
    if has_log:
        paxos.log("client.log", 99, "client=c event=request op=c.1 verb=put key=k value=v")
        paxos.log("client.log", 702, f"client=c event=answer op=c.1 result={at_client} us=603000")
    text, run = report_of(box, paxos)
    assert run["operations"] == 1 and "without a log" not in text, text


def test_requests_without_an_id_are_separate_operations_even_if_a_restart_reuses_their_number(box, paxos):
    for ms in 100, 300:
        paxos.served(ms, op=".1")
    assert report_of(box, paxos)[1]["operations"] == 2


# --- which run an operation belongs to -------------------------------------------------------------

@pytest.mark.parametrize("watched", [True, False])
def test_operations_after_the_end_of_a_run_do_not_count_for_its_killed_replica(box, paxos, watched):
    paxos.ask(100)
    if watched:
        paxos.cluster(-10, "cluster_started replicas=3")
        paxos.cluster(500, 'replica_ended on=1 how="signal 9"')
        paxos.cluster(3000, "cluster_stopped")
    else:
        paxos.start(2000)
        paxos.server(3000, "stopped")
    for name, ms, end in ("during", 1000, "not_sent result=unavailable"), ("after", 9000, "answer result=ok"):
        for event in 'start server="tcp 127.0.0.1:1"', "request verb=put key=k value=v", f"{end} us=1":
            paxos.log(f"../phase1_sockets/{name}.log", ms, f"client={name} event={event} op={name}.1")
    paxos.save()
    assert re.search(r"^phase4_paxos +2 ", box.quintet("compare", "logs").out, re.M)


def test_one_note_counts_the_operations_that_are_left_out_of_all_client_logs(box, paxos):
    paxos.ask(100)
    for name in "old", "older":
        paxos.log(f"{name}.log", -5000, f"client={name} event=request op={name}.1 verb=get key=k")
    notes = [line for line in report_of(box, paxos)[0].splitlines() if "left out" in line]
    assert len(notes) == 1 and "2 client logs: 2 operations" in notes[0] and len(notes[0]) <= 100, notes


# --- the advice ------------------------------------------------------------------------------------

def crash_and_read(run, ms, node):
    run.cluster(ms, f'replica_ended on={node} how="signal 9"')
    run.cluster(ms + 100, f"replica_ready on={node}")
    run.ask(ms + 200, "get")


def cut_off(run, ms, node, lasts):
    links = ",".join(f"{node}>{other},{other}>{node}" for other in {1, 2, 3} - {node})
    for at, event in (ms, "fault_begins"), (ms + lasts, "fault_ends"):
        run.cluster(at, f'{event} fault=partition what="partition alone of {node}" links={links}')


@pytest.mark.parametrize("crashes, last_write, lasts, trust", [
    (False, "ok", 3000, "data that must stay writable, and can be rebuilt"),
    (False, "unavailable", 3000, "nothing yet"),
    (True, "unavailable", 3000, "data that must not be lost, if writing may wait"),
    (True, "unavailable", 500, "data that must not be lost, and must stay writable"),
])
def test_the_advice_promises_durability_only_after_a_crash_and_availability_only_without_a_long_outage(
        box, paxos, crashes, last_write, lasts, trust):
    for ms, result in (1000, "ok"), (5000, "ok"), (9000, last_write):
        cut_off(paxos, ms, 2, lasts)
        paxos.ask(ms + 100, result=result)
    if crashes:
        crash_and_read(paxos, 13_000, 3)
    assert report_of(box, paxos)[1]["trust"] == trust


@pytest.mark.parametrize("only_copy, cut, crashed, trust, because", [
    (1, [1], [], "nothing yet", "the majority acknowledged no write"),
    (1, [1, 2, 3], [], "nothing yet", "wrote in 2 of 3 outages"),
    (1, [2, 3], [2, 3], "nothing yet", "not tried without each of its nodes"),
    (None, [1, 2, 3], [2], "data that must stay writable, and can be rebuilt", "not every node crashed"),
    (None, [1, 2, 3], [1, 2, 3], "data that must not be lost, and must stay writable", "writes went on"),
])
def test_a_judged_program_is_recommended_only_if_it_survived_the_loss_of_each_node(
        box, only_copy, cut, crashed, trust, because):
    run = Run(box, "judge", 0)
    run.cluster(0, "cluster_started replicas=3 engine=maelstrom")
    history = [(20_000, "get", "ok", 1)]
    for lost in cut:
        cut_off(run, 4000 * lost, lost, 3000)
        history += [(4000 * lost + 100, "put", "ok" if (node == lost) == (lost == only_copy) else "unknown", node)
                    for node in (1, 2, 3)]
    for node in crashed:
        run.cluster(16_000 + 500 * node, f'replica_ended on={node} how="signal 9"')
        run.cluster(16_100 + 500 * node, f"replica_ready on={node}")
    run.history(history)
    data = report_of(box, run)[1]
    assert data["trust"] == trust and because in data["because"], data["because"]


@pytest.mark.parametrize("faults, counts", [
    (['on=1 what="kill raft of 1" role=raft'], False),
    (['on=1 what="pause 1"'], False),
    (['what="partition 1|2,3" links=1>2,1>3,2>1,3>1'], False),
    (['on=2 what="kill acceptor of 2" role=acceptor', 'on=3 what="kill acceptor of 3" role=acceptor'], False),
    (['on=2 what="pause 2"', 'what="cut 1 3" links=1>3,3>1'], False),
    (['on=2 what="pause 2"', 'what="storm delay=400ms"'], False),
    (['on=2 what="kill participant of 2" role=participant'], True),
    (['what="partition 1,2|3" links=1>3,2>3,3>1,3>2'], True),
])
def test_a_failed_write_counts_against_a_protocol_only_if_its_node_reached_a_majority(box, paxos, faults, counts):
    paxos.ask(100)
    for i, fault in enumerate(faults):
        paxos.cluster(1000 + i, f"fault_begins {fault}")
        paxos.cluster(4000 + i, f"fault_ends {fault}")
    paxos.ask(2000, result="unavailable")
    paxos.ask(5000)
    crash_and_read(paxos, 6000, 3)
    trust = report_of(box, paxos)[1]["trust"]
    assert trust == ("data that must not be lost, if writing may wait" if counts else "nothing yet")


# --- the chart -------------------------------------------------------------------------------------

def test_the_chart_includes_the_writes_before_a_long_pause_and_no_time_is_negative(box, paxos):
    paxos.cluster(50, 'replica_ended on=2 how="signal 9"')
    paxos.served(500, op="early.1")
    first = paxos.ask(1000, took=600)
    for i in range(20):
        paxos.ask(30 * 86_400_000 + 100 * i)
    run = report_of(box, paxos)[1]
    assert sum(bucket[2] for bucket in run["series"]) == run["writes"] == 21
    assert run["length_ms"] / run["width_ms"] <= 6000 and run["writes_asked"][0] == [0, 600]
    assert "sent at 0.00 s," in box.quintet("trace", "logs", "--op", first).out
    assert "sent at 0.50 s before the start," in box.quintet("trace", "logs", "--op", "early.1").out


@pytest.mark.parametrize("by_hand", [True, False])
def test_only_a_load_has_outages_and_these_end_with_their_failed_requests(box, paxos, by_hand):
    writes = (1000, "ok"), (2000, "unavailable"), (3000, "unavailable"), (4000, "ok")
    if by_hand:
        for ms, result in writes:
            paxos.ask(ms, result=result)
    else:
        paxos.history([(ms, "put", result, 1) for ms, result in writes])
    assert report_of(box, paxos)[1]["write_outages"] == ([] if by_hand else [[1000, 1002], [2000, 2002]])


def test_the_sentence_about_failing_acceptors_adds_up_the_outages_of_its_chart(box, paxos, loaded):
    lesson = Run(box, "close_up/phase4_paxos_acceptors", 4)
    lesson.operations = 10
    for ms in range(0, 3000, 5):
        if ms % 500 == 100 or not 100 < ms % 500 <= 300:
            lesson.ask(ms, took=200 if ms % 500 == 100 else 1)
    report_of(box, paxos, lesson)
    [data] = json.loads(re.search(r'id="data">(.*?)</script>', (box / "report.html").read_text(), re.S)[1])["lessons"]
    assert round(sum(end - begin for begin, end in data["write_outages"]), -2) == 1200
    assert "stood still for 1.2 s in all" in data["words"]


def test_a_delete_that_changes_nothing_does_not_end_an_outage_of_writes(box, paxos):
    paxos.ask(1000)
    for ms in range(1010, 3000, 20):
        paxos.ask(ms, result="unavailable")
        paxos.ask(ms + 10, "delete", "absent", "not_found")
    paxos.ask(3009)
    run = report_of(box, paxos)[1]
    assert (run["write_outages"], run["no_writes_s"]) == ([[10, 2010]], 2)


# --- the usual write -------------------------------------------------------------------------------

def test_each_part_of_a_demos_report_names_the_run_that_it_comes_from(box):
    load, script, near = (Run(box, f"demo/{name}", 2) for name in (
        "phase2_rpc", "close_up/phase2_rpc_steps", "close_up/phase2_rpc"))
    load.start(0)
    script.ask(500, "delete")
    script.ask(1000, key="colour")
    near.server(1000.5, f"lock op={near.ask(1000, took=7)} shard=1 shards=2")
    run = report_of(box, under_load(load), script, near)[1]
    assert [part["folder"] for part in (run, run["one_write"], *run["near"])] == [
        load.folder, script.folder, near.folder]
    assert "PUT colour v" in run["one_write"]["lines"] and "DELETE" not in run["one_write"]["lines"]


@pytest.mark.parametrize("calm_one_follows", [False, True])
@pytest.mark.parametrize("begins, ends, words", [
    ("cluster replica_ended on=2", "cluster replica_ready on=2", "node 2 was down"),
    ('cluster fault_begins on=2 what="pause 2"', 'cluster fault_ends on=2 what="pause 2"', "node 2 was paused"),
    ('cluster fault_begins what="cut 1 2"', "cluster healed", 'it met the fault "cut 1 2"'),
    ("server role_died role=acceptor", "server role_born role=acceptor", "the acceptor of node 1 was dead"),
])
def test_the_example_write_names_the_fault_that_it_met_unless_a_write_without_a_fault_exists(
        box, begins, ends, words, calm_one_follows):
    run = raft_run(box)
    for ms, line in (1000, begins), (9000, ends):
        getattr(run, line.split()[0])(ms, line.split(maxsplit=1)[1])
    for ms in [*range(5000, 5400, 10)] + [10_000] * calm_one_follows:
        raft_write(run, ms, followers=[3] if ms < 9000 else [2, 3])
    text, data = report_of(box, run)
    assert data["one_write"]["fault"] == ("" if calm_one_follows else words)
    assert (f"not the usual cost: {words}" in text) != calm_one_follows


def test_a_fault_that_leaves_the_cost_as_it_is_gets_no_note(box):
    run = raft_run(box)
    run.cluster(1000, 'fault_begins what="slow 1 2"')
    raft_write(run, 5000, followers=[2, 3])
    text, data = report_of(box, run)
    assert (data["one_write"]["messages"], data["one_write"]["fault"]) == (4, "")
    assert "not the usual cost" not in text


def test_the_quoted_lines_are_of_a_put_that_the_runs_share(box):
    one, two = Run(box, "phase1_sockets", 1), Run(box, "phase2_rpc", 2)
    one.ask(1000, key="alone")
    one.ask(2000, key="colour")
    two.operations = 10
    two.ask(5000, key="colour")
    assert "PUT colour v" in report_of(box, one, two)[1]["shared_write"]["lines"]


def raft_run(box):
    run = Run(box, "phase5_raft", 5)
    run.cluster(-1, "cluster_started replicas=3")
    for node in 1, 2, 3:
        run.server(0, "started steps=yes", node)
    run.cluster(10, "cluster_ready")
    run.server(20, "leader term=1 members=1,2,3")
    run.stop(20_000, 3)
    return run


def exchange(run, ms, request, reply, followers=(2, 3)):
    """Node 1 sends the request to the followers, and gets their replies."""
    for node in followers:
        run.server(ms + 0.1, f"send msg={ms + node} to={node} name={request}")
        run.server(ms + 0.2, f"send msg={ms + 10 * node} to=1 name={reply}", node)
        run.server(ms + 0.3, f"receive msg={ms + 10 * node} from={node} name={reply}")


def raft_write(run, ms, followers):
    """The write's index is its time."""
    run.server(ms + 0.05, f"propose op={run.ask(ms)} index={ms} term=1")
    exchange(run, ms, f"append_entries first={ms} last={ms} term=1", f"appended match={ms} term=1", followers)
    run.server(ms + 0.4, f"commit term=1 index={ms}")


def test_the_example_write_is_one_that_all_replicas_have_applied(box):
    run = raft_run(box)
    for index, key, nodes in (2, "cut", [1]), (3, "whole", [1, 2, 3]):
        ms = index * 2000
        op = run.ask(ms, key=key)
        run.server(ms + 0.05, f"propose op={op} index={index} term=1")
        exchange(run, ms, f"append_entries first={index} last={index} term=1", f"appended match={index} term=1")
        run.server(ms + 0.4, f"commit term=1 index={index}")
        for node in nodes:
            run.server(ms + 0.5, f"apply op={op} index={index} term=1", node)
    assert "PUT whole v" in report_of(box, run)[1]["one_write"]["lines"]


def test_the_report_quotes_one_piece_of_server_txt(box):
    run = raft_run(box)
    op = run.ask(4000)
    run.server(4000.05, f"propose op={op} index=3 term=1")
    exchange(run, 4000, "append_entries first=3 last=3 term=1", "appended match=3 term=1")
    run.server(4000.4, "commit term=1 index=3")
    for node, ms in (1, 4000.5), (2, 4040), (3, 4040):
        run.server(ms, f"apply op={op} index=3 term=1", node)
    run.server(4020, "role_died role=raft", 2)
    run.ask(4300, "get")
    lines = report_of(box, run)[1]["one_write"]["lines"]
    assert lines in box.quintet("trace", "logs").out and lines.count(" apply ") == 3 and "GET" not in lines, lines


def test_the_example_read_is_not_one_at_a_replica_that_catches_up(box):
    run = raft_run(box)
    for ms, key in (2000, "behind"), (4000, "usual"):
        run.server(ms - 0.5, f"request op=c.{ms} transport=tcp verb=get key={key}", 2)
        run.server(ms - 0.4, f"read_query op=c.{ms} to=1", 2)
        run.server(ms - 0.3, f"send msg={ms} to=1 name=read_query", 2)
        run.server(ms, f"receive msg={ms} from=2 name=read_query")
        exchange(run, ms, f"heartbeat term=1 round={ms}", f"appended match=3 term=1 round={ms}")
        run.server(ms + 0.4, f"send msg={ms + 1} to=2 name=read_grant index=3 term=1")
        run.server(ms + 0.5, f"receive msg={ms + 1} from=1 name=read_grant index=3 term=1", 2)
        run.server(ms + 0.6, f"read_grant op=c.{ms} from=1", 2)
        run.server(ms + 0.7, f"answer op=c.{ms} transport=tcp verb=get result=not_found us=1200", 2)
    run.server(1999.8, "append_refused term=1 for=1 previous=3 why=mismatch", 2)
    run.server(1999.9, "send msg=7 to=1 name=appended mismatch=3 term=1 round=1", 2)
    read = report_of(box, run)[1]["one_read"]
    assert "GET usual" in read["lines"] and (read["messages"], read["forwarding"], read["fault"]) == (4, 2, "")


# --- proofs and the last screen --------------------------------------------------------------------

def forgets(box, folder, phase):
    run = Run(box, folder, phase)
    run.start(0)
    run.ask(1000)
    run.cluster(1500, 'replica_ended on=1 how="signal 9"')
    run.cluster(2500, "replica_ready on=1")
    run.ask(3000, "get", result="not_found")
    return run


def under_load(run):
    """Adds a history, which makes the run count as a load. Its write has the time of the run's first write."""
    run.history([(1000, "put", "ok", 1)])
    return run


@pytest.mark.parametrize("by_hand", [False, True])
def test_the_proof_that_phase_1_lost_data_is_printed_only_for_a_load_without_an_html_report(box, by_hand):
    forgetful = forgets(box, "phase1_sockets", 1)
    text, run = report_of(box, forgetful if by_hand else under_load(forgetful))
    assert ("lost, as expected" if by_hand else "expected to forget") in text
    assert "<- wrong" not in text and "<- wrong" in run["why"]
    bars = [(round(bar["call_ms"]), round(bar["return_ms"]), bar["label"], bar["wrong"])
            for bar in run["proof_bars"]["operations"]]
    assert bars == [(0, 1, "put k v → ok", False), (2000, 2001, "get k → not_found", True)]
    assert run["proof_bars"]["faults"] == [[500, 1500, 1, "down"]]
    assert ("<- wrong" in box.quintet("compare", "logs").out) != by_hand


def test_a_lost_write_in_a_phase_with_a_disk_prints_its_proof_and_gets_no_trust(box):
    text, run = report_of(box, forgets(box, "phase5_raft", 5))
    assert "<- wrong" in text and "expected" not in text and run["trust"] == "nothing"


def test_the_comparison_of_six_runs_fits_a_screen_of_80_columns_and_40_lines(box):
    """The demo prints two more lines, so the comparison may have 38."""
    runs = [forgets(box, "phase1_sockets", 1), forgets(box, "phase2_rpc", 2)]
    for folder, phase in ("phase3_2pc", 3), ("phase4_paxos", 4), ("phase5_raft", 5), ("phase5_other", 5), \
            ("close_up/phase4_paxos_acceptors", 4):
        runs.append(Run(box, folder, phase))
        runs[-1].start(0, nodes=3)
        runs[-1].ask(1000)
    lines = report_of(box, *map(under_load, runs))[0].splitlines()
    assert max(map(len, lines)) <= 80 and len(lines) <= 38 and "Acceptor threads" in lines[-3], "\n".join(lines)


@pytest.mark.parametrize("flags", [(), ("--html", "report.html")])
def test_long_names_notes_and_proofs_fit_80_columns(box, flags):
    forgets(box, "phase5_" + "long" * 15, 5).save()
    text = box.quintet("compare", "logs", *flags).out
    assert "A lost write" in text and max(map(len, text.splitlines())) <= 80, text


@pytest.mark.parametrize("operations, by_hand", [(23, True), (600, False)])
def test_the_table_shows_rates_only_for_a_load_but_the_reports_data_always_has_them(box, paxos, operations, by_hand):
    for i in range(operations):
        paxos.ask(100 + 2 * i)
    text, run = report_of(box, paxos)
    assert ["per s" not in text, "a second" not in run["figures"], run["by_hand"]] == [by_hand] * 3
    assert run["writes_per_second"] > 0


# --- writes of others ------------------------------------------------------------------------------

@pytest.mark.parametrize("in_history", [False, True])
@pytest.mark.parametrize("other, verdict", [
    ({}, 2), ({"verb": "batch", "key": '""'}, 2), ({"ms": 500, "took": 1000}, 2), ({"ms": 500, "result": "unknown"}, 2),
    ({"ms": 500}, 1), ({"ms": 4000}, 1), ({"key": "other"}, 1), ({"verb": "put"}, 1), ({"result": "aborted"}, 1)])
def test_a_foreign_write_excuses_only_what_it_can_explain(box, paxos, in_history, other, verdict):
    paxos.stop(9000, nodes=3)
    if in_history:
        paxos.history([(1000, "put", "ok", 1), (3000, "get", "not_found", 1)])
        paxos.served(1000, op="load.1000")
    else:
        paxos.ask(1000)
        paxos.ask(3000, "get", result="not_found")
    paxos.served(**{"ms": 2000, "verb": "delete", **other})
    text, run = report_of(box, paxos)
    assert (run["verdict"], "cannot tell" in text) == (verdict, verdict == 2)


def test_an_excused_answer_hides_no_later_loss_of_its_key(box, paxos):
    paxos.stop(9000, nodes=3)
    paxos.served(2000, "delete")
    for ms in 1000, 5000:
        paxos.ask(ms)
        paxos.ask(ms + 2000, "get", result="not_found")
    assert "The wrong answer is in line 8 " in report_of(box, paxos)[1]["why"]


@pytest.mark.parametrize("end, written_ms, verdict", [
    ("restart", 1000, 2), ("silence", 1000, 2), ("stop", 1000, 1), ("restart", 4000, 1), ("silence", 4000, 1)])
def test_a_log_that_ends_without_a_stop_may_hide_a_write_of_that_time(box, paxos, end, written_ms, verdict):
    paxos.server(1100, "stopped" if end == "stop" else "totals", 3)
    if end != "silence":
        paxos.server(2000, "started", 3)
        paxos.server(2001, "listening tcp=127.0.0.1:3", 3)
    paxos.ask(written_ms)
    paxos.ask(5000, "get", result="not_found")
    paxos.stop(9000, nodes=2 if end == "silence" else 3)
    text, run = report_of(box, paxos)
    assert (run["verdict"], "killed server lacks" in " ".join(text.split())) == (verdict, verdict == 2), text
    assert "sample" not in text


# --- examples, the script and the demo -------------------------------------------------------------

@pytest.mark.parametrize("used, shown", [
    (["", "script/", "demo/"], ""), (["script/", "demo/"], "script/"), (["demo/"], "demo/")])
@pytest.mark.parametrize("has_idle_run", [False, True])
def test_the_script_and_the_demo_are_compared_only_if_no_run_by_hand_has_an_operation(box, used, shown, has_idle_run):
    runs = [Run(box, f"{place}phase1_sockets", 1) for place in [*used, "before/"]]
    for number, run in enumerate(runs):
        run.operations = 10 * number
        run.ask(1000 * number)
    if has_idle_run:
        runs.append(Run(box, "phase5_raft", 5))
        runs[-1].start(0)
    text, data = report_of(box, *runs)
    assert (data["folder"], data["operations"]) == (f"logs/{shown}phase1_sockets", 1)
    assert "logs/demo" in text and "before" not in text, text
    assert has_idle_run or f"logs/{shown}phase1_sockets --op" in box.quintet("trace", "logs", "--slowest", 1).out


def test_the_example_logs_are_ignored_unless_their_folder_is_named(box):
    example = Run(box, "examples/phase5_raft", 5)
    op = example.ask(1000)
    example.save()
    assert "no operations" in box.quintet("compare", "logs", status=1).err
    box.quintet("trace", "logs", "--op", op, status=1)
    run = Run(box, "phase5_raft", 5)
    run.served(5000, op=op)
    text, data = report_of(box, run)
    assert (data["operations"], data["clients"], "examples" in text) == (1, False, False)
    assert "phase5_raft" in box.quintet("compare", "logs/examples").out, "they are read if they are named"


# --- samples ---------------------------------------------------------------------------------------

@pytest.mark.parametrize("notices", [
    [(1100, "skips_lines of=info"), (4000, "skipped_lines of=info count=9999")],
    [(1100, "skips_lines of=info")],
    [(1100, "skips_lines of=all"), (1200, "skips_lines of=info"), (1300, "skipped_lines of=info count=9")],
    [(4000, "dropped_lines count=9999")],
])
def test_a_run_whose_logs_are_only_a_sample_shows_no_rates_and_no_outages(box, paxos, notices):
    paxos.served(1000, op="nc.1")
    paxos.server(1050, "request op=nc.2 transport=tcp verb=put key=k")
    paxos.served(1060, op="nc.3", took=2900)
    for ms, notice in notices:
        paxos.server(ms, notice)
    text, run = report_of(box, paxos)
    assert "only a sample" in text and "per s" not in text and re.search(r"^phase4_paxos \* +>2 ", text, re.M), text
    assert [run[key] for key in ("writes_per_second", "stall_s", "no_writes_s", "unknown")] == [None, None, None, 0]
    assert all(end <= 100 for _, end in run["write_outages"]) and run["unseen"][0][1] == run["length_ms"]


@pytest.mark.parametrize("lifetime, verdict", [("", 1), (" lives_ms=100", 2)])
def test_a_gap_excuses_no_missing_key_of_a_server_without_a_disk_unless_it_expires(box, lifetime, verdict):
    run = Run(box, "phase1_sockets", 1)
    run.start(0)
    run.ask(100, key="other")
    run.server(500, "skips_lines of=info")
    run.log("client.log", 1000, f"client=c event=request op=c.2 verb=put key=k value=v{lifetime}")
    run.log("client.log", 1001, "client=c event=answer op=c.2 result=ok us=1000")
    run.operations += 1
    run.start(2000)
    run.ask(3000, "get", result="not_found")
    run.stop(4000)
    assert report_of(box, run)[1]["verdict"] == verdict


@pytest.mark.parametrize("of, ms, verdict", [
    ("info", 1500, 2), ("info", 100, 1), ("info", 4000, 1), ("debug", 1500, 1)])
def test_a_wrong_answer_is_excused_if_the_servers_may_have_skipped_logging_a_write(box, paxos, of, ms, verdict):
    paxos.stop(9000, nodes=3)
    paxos.ask(1000)
    paxos.server(ms, f"skips_lines of={of}")
    paxos.server(ms + 500, f"skipped_lines of={of} count=9")
    paxos.ask(3000, "get", result="not_found")
    text, run = report_of(box, paxos)
    assert (run["verdict"], "only a sample" in text, run["sample"]) == (verdict, of == "info", False)
