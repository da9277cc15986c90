"""`quintet judge` as a student runs it. The phase of a test says which of our protocols it takes, if any."""
import json
import os
import re
import signal
import subprocess
import sys
from pathlib import Path

from processes import eventually, start
from replicas_by_hand import BIN, run_tests, test

EXAMPLE = [sys.executable, os.path.abspath("examples/maelstrom_node/node.py")]
SMALL_RAFT = [sys.executable, "-B", os.path.abspath("tests/judge/small_raft.py")]

# It answers init, and leaves the rest to the code that follows. As it is, it forwards to the service lin-kv.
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


def node(code):
    return [sys.executable, "-c", NODE + code]


def judging(cluster, program, *flags):
    return start(cluster, [f"{BIN}/quintet", "judge", *flags, "--", *program], text=True)


def is_gone(pid):
    """A killed process whose parent has gone may wait for an init that never reaps it."""
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0] == "Z"
    except OSError:
        return True


def pids(cluster):
    path = Path(cluster.folder, "pids")
    return path.read_text().split() if path.exists() else []


def judged(cluster, program, status, pattern, *flags):
    """Returns what it has printed."""
    process = judging(cluster, program, *flags)
    said, told = process.communicate()
    assert process.returncode == status and re.search(pattern, said or told, re.DOTALL), told + said
    assert all(map(is_gone, pids(cluster))), "a process is left"
    return said


def report_of(cluster):
    page = Path(cluster.folder, "logs/judge/report.html").read_text()
    return page, json.loads(re.search(r'id="data">(.*?)</script>', page, re.DOTALL)[1])["runs"]


@test(4, 5)
def our_replicas_pass_also_with_kills(cluster):
    protocol = {4: "paxos", 5: "raft"}[cluster.phase]
    judged(cluster, [f"{BIN}/maelstrom_replica", protocol], 0, r"^Linearizable: ", "--seconds", "8", "--kills")
    assert "event=replica_ended" in Path(cluster.folder, "logs/judge/cluster.log").read_text()


@test(1)
def the_example_is_wrong_under_a_partition_and_the_report_shows_why(cluster):
    said = judged(cluster, EXAMPLE, 1, r"^Not linearizable: n\d answered a \w+ of key \d+ with .*  <- wrong\n")
    [run] = report_of(cluster)[1]
    labels = "\n".join(step["label"] for step in run["proof"]["steps"])
    assert re.search(r"^cut off n", labels, re.MULTILINE) and "(lost)" in labels and "WRONG answer" in labels, labels
    assert {arrow["unseen"] for arrow in run["proof"]["arrows"]} == {True, False}
    assert run["verdict"] == 1 and run["messages"] > 0 and run["syncs"] is None and run["elections"] is None
    line = re.search(r"The wrong answer is in line (\d+) ", said)[1]
    check = subprocess.run([f"{BIN}/quintet", "check", "logs/judge/history.jsonl"], cwd=cluster.folder,
                           capture_output=True, text=True)
    assert check.returncode == 1 and f"in line {line} " in check.stdout, check.stdout


@test(1)
def the_example_passes_a_scenario_without_a_partition(cluster):
    Path(cluster.folder, "slow.scn").write_text("nodes 3\nat 0s for 1500ms slow leader follower delay=20ms\n")
    judged(cluster, EXAMPLE, 0, "^Linearizable", "--nodes", "3", "--scenario", "slow.scn")


@test(1)
def only_kills_show_that_a_node_forgets(cluster):
    judged(cluster, SMALL_RAFT + ["forgets"], 1, "^Not linearizable", "--kills")


@test(1)
def its_row_stands_beside_the_phases_and_its_text_stays_text(cluster):
    phase = Path(cluster.folder, "logs/phase5_raft")
    phase.mkdir(parents=True)
    (phase / "history.jsonl").write_text('{"op":"put","key":"k","value":"v","call":1,"return":2,"result":"ok"}\n')
    said = judged(cluster, node("""
for request in requests:
    send("n0", {"type": "</script><img src=x>"}) if request["src"][0] == "c" else None
    if request["body"]["type"] == "read": answer(request, type="read_ok", value="</script><img src=x>\\x1b[2J")
    elif request["src"][0] == "c": forward(request)
"""), 1, "A value that was never written")
    page, runs = report_of(cluster)
    assert [run["name"] for run in runs] == ["phase5_raft", "judge"]
    assert "<img" not in page and "<img" in json.dumps(runs[1]["proof"]) and "\x1b" not in said
    table = subprocess.check_output([f"{BIN}/quintet", "compare"], cwd=cluster.folder, text=True)
    assert re.search(r"^phase5_raft .* yes\njudge .* NO$", table, re.MULTILINE), table


@test(1)
def a_program_that_answers_too_little_never_passes(cluster):
    judged(cluster, node("""
for request in requests:
    answer(request, type="error", code=10, text="not yet") if request["body"]["type"] == "cas" else forward(request)
"""), 2, r"^Cannot tell: after the first fault only .* 0 cas succeeded.*not yet", "--seconds", "2")
    [run] = report_of(cluster)[1]
    assert run["verdict"] == 2 and run["trust"] == "nothing yet" and "0 cas succeeded" in run["why"]


@test(1)
def the_files_of_a_node_are_no_logs_and_the_children_of_a_shell_stay(cluster):
    program = node('print("{}", file=open(os.environ["QUINTET_DATA"] + "/wal.jsonl", "w"), flush=True)' + PROXY)
    process = start(cluster, ["bash", "-c", 'exec "$@" > >(cat)', "-", f"{BIN}/quintet", "judge", "--seconds", "2",
                              "--", *program], text=True)
    assert process.communicate()[0].startswith("Linearizable") and report_of(cluster)[1][0]["verdict"] == 0


@test(1)
def a_program_that_refuses_everything_never_passes(cluster):
    judged(cluster, node('for request in requests: answer(request, type="error", code=11)'), 2,
           "^Cannot tell: even without faults, only 0 writes succeeded")


@test(1)
def a_rude_line_is_named_with_its_node_and_number(cluster):
    for code, pattern in {
        'print("debug: hello")': r"line 2 of n1's output is no JSON object \(logs belong on .*: debug: hello",
        "print({'src': name})": "line 2 of n1's output is no JSON object .JSON has double quotes.: {'src'",
        'print("{}")': 'line 2 of n1\'s output needs "src" and "dest"',
        'send("n9", {})': 'line 2 of n1\'s output has a "dest" that is no node',
        'send("c1", {"type": "read_ok"})': 'line 2 of n1\'s output .* "in_reply_to"',
        'answer(next(requests), type="done")': r"line 2 of n1's output should be \w+_ok or an error",
        'raise KeyError("term")': "n1 has crashed with exit status 1. Its output ends with line 1: .*KeyError: 'term'",
        'sys.exit("Error: no module\\n    at load\\n}\\nNode.js v20")': "n1 has crashed .*n1.err: Error: no module",
        'while True: os.write(1, b"\\n" * 9999)': r"line \d+ of n1's output is part of a flood",
        'while True: os.write(1, b"x" * 9999)': "n1 floods: line 2 of its output has more than 16 MiB",
    }.items():
        judged(cluster, node(f'if name == "n1":\n    {code}\n    sys.stdout.flush()' + PROXY), 2,
               "^Cannot tell: " + pattern)


@test(1)
def a_node_that_hangs_is_named(cluster):
    judged(cluster, node('if name == "n2": print("{", end="", flush=True); time.sleep(999)' + PROXY), 2,
           "^Cannot tell: n2 hangs: .* Line 2 of its output has no line end", "--scenario",
           long_scenario(cluster))


def long_scenario(cluster):
    Path(cluster.folder, "long.scn").write_text("nodes 5\nat 0s for 50s cut 1 2\n")
    return "long.scn"


@test(1)
def a_node_that_does_not_answer_init_is_named(cluster):
    judged(cluster, ["sleep", "999"], 2, "^Cannot tell: n0 hangs: it has not answered init for 10 s. Line 1 ")


@test(1)
def no_process_is_left_even_if_it_has_left_its_group_or_the_judge_gets_a_signal(cluster):
    spawner = """
child = subprocess.Popen(["sleep", "999"], stdin=subprocess.DEVNULL, start_new_session=%s)
print(child.pid, file=open("pids", "a"), flush=True)
""" + PROXY
    for number, status in (signal.SIGINT, 2), (signal.SIGKILL, -signal.SIGKILL):
        Path(cluster.folder, "pids").unlink(missing_ok=True)
        process = judging(cluster, node(spawner % (number == signal.SIGINT)))
        eventually(lambda: len(pids(cluster)) == 10)
        process.send_signal(number)
        assert process.wait() == status
        eventually(lambda: all(map(is_gone, pids(cluster))))


@test(1)
def wrong_uses_are_refused_in_one_line(cluster):
    Path(cluster.folder, "data").mkdir()
    for flags, program, words in [([], ["no-such-program"], "no program 'no-such-program'"),
                                  (["python3", "mine.py"], [], "after `--`"), (["--nodes", "10"], ["true"], "--nodes"),
                                  (["--dir", "."], ["true"], "has other files"),
                                  (["--nodes", "3", "--scenario", long_scenario(cluster)], ["true"], "--nodes 5")]:
        judged(cluster, program, 2, f"^quintet judge: [^\n]*{words}[^\n]*\n$", *flags)
    assert Path(cluster.folder, "data").exists()


run_tests()
