#!/usr/bin/env python3
"""Plants one bug after the other (each *.patch here). The patch's command must fail with the bug, and pass without it.

A patch begins with `bug: WHAT IT DOES` and `found by: COMMAND`, a program in build/bin/ with its arguments. For a
simulator, the seed that found the bug must pass without it.

The tree is only read. The patch is applied to copies of its files. The objects that depend on them are compiled again,
without optimization, and linked with the remaining ones of build/ into a copy of the program.

It prints a row of a table for each bug. The last line is `N passed, N failed`. It exits with 1 if a bug was not found,
or a patch does not fit.
"""
import argparse
import json
import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
from functools import cache
from pathlib import Path

BUILD = Path("build")
COMMAND_SECONDS_MAX = 300


class Missed(Exception):
    """Says why a bug counts as not found."""


class Bug:
    def __init__(self, patch):
        text = patch.read_text()
        self.patch = patch
        self.description = re.search(r"^bug: (.*)", text, re.MULTILINE)[1]
        self.command = re.search(r"^found by: (.*)", text, re.MULTILINE)[1].split()
        self.files = re.findall(r"^\+\+\+ b/(\S+)", text, re.MULTILINE)


def run(words, folder=".", timeout=None):
    return subprocess.run(words, cwd=folder, timeout=timeout, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, errors="replace")


def step(failure, words, folder):
    done = run(words, folder)
    if done.returncode != 0:
        raise Missed(f"{failure}: {(re.findall('.*error:.*', done.stdout) or [done.stdout.strip()])[0]}")
    return done.stdout


# --- a program with a bug ------------------------------------------------------------------------

def ninja(*words):
    return subprocess.check_output(["ninja", "-C", BUILD, "-t", *words], text=True)


@cache
def in_tree(path):
    """The path from the root of the tree, for one that the build names."""
    return os.path.relpath((BUILD / path).resolve())


@cache
def inputs_of_objects():
    """The files that the compiler read, for each object in build/."""
    blocks = (block.splitlines() for block in ninja("deps").split("\n\n") if block.strip())
    return {lines[0].split(": #deps")[0]: {in_tree(line.strip()) for line in lines[1:]} for lines in blocks}


@cache
def compile_commands():
    commands = (shlex.split(entry["command"]) for entry in json.loads((BUILD / "compile_commands.json").read_text()))
    return {words[words.index("-o") + 1]: words for words in commands}


def compile_again(target, bug, scratch, output):
    """Compiles an object of build/ with the patched files in `scratch`."""
    def patched(path):
        return str(scratch / in_tree(path)) if in_tree(path) in bug.files else path

    compiler, *flags, _, _, _, source = compile_commands()[target]  # it ends with -o OBJECT -c SOURCE
    if "/Unity/" in source:
        members = re.findall(r'^#include "(.*)"', Path(source).read_text(), re.MULTILINE)
        source = output.with_suffix(".cc")
        source.write_text("".join(f'#include "{patched(member)}"\n' for member in members))
    step("DOES NOT COMPILE", [compiler, f"-I{scratch}", *flags, f"-fmacro-prefix-map={scratch}/=", "-O0", "-g0", "-w",
                              "-o", output, "-c", patched(str(source))], BUILD)


def build_with(bug, scratch):
    """Returns the path of the bug's program, with the bug."""
    for file in bug.files:
        (scratch / file).parent.mkdir(parents=True, exist_ok=True)
        if Path(file).exists():
            shutil.copy(file, scratch / file)
    step("THE PATCH DOES NOT FIT", ["patch", "--silent", "--batch", "--forward", "--fuzz=0", "--strip=1", "--input",
                                    bug.patch.resolve()], scratch)
    program = os.path.relpath(bug.command[0], BUILD)
    *earlier, last = ninja("commands", program).splitlines()
    used = re.findall(r" -o (\S+\.o) ", "\n".join(earlier))
    targets = [target for target in used if not inputs_of_objects().get(target, set()).isdisjoint(bug.files)]
    if not targets:
        raise Missed(f"NOT PLANTED: {bug.command[0]} contains none of the patch's files")
    objects = [scratch / f"{number}.o" for number in range(len(targets))]
    for target, output in zip(targets, objects):
        compile_again(target, bug, scratch, output)

    # The new objects stand before the libraries, so the linker has no use for the old ones in there.
    link = [word for word in shlex.split(last.split(" && ")[1]) if word not in targets]
    planted = scratch / Path(program).name
    at = link.index("-o")
    link[at:at + 2] = [*objects, "-Wl,--strip-debug", "-o", planted]
    step("DOES NOT LINK", link, BUILD)
    return planted


# --- one bug -------------------------------------------------------------------------------------

def play(command):
    try:
        return run(command, timeout=COMMAND_SECONDS_MAX)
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
            found, (finding, seeds) = True, find(bug, build_with(bug, Path(scratch).resolve()))
    except Missed as missed:
        found, finding, seeds = False, str(missed).splitlines()[0], "-"
    print(f"| {bug.patch.stem} | {bug.description} | {finding} | {seeds} |", flush=True)
    return found


def by_rotation(patches):
    """Two of the patches, from both halves. The next commit takes the next two."""
    half = (len(patches) + 1) // 2
    first = int(subprocess.check_output(["git", "rev-list", "--count", "HEAD"])) % half
    return patches[first::half]


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", default=["*"], metavar="NAME", help="a name or pattern; default: all")
    parser.add_argument("--two", action="store_true", help="only two, chosen by the commit; build/ must be up to date")
    flags = parser.parse_args()
    os.chdir(Path(__file__).resolve().parents[2])
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda *_: sys.exit(130))  # ends the running command, and removes the copies

    patches = []
    for name in flags.names:
        patches += sorted(Path("tests/mutants").glob(f"{name}.patch")) or parser.error(f"there is no {name}.patch")
    bugs = [Bug(patch) for patch in (by_rotation(patches) if flags.two else patches)]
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
