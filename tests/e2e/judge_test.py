"""`quintet judge` as a student runs it, with correct programs, wrong ones, and ones that break the protocol."""
import json
import re
import signal
import sys

import pytest

from harness.load import check
from harness.logs import Log
from harness.process import has_ended
from harness.programs import ROOT
from harness.waiting import TIMEOUT_S, eventually

pytestmark = pytest.mark.deep

JUDGE_TIMEOUT_S = 2 * TIMEOUT_S
EXAMPLE = [sys.executable, ROOT / "examples/maelstrom_node/node.py"]
SMALL_RAFT = [sys.executable, "-B", ROOT / "tests/judge/small_raft.py"]
LONG_SCENARIO = "nodes 5\nat 0s for 50s cut 1 2\n"

# The beginning of a node's program, which answers init. Each test appends the rest, such as PROXY, which forwards
# every request to the service lin-kv.
NODE = """
import json, os, subprocess, sys, time
def send(dest, body, src=None):
    print(json.dumps({"src": src or name, "dest": dest, "body": body}), flush=True)
def answer(request, **body):
    send(request["src"], {**body, "in_reply_to": request["body"]["msg_id"]})
def forward(request):
    send("lin-kv", request["body"], request["src"])
requests = map(json.loads, sys.stdin)
init = next(requests)
name = init["body"]["node_id"]
print(os.getpid(), file=open("pids", "a"), flush=True)
answer(init, type="init_ok")
"""
PROXY = "\nfor request in requests: forward(request)\n"
# Each key is code that n1 runs, and its value is a pattern of the judge's complaint.
RUDE = {
    'print("debug: hello")': r"line 2 of n1's output is no JSON object \(logs belong on .*: debug: hello",
    "print({'src': name})": "line 2 of n1's output is no JSON object .JSON has double quotes.: {'src'",
    'print("{}")': 'line 2 of n1\'s output needs "src" and "dest"',
    'send("n9", {})': 'line 2 of n1\'s output has a "dest" that is not a node',
    'send("c1", {"type": "read_ok"})': 'line 2 of n1\'s output .* "in_reply_to"',
    'answer(next(requests), type="done")': r"line 2 of n1's output should be \w+_ok or an error",
    'raise KeyError("term")': "n1 has crashed with exit status 1. Its output ends with line 1: .*KeyError: 'term'",
    'sys.exit("Error: no module\\n    at load\\n}\\nNode.js v20")': "n1 has crashed .*n1.err: Error: no module",
    'while True: os.write(1, b"\\n" * 9999)': r"line \d+ of n1's output is part of a flood",
    'while True: os.write(1, b"x" * 9999)': "n1 floods: line 2 of its output has more than 16 MiB",
}


def node(code):
    return [sys.executable, "-c", NODE + code]


def judge(box, program, *flags):
    return [box.program("quintet"), "judge", *flags, "--", *program]


def pids(box):
    return Log(box / "pids").lines


def judged(box, program, status, pattern, *flags):
    """Runs the judge, checks its exit status and its text, and returns its standard output."""
    finished = box.run(*judge(box, program, *flags), status=status, timeout_s=JUDGE_TIMEOUT_S)
    assert re.search(pattern, finished.out or finished.err, re.DOTALL), finished
    assert all(map(has_ended, pids(box))), "a process is left"
    return finished.out


def report_of(box):
    page = (box / "logs/judge/report.html").read_text()
    return page, json.loads(re.search(r'id="data">(.*?)</script>', page, re.DOTALL)[1])["runs"]


@pytest.mark.parametrize("protocol", ["paxos", "raft"])
def test_our_replicas_pass_also_with_kills(box, protocol):
    judged(box, [box.program("maelstrom_replica"), protocol], 0, r"^Linearizable: ", "--seconds", "8", "--kills")
    assert "event=replica_ended" in (box / "logs/judge/cluster.log").read_text()


def test_the_example_is_wrong_under_a_partition_and_the_report_shows_why(box):
    said = judged(box, EXAMPLE, 1, r"^Not linearizable: n\d answered a \w+ of key \d+ with .*  <- wrong\n")
    [run] = report_of(box)[1]
    labels = "\n".join(step["label"] for step in run["proof"]["steps"])
    assert re.search(r"^cut off n", labels, re.MULTILINE) and "(lost)" in labels and "WRONG answer" in labels, labels
    assert {arrow["unseen"] for arrow in run["proof"]["arrows"]} == {True, False}
    assert run["verdict"] == 1 and run["messages"] > 0 and run["syncs"] is None and run["elections"] is None
    assert run["costs_are_bounds"] and [bar["wrong"] for bar in run["proof_bars"]["operations"]].count(True) == 1
    line = re.search(r"The wrong answer is in line (\d+) ", said)[1]
    assert f"in line {line} " in check(box, "logs/judge/history.jsonl", status=1).out


def test_the_example_passes_a_scenario_without_a_partition(box):
    box.write("slow.scn", "nodes 3\nat 0s for 1500ms slow leader follower delay=20ms\n")
    judged(box, EXAMPLE, 0, "^Linearizable", "--nodes", "3", "--scenario", "slow.scn")


def test_until_wrong_repeats_with_new_seeds_and_prints_the_last(box):
    box.write("short.scn", "nodes 1\nat 0s for 10ms pause 1\n")
    said = judged(box, node("""
is_first_run = len(open("pids").readlines()) == 1
for request in requests:
    lies = request["body"]["type"] == "read" and not is_first_run
    answer(request, type="read_ok", value=7) if lies else forward(request)
"""), 1, "^Linearizable: .*\nNot linearizable: ",
                  "--nodes", "1", "--scenario", "short.scn", "--seed", "5", "--until-wrong")
    seed = re.search(r"\nRun 2 has --seed (\d+), and did not pass.\n$", said)[1]
    assert seed != "5" and f"seed={seed}" in (box / "logs/judge/cluster.log").read_text()


def test_a_program_that_answers_a_read_with_write_ok_during_the_faults_does_not_pass(box):
    judged(box, node("""
for number, request in enumerate(requests):
    answer(request, type="write_ok") if number > 150 and request["body"]["type"] == "read" else forward(request)
"""), 2, "^Cannot tell: .*line .*of n0's output should be read_ok or an error", "--nodes", "1")


def test_kills_expose_a_node_that_stores_nothing_on_its_disk(box):
    judged(box, SMALL_RAFT + ["forgets"], 1, "^Not linearizable", "--kills")


def test_the_report_lists_the_judged_run_beside_the_phases_and_escapes_its_text(box):
    box.write("logs/demo/phase5_raft/history.jsonl",
              '{"op":"put","key":"k","value":"v","call":1,"return":2,"result":"ok"}\n')
    said = judged(box, node("""
for request in requests:
    send("n0", {"type": "</script><img src=x>"}) if request["src"][0] == "c" else None
    if request["body"]["type"] == "read": answer(request, type="read_ok", value="</script><img src=x>\\x1b[2J")
    elif request["src"][0] == "c": forward(request)
"""), 1, "A value that was never written")
    page, runs = report_of(box)
    assert [run["name"] for run in runs] == ["phase5_raft", "judge"]
    assert "<img" not in page and "<img" in json.dumps(runs[1]["proof"]) and "\x1b" not in said
    table = box.quintet("compare", "logs/demo", "logs/judge").out
    assert re.search(r"^phase5_raft .* yes\njudge .* NO$", table, re.MULTILINE), table


def test_a_program_that_answers_too_little_never_passes(box):
    judged(box, node("""
for request in requests:
    answer(request, type="error", code=10, text="not yet") if request["body"]["type"] == "cas" else forward(request)
"""), 2, r"^Cannot tell: after the first fault only .* 0 cas succeeded.*not yet", "--seconds", "2")
    [run] = report_of(box)[1]
    assert run["verdict"] == 2 and run["trust"] == "nothing yet" and "0 cas succeeded" in run["why"]


def test_the_judge_ignores_the_data_files_of_nodes_and_spares_the_children_of_its_shell(box):
    program = node('print("{}", file=open(os.environ["QUINTET_DATA"] + "/wal.jsonl", "w"), flush=True)' + PROXY)
    said = box.run("bash", "-c", 'exec "$@" > >(cat)', "-", *judge(box, program, "--seconds", "2"),
                   timeout_s=JUDGE_TIMEOUT_S).out
    assert said.startswith("Linearizable") and report_of(box)[1][0]["verdict"] == 0


def test_a_program_that_refuses_everything_never_passes(box):
    judged(box, node('for request in requests: answer(request, type="error", code=11)'), 2,
           "^Cannot tell: even without faults, only 0 writes succeeded")


@pytest.mark.parametrize("code", RUDE)
def test_a_wrong_line_of_output_is_reported_with_its_node_and_line_number(box, code):
    program = node(f'if name == "n1":\n    {code}\n    sys.stdout.flush()' + PROXY)
    judged(box, program, 2, "^Cannot tell: " + RUDE[code])


def test_a_node_that_hangs_is_named(box):
    judged(box, node('if name == "n2": print("{", end="", flush=True); time.sleep(999)' + PROXY), 2,
           "^Cannot tell: n2 hangs: .* Line 2 of its output has no line end",
           "--scenario", box.write("long.scn", LONG_SCENARIO))


def test_a_node_that_does_not_answer_init_is_named(box):
    judged(box, ["sleep", "999"], 2,
           "^Cannot tell: n0 hangs: it has not answered init for 10 s. Line 1 .*slowly.* flush")


@pytest.mark.parametrize("number, status, leaves_its_group", [
    (signal.SIGINT, 2, True), (signal.SIGKILL, -signal.SIGKILL, False)])
def test_no_process_is_left_if_the_judge_gets_a_signal(box, number, status, leaves_its_group):
    process = box.start(*judge(box, node(f"""
child = subprocess.Popen(["sleep", "999"], stdin=subprocess.DEVNULL, start_new_session={leaves_its_group})
print(child.pid, file=open("pids", "a"), flush=True)
""" + PROXY)))
    eventually(lambda: len(pids(box)) == 10)
    assert process.stop(number) == status
    eventually(lambda: all(map(has_ended, pids(box))))


def test_a_scenario_whose_faults_are_all_skipped_gets_no_verdict(box):
    judged(box, EXAMPLE, 2, "every fault of the scenario was skipped", "--nodes", "1",
           "--scenario", box.write("a.scn", "at 0s for 10ms disk 1 slow\n"))


def test_a_last_fault_without_a_length_lasts_long_enough_to_show_a_wrong_answer(box):
    judged(box, EXAMPLE, 1, "has no `for`, so the judge gave it 5s", "--nodes", "3",
           "--scenario", box.write("a.scn", "nodes 3\nat 0s partition 1|2,3\n"))


@pytest.mark.parametrize("flags, program, words", [
    ([], ["no-such-program"], "no program 'no-such-program'"),
    (["python3", "mine.py"], [], "after `--`"),
    (["--nodes", "10"], ["true"], "--nodes"),
    (["--dir", "."], ["true"], "has other files"),
    (["--nodes", "3", "--scenario", "long.scn"], ["true"], "--nodes 5"),
])
def test_wrong_arguments_are_refused_with_one_line(box, flags, program, words):
    (box / "data").mkdir()
    box.write("long.scn", LONG_SCENARIO)
    judged(box, program, 2, f"^quintet judge: [^\n]*{words}[^\n]*\n$", *flags)
    assert (box / "data").exists()


def test_a_run_deletes_only_the_files_of_the_last_run(box):
    judged(box, ["false"], 2, "crashed")
    old = box.write("logs/judge/data/n0/journal", "")
    mine = [box.write(f"logs/judge/{name}", "") for name in ("notes.md", "data/n0.copy/journal")]
    judged(box, ["false"], 2, "crashed")
    assert all(path.exists() for path in mine) and not old.exists()
