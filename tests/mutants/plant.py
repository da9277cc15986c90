#!/usr/bin/env python3
"""Plants one bug after the other (each *.patch here). The patch's command must fail with the bug, and pass without it.

A patch begins with `bug: WHAT IT DOES` and `found by: COMMAND`, a program in build/bin/ with its arguments. For a
simulator, the seed that found the bug must pass without it.

The tree is only read: tools/lessons/patched_copy.py builds a copy of the program.

It prints a row of a table for each bug. The last line is `N passed, N failed`. It exits with 1 if a bug was not found,
or a patch does not fit.
"""
import argparse
import os
import re
import signal
import subprocess
import sys
import tempfile
from functools import cache
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "tools/lessons"))
from patched_copy import BUILD, NotBuilt, build_copy  # noqa: E402

COMMAND_SECONDS_MAX = 300
# They show that planting works: a simulator finds the first, and a unit test the second.
TWO = ["sync_skipped", "raft_counts_old_terms"]


class Missed(Exception):
    """Says why a bug counts as not found."""


class Bug:
    def __init__(self, patch):
        text = patch.read_text()
        self.patch = patch
        self.description = re.search(r"^bug: (.*)", text, re.MULTILINE)[1]
        self.command = re.search(r"^found by: (.*)", text, re.MULTILINE)[1].split()


def play(command):
    try:
        return subprocess.run(command, timeout=COMMAND_SECONDS_MAX, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, errors="replace")
    except subprocess.TimeoutExpired:
        raise Missed(f"NOT FOUND: the command did not end within {COMMAND_SECONDS_MAX} s") from None


@cache
def passes(command):
    return play(command.split()).returncode == 0


def find(bug, program):
    """Returns the invariant or test that finds the bug, and how many seeds that takes."""
    command = " ".join(bug.command)
    done = play([program, *bug.command[1:]])
    if done.returncode == 0:
        raise Missed(f"NOT FOUND by {command}")
    if broken := re.search(r"^broken: (.*)\n  seed (\d+),.*\n(?:  check failed: (\S*))?", done.stdout, re.MULTILINE):
        finding = f"check() in {broken[3]}" if broken[3] else broken[1]
        drawn = re.search(r"--seed (\d+) --seeds (\d+)", command)
        seeds = f"{int(broken[2]) - int(drawn[1]) + 1} of {drawn[2]}"
        command = command.replace(drawn[0], f"--seed {broken[2]} --seeds 1")
    elif failed := re.search(r'error: in "([^"]*)"', done.stdout):
        finding, seeds = failed[1], "-"
    else:
        raise Missed(f"NOT FOUND: '{command}' failed and named nothing")
    if not passes(command):
        raise Missed(f"NOT FOUND: without the bug, '{command}' fails too")
    return finding, seeds


def is_found(bug):
    try:
        with tempfile.TemporaryDirectory(prefix="mutant-", dir=BUILD) as scratch:
            program = build_copy(Path(bug.command[0]), bug.patch, Path(scratch).resolve())
            found, (finding, seeds) = True, find(bug, program)
    except (Missed, NotBuilt) as missed:
        found, finding, seeds = False, str(missed).splitlines()[0], "-"
    print(f"| {bug.patch.stem} | {bug.description} | {finding} | {seeds} |", flush=True)
    return found


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", default=["*"], metavar="NAME", help="a name or pattern; default: all")
    parser.add_argument("--two", action="store_true", help="always the same two; build/ must be up to date")
    flags = parser.parse_args()
    os.chdir(Path(__file__).resolve().parents[2])
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda *_: sys.exit(130))  # ends the running command, and removes the copies

    patches = []
    for name in TWO if flags.two else flags.names:
        patches += sorted(Path("tests/mutants").glob(f"{name}.patch")) or parser.error(f"there is no {name}.patch")
    bugs = [Bug(patch) for patch in patches]
    if not flags.two:
        # A make that runs this script lends it no jobs.
        environment = {name: value for name, value in os.environ.items() if name not in ("MAKEFLAGS", "MAKELEVEL")}
        programs = sorted({bug.command[0] for bug in bugs})
        if subprocess.run(["make", *programs], env=environment, stdout=2).returncode != 0:
            return 2

    print("| name | bug | found by | seeds |\n| --- | --- | --- | ---: |", flush=True)
    found = sum(map(is_found, bugs))
    print(f"{found} passed, {len(bugs) - found} failed")
    return 0 if found == len(bugs) else 1


if __name__ == "__main__":
    sys.exit(main())
