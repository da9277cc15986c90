#!/usr/bin/env -S python3 -B
"""Tests the judge: our Paxos and Raft must pass, and the bugs of small_raft.py must be found. `make judge_trials`."""
import argparse
import collections
import concurrent.futures
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from small_raft import BUGS

SMALL_RAFT = [sys.executable, "-B", str(Path(__file__).with_name("small_raft.py"))]
VERDICTS = {0: "linearizable", 1: "not linearizable", 2: "cannot tell"}

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("programs", type=Path, help="the folder of the built programs, such as build/bin")
parser.add_argument("--runs", type=int, default=20, help="runs of each correct program")
parser.add_argument("--bug-runs", type=int, default=1, help="runs for each planted bug")
parser.add_argument("--seconds", help="the length of a correct program's run, instead of the judge's default")
parser.add_argument("--slow", action="store_true", help="the small Raft needs 2 to 4 s for an election")
parser.add_argument("--at-once", type=int, default=4)
flags = parser.parse_args()


def judge(judge_flags, program):
    with tempfile.TemporaryDirectory() as folder:
        began = time.monotonic()
        done = subprocess.run([flags.programs / "quintet", "judge", "--dir", folder, *judge_flags, "--", *program],
                              capture_output=True, text=True, timeout=300)
        return VERDICTS.get(done.returncode), time.monotonic() - began, done.stderr + done.stdout


def describe(outcomes):
    counts = collections.Counter(verdict for verdict, _, _ in outcomes)
    return ", ".join(f"{count} {verdict}" for verdict, count in counts.items()) + \
        f"; at most {max(seconds for _, seconds, _ in outcomes):.0f} s"


def sentence(name, holds, outcomes=()):
    print("ok" if holds else "not ok", name, flush=True)
    for _, _, said in outcomes if not holds else ():
        print("\n".join("# " + line for line in said.splitlines()))
    return holds


def main():
    small = SMALL_RAFT + ["--slow"] * flags.slow
    short = ["--seconds", flags.seconds] if flags.seconds else []
    replica = flags.programs / "maelstrom_replica"
    right = {"our Paxos": [replica, "paxos"], "our Raft": [replica, "raft"], "the small Raft": small}
    with concurrent.futures.ThreadPoolExecutor(flags.at_once) as pool:
        wrong_runs = {bug: [pool.submit(judge, ["--kills"] * (bug == "forgets"), small + [bug])
                            for _ in range(flags.bug_runs)] for bug in BUGS}
        right_runs = {name: [pool.submit(judge, short, program) for _ in range(flags.runs)]
                      for name, program in right.items() if flags.runs}
        found, passed = 0, True
        for bug, runs in wrong_runs.items():
            if outcomes := [run.result() for run in runs]:
                print(f"# {BUGS[bug]}: {describe(outcomes)}", flush=True)
                found += sum(verdict == "not linearizable" for verdict, _, _ in outcomes)
        for name, runs in right_runs.items():
            outcomes = [run.result() for run in runs]
            failures = [each for each in outcomes if each[0] != "linearizable"]
            passed &= sentence(f"{name} passes: {describe(outcomes)}", not failures, failures)
    planted = len(BUGS) * flags.bug_runs
    passed &= sentence(f"nine in ten planted bugs are found: {found} of {planted}", found >= 0.9 * planted)
    sys.exit(0 if passed else 1)


main()
