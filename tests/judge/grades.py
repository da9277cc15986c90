#!/usr/bin/env -S python3 -B
"""Runs `quintet judge --grade` on correct and on buggy programs: `make judge_trials`.

Correct programs must get full marks and no finding. A program with a planted bug must fail, and the judge must name
the rule of Raft that the bug breaks.
"""
import argparse
import concurrent.futures
import json
import subprocess
import sys
import tempfile
from pathlib import Path

from small_raft import BUGS, RULE_BUGS

SMALL_RAFT = [sys.executable, "-B", Path(__file__).with_name("small_raft.py")]
SMALL_PAXOS = [sys.executable, "-B", Path(__file__).with_name("small_paxos.py")]
THREADED_RAFT = [sys.executable, "-B", Path(__file__).with_name("threaded_raft.py")]
# For each bug, the test that is designed to find it.
TESTS = {
    "local_reads": "minority-waits", "follower_reads": "minority-waits", "minority_commits": "leader-in-minority",
    "early_answer": "minority-waits", "shorter_log": "stale-candidate", "two_votes": "two-candidates",
    "minority_elects": "stale-candidate", "no_match_check": "shifting-majority", "no_truncation": "shifting-majority",
    "old_leader": "old-and-new-leader", "stale_votes": "late-votes", "always_truncates": "late-appends",
    "figure_8": "figure-8", "forgets": "restart-all", "forgets_vote": "restart-all",
}
# The tests in which a bug breaks its rule, if they differ from TESTS.
RULE_TESTS = {"always_truncates": "random-faults"}
RULES = {"two_votes": 1, "forgets": 1, "forgets_vote": 1, "minority_elects": 2, "stale_votes": 2, "shorter_log": 3,
         "old_leader": 4, "minority_commits": 5, "figure_8": 5, "always_truncates": 6}

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("programs", type=Path, help="the folder of the built programs, such as build/bin")
parser.add_argument("--runs", type=int, default=5, help="runs of each correct program; half use --kills")
parser.add_argument("--bug-runs", type=int, default=1, help="runs for each planted bug")
parser.add_argument("--at-once", type=int, default=5)
flags = parser.parse_args()


def grade(program, *judge_flags):
    """Grades the program, and returns the judge's exit status and the contents of results.json."""
    with tempfile.TemporaryDirectory() as folder:
        done = subprocess.run([flags.programs / "quintet", "judge", "--grade", "--dir", folder, *judge_flags,
                               "--", *program], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=900)
        return done.returncode, json.loads(Path(folder, "results.json").read_text())


def has_full_marks(name, program, kills):
    status, results = grade(program, *["--kills"] * kills)
    holds = status == 0 and all(test["score"] == 1 and "Broken rule" not in test["output"] for test in results["tests"])
    remarks = [f"\n# {test['name']}: {line}" for test in results["tests"]
               if not test["output"].startswith("passed") or "Broken rule" in test["output"]
               for line in test["output"].splitlines()]
    return holds, f"{name} gets full marks{' with kills' * kills}: {results['execution_time']} s" + "".join(remarks)


def fails(bug):
    """Checks that --grade fails on the bug. All tests are played only if the test designed for the bug misses it."""
    program, kills = [*SMALL_RAFT, bug], ["--kills"] * (bug == "forgets")
    if grade(program, "--only", TESTS[bug], *kills)[0] == 1:
        return True, f"{TESTS[bug]} fails if {BUGS[bug]}"
    return grade(program, *kills)[0] == 1, f"the whole grade fails if {BUGS[bug]}"


def names_rule(bug):
    """Checks that --grade names the broken Raft rule. All tests are played only if the bug's own test misses it."""
    program, kills = [*SMALL_RAFT, bug], ["--kills"] * bug.startswith("forgets")
    holds = any(f"Broken rule {RULES[bug]}: " in json.dumps(grade(program, *only, *kills)[1])
                for only in (["--only", (TESTS | RULE_TESTS)[bug]], []))
    return holds, f"rule {RULES[bug]} is named if {(BUGS | RULE_BUGS)[bug]}"


def main():
    replica = flags.programs / "maelstrom_replica"
    right = {"our Paxos": [replica, "paxos"], "our Raft": [replica, "raft"], "the small Raft": SMALL_RAFT,
             "a slower Raft that refuses": [*SMALL_RAFT, "--medium", "--refuses"], "the small Paxos": SMALL_PAXOS,
             "a Raft with threads and pre-votes": THREADED_RAFT}
    with concurrent.futures.ThreadPoolExecutor(flags.at_once) as pool:
        trials = [pool.submit(has_full_marks, name, program, run % 2 == 0 and program != SMALL_PAXOS)
                  for run in range(flags.runs) for name, program in right.items()]
        trials += [pool.submit(fails, bug) for bug in BUGS for _ in range(flags.bug_runs)]
        trials += [pool.submit(names_rule, bug) for bug in RULES for _ in range(flags.bug_runs)]
        for trial in trials:
            holds, sentence = trial.result()
            print("ok" if holds else "not ok", sentence, flush=True)
    sys.exit(0 if all(trial.result()[0] for trial in trials) else 1)


main()
