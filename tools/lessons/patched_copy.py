#!/usr/bin/env python3
"""patched_copy.py PROGRAM PATCH FOLDER: builds a copy of a program of build/bin/ with a patch, in FOLDER.

The tree is only read. The patch is applied to copies of its files. The objects that depend on them are compiled again,
without optimization, and linked with the remaining ones of build/. The current folder is the root of the tree.
"""
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
from functools import cache
from pathlib import Path

BUILD = Path("build")


class NotBuilt(Exception):
    """Says why there is no copy."""


def step(failure: str, words: list[str], folder: Path) -> None:
    done = subprocess.run(words, cwd=folder, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, errors="replace")
    if done.returncode != 0:
        raise NotBuilt(f"{failure}: {(re.findall('.*error:.*', done.stdout) or done.stdout.splitlines() or [''])[0]}")


def ninja(*words: str) -> str:
    return subprocess.check_output(["ninja", "-C", str(BUILD), "-t", *words], text=True)


@cache
def in_tree(path: str) -> str:
    """The path from the root of the tree, for one that the build names."""
    return os.path.relpath((BUILD / path).resolve())


@cache
def inputs_of_objects() -> dict[str, set[str]]:
    """The files that the compiler read, for each object in build/."""
    blocks = (block.splitlines() for block in ninja("deps").split("\n\n") if block.strip())
    return {lines[0].split(": #deps")[0]: {in_tree(line.strip()) for line in lines[1:]} for lines in blocks}


@cache
def compile_commands() -> dict[str, list[str]]:
    commands = (shlex.split(entry["command"]) for entry in json.loads((BUILD / "compile_commands.json").read_text()))
    return {words[words.index("-o") + 1]: words for words in commands}


def compile_again(target: str, files: list[str], folder: Path, output: Path) -> None:
    """Compiles an object of build/ with the patched `files`, which are in `folder`."""
    def patched(path: str) -> str:
        return str(folder / in_tree(path)) if in_tree(path) in files else path

    compiler, *flags, _, _, _, source = compile_commands()[target]  # it ends with -o OBJECT -c SOURCE
    if "/Unity/" in source:
        members = re.findall(r'^#include "(.*)"', Path(source).read_text(), re.MULTILINE)
        source = str(output.with_suffix(".cc"))
        Path(source).write_text("".join(f'#include "{patched(member)}"\n' for member in members))
    step("the copy does not compile", [compiler, f"-I{folder}", *flags, f"-fmacro-prefix-map={folder}/=", "-O0", "-g0",
                                       "-w", "-o", str(output), "-c", patched(source)], BUILD)


def build_copy(program: Path, patch: Path, folder: Path) -> Path:
    """Returns the path of the copy. `folder` is absolute."""
    files = re.findall(r"^\+\+\+ b/(\S+)", patch.read_text(), re.MULTILINE)
    for file in files:
        (folder / file).parent.mkdir(parents=True, exist_ok=True)
        if Path(file).exists():
            shutil.copy(file, folder / file)
    strict = ["--silent", "--batch", "--forward", "--fuzz=0", "--strip=1"]
    step(f"{patch} does not fit {' and '.join(files)}", ["patch", *strict, "--input", str(patch.resolve())], folder)
    *earlier, last = ninja("commands", os.path.relpath(program, BUILD)).splitlines()
    used = re.findall(r" -o (\S+\.o) ", "\n".join(earlier))
    targets = [target for target in used if not inputs_of_objects().get(target, set()).isdisjoint(files)]
    if not targets:
        raise NotBuilt(f"{program} contains none of the files of {patch}")
    objects = [folder / f"{number}.o" for number in range(len(targets))]
    for target, output in zip(targets, objects):
        compile_again(target, files, folder, output)

    # The new objects stand before the libraries, so the linker has no use for the old ones in there.
    link = [word for word in shlex.split(last.split(" && ")[1]) if word not in targets]
    copy = folder / program.name
    at = link.index("-o")
    link[at:at + 2] = [*map(str, objects), "-Wl,--strip-debug", "-o", str(copy)]
    step("the copy does not link", link, BUILD)
    return copy


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    try:
        build_copy(Path(sys.argv[1]), Path(sys.argv[2]), Path(sys.argv[3]).resolve())
    except NotBuilt as error:
        sys.exit(str(error))
