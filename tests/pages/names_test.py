"""What pages name in their text exists: targets, programs, subcommands and flags. Needs the built programs."""
import functools
import os
import re
import subprocess

from pages import ROOT, all_pages, blocks_of, finish, sentence

BIN = ROOT / "build/bin"
COMMAND = re.compile(r"(\w+=\S+ )*(make|build/|tests/|tools/|deploy/|quintet|printf|grep|redis-cli|curl|git)\b")
TARGETS = {name for names in re.findall(r"^([\w ]+):", (ROOT / "Makefile").read_text(), re.M) for name in names.split()}
PROGRAMS = {program.name for program in BIN.iterdir()}
# `make test` does not build the benchmarks. The longer runs do, and run this test again.
BENCHMARKS = set(re.findall(r"quintet_program\((bench_\w+)", (ROOT / "cmake/libraries.cmake").read_text()))


@functools.cache
def help_of(program, *subcommand):
    done = subprocess.run([BIN / program, *subcommand, "--help"], capture_output=True, text=True)
    return done.stdout + done.stderr if done.returncode == 0 else ""


def unknown_names(command):
    words = re.split(r" [#|>]", command)[0].split()
    words = [word for word in words if not re.match(r"[A-Z_0-9]+=", word)] or [""]
    if words[0] == "make":
        return [word for word in words[1:2] if re.fullmatch(r"[a-z0-9_]+", word) and word not in TARGETS]
    program = words[0].removeprefix("build/bin/")
    if program not in PROGRAMS:
        return [words[0]] if re.fullmatch(r"build/bin/[a-z0-9_]+", words[0]) and program not in BENCHMARKS else []
    subcommand = [word for word in words[1:2] if program == "quintet" and re.fullmatch(r"[a-z]+", word)]
    flags = [flag for word in words for flag in re.findall(r"^--[a-z_-]+", word)]
    if not flags and not subcommand:
        return []
    known = help_of(program, *subcommand)
    if not known:
        return [" ".join([program, *subcommand])]
    if "handed on to each server" in known:
        known += "".join(help_of(f"phase{phase}_server") for phase in range(1, 6))
    return [flag for flag in flags if not re.search(flag + r"\b", known)]


def hides_commands(block):
    return block.language in ("", "bash") and any(map(COMMAND.match, block.lines))


def built_by(target):
    environment = {name: value for name, value in os.environ.items() if not name.startswith(("MAKE", "MFLAG"))}
    planned = subprocess.check_output(["make", "--dry-run", target], cwd=ROOT, env=environment, text=True)
    return set(re.findall(r"--target (.*)", planned)[-1].split())


for page in all_pages():
    text, blocks = (ROOT / page).read_text(), blocks_of(page)
    hidden = [f"line {block.line}" for block in blocks if not block.is_closed or hides_commands(block)]
    sentence(f"{page}: blocks are closed, and those with commands begin with ```sh", not hidden, hidden)
    spans = re.findall(r"`([^`]+)`", re.sub(r"```.*?```", "", text, flags=re.S))
    commands = spans + [line for block in blocks if block.language in ("sh", "console") for line in block.lines]
    unknown = [f"{name} in `{command}`" for command in commands for name in unknown_names(command)]
    sentence(f"{page}: the targets, programs and flags in its commands exist", not unknown, "\n".join(unknown))
    if phase := re.fullmatch(r"(phase\d_\w+)/README.md", page):
        used = {command.split()[0] for command in commands} | set(re.findall(r"build/bin/(\w+)", text))
        missing = (used & PROGRAMS) - built_by(phase[1])
        sentence(f"make {phase[1]} builds all that its README uses", not missing, missing)
finish()
