"""Checks the steps that the terminal of `quintet run` and its steps.txt show for typed operations."""
import json
import re
import time

import pytest

from harness.by_hand import Run
from harness.logs import Log, fields_of
from harness.programs import ROOT
from harness.stalls import expect, may_time_out, note_repetition, undisturbed
from harness.waiting import TIMEOUT_S, eventually
from harness.written_run import report_of

PAUSE_S = 0.25  # a pause of this length between operations ends a burst
IDLE_S = 2  # several times as long as the pause between two sweeps for expired items
CALM_S = 180  # a busy machine has a calm moment within this time


def names_in(block):
    """Returns the names of the block's steps, each once, in their order."""
    names = re.findall(r"^  (?:[\d ]*\d|client|server)(?: → (?:[\d ]*\d|client|server))? +(\w+(?: \w+)?)", block, re.M)
    return list(dict.fromkeys(names))


def has_in_order(block, *names):
    return [name for name in names_in(block) if name in names] == list(names)


def cost_in(block):
    return tuple(map(int, re.search(r"cost: (\d+) messages? between replicas, (\d+) syncs?", block).groups()))


def readme_cost(phase):
    row = re.search(rf"^\| {phase} \[.*\| (\d+) messages, (\d+) syncs", (ROOT / "README.md").read_text(), re.M)
    return int(row[1]), int(row[2])


# A machine that stalls makes a step late, or repeats it. If the steps match this pattern, the test tries again.
DISTURBED = "sent again|inquire|no answer|no vote|not arrived"
WRITES = {3: ("prepare", "vote yes", "decide", "commit", "OK"), 4: ("accept", "accepted", "chosen", "OK"),
          5: ("append_entries", "appended", "commit", "OK")}


def usual(run, node, line, names, cost):
    """Types the line until its block of steps is undisturbed, and returns that block. Each retry is reported.

    The block must have the steps `names`, of which the last is the answer.

    A replica can be late without a stall of the whole machine. The narrator then says so, or misses its messages.
    """
    misses = []

    def is_usual(block):
        answers = re.findall(r"→ client +(OK|NOT_FOUND|CONFLICT|ERROR|VALUE \w*)", block)
        assert set(answers) <= {names[-1]}, block
        if late := re.search(DISTURBED, block):
            note_repetition(f"the steps of {line} say: {late[0]}")
        elif "cost:" not in block:
            note_repetition(f"the logs do not prove the cost of {line}")
        elif cost_in(block) != cost:
            misses.append(block)
            undisturbed(len(misses) < 3, f"three tries did not cost {cost}:\n{block}")
            note_repetition(f"{line} cost {cost_in(block)}, and not {cost}")
        else:
            assert has_in_order(block, *names), block
            return True

    return eventually(lambda: run.type(node(), line), is_usual, what="an undisturbed operation", timeout_s=CALM_S)


@pytest.mark.real_time
@pytest.mark.parametrize("phase", WRITES)
def test_a_write_and_a_read_show_their_messages_and_cost_what_the_readme_says(box, phase):
    run = Run(box, phase)
    messages, syncs = readme_cost(phase)
    lead = run.lead()
    write = usual(run, run.lead, "PUT colour deep blue", WRITES[phase], (messages, syncs))
    undisturbed(run.lead() == lead, "the leader has changed")
    assert f"over TCP, at node {lead}" in write
    assert "heartbeat" not in write

    hops = 1 if phase == 3 else 2
    forwarded = usual(run, run.other, "PUT colour red", ("forward", *WRITES[phase]), (messages + hops, syncs))

    steps = () if phase == 3 else ("read_query", "heartbeat", "confirmed", "still leads", "read_grant")
    read = usual(run, run.other, "GET colour", (*steps, "read", "VALUE red"), (0 if phase == 3 else 10, 0))

    assert all(len(line) <= 100 for line in (write + forwarded + read).splitlines())
    run.process.stop()
    traced = box.quintet("trace", "--steps", "logs").out
    undisturbed(run.steps.text == traced or not re.search(f"{DISTURBED}|too late", run.steps.text + traced),
                "the steps were written before a late line reached its log")
    assert run.steps.text == traced, "the same code reads the same logs"
    text = run.steps.text.replace("until 0.25 s after the answer", "")  # the same in each run that repeats a message
    assert not re.search(r"\d\d:\d\d|\d\.\d|node \d|127\.|slot \d|index \d", text), text
    assert "\nPUT colour deep blue (over TCP)\n" in run.steps.text
    assert all(len(line) <= 61 for line in run.steps.lines), "diff -y shows that much"


@pytest.mark.ci
@pytest.mark.real_time
@pytest.mark.parametrize("phase", WRITES)
def test_the_servers_totals_agree_with_the_steps_and_idle_replicas_log_no_message(box, phase):
    def usual_writes():
        run = Run(box.another(), phase)
        blocks = [run.type(run.other(number), f"PUT colour {number}") for number in range(3)]
        if not (late := re.search(DISTURBED, "".join(blocks))):
            return run, blocks
        note_repetition(f"the steps of a write say: {late[0]}")
        run.process.stop()  # otherwise the run would disturb the next try

    run, shown = eventually(usual_writes, what="three usual writes", timeout_s=CALM_S)
    run.type(run.lead(), "GET colour")

    def last_totals():
        return {fields["node"]: fields for fields in map(fields_of, run.server_lines()) if fields["event"] == "totals"}

    def total(name):
        return sum(int(fields[name]) for fields in last_totals().values())

    messages = sum(cost_in(block)[0] for block in shown)
    with may_time_out("a message was sent again after its steps were shown"):
        eventually(lambda: total("write_messages") == messages, what=f"the totals count {messages} messages")
    assert total("write_syncs") >= sum(cost_in(block)[1] for block in shown)

    logged, sent = sum(" event=send " in line for line in run.server_lines()), total("messages_sent")
    eventually(lambda: total("messages_sent") > sent + 100, what="idle traffic")
    later = [line for line in sorted(run.server_lines()) if " event=send " in line][logged:]
    assert not [line for line in later if re.search("name=(heartbeat|read_|lease_|confirmed)", line)]


def has_lost_leadership(run, lead, lines):
    """Whether the logs show another leader at the first request in these lines, or an election before the last."""
    requests = [line for line in lines if re.search(" event=(request|answer) ", line)]
    elections = sorted(line for line in run.server_lines() if " event=leader " in line and line < requests[-1])
    return bool(elections) and (elections[-1] > requests[0] or int(fields_of(elections[-1])["node"]) != lead)


@pytest.mark.ci
@pytest.mark.parametrize("phase, cause", [(3, "decide"), (4, "chosen"), (5, "commit")])
def test_in_a_servers_log_every_message_has_a_name_and_no_answer_precedes_its_decision(box, phase, cause):
    for _ in range(5):
        run = Run(box.another(), phase, "--log-level", "debug")
        lead = run.lead()
        run.box.run(box.program("tcp_client"), run.nodes[lead].addresses["tcp"], "--no-demo",
                    "--timeout", f"{TIMEOUT_S}s", input="PUT colour v\n" * 300)
        run.process.stop()
        assert all(re.search(r" name=(?!message|malformed)\w", line)
                   for line in run.server_lines() if re.search(" event=(send|receive) ", line))
        lines = Log(run.folder / f"logs/server-{lead}.log").lines
        assert lines == sorted(lines, key=lambda line: line[:27])
        if not has_lost_leadership(run, lead, lines):  # a follower forwards its writes, and logs no cause
            break
        note_repetition("the leader has changed")
    order = "".join({"request": "r", cause: "c", "answer": "a"}.get(fields_of(line)["event"], "") for line in lines)
    assert len(re.findall("rc+a", order)) == 300, order


def test_phase_1_shows_connections_and_datagrams(box):
    run = Run(box, 1)
    assert names_in(run.type(1, "PUT colour blue")) == ["connect", "request", "store", "OK"]
    read = run.type(1, "GET colour", "udp")
    assert names_in(read) == ["datagram", "read", "VALUE blue"]
    assert "over UDP" in read


def test_phase_2_shows_stub_call_worker_and_lock(box):
    write = Run(box, 2).type(1, "PUT colour blue", "rpc")
    assert names_in(write) == ["stub", "call", "worker", "lock", "store", "OK"]
    assert re.search(r"worker +worker-\d", write)


@pytest.mark.real_time
@pytest.mark.parametrize("phase", WRITES)
def test_a_request_without_an_id_and_without_a_client_log_still_shows_its_steps(box, phase):
    run = Run(box, phase)
    lead = run.lead()
    expect("OK", run.nodes[run.other()].ask("PUT colour blue"))
    block = run.block("PUT colour …")
    is_usual = has_in_order(block, "forward", *WRITES[phase])
    undisturbed(is_usual or (run.lead() == lead and not re.search(DISTURBED, block)), f"a step was late:\n{block}")
    assert is_usual, block


def test_without_a_leader_a_write_has_both_phases_of_paxos(box):
    run = Run(box, 4, "--leader", "none")

    def has_one_new_ballot(block):
        return "promise" in names_in(block) and len(set(re.findall(r"ballot ([\d.]+)", block))) == 1

    writes = (run.type(node, "PUT colour blue") for _ in range(20) for node in run.nodes)
    write = next(filter(has_one_new_ballot, writes))
    assert has_in_order(write, "prepare", "promise", "accept", "accepted", "chosen", "OK"), write
    assert "is the leader" not in run.terminal.text


@pytest.mark.parametrize("flags", [("--replicas", 1), ("--reads", "lease")], ids=["alone", "lease"])
def test_a_read_that_needs_no_messages_shows_a_cost_of_zero(box, flags):
    run = Run(box, 4, *flags)
    # If a regular heartbeat leaves during a read, the logs don't prove the lease, and the read shows no cost.
    eventually(lambda: "cost: 0 messages between replicas, 0 syncs" in run.type(run.lead(), "GET colour"),
               what="a read without messages")


@pytest.mark.real_time
def test_a_write_that_takes_effect_after_its_client_gave_up_is_reported(box):
    run = Run(box, 5)
    run.ctl("slow", run.other(), run.lead(), "delay=200ms")
    box.run(box.program("tcp_client"), run.nodes[run.other()].addresses["tcp"], "--no-demo", "--timeout", "100ms",
            input="PUT colour blue\n", status=None)
    with may_time_out("the client gave up before it had sent the write, or the leader changed"):
        run.terminal.shows("PUT colour blue takes effect now")


@pytest.mark.ci
@pytest.mark.real_time
@pytest.mark.parametrize("phase", [4, 5])
def test_a_reply_that_is_several_heartbeats_late_is_shown_as_late(box, phase):
    run = Run(box, phase)
    lead, far = run.lead(), run.other()
    run.ctl("slow", far, lead, "delay=70ms")
    for _ in range(3):
        read = eventually(lambda: run.type(lead, "GET colour"), lambda block: "cost:" in block, what="a proven read")
        undisturbed(re.search(rf"{far}.* → {lead} +confirmed +late", read), f"the reply is missing:\n{read}")


@pytest.mark.ci
@pytest.mark.real_time
@pytest.mark.parametrize("phase", [4, 5])
def test_after_a_restart_the_steps_of_a_shrunken_cluster_count_only_the_remaining_members(box, phase):
    first = Run(box, phase)
    first.ctl("remove", 5)
    first.ctl("remove", 4)
    first.process.stop()
    run = Run(box, phase)
    assert re.search(r" [23] of 3\b", usual(run, run.lead, "PUT colour blue", WRITES[phase], (4, 3)))
    usual(run, run.lead, "GET colour", ("heartbeat", "still leads", "VALUE blue"), (4, 0))
    run.process.stop()
    compared = box.quintet("compare", "logs").out
    assert re.search(r"confirmed ×2, read +4 +0$", compared, re.M), compared
    assert "was down" not in compared.split("\n\n")[0], compared
    assert "not the usual cost: the members had changed from 5 to 3" in compared


@pytest.mark.ci
def test_a_write_while_only_an_acceptor_is_dead_does_not_count_as_a_test_of_a_replica_failure(box):
    run = Run(box, 4)
    run.ctl("kill", victim := run.other(), "acceptor")
    run.type(run.lead(), "PUT colour blue")
    run.type(run.lead(), "GET colour")
    run.ctl("kill", victim)  # no write follows
    run.process.stop()
    text, data = report_of(box)
    assert re.search("^phase4_paxos +2( +not tried){3} +yes$", text, re.M) and data["trust"] == "nothing yet", text


@pytest.mark.ci
def test_a_replica_with_a_dead_acceptor_shows_its_catch_up_inside_the_steps_of_the_write(box):
    run = Run(box, 4)
    run.ctl("kill", node := run.other(), "acceptor")
    start = len(run.terminal.text)
    block = run.type(node, "PUT colour blue")
    assert has_in_order(block, "accept", "chosen", "learn", "learned", "OK"), block
    assert "catches up" not in run.terminal.text[start:]


@pytest.mark.ci
def test_a_leader_that_loses_its_majority_names_the_dead_acceptors(box):
    run = Run(box, 4)
    dead = [run.other(number) for number in range(3)]
    run.ctl("kill", dead[0])
    for node in dead[1:]:
        run.ctl("kill", node, "acceptor")
    run.terminal.shows(rf"^  {dead[0]} {dead[1]} {dead[2]} +failed +its acceptor: .*\n  \d +steps down .* a majority")


def test_the_ping_with_which_a_client_chooses_a_server_does_not_count_as_an_operation(box):
    run = Run(box, 1)
    address = run.nodes[1].addresses["tcp"]
    box.run(box.program("tcp_client"), f"{address},{address.replace('127.0.0.1', 'localhost')}", "--no-demo",
            input="GET colour\nPING\n")
    assert has_in_order(run.block("GET colour"), "connect", "request", "read")
    run.process.stop()
    assert sum("event=request" in line and "verb=ping" in line for line in run.server_lines()) == 2
    assert run.terminal.count("^PING") == 1
    text, data = report_of(box)
    assert data["operations"] == 2 and "without a log" not in text


def test_the_steps_show_that_a_forwarded_write_was_sent_again(box):
    def write_with_several_copies():
        """Replicas that have measured the slow link wait for it, and send one copy. So each try has a new cluster."""
        run = Run(box.another(), 3)
        run.ctl("slow", 1, 4, "delay=150ms")
        block = run.type(1, "PUT colour blue")
        run.process.stop()
        if sum(" event=send " in line and " name=forward " in line for line in run.server_lines()) > 1:
            return block
        assert not re.search("forward .*sent again", block), block
        note_repetition("the replicas had measured the slow link before the write")

    write = eventually(write_with_several_copies, what="a write that is forwarded twice", timeout_s=CALM_S)
    assert re.search(r"1 → 4 +forward .*sent again", write), write


def test_a_vote_that_is_lost_is_shown_as_not_arrived(box):
    run = Run(box, 3)
    run.ctl("cut", 5, "to", 4)
    box.run(box.program("tcp_client"), run.nodes[4].addresses["tcp"], "--no-demo", "--timeout", "10s",
            input="PUT colour blue\n", status=None)
    write = run.terminal.shows("(?s)^PUT colour blue.*?→ client")[0]
    assert "UNAVAILABLE" in run.terminal.text or re.search(r"5 → 4 +vote yes .*not arrived(.|\n)* 5 +no vote", write)


def test_two_phase_commit_shows_the_vote_that_is_missing(box):
    run = Run(box, 3)
    run.pause(5)
    box.at_end.callback(run.ctl, "resume", 5)
    box.run(box.program("tcp_client"), run.nodes[4].addresses["tcp"], "--no-demo", "--timeout", "10s",
            input="PUT colour blue\n", status=None)  # a busy replica answers after up to 5 s
    run.terminal.shows("two-phase commit needs")
    run.steps.shows(r"(?s)participant E.*two-phase\s+commit\s+needs")


@pytest.mark.real_time
@pytest.mark.parametrize("phase, asks, answers", [(4, "prepare", "promise"), (5, "request_vote", "vote yes")])
def test_an_election_shows_its_messages(box, phase, asks, answers):
    run = Run(box, phase)
    first = run.lead()
    run.type(first, "PUT colour blue")
    undisturbed(run.lead() == first, "the leader changed before the kill")
    run.ctl("kill", first)
    election = run.terminal.take("is the leader")
    undisturbed(f"node {first} is down" in election, f"an election came before the kill:\n{election}")
    assert has_in_order(election, asks, answers), election
    run.steps.shows(rf"(?s)leader A is down.*(proposer|candidate) [B-E] → .*: {asks}\n.* [B-E] becomes the leader")


@pytest.mark.ci
def test_without_a_leader_idle_proposers_start_no_ballot_but_expired_items_are_still_erased(box):
    run = Run(box, 4, "--leader", "none")
    node = run.nodes[1]
    run.type(1, "PUT colour blue")

    def ballots():
        return sum(" event=prepare " in line for line in run.server_lines())

    def rests():
        before, until = ballots(), time.monotonic() + IDLE_S
        eventually(lambda: time.monotonic() > until)  # no event marks the end of a pause
        return ballots() == before

    eventually(rests, what="a time without ballots")
    items = node.metrics()["store_items"]
    assert node.call("SET", "short", "lived", "PX", 1500)
    eventually(lambda: node.metrics()["store_items"] > items, what="the item is stored")
    eventually(lambda: node.metrics()["store_items"] == items, what="the item is erased")


def test_terminal_escape_codes_in_a_clients_value_are_shown_escaped(box):
    run = Run(box, 1)
    box.run(box.program("tcp_client"), run.nodes[1].addresses["tcp"], "--no-demo",
            input="PUT k \x1b[2J" + "é" * 100 + "\n")
    assert "\\x1b[2Jé" in run.block("PUT k")
    assert "\x1b" not in run.terminal.text + run.steps.text


@pytest.mark.ci
@pytest.mark.real_time
def test_compare_begins_with_one_write_and_one_read_of_each_phase(box):
    for phase in 1, 3, 5:
        run = Run(box, phase)
        for node in run.nodes:
            run.type(node, "PUT colour blue")
            run.type(node, "GET colour")
        if phase in WRITES:
            usual(run, run.lead, "PUT colour blue", WRITES[phase], readme_cost(phase))
        run.process.stop()
    printed = box.quintet("compare", "logs", "--html", "report.html").out
    assert re.match(r"one write +messages +syncs\n", printed), printed
    assert re.search(r"^ +phase 3 +prepare ×4, vote yes ×4, commit ×4, ack ×4 +16 +9$", printed, re.M), printed
    assert re.search(r"^ +phase 5 +append_entries ×4, appended ×4 +8 +5$", printed, re.M), printed
    assert re.search(r"^one read.*\n(.*\n)* +phase 3 +read +0 +0$", printed, re.M), printed
    runs = json.loads(re.search(r'id="data">(.*?)</script>', (box / "report.html").read_text(), re.S)[1])["runs"]
    assert [run["one_write"]["messages"] for run in runs] == [0, 16, 8]
    assert runs[2]["one_write"]["steps"][0][:2] == ["leader → followers B C D E", "append_entries"]


def test_after_a_burst_of_operations_the_next_typed_one_is_shown(box):
    run = Run(box, 1)
    box.run(box.program("tcp_client"), run.nodes[1].addresses["tcp"], "--no-demo", input="PUT many v\n" * 500)
    paused_at = time.monotonic() + PAUSE_S
    run.terminal.shows("you see a sample")
    eventually(lambda: time.monotonic() > paused_at)  # no event marks the end of a pause
    assert run.type(1, "PUT colour blue") and run.type(1, "GET colour")
    assert run.terminal.count("^PUT many") < 500
