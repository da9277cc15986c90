"""`quintet judge --grade` as a student and an instructor run it. tests/judge/grades.py has whole grades."""
import json
import re
import signal
import sys

import pytest

from harness.logs import Log
from harness.process import has_ended
from harness.programs import ROOT
from harness.waiting import TIMEOUT_S, eventually

SMALL_RAFT = [sys.executable, "-B", ROOT / "tests/judge/small_raft.py"]
ONE_COPY = [sys.executable, "-B", ROOT / "tests/judge/one_copy.py"]
FIRST_NINE = ["one-client", "many-clients", "follower-down", "leader-down", "any-minority-down", "majority-continues",
              "minority-waits", "healed", "lossy-network"]
# The beginning of a node's program, which answers init. Each test appends the code that handles a request.
NODE = """
import json, os, signal, sys, time
def send(dest, **body):
    print(json.dumps({"src": name, "dest": dest, "body": body}), flush=True)
name = json.loads(input())["body"]["node_id"]
os.write(os.open("pids", os.O_WRONLY | os.O_APPEND | os.O_CREAT), b"%d\\n" % os.getpid())
send("c0", type="init_ok", in_reply_to=1)
for request in map(json.loads, sys.stdin):
    """


def node(code):
    return [sys.executable, "-c", NODE + code]


def judge(box, program, *flags, status):
    return box.run(box.program("quintet"), "judge", *flags, "--", *program, status=status, timeout_s=3 * TIMEOUT_S)


def results(box):
    return json.loads((box / "logs/judge/results.json").read_text())


def test_the_list_goes_from_easy_to_hard_and_the_manual_has_each_name(box):
    names = box.quintet("judge", "--grade", "--list", "--kills").out.split()
    assert names[:9] == FIRST_NINE and names[-2:] == ["restart-one", "restart-all"]
    assert box.quintet("judge", "--grade", "--list").out.split() == names[:-2]
    assert [name for name in names if f"`{name}`" not in (ROOT / "docs/JUDGE.md").read_text()] == []


@pytest.mark.parametrize("flags, words", [
    ("--list", "add --grade"), ("--only healed", "add --grade"), ("--progress-within 15s", "add --grade"),
    ("--grade --seconds 40", "don't go with"), ("--grade --until-wrong", "don't go with"),
    ("--grade --scenario a.scn", "don't go with"), ("--grade --nodes 2", "3 or more"),
    ("--grade --only heal", "no test 'heal'"), ("--grade --only restart-all", "needs --kills"),
    ("--grade --only healed,heal", "no test 'heal'"), ("--grade --only healed,", "no test ''"),
    ("--grade --only healed,restart-one", "restart-one needs --kills"), ("--grade --only healed figure-8", "commas"),
    ("--grade --progress-within 10ms", "from 1s"),
])
def test_wrong_flags_and_combinations_of_flags_are_refused(box, flags, words):
    assert words in judge(box, ["true"], *flags.split(), status=2).err


def test_a_crash_fails_every_test_and_the_next_program_inherits_no_results(box):
    said = judge(box, ["sh", "-c", r"printf 'Error: \377\033\n' >&2; exit 3"], "--grade", "--nodes", "3", status=1).out
    tests = results(box)["tests"]
    assert re.findall(r"^(\S+) +failed: n\d has crashed", said, re.MULTILINE) == [test["name"] for test in tests]
    assert [(test["score"], test["max_score"]) for test in tests] == [(0, 1)] * 25
    assert r"Error: \xff\x1b" in tests[0]["output"]
    assert "exit status 3" in (box / re.search("The report: (.*)", said)[1]).read_text()

    assert len({re.search("This test is designed to find .+", test["output"])[0] for test in tests}) == 25

    again = box.run("sh", "-c", re.findall("Repeat it: (.*)", said)[7], status=1).out
    assert re.match("healed +failed: .*exit status 3", again) and results(box)["tests"] == tests
    assert re.search("Repeat it: (.*)", again)[1] == re.findall("Repeat it: (.*)", said)[7]

    assert "./not-compiled" in judge(box, ["./not-compiled"], "--grade", status=2).err
    assert [(test["score"], "./not-compiled" in test["output"]) for test in results(box)["tests"]] == [(0, True)] * 25


def test_until_wrong_repeats_the_named_tests_with_new_seeds(box):
    crashes_later = ["sh", "-c", 'echo >>starts; [ "$(wc -l <starts)" -le 6 ] && exec "$@"', "-", *ONE_COPY, "n0"]
    said = judge(box, crashes_later, "--grade", "--nodes=3", "--only=follower-down,one-client", "--until-wrong",
                 "--seed", "5", status=1).out
    assert re.findall(r"^(\S+) +(passed|failed)", said, re.MULTILINE) == [
        (name, outcome) for outcome in ["passed", "failed"] for name in ["one-client", "follower-down"]]
    seed = re.search(r"Run 2 has --seed (\d+), and did not pass", said)[1]
    assert seed != "5" and f"judge --grade --nodes=3 --only one-client --seed {seed} --dir logs/judge/repeat --" in said


@pytest.mark.ci
def test_a_starting_node_gets_no_message_of_a_peer_until_it_has_printed_its_first_message(box):
    """n1 starts slowly, and asks a service during its init. n0 greets it at once, and after each request."""
    box.write("restart.scn", "nodes 2\nat 0s for 50ms crash 2\n")
    judge(box, [sys.executable, "-c", """
import json, os, select, sys
def send(dest, body, src=None):
    print(json.dumps({"src": src or name, "dest": dest, "body": body}), flush=True)
lines = open(0, "rb", buffering=0)
name = json.loads(lines.readline())["body"]["node_id"]
if name == "n1":
    assert not select.select([0], [], [], 0.5)[0], "a message has followed init"
    send("lin-tso", {"type": "ts", "msg_id": 1})
    assert json.loads(lines.readline())["src"] == "lin-tso"
    print(json.loads(lines.readline())["src"], file=open("waited", "a"), flush=True)
send("c0", {"type": "init_ok", "in_reply_to": 1})
send("n1", {"type": "hello"})
for message in map(json.loads, sys.stdin):
    if message["src"][0] == "c":
        send("lin-kv", message["body"], message["src"])
        send("n1", {"type": "hello"})
"""], "--nodes", "2", "--scenario", "restart.scn", status=0)
    assert len(Log(box / "waited").lines) == 2


@pytest.mark.ci
def test_data_of_an_earlier_test_is_named_as_the_cause(box):
    keeps_data_here = ["sh", "-c", 'QUINTET_DATA=kept/${QUINTET_DATA##*/}; mkdir -p "$QUINTET_DATA"; exec "$@"', "-",
                       *SMALL_RAFT]
    flags = "--grade", "--nodes", "3", "--only", "many-clients", "--seed", "1"
    judge(box, keeps_data_here, *flags, status=0)
    said = judge(box, keeps_data_here, *flags, status=1).out
    assert re.match("many-clients +failed: .* a value of an earlier test.* QUINTET_DATA", said)


def test_old_data_is_named_also_if_a_node_only_repeats_an_old_answer(box):
    program = node('send("c99", type="read_ok", value=100002, in_reply_to=9); sys.exit(3)')
    said = judge(box, program, "--grade", "--nodes", "3", "--only", "one-client", status=1).out
    assert re.search("returned 100002, which is a value of an earlier test.* QUINTET_DATA", said)


@pytest.mark.ci
def test_a_broken_rule_of_raft_is_shown_in_all_outputs_and_changes_no_verdict(box):
    """Each node votes for all others, and n0 keeps the data."""
    box.write("short.scn", "nodes 3\nat 0s for 10ms pause 3\n")
    program = [sys.executable, "-B", "-c", f"""
import json, sys
sys.path.insert(0, {str(ROOT / "tests/judge")!r})
from small_paxos import execute
def send(dest, src=None, **body):
    print(json.dumps(dict(src=src or name, dest=dest, body=body)), flush=True)
name, store = json.loads(input())["body"]["node_id"], dict()
send("n0", type="request_vote", term=7)
send("c0", type="init_ok", in_reply_to=1)
for message in map(json.loads, sys.stdin):
    body = message["body"]
    if body["type"] == "request_vote":
        send(message["src"], type="request_vote_ok", term=7, vote_granted=True)
    elif "key" in body and name != "n0":
        send("n0", message["src"], **body)
    elif "key" in body:
        store[body["key"]], answer = execute(store.get(body["key"]), body)
        send(message["src"], **answer, in_reply_to=body["msg_id"])
"""]
    finding = "Broken rule 1: n0 voted twice in term 7"
    said = judge(box, program, "--grade", "--nodes", "3", "--only", "many-clients", status=0).out
    [test] = results(box)["tests"]
    assert finding in said and finding in test["output"] and test["score"] == 1
    assert finding in (box / re.search("The report: (.*)", said)[1]).read_text()
    assert finding in judge(box, program, "--nodes", "3", "--scenario", "short.scn", status=0).out
    assert finding in (box / "logs/judge/report.html").read_text()


@pytest.mark.ci
def test_nodes_that_share_a_file_fail_only_where_the_smaller_side_must_wait(box):
    program = [sys.executable, "-B", "-c", f"""
import fcntl, os, sys
sys.path.insert(0, {str(ROOT / "tests/judge")!r})
from small_paxos import execute
""" + NODE + """body = request["body"]
    with open(f"{os.environ['QUINTET_DATA']}/../key{body['key']}", "a+") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        file.seek(0)
        value, answer = execute(json.loads((file.readlines() or ["null"])[-1]), body)
        print(json.dumps(value), file=file)
    send(request["src"], **answer, in_reply_to=body["msg_id"])
"""]
    said = judge(box, program, "--grade", "--only", "majority-continues,minority-waits", status=1).out
    assert re.match(r"majority-continues +passed.*\nminority-waits +failed: n\d sent write_ok .* cut off", said)


def test_a_failure_says_which_names_the_rules_of_raft_need(box):
    program = node('[send(peer, type="Ballot", term=1) for peer in ["n0", "n1", "nobody"]]')
    for flags, status in [(["--grade", "--only", "one-client"], 1), ([], 2)]:
        said = judge(box, program, "--nodes", "3", *flags, status=status).out
        assert re.search("rules of Raft were not checked.*\n.*request_vote.*append_entries.*\n.*: Ballot", said)


def test_a_grade_fails_a_program_that_uses_a_service_of_maelstrom(box):
    program = node('send("lin-kv", **request["body"])')
    assert "the service lin-kv" in judge(box, program, "--grade", "--nodes", "3", "--only", "healed", status=1).out


@pytest.mark.ci
@pytest.mark.parametrize("number, status", [(signal.SIGINT, 2), (signal.SIGKILL, -signal.SIGKILL)])
def test_a_signal_leaves_an_incomplete_grade_and_no_process(box, number, status):
    process = box.start(box.program("quintet"), "judge", "--grade", "--", *node("pass"))
    eventually(lambda: len(Log(box / "pids").lines) == 5)
    assert process.stop(number) == status
    assert "Score: 0 of 25" in results(box)["output"] and "incomplete" in results(box)["output"]
    eventually(lambda: all(map(has_ended, Log(box / "pids").lines)))


@pytest.mark.ci
def test_a_test_without_progress_is_repeated_twice_if_the_judge_stalls(box):
    stalls = node("os.kill(os.getppid(), signal.SIGSTOP); time.sleep(0.4); os.kill(os.getppid(), signal.SIGCONT); "
                  'send(request["src"], type="error", code=11, in_reply_to=request["body"]["msg_id"])')
    done = judge(box, stalls, "--grade", "--nodes", "3", "--only", "one-client", "--progress-within", "1s", status=2)
    assert "the machine stalled" in done.out and "incomplete" in done.out
    assert len(Log(box / "pids").lines) == 3 * 3 and results(box)["tests"][0]["score"] == 0


@pytest.mark.parametrize("program, flags, passed, failed, words", [
    pytest.param(ONE_COPY + ["n0"], [], "follower-down", "leader-down",
                 r"n1, n2, n3 and n4 were connected for 15 s, and all \d+ requests timed out. "
                 "Their messages went only to n0, which was cut off.", marks=pytest.mark.ci),
    *(pytest.param(*each, marks=pytest.mark.deep) for each in [
        (ONE_COPY + ["n4"], [], "follower-down", "any-minority-down", "only to n4"),
        (SMALL_RAFT + ["needs_all"], [], "many-clients", "follower-down", '"append'),
        (SMALL_RAFT + ["fixed_leader"], [], "follower-down", "leader-down", "only to n2"),
        (SMALL_RAFT + ["never_catches_up"], [], "any-minority-down", "healed", "were connected"),
        (SMALL_RAFT + ["forgets"], ["--kills"], "any-minority-down", "restart-one", "Not linearizable")]),
], ids=["one_copy_n0", "one_copy_n4", "needs_all", "fixed_leader", "never_catches_up", "forgets"])
def test_a_wrong_program_fails_its_test_and_passes_an_easier_one(box, program, flags, passed, failed, words):
    judge(box, program, "--grade", "--only", passed, *flags, status=0)
    assert results(box)["tests"][0]["score"] == 1
    said = judge(box, program, "--grade", "--only", failed, *flags, status=1).out
    assert re.match(f"{failed} +failed: .*{words}", said) and re.search(words, results(box)["tests"][0]["output"])
    assert (box / re.search("The report: (.*)", said)[1]).exists()


@pytest.mark.ci
def test_compare_does_not_join_the_histories_of_two_tests(box):
    for name in ["one-client", "follower-down"]:
        judge(box, ONE_COPY + ["n0"], "--grade", "--only", name, status=0)
    assert "no operations" in box.quintet("compare", "logs", status=1).err


@pytest.mark.deep
def test_a_silent_program_fails_for_its_lack_of_progress(box):
    assert "Without any fault, " in judge(box, node("pass"), "--grade", "--only", "many-clients", status=1).out


@pytest.mark.deep
def test_a_round_whose_election_never_ends_fails_and_names_the_leaders(box):
    said = judge(box, SMALL_RAFT + ["fixed_leader"], "--grade", "--only", "paused-leader", status=1).out
    assert re.match("paused-leader +failed: n0, n1, n3 and n4 were connected for ", said)
    assert "Leaders: n2 in term " in said and "but keep n2 cut off" in said


@pytest.mark.ci
def test_a_round_fails_a_program_that_keeps_its_data_on_only_one_node(box):
    said = judge(box, ONE_COPY + ["n4"], "--grade", "--only", "paused-leader", "--progress-within", "4s", status=1).out
    assert re.match("paused-leader +failed: n0, n1, n2 and n3 were connected for ", said)


@pytest.mark.deep
def test_a_pass_without_a_grade_names_the_rounds_without_progress(box):
    said = judge(box, SMALL_RAFT + ["fixed_leader"], "--seconds", "25", status=0).out
    assert "A majority stood still in this round: a paused leader" in said


@pytest.mark.ci
def test_a_pass_names_each_expectation_that_it_does_not_check(box):
    lines = ["expect successes after 4s", "expect answers within=1s", "expect same_leader after 0s"]
    box.write("a.scn", "\n".join(["nodes 1", "at 0s for 10ms pause 1", "expect linearizable", *lines]))
    said = judge(box, ONE_COPY + ["n0"], "--nodes", "1", "--scenario", "a.scn", status=0).out
    assert re.findall("does not check this line of the scenario: (.*)", said) == lines
